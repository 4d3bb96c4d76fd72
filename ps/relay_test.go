package ps

import (
	"slices"
	"testing"

	"parley/internal/param"
	"parley/internal/storage/record"
)

// countingMethod adds up one number of each contribution. An epoch has a pass and two rounds that relay.
type countingMethod struct {
	DenseMethod
	total []float32
}

func (countingMethod) Check(Spec) error { return nil }
func (countingMethod) Bytes(Spec) int64 { return 0 }
func (countingMethod) NewState(Spec) State {
	return &DenseState{Solver: countingMethod{total: make([]float32, 1)}}
}
func (m countingMethod) Weights() []float32                  { return m.total }
func (countingMethod) Memory() record.Fields                 { return nil }
func (m countingMethod) Attachment() [][]float32             { return [][]float32{m.total} }
func (countingMethod) Sums(param.Round) (int, record.Fields) { return 1, nil }
func (m countingMethod) Step(_ param.Round, sums []float32)  { m.total[0] += sums[0] }

func TestOnlyWorkerZeroRelays(t *testing.T) {
	r := NewRange(Spec{Span: param.Span{Hi: 1}, Width: 1, Workers: 2, PerTally: 3, Method: countingMethod{}, Relays: true})
	push := func(w param.Worker, round param.Round) ([]PullResponse, error) {
		return r.Push(Push{Worker: w, Round: round, Change: []float32{1}})
	}
	push(1, 0)
	if early := r.Pull(Pull{Worker: 1, Round: 3}, 7); len(early) > 0 {
		t.Fatalf("the pull for the next pass is not held: %+v", early)
	}
	if far := r.Pull(Pull{Worker: 1, Round: 6}, 8); len(far) != 1 || param.KindOf(far[0].Err) != param.Invalid {
		t.Errorf("a pull for the pass after the next: %+v", far)
	}
	push(0, 0)
	if _, err := push(1, 1); param.KindOf(err) != param.Invalid || !slices.Equal(r.Missing(), []param.Worker{0}) {
		t.Errorf("a contribution of worker 1 to a relay: %v; missing are %v", err, r.Missing())
	}
	if again := r.Pull(Pull{Worker: 1}, 9); !slices.Equal(again[0].Values, []float32{0}) {
		t.Errorf("another range may still need the pass, but the response is %+v", again)
	}
	push(0, 1)
	if past := r.Pull(Pull{Worker: 1}, 10); past[0].Err != nil || len(past[0].Values) > 0 {
		t.Errorf("the pass is complete everywhere, but the response is %+v", past)
	}
	if held, err := push(0, 2); err != nil || len(held) != 1 || held[0].Ticket != 7 || !slices.Equal(held[0].Values, []float32{4}) {
		t.Errorf("the end of the epoch gives %+v, %v", held, err)
	}
}
