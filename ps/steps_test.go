package ps

import (
	"slices"
	"testing"

	"parley/internal/param"
	"parley/ps/optim"
)

// stepRanges returns a sparse and a dense range of two columns with two slots, whose epochs have 10 steps.
func stepRanges() map[string]*Range {
	spec := Spec{Span: param.Span{Lo: 4, Hi: 6}, Width: 1, Workers: 1, PerTally: 10, Method: optim.Replace{Floats: 2}}
	dense := spec
	dense.Dense = true
	return map[string]*Range{"sparse": NewRange(spec), "dense": NewRange(dense)}
}

// stepsPush sets both slots of both columns to x, x+1, x+2 and x+3.
func stepsPush(first, steps param.Round, x float32) Push {
	return Push{Term: 1, Round: first, Steps: steps, Offsets: []uint32{0, 1}, Change: []float32{x, x + 1, x + 2, x + 3}, Rows: int64(steps)}
}

func wantPulled(t *testing.T, r *Range, round param.Round, offsets []uint32, want ...float32) {
	t.Helper()
	got := r.Pull(Pull{Term: 1, Round: round, Offsets: offsets}, 1)[0]
	if got.Err != nil || !slices.Equal(got.Values, want) {
		t.Errorf("columns %v of version %d at %d: %v, %v, want %v", offsets, round, r.Version(), got.Values, got.Err, want)
	}
}

// A moved range and a replica must tell a successor the same as the range itself.
func TestRoundOfSeveralStepsCanBeRepeated(t *testing.T) {
	for name, r := range stepRanges() {
		t.Run(name, func(t *testing.T) {
			replica := replicatedRange{t: t}
			replica.begin(r)
			mustPush(t, r, stepsPush(0, 3, 10))
			mustPush(t, r, stepsPush(3, 4, 20))
			mustPush(t, r, stepsPush(3, 4, 30)) // a duplicate
			replica.follow()
			header, sections := r.Handover().Encode()
			handover, err := DecodeHandover(header, sections...)
			if err != nil {
				t.Fatal(err)
			}
			moved, err := Adopt(r.Spec(), handover)
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range []*Range{r, moved, replica.copy} {
				wantPulled(t, r, 7, nil, 0)
				wantPulled(t, r, 7, []uint32{1}, 21, 23)
				wantPulled(t, r, 3, nil, 4)
				wantPulled(t, r, 3, []uint32{0, 1}, 10, 11, 12, 13)
				if err := r.Pull(pull(0, 6), 1)[0].Err; param.KindOf(err) != param.Stale {
					t.Errorf("a version within the round gives %v", err)
				}
			}
		})
	}
}

func TestRoundEndsWithItsEpoch(t *testing.T) {
	for name, r := range stepRanges() {
		mustPush(t, r, stepsPush(0, 7, 10))
		if _, err := r.Push(stepsPush(7, 4, 20)); param.KindOf(err) != param.Invalid {
			t.Errorf("%s: a round beyond the epoch gives %v", name, err)
		}
		mustPush(t, r, Push{Term: 1, Round: 7, Steps: 3}) // its batches have no rows
		wantPulled(t, r, 10, []uint32{0, 1}, 10, 11, 12, 13)
		if _, err := Restore(r.Spec(), r.Snapshot()); err != nil || !slices.Equal(r.Tallies(), []LossTally{{Rows: 7}}) {
			t.Errorf("%s: tallies %v, and %v", name, r.Tallies(), err)
		}
	}
	p := push(0, 0, 1, 0)
	p.Steps = 2
	if _, err := rangeOf(t, 1).Push(p); param.KindOf(err) != param.Invalid {
		t.Errorf("a gradient of two steps gives %v", err)
	}
}
