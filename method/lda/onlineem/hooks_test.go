package onlineem

import (
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/method/lda"
)

// TestRangesOfTermsSuitTheCores: one range is the tail's, and the cores can share the others evenly.
func TestRangesOfTermsSuitTheCores(t *testing.T) {
	j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: {kind: lda}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	train := &plan.Manifest{Rows: 1000, Columns: 100_000, Shards: []plan.Shard{{Rows: 1000}}}
	j, _ = choice.Of(Hooks{}, plan.New(j, train))
	for cores, want := range map[int]int{1: 4, 2: 5, 3: 4, 16: 17, 64: 32} {
		if got := choice.Ranges(Hooks{}, plan.New(j, train), 1, cores); got != want {
			t.Errorf("%d cores get %d ranges, want %d", cores, got, want)
		}
	}
}

// TestWorkersDivideTheRound: a large corpus gets more workers, and its rounds keep about their size.
func TestWorkersDivideTheRound(t *testing.T) {
	for _, c := range []struct {
		rows           int64
		run            string
		workers, round int
	}{
		{20_000, "{}", 4, 1250},
		{100_000, "{}", 8, 3580},
		{400_000, "{}", 16, 7150},
		{50_000_000, "{}", 64, 32_768},
		{400_000, "{workers: 4}", 4, 7150},
		{400_000, "{batch: 100}", 4, 400},
	} {
		j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: {kind: lda}, output: out, run: "+c.run+"}"), nil)
		if err != nil {
			t.Fatal(err)
		}
		train := &plan.Manifest{Rows: c.rows, Columns: 1000}
		for first, size := int64(0), plan.ShardRows(c.rows); first < c.rows; first += size {
			train.Shards = append(train.Shards, plan.Shard{FirstRow: first, Rows: min(size, c.rows-first)})
		}
		got, _ := choice.Of(Hooks{}, plan.New(j, train))
		if round := got.Run.Workers * got.Run.Batch; got.Run.Workers != c.workers || round < c.round*8/10 || round > c.round*12/10 {
			t.Errorf("%+v: %d workers with batches of %d", c, got.Run.Workers, got.Run.Batch)
		}
	}
}

// TestEarliestEnd steps the servers' own rule with a loss that never falls.
func TestEarliestEnd(t *testing.T) {
	const topics = 20
	j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: {kind: lda, topics: 20}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	newTail := func() lda.Tail { return lda.TailOf(make([]float32, lda.TailSize(topics)), topics) }
	for _, perEpoch := range []param.Round{1, 4, 16, 1000} {
		m := Method{Job: j, PerEpoch: int64(perEpoch)}
		tail := newTail()
		var rounds param.Round
		for ; tail.Progress[lda.Phase] != lda.Done; rounds++ {
			next := newTail()
			m.advance(next, tail, newTail(), int64(rounds))
			tail = next
		}
		if got := (Hooks{}).EarliestEnd(&plan.Plan{Job: j, PerEpoch: perEpoch}); got != rounds {
			t.Errorf("with %d rounds in a pass, the estimate is %d, but training ends after %d", perEpoch, got, rounds)
		}
	}
}
