package agent

import (
	"fmt"
	"testing"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// TestSubstitutes: trainers agree on who decodes the splits of a failed holder, share that work, and stay
// with their choice.
func TestSubstitutes(t *testing.T) {
	now, addresses := time.Unix(1e9, 0), []string{"10.0.0.1:7700", "10.0.0.2:7700", "10.0.0.3:7700", "10.0.0.4:7700"}
	holder, peers, chosen := addresses[3], make([]peerSet, 3), map[string]int{}
	for i := range peers {
		peers[i].update(addresses, "pass")
		if got := peers[i].choose(setSplit{}, holder, addresses[i], now); got != holder {
			t.Errorf("%s is asked in place of a live holder", got)
		}
		peers[i].fail(holder, now)
	}
	for file := range 300 {
		split := setSplit{SplitID: plan.SplitID{File: file, Parts: 1}}
		want := peers[0].choose(split, holder, addresses[0], now)
		chosen[want]++
		for _, at := range []time.Time{now, now.Add(2 * peerBackoff)} {
			for i := range peers {
				if got := peers[i].choose(split, holder, addresses[i], at); got != want {
					t.Fatalf("file %d: trainer %d asks %s, and trainer 0 %s", file, i, got, want)
				}
			}
		}
	}
	if chosen[holder] > 0 || min(chosen[addresses[0]], chosen[addresses[1]], chosen[addresses[2]]) < 70 {
		t.Errorf("300 splits go to %v", chosen)
	}
}

// TestRowsNeedThePass: a trainer of another job gets no rows.
func TestRowsNeedThePass(t *testing.T) {
	a := New(Config{})
	a.ctx = t.Context()
	a.runner("j").data.peers.update(nil, "secret")
	for pass, want := range map[string]string{"": "job j does not run on this node", "other": "job j does not run on this node", "secret": "job j was not prepared on this node"} {
		request := &parleyv1.GetRowsRequest{Job: "j", Pass: pass, Want: &parleyv1.GetRowsRequest_Raw{}}
		if _, err := a.Rows(t.Context(), request, new([]byte)); param.KindOf(err) != param.NotOwner || fmt.Sprint(err) != want {
			t.Errorf("pass %q: %v", pass, err)
		}
	}
}
