package hals

import (
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/ps"
)

// twoTopics returns the solver of a single term.
func twoTopics() *solver {
	m := Method{Job: new(job.Job), Tail: 2, ChunkCount: 1}
	m.Job.Model.Topics, m.Job.Model.Tolerance, m.Job.Run.Epochs = 2, 1e-5, 500
	return m.NewState(ps.Spec{Span: param.Span{Hi: 4}}).(*ps.DenseState).Solver.(*solver)
}

func TestNextStage(t *testing.T) {
	for name, c := range map[string]struct {
		from, want    stage
		before, after float64
	}{
		"falls":             {fast, fast, 50, 49},
		"settles":           {fast, done, 50, 50},
		"rises":             {fast, exact, 50, 51},
		"lost in rounding":  {fast, exact, 0.1, 0.1},
		"settles once":      {exact, exact + 1, 0.1, 0.1},
		"settled by chance": {lastExact, exact, 0.1, 0.11},
		"stays settled":     {lastExact, done, 0.1, 0.1},
		"tends to 0":        {lastExact, done, 2e-9, 1e-9},
	} {
		s := twoTopics()
		s.stage, s.objective, s.sums.squares, s.sums.nonzeros = c.from, c.before, 100, 200
		if got := s.nextStage(10, c.after); got != c.want {
			t.Errorf("%s: the stage is %d, want %d", name, got, c.want)
		}
	}
}

func TestWhichPassesExtrapolate(t *testing.T) {
	for name, c := range map[string]struct {
		pass      int
		next      stage
		objective float64
		want      bool
	}{
		"falls":          {10, fast, 49, true},
		"rises":          {10, fast, 51, false},
		"balances":       {4, fast, 49, false},
		"has converged":  {10, done, 49, false},
		"is the last":    {499, fast, 49, false},
		"turns to exact": {10, exact, 49, false},
	} {
		s := twoTopics()
		if s.objective = 50; s.extrapolates(c.pass, c.next, c.objective) != c.want {
			t.Errorf("a pass that %s: extrapolates is not %v", name, c.want)
		}
	}
}

func TestUnusedTopicIsRestarted(t *testing.T) {
	for round, want := range map[param.Round]bool{1: true, 100: false} {
		s := twoTopics()
		s.sums.gram[0], s.sums.totals[0], s.sums.weight = 2, 1, 1
		s.words = s.sums.fields().Append(nil)
		s.Step(round, []float32{6, 0})
		if s.h[0] != 3 || s.h[1] > 0 != want {
			t.Errorf("after round %d, H is %v", round, s.h[:2])
		}
	}
}
