package wire

import (
	"slices"
	"testing"
)

func TestPiecesAreJoinedOnlyWhereTheyFit(t *testing.T) {
	values := floats(50_000)
	sender, v := NewSender(), NewReceiver()
	defer v.Close()
	send := func(id, from, to int, ahead bool) (got Request, joined bool) {
		r := Request{Job: "j", Range: 1, Push: true, Ahead: ahead, Skipped: from, Values: values[from:to]}
		if id > 0 {
			r.Range = 2
		}
		got = requests(t, v, pass(t, &Frame{Sender: sender, Requests: []Request{r}}, 1000), 1)[0]
		return got, v.Join(&got)
	}
	mustEnd := func(what string, from int, want bool) {
		t.Helper()
		got, joined := send(0, from, len(values), false)
		if joined != want || joined && !slices.Equal(got.Values, values) {
			t.Errorf("%s: joined %t, with %d values", what, joined, len(got.Values))
		}
		got.Hold().Release()
	}
	send(0, 0, 10, true)
	send(1, 0, 7, true)
	send(0, 10, 30_000, true)
	mustEnd("a whole push between pieces", 0, true)
	mustEnd("two pieces", 30_000, true)
	mustEnd("the same push again", 30_000, false)

	send(0, 0, 500, true)
	send(0, 0, 20, true)
	mustEnd("a push that has begun anew", 20, true)

	send(0, 0, 10, true)
	send(0, 20, 30, true)
	mustEnd("a gap", 30, false)

	piece, _ := send(0, 0, 10, true)
	v.Forget(&piece)
	mustEnd("a rejected piece", 10, false)

	send(0, 0, 10, true)
	v.Close()
	if len(v.pieces) > 0 {
		t.Error("Close has kept a piece")
	}
}
