package boost

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/method/gbdt"
	"parley/trainer"
)

// trainAndAudit trains a problem, and compares all its trees with the naive grower.
func trainAndAudit(t *testing.T, p *problem) (*audit, *trained) {
	c := p.newCluster(t)
	result, a := c.train(t), newAudit(t, p)
	a.run(result)
	// A round splits several leaves, which may cost a little of the gain of splitting one at a time.
	if a.gain < 0.97*a.bestFirstGain {
		t.Errorf("the trees gain %g, but best-first growth gains %g", a.gain, a.bestFirstGain)
	}
	sum, counts := 0.0, p.plan.Job.Model.VariancePower() > 0 // the naive losses of counts have other constants
	for epoch, tally := range c.ranges[0].Tallies() {
		sum += a.losses[epoch+1] / p.plan.Train.Statistics.MeanWeight
		if tally.Rows != int64(epoch+1)*p.plan.TrainRows || !counts && !near(tally.Loss, sum, 1e-4) {
			t.Fatalf("after epoch %d the rows and their losses add up to %+v, want the loss %g", epoch, tally, sum)
		}
	}
	return a, result
}

func TestTreesAreThoseOfANaiveGrower(t *testing.T) {
	for name, x := range map[string]recipe{
		"stumps":             {loss: "mse", features: "abd", keys: "model.leaves=2 optimizer.rate=1 model.l2=0"},
		"stumps, statistics": {loss: "mse", features: "kb", keys: "model.leaves=2"},
		"depth":              {loss: "mse", features: "abd", keys: "model.depth=3 model.leaves=30 optimizer.rate=0.3 model.min_rows=1"},
		"leaves":             {loss: "mse", features: "abd", keys: "model.leaves=13 model.min_rows=2 model.l2=25"},
		"min_rows":           {loss: "mse", features: "abd", keys: "model.leaves=31 model.min_rows=45"},
		"few bins":           {loss: "mse", features: "xb", keys: "model.bins=9"},
		"two-byte bins":      {loss: "mse", features: "xb", keys: "model.bins=300"},
		"missing values":     {loss: "mse", features: "mab", keys: "model.leaves=16 model.min_rows=3 optimizer.rate=0.5"},
		"few categories":     {loss: "mse", features: "cb", keys: "model.min_rows=5"},
		"many categories":    {loss: "mse", features: "kbc", keys: "model.min_rows=3 model.l2=2"},
		"large sets":         {loss: "mse", features: "w", rows: 900, keys: "model.min_rows=2 model.leaves=3"},
		"small groups":       {loss: "mse", features: "wb", rows: 1100, keys: "model.min_rows=4 model.leaves=16"},
		"ordered categories": {loss: "mse", features: "ob", keys: "model.min_rows=5 optimizer.rate=0.7"},
		"single rows":        {loss: "mse", features: "x", rows: 24, keys: "model.depth=5 model.leaves=32 model.min_rows=1 model.l2=0"},
		"several chunks":     {loss: "mse", features: "bc", rows: 2*chunkRows + 99, keys: "model.leaves=3"},
		"increasing":         {loss: "mse", features: "a+bd", keys: "model.leaves=16 model.min_rows=4 optimizer.rate=0.6"},
		"decreasing":         {loss: "mse", features: "a-bm+", keys: "model.leaves=16 model.min_rows=4 optimizer.rate=0.6"},
		"weights":            {loss: "mse", features: "akm", weighted: true, keys: "model.l2=7 model.min_rows=6"},
		"sampled rows":       {loss: "mse", features: "amc", weighted: true, keys: "model.row_fraction=0.6"},
		"sampled features":   {loss: "mse", features: "abcdm", keys: "model.column_fraction=0.4"},
		"holdout":            {loss: "mse", features: "am", keys: "data.holdout=0.25"},
		"logistic":           {loss: "logistic", features: "amc", keys: "optimizer.rate=0.4"},
		"bounded steps":      {loss: "logistic", features: "abd", keys: "optimizer.rate=1 model.l2=0 model.min_rows=2"},
		"class weights":      {loss: "logistic", features: "amk", keys: "model.class_weight=balanced"},
		"softmax":            {loss: "softmax", features: "akm", weighted: true, keys: "optimizer.rate=0.5"},
		"poisson":            {loss: "poisson", features: "a+km", exposed: true, weighted: true, keys: "optimizer.rate=0.5"},
		"gamma":              {loss: "gamma", features: "akm", keys: "optimizer.rate=0.5"},
		"tweedie":            {loss: "tweedie", features: "akm", keys: "optimizer.rate=0.5"},
		"quantile":           {loss: "quantile", features: "amk", weighted: true, keys: "model.quantile=0.8 optimizer.rate=0.5"},
	} {
		t.Run(name, func(t *testing.T) {
			x.keys = "model.trees=4 " + x.keys
			_, result := trainAndAudit(t, newProblem(t, x))
			if f := result.Forest(); len(f.Trees) != 4*f.Outputs || f.Leaves() < 2*len(f.Trees) {
				t.Errorf("the model has %d trees with %d leaves", len(f.Trees), f.Leaves())
			}
			if len(result.Forest().Statistics) > 0 { // the jobs of release 0.3.0 have only splits on sets
				trainAndAudit(t, newProblem(t, x, func(j *job.Job) { j.Data.Rules = 5 }))
			}
		})
	}
}

func TestRandomJobsAgainstANaiveGrower(t *testing.T) {
	seeds := uint64(40)
	if testing.Short() {
		seeds = 6
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 2))
		x := recipe{loss: []string{"mse", "logistic", "softmax", "poisson"}[r.IntN(4)], rows: 150 + r.IntN(300), seed: seed, weighted: true,
			features: []string{"abcd", "kmx", "mdcb", "xa"}[r.IntN(4)],
			keys: fmt.Sprintf("model.trees=3 model.depth=%d model.min_rows=%d model.l2=%d optimizer.rate=%.2f run.workers=%d run.seed=%d",
				1+r.IntN(4), 1+r.IntN(20), 1+r.IntN(20), 0.05+r.Float64()/2, 1+r.IntN(3), seed)}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { trainAndAudit(t, newProblem(t, x)) })
	}
}

// Large data takes other paths through the code, which a changed setup selects for small data.
func TestSetupsOfLargeData(t *testing.T) {
	for name, edit := range map[string]func(*setup){
		"long bins":             func(s *setup) { s.Long = true },
		"one class at a time":   func(s *setup) { s.Outputs = 1 },
		"two classes at a time": func(s *setup) { s.Outputs = 2 },
		"narrow rounds":         func(s *setup) { s.Width = 2 },
	} {
		t.Run(name, func(t *testing.T) {
			p := newProblem(t, recipe{loss: "softmax", features: "amc", weighted: true, keys: "model.trees=3 optimizer.rate=0.5"})
			p.reshape(t, edit)
			want := p.newCluster(t).train(t)
			trainAndAudit(t, p)
			checkRestarts(t, p, want, 11)
		})
	}
}

func TestCrossValidationChoosesTheTrees(t *testing.T) {
	for loss, features := range map[string]string{"mse": "bdmk", "softmax": "bdm", "poisson": "bdm"} {
		t.Run(loss, func(t *testing.T) {
			p := newProblem(t, recipe{loss: loss, features: features, rows: 200, weighted: true, keys: "optimizer.rate=0.6 model.leaves=3"})
			p.reshape(t, func(s *setup) { s.Stop.Patience, s.Folds = 3, s.Folds[:3] })
			a, result := trainAndAudit(t, p)
			checkStop(t, a, result, 3)
		})
	}
}

func TestEarlyStoppingOnTheHoldout(t *testing.T) {
	for _, loss := range []string{"logistic", "softmax"} {
		t.Run(loss, func(t *testing.T) {
			keys := "model.trees=60 optimizer.rate=0.5 model.leaves=3 model.min_rows=3 data.holdout=0.3 run.stop.patience=2"
			a, result := trainAndAudit(t, newProblem(t, recipe{loss: loss, features: "amk", weighted: true, keys: keys}))
			checkStop(t, a, result, 2)
		})
	}
}

// checkStop requires that the model ends with the best iteration, and that the training ended patience iterations later.
func checkStop(t *testing.T, a *audit, result *trained, patience int) {
	got := result.booster.stopper.scores
	if !slices.EqualFunc(got, a.scores, func(got, want float64) bool { return near(got, want, 1e-5) }) {
		t.Fatalf("the validation scores are %g, want %g", got, a.scores)
	}
	var report artifact.Report
	Hooks{}.Report(&report, result.measured, nil)
	best := slices.Index(a.scores, slices.Min(a.scores))
	if best < 2 || *report.Trees != best || len(result.Forest().Trees) != best*result.Outputs() || len(got) != best+patience+1 {
		t.Errorf("%d iterations are kept of the scores %g", *report.Trees, got)
	}
}

func TestAUCIsMaximized(t *testing.T) {
	keys := "model.trees=40 optimizer.rate=0.3 model.leaves=3 data.holdout=0.3 run.stop.patience=2 run.stop.metric=auc"
	result := newProblem(t, recipe{loss: "logistic", features: "am", keys: keys}).newCluster(t).train(t)
	if s := result.booster.stopper; s.scores[0] != -0.5 || s.scores[s.result()] > -0.7 {
		t.Errorf("iteration %d is the best of the negated scores %g", s.result(), s.scores)
	}
}

func sameBits(a, b *trained) bool {
	return slices.Equal(buffer.View[uint32](a.tail), buffer.View[uint32](b.tail))
}

// busyRecipes have most of what a trainer or a range has to remember.
var busyRecipes = []recipe{
	{loss: "softmax", features: "xkmb", weighted: true, keys: "model.trees=3 model.row_fraction=0.8 model.column_fraction=0.75"},
	{loss: "quantile", features: "a+km", keys: "model.trees=3 model.quantile=0.8"},
	{loss: "logistic", features: "amc", keys: "model.trees=9 optimizer.rate=1 data.holdout=0.3 run.stop.patience=1"},
}

// scarceMemory makes a trainer keep its rows on disk.
type scarceMemory struct{ trainer.MemoryGuard }

func (scarceMemory) Limit() int64                        { return 1000 }
func (scarceMemory) Require(int64, string, string) error { return nil }

func TestSameModelOnAnyCluster(t *testing.T) {
	for _, x := range busyRecipes {
		want, keys := newProblem(t, x).newCluster(t).train(t), x.keys
		for _, size := range []struct{ workers, trainers, ranges int }{{1, 1, 2}, {7, 3, 3}, {6, 1, 7}} {
			x.keys = fmt.Sprintf("%s run.workers=%d run.ranges=%d", keys, size.workers, size.ranges)
			c := newProblem(t, x).newCluster(t)
			if size.workers == 6 {
				c.memory = scarceMemory{}
			}
			_, err := c.run(t, size.trainers, c.plan.Rounds)
			check(t, err)
			if len(c.ranges) != size.ranges || !sameBits(c.assemble(t), want) {
				t.Errorf("%s: %+v gives another model, on %d ranges", x.loss, size, len(c.ranges))
			}
		}
	}
}

// checkRestarts trains a problem with new trainers and restored ranges after every so many rounds.
func checkRestarts(t *testing.T, p *problem, want *trained, every param.Round) {
	c := p.newCluster(t)
	for until, done := every, false; !done; until += every {
		var err error
		done, err = c.run(t, 2, until)
		check(t, err)
		c.restart(t, until/every%2 == 0)
	}
	if !sameBits(c.assemble(t), want) {
		t.Errorf("%s: restarts give another model", p.loss)
	}
}

func TestSameModelAfterARestartInEveryRound(t *testing.T) {
	for _, x := range busyRecipes {
		x.keys += " run.ranges=2 model.leaves=4"
		p := newProblem(t, x)
		checkRestarts(t, p, p.newCluster(t).train(t), 1)
	}
}

func TestCheckpointOfOtherSettingsIsRejected(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "a", keys: "model.trees=2"})
	c := p.newCluster(t)
	_, err := c.run(t, 1, 3)
	check(t, err)
	p.reshape(t, func(s *setup) { s.Rate /= 2 })
	if _, err := c.run(t, 1, c.plan.Rounds); param.KindOf(err) != param.Invalid {
		t.Errorf("the job resumes with the error %v", err)
	}
}

func TestWarmStartContinuesTheTrees(t *testing.T) {
	x := recipe{loss: "softmax", features: "akm", weighted: true, keys: "model.trees=4 model.depth=2"}
	whole := newProblem(t, x).newCluster(t).train(t)
	x.keys = "model.trees=2 model.depth=2"
	first := newProblem(t, x)
	half := first.newCluster(t).train(t)
	earlier, err := (&feature.WarmStartModel{Transform: first.transform, Columns: first.transform.Columns()}).Pack()
	check(t, err)
	c := newProblem(t, x, func(j *job.Job) { j.Model.Init, j.Data.Earlier = "earlier", earlier }).newCluster(t)
	c.ranges[0].SetPrior(half.tail)
	if got := c.train(t); !slices.Equal(got.Margins(first.all, got.tail), whole.Margins(first.all, whole.tail)) {
		t.Error("two trees and then two more are not the four trees of one job")
	}
	s := setupOf(c.plan.Train)
	s.Warm.Correction = 0.5 // which the saved model has in its bias, and training has not
	if _, bias, err := s.initial(buffer.View[byte](half.tail)); err != nil || bias[0] != s.Bias[0]-0.5 {
		t.Errorf("the bias %g continues as %g, %v", s.Bias[0], bias, err)
	}
}

func TestWarmStartConvertsSplits(t *testing.T) {
	earlier := gbdt.Feature{First: 10, End: 15} // its category 4 has the rare values
	c := continued{Feature: 3, Added: []uint32{1, 4}, Other: true}
	for _, x := range [][2][]uint32{{{0, 1, 3}, {0, 2, 5}}, {{2, 4}, {1, 3, 4, 6}}} {
		n := gbdt.Node{Categories: x[0]}
		if c.convert(&n, earlier); n.Feature != 3 || !slices.Equal(n.Categories, x[1]) {
			t.Errorf("the categories %v become %v of feature %d, want %v", x[0], n.Categories, n.Feature, x[1])
		}
	}
	for imputed, want := range map[float32]bool{1: true, 2: true, 3: false} {
		n := gbdt.Node{Threshold: 2}
		if (&continued{Imputed: &imputed}).convert(&n, earlier); n.MissingLeft != want {
			t.Errorf("a missing number that was taken for %g goes to the other side of 2", imputed)
		}
	}
}

// valueRange returns the least and the greatest leaf value below a node. It fails if a split breaks its constraint.
func valueRange(t *testing.T, nodes gbdt.Tree, at int32, monotone []int) (least, most float32) {
	n := &nodes[at]
	if n.IsLeaf() {
		return n.Value, n.Value
	}
	leftLeast, leftMost := valueRange(t, nodes, n.Left, monotone)
	rightLeast, rightMost := valueRange(t, nodes, n.Right, monotone)
	if sign := monotone[n.Feature]; sign > 0 && leftMost > rightLeast || sign < 0 && leftLeast < rightMost {
		t.Errorf("feature %d has values from %g to %g on the left, and from %g to %g on the right", n.Feature, leftLeast, leftMost, rightLeast, rightMost)
	}
	return min(leftLeast, rightLeast), max(leftMost, rightMost)
}

// The leaves of the quantile loss get new values after the splits are chosen, so the constraints are applied twice.
func TestQuantileTreesAreMonotone(t *testing.T) {
	x := recipe{loss: "quantile", features: "a+d-b", keys: "model.trees=8 model.leaves=16 model.min_rows=3 optimizer.rate=0.5"}
	for _, nodes := range newProblem(t, x).newCluster(t).train(t).Forest().Trees {
		if least, most := valueRange(t, nodes, 0, []int{1, -1, 0}); least == most {
			t.Error("a tree is constant")
		}
	}
}

func TestSamples(t *testing.T) {
	const rows, trees = 4000, 40
	s := &setup{Features: make([]binning, 10), Bias: make([]float32, 2), Folds: []int{0}, Leaves: 2, RowFraction: 0.7, ColumnFraction: 0.26}
	rowUses, featureUses := make([]float64, rows), make([]int, len(s.Features))
	bags := map[string]bool{}
	for i := range trees {
		g := newGrower(s, i/2, &tree{output: i % 2})
		bag := bagOf(g, []shardRows{{0, 0, rows / 2}, {1, rows / 2, rows}})
		bags[fmt.Sprint(bag[:50])] = true
		for _, row := range bag {
			rowUses[row]++
		}
		features := 0
		for f := range featureUses {
			if g.sample.hash(f) <= g.sample.cutoff {
				featureUses[f]++
				features++
			}
		}
		if features != 3 || math.Abs(float64(len(bag))/rows-0.7) > 0.03 {
			t.Fatalf("a tree has %d of 10 features and %d of %d rows", features, len(bag), rows)
		}
	}
	if len(bags) < trees || slices.Min(featureUses) < 4 || slices.Min(rowUses) < 12 || slices.Equal(rowUses[:rows/2], rowUses[rows/2:]) {
		t.Errorf("the samples are not independent: there are %d bags, and the features are used %v times", len(bags), featureUses)
	}
}

func TestAdviceFitsTheNumberOfTrees(t *testing.T) {
	for _, c := range []struct {
		keys, want string
		fixed      bool // training has reached model.trees, or the automatic limit
	}{{"", "more trees do not help", false}, {"", "a larger model.trees", true}, {"model.trees=9", "leave model.trees out", true},
		{"model.trees=9 data.holdout=0.2 run.stop.patience=2", "a larger model.trees", true}} {
		p := newProblem(t, recipe{loss: "mse", features: "a", keys: c.keys})
		if got := (Hooks{}).TrainingAdvice(&selfcheck.Result{Plan: p.plan, Fixed: c.fixed}); !strings.Contains(got, c.want) {
			t.Errorf("%+v: the advice is %q", c, got)
		}
	}
}

func TestWarnings(t *testing.T) {
	for _, c := range []struct {
		recipe
		want string
	}{
		{recipe{loss: "mse", features: "ab", keys: "model.trees=2"}, ""},
		{recipe{loss: "mse", features: "ab", keys: "model.trees=2 model.min_rows=201"}, "no tree has found a split"},
		{recipe{loss: "mse", features: "ab", noise: true, keys: "optimizer.rate=0.5 model.leaves=2"}, "no tree has clearly lowered"},
	} {
		p := newProblem(t, c.recipe)
		got := Hooks{}.Warnings(&selfcheck.Result{Plan: p.plan, Measured: p.newCluster(t).train(t).measured})
		if (len(got) == 0) != (c.want == "") || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: the warnings are %v", c.keys, got)
		}
	}
}

// noMemory refuses whatever is required.
type noMemory struct{ scarceMemory }

func (noMemory) Require(bytes int64, purpose, _ string) error {
	return fmt.Errorf("%d MB for %s", bytes/1e6, purpose)
}

func TestTreesOfManyClassesAreRefusedEarly(t *testing.T) {
	p := newProblem(t, recipe{loss: "softmax", features: "x", rows: 100}).newCluster(t).plan
	w := &workers{host: trainer.NewHost(trainer.Config{Plan: p, Memory: noMemory{}})}
	for classes, want := range map[int]string{3: "<nil>", 1000: "2560 MB for about 200000 trees of 1000 classes"} {
		s := &setup{Bias: make([]float32, classes), Rows: 1e6, Trees: maxAutoTrees, Leaves: 100, Folds: []int{0, 1},
			Stop: stopRule{Patience: 20}}
		if got := fmt.Sprint(w.requireForTrees(s)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
