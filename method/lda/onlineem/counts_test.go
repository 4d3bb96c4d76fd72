package onlineem

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/ps"
)

const terms, topics, workers = 6, 10, 3

// newRange returns a range of terms with a warm start, under some training rules.
func newRange(t *testing.T, sparse bool) *ps.Range {
	j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: {kind: lda, topics: 10, init: m}, run: {batch: 9}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	if !sparse {
		j.Run.Rules = 2
	}
	span := param.Span{Hi: terms * topics}
	r := ps.NewRange(ps.Spec{Span: span, Width: topics, Workers: workers, PerTally: 4, Method: Method{j, 4, span.Hi}.Server(span)})
	if err := r.SetWeights(slices.Repeat([]float32{0, 5, 0}, terms*topics/3)); err != nil {
		t.Fatal(err)
	}
	return r
}

// push contributes random counts of some terms, and of none for the last worker.
func push(t *testing.T, r *ps.Range, w param.Worker) {
	p := ps.Push{Worker: w, Round: param.Round(r.Version()), Rows: 1}
	rng := rand.New(rand.NewPCG(uint64(w), uint64(p.Round)))
	for term := range uint32(terms) {
		if w == workers-1 || rng.IntN(2) == 0 {
			continue
		}
		row := make([]float32, topics)
		for range 1 + 2*term { // two long rows are merged, and two short ones only joined
			row[rng.IntN(topics)], row[rng.IntN(topics)] = 3, 40
		}
		if p.Offsets = append(p.Offsets, term); r.Spec().FullBatch() == nil {
			p.Change = append(p.Change, row...)
		} else {
			(*topicmath.SparseRows)(&p.Change).AppendDense(row, topicmath.Rounding{Scale: 1})
		}
	}
	if _, err := r.Push(p); err != nil {
		t.Fatal(err)
	}
}

func TestSparseCountsFollowTheDenseOnes(t *testing.T) {
	sparse, dense := newRange(t, true), newRange(t, false)
	for i := range param.Worker(20 * workers) {
		push(t, sparse, i%workers)
		push(t, dense, i%workers)
	}
	got, want := sparse.Weights(nil), dense.Weights(nil)
	if !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 0.05 }) || slices.Equal(got, want) {
		t.Errorf("counts %v, want roughly %v", got, want)
	}
}

func TestPullsHaveTheCountsOfTheirVersion(t *testing.T) {
	r, got := newRange(t, true), make([]float32, topics)
	for round := range param.Round(6) {
		want, offsets := r.Weights(nil), []uint32{uint32(round % 3), 3, 5}
		rows := buffer.View[byte](r.Pull(ps.Pull{Round: round, Offsets: offsets}, 0)[0].Values)
		for _, term := range offsets {
			row, rest, ok := topicmath.CutCompact(rows, topics)
			counts := want[term*topics:][:topics]
			if rows = rest; !ok || !row.Expand(got) || !slices.EqualFunc(got, counts, func(a, b float32) bool { return max(a-b, b-a) <= b/8 }) {
				t.Fatalf("round %d: term %d is pulled as %v, want about %v", round, term, got, counts)
			}
		}
		for w := range param.Worker(workers) {
			push(t, r, w)
		}
	}
}

func TestMovedRangeAndReplicaHaveTheSameBits(t *testing.T) {
	primary, replica, moved := newRange(t, true), newRange(t, true), newRange(t, true)
	primary.SetReplicating(true)
	for i := range param.Worker(5 * workers) {
		push(t, primary, i%workers)
		push(t, moved, workers-1-i%workers)
		header, sections := moved.Handover().Encode()
		h, err := ps.DecodeHandover(header, sections...)
		if err == nil {
			moved, err = ps.Adopt(moved.Spec(), h)
		}
		if updates := primary.DrainUpdates(); err == nil && len(updates) > 0 {
			err = replica.ApplyReplicated(&updates[0])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	var versions [2][]float32
	for i := range versions {
		pull := ps.Pull{Round: param.Round(4 + i), Offsets: []uint32{1, 4, 5}}
		versions[i] = primary.Pull(pull, 0)[0].Values
		for _, r := range []*ps.Range{replica, moved} {
			if got := r.Pull(pull, 0)[0].Values; !slices.Equal(buffer.View[byte](got), buffer.View[byte](versions[i])) || r.Digest(nil) != primary.Digest(nil) {
				t.Errorf("version %d is %v, want %v", pull.Round, got, versions[i])
			}
		}
	}
	if slices.Equal(buffer.View[byte](versions[0]), buffer.View[byte](versions[1])) {
		t.Error("the previous version equals the current one")
	}
}

func TestMalformedCountsAreRejected(t *testing.T) {
	r := newRange(t, true)
	for _, change := range [][]float32{{}, {3, 1}, {0, 1}, {0, 1, 2, topics}, {1, float32(math.Inf(1))}} {
		if _, err := r.Push(ps.Push{Offsets: []uint32{0}, Change: change}); err == nil {
			t.Errorf("the contribution %v is accepted", change)
		}
	}
	s := r.Snapshot()
	s.Memory = s.Memory[:len(s.Memory)-1]
	if _, err := ps.Restore(r.Spec(), s); param.KindOf(err) != param.Corrupt {
		t.Errorf("a truncated snapshot: %v", err)
	}
}
