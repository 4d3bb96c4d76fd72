package ps

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/param"
)

// together adds up contributions of neighbours as a trainer does.
func together(pushes []Push) Push {
	if len(pushes) == 1 {
		return pushes[0]
	}
	half := 1
	for 2*half < len(pushes) {
		half *= 2
	}
	left, right := together(pushes[:half]), together(pushes[half:])
	left.Change = slices.Clone(left.Change)
	linalg.AddMixed(left.Change, right.Change, len(left.Offsets)*2)
	left.Others = slices.Concat(left.Others, []param.Term{right.Term}, right.Others)
	left.Rows, left.Loss = left.Rows+right.Rows, left.Loss+right.Loss
	return left
}

// TestTeams: whatever parts of a round's contributions come as sums, in whatever order
// and how often, the version has the same bits; a team counts as a whole or not at all.
func TestTeams(t *testing.T) {
	const workers = 7
	spec := programSpecs(t, "newton", workers)[0]
	x := make([]float32, quadraticKeys)
	var each []Push
	for w := range param.Worker(workers) {
		p := contribution(w, workers, 0, param.Diagonal, spec.Span, x, nil)
		for i := range p.Offsets {
			p.Change[i] += float32(w) * 1e-3
		}
		each = append(each, p)
	}
	var want []float32
	refused := 0
	for seed := range sampled[uint64](20, 200) {
		g := rand.New(rand.NewPCG(seed, 3))
		r := NewRange(spec)
		counted := map[param.Worker]bool{}
		for len(counted) < workers {
			if g.IntN(5) == 0 { // it moves to another server
				header, sections := r.Handover().Encode()
				h, err := DecodeHandover(header, sections...)
				if err == nil {
					r, err = Adopt(spec, h)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			team := param.WorkerTeam{First: param.Worker(g.IntN(workers)), Size: 1 + g.IntN(4)}
			if !team.Valid(workers) {
				continue
			}
			known := 0
			for w := team.First; int(w-team.First) < team.Size; w++ {
				if counted[w] {
					known++
				}
			}
			p := together(each[team.First:][:team.Size])
			p.Change = slices.Clone(p.Change)
			_, err := r.Push(p)
			if mixed := known > 0 && known < team.Size; mixed != (param.KindOf(err) == param.Stale) || !mixed && err != nil {
				t.Fatalf("seed %d: %+v, of which %d have contributed: %v", seed, team, known, err)
			}
			if err != nil {
				refused++
				continue
			}
			for w := team.First; int(w-team.First) < team.Size; w++ {
				counted[w] = true
			}
		}
		if r.Version() != 1 || r.Total().Rows != workers {
			t.Fatalf("seed %d: version %d of %d rows", seed, r.Version(), r.Total().Rows)
		}
		state := r.Snapshot().State
		if want == nil {
			want = state
		}
		if !sameBits(state, want) {
			t.Fatalf("seed %d: other bits", seed)
		}
	}
	if refused == 0 {
		t.Error("no team was refused")
	}
}

// TestTeamTerms: a team of which one has moved is refused, and nothing of it counts; so
// are workers that are no team, and teams where contributions are added in order.
func TestTeamTerms(t *testing.T) {
	spec := programSpecs(t, "newton", 4)[0]
	x := make([]float32, quadraticKeys)
	of := func(w param.Worker) Push { return contribution(w, 4, 0, param.Diagonal, spec.Span, x, nil) }
	r := NewRange(spec)
	if _, _, err := r.Fence(3, 2); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Push(together([]Push{of(2), of(3)})); param.KindOf(err) != param.Stale || len(r.Missing()) != 4 {
		t.Errorf("%v, %d are missing", err, len(r.Missing()))
	}
	if _, err := r.Push(together([]Push{of(1), of(2)})); param.KindOf(err) != param.Invalid {
		t.Errorf("workers 1 and 2: %v", err)
	}
	ordered := NewRange(Spec{Span: spec.Span, Width: 1, Workers: 4, PerTally: 1, Method: ruleOf(t, "adagrad", 0, 4)})
	if _, err := ordered.Push(Push{Worker: 2, Others: []param.Term{0}}); param.KindOf(err) != param.Invalid {
		t.Errorf("a sum to a rule: %v", err)
	}
}

// A range keeps the unions of its last pass through rounds without any, and forgets those of earlier teams.
func TestUnionsOfEarlierTeamsAreDropped(t *testing.T) {
	g := &roundCollector{unions: map[param.WorkerTeam]*keyUnion{}}
	for _, c := range []struct {
		pairs []param.Worker
		kept  int
	}{{[]param.Worker{0, 2, 4}, 3}, {nil, 3}, {[]param.Worker{2}, 1}} {
		for _, w := range c.pairs {
			g.unionOf(&Push{Worker: w}, &Push{Worker: w + 1})
		}
		if g.reset(); len(g.unions) != c.kept {
			t.Errorf("after the pairs %v: %d unions, want %d", c.pairs, len(g.unions), c.kept)
		}
	}
}
