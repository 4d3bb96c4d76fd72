package quasinewton

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/method/linear/lbfgs"
)

func near(got, want, tolerance float64) bool { return math.Abs(got-want) <= tolerance*math.Abs(want) }

// testPath returns the path of a logistic model on 10,000 rows. Its levels are the powers of ten from 1 down.
func testPath(folds int) *path {
	return newPath(&Method{folds: folds, maxPasses: 300, NewtonSettings: &param.NewtonSettings{Rows: 1e4, Dispersion: 1, NullLoss: 0.7},
		PathSettings: &param.PathSettings{Outputs: 1, Strengths: []float64{1, 1e-1, 1e-2, 1e-3, 1e-4, 1e-5, 1e-6, 1e-7}, Strong: 1, Usual: 3}})
}

// passOf returns the sums of a pass with these mean losses, over 8,000 training rows and 2,000 validation rows.
func passOf(loss, validation float64) *passSums {
	pass := newPassSums(1)
	pass.weight, pass.loss, pass.trainedWeights[0] = 8000, 8000*loss, 8000
	pass.validationWeight, pass.validationLosses[0] = 2000, 2000*validation
	return pass
}

// stepsToConverge feeds a final fit with an objective that falls from 0.7 to 0.5, by a share of the rest in each step.
// It returns the step that ends the fit, or 0 if none of 100 does.
func stepsToConverge(p *path, share float64, edit func(*passSums)) int {
	p.enter(len(p.Strengths))
	for step := range 100 {
		pass := passOf(0.5+0.2*math.Pow(1-share, float64(step)), 0)
		edit(pass)
		if p.advance(pass, step > 0); p.over {
			return step
		}
	}
	return 0
}

// The whole gain is 0.2, so the last steps may gain 2e-5. Where one fold has chosen the penalty, they may gain 1e-4.
func TestStoppingRule(t *testing.T) {
	for name, c := range map[string]struct {
		folds                  int
		share, bias, decrement float64
		want                   int
	}{
		"two steps gain little":     {share: 0.95, want: 6},
		"a third of the steps":      {share: 0.5, want: 20},
		"slow convergence":          {share: 0.15, want: 85},
		"within the standard error": {folds: 1, share: 0.5, want: 16},
		"a small bias":              {share: 0.95, bias: 2e-4, want: 6},
		"a large bias":              {share: 0.95, bias: -4e-4},
		"a small gradient":          {share: 0.95, decrement: 0.009, want: 6},
		"a large gradient":          {share: 0.95, decrement: 0.011},
	} {
		p := testPath(c.folds)
		p.fold, p.Means, p.decrement = 0, []float64{0.5}, c.decrement
		if got := stepsToConverge(p, c.share, func(pass *passSums) { pass.biasGradient[0] = c.bias * pass.weight }); got != c.want {
			t.Errorf("%s: the fit ends after %d steps, want %d", name, got, c.want)
		}
	}
}

// The whole gain is 0.2, so 1e-4 may be left. The last step has gained 5e-4, and was predicted to gain 6e-4.
func TestFitEndsWhenTheGradientShowsLittleLeft(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(p *path)
		decrement    float64
		uncalibrated bool
		ends         bool
	}{
		"little is left":               {decrement: 8e-5, ends: true}, // the series sums to 9.2e-5
		"more is left":                 {decrement: 9e-5},
		"the step gained more":         {change: func(p *path) { p.decreases[0] = 7e-4 }, decrement: 8e-5},
		"slow convergence":             {change: func(p *path) { p.decreases[0], p.decrement = 1e-5, 1e-5 }, decrement: 3e-6},
		"a growing gradient":           {decrement: 1e-3},
		"no gradient before or after":  {change: func(p *path) { p.decrement = 0 }},
		"a bias is off":                {decrement: 1e-6, uncalibrated: true},
		"the first step":               {change: func(p *path) { p.steps = 1 }, decrement: 1e-6},
		"in the search":                {change: func(p *path) { p.fold = 1 }, decrement: 1e-6},
		"above the chosen strength":    {change: func(p *path) { p.level = 1 }, decrement: 1e-6},
		"small data":                   {change: func(p *path) { p.folds = 5 }, decrement: 1e-6},
		"a tolerance":                  {change: func(p *path) { p.Tolerance = 1e-3 }, decrement: 1e-6},
		"a loss with a rounded corner": {change: func(p *path) { p.Smoothing = 1 }, decrement: 1e-6},
	} {
		p := testPath(1)
		p.enter(len(p.Strengths))
		p.fold, p.steps = 0, 2
		p.objective, p.gain = 0.5, 0.2
		p.decreases[0], p.decrement = 5e-4, 6e-4
		if c.change != nil {
			c.change(p)
		}
		if p.endIfLittleIsLeft(c.decrement, !c.uncalibrated); p.over != c.ends || p.decrement != c.decrement {
			t.Errorf("%s: over is %t, and the decrement %g", name, p.over, p.decrement)
		}
	}
}

// The level before has ended with the validation loss 0.6. This one has taken one step, which has gained 0.01.
func TestLevelEndsAfterOneStepThatOverfits(t *testing.T) {
	for name, c := range map[string]struct {
		folds             int
		earlier           [2]float64 // what the steps before have gained, latest first
		slope, validation float64
		ends              bool
	}{
		"overfits":                     {1, [2]float64{5e-4, 0.01}, -0.02, 0.61, true},
		"gains a little":               {1, [2]float64{5e-4, 0.01}, -0.02, 0.599, false},
		"the step was short":           {1, [2]float64{5e-4, 0.01}, -0.016, 0.61, false},
		"the step was long":            {1, [2]float64{5e-4, 0.01}, -0.025, 0.61, false},
		"the level before was slow":    {1, [2]float64{5e-4, 0.002}, -0.02, 0.61, false},
		"the level before ended early": {1, [2]float64{0.005, 0.1}, -0.02, 0.61, false},
		"small data":                   {5, [2]float64{5e-4, 0.01}, -0.02, 0.61, false},
	} {
		p, pass := testPath(c.folds), passOf(0.5, c.validation)
		p.level, p.steps = 2, 1
		p.lossBefore, p.validationBefore = 0.6, 0.6
		p.decreases[0] = 0.01
		copy(p.decreases[1:], c.earlier[:])
		pass.trial[termSlope] = c.slope
		if p.search(pass); (p.level == 3) != c.ends {
			t.Errorf("%s: the level is %d", name, p.level)
		}
	}
}

func TestFitEndsWhenTwoLineSearchesFail(t *testing.T) {
	for stalls, want := range []bool{false, false, true} {
		p := testPath(0)
		p.enter(len(p.Strengths))
		p.stalls = stalls
		if p.advance(passOf(0.5, 0), false); p.over != want {
			t.Errorf("after %d failures, over is %t", stalls, p.over)
		}
	}
}

// The final fit takes one step at each level. What a weaker penalty takes off the objective counts as gain.
func TestFinalFitDescendsThePath(t *testing.T) {
	p, pass := testPath(0), passOf(0.5, 0)
	pass.trial[termDistance], pass.squaredGradients, pass.biasCurvature[0] = 2, 6, 2
	if p.advance(pass, false); p.level != 0 || p.objective != 1.5 || p.dispersion != 3 {
		t.Errorf("before a step, the level is %d, the objective %g and the dispersion %g", p.level, p.objective, p.dispersion)
	}
	pass.loss = 0.4 * pass.weight
	if p.advance(pass, true); p.level != 1 || !near(p.objective, 0.5, 1e-12) || !near(p.gain, 1, 1e-12) {
		t.Errorf("after a step, the level is %d, the objective %g and the gain %g", p.level, p.objective, p.gain)
	}
	p.enter(len(p.Strengths))
	p.stalls = 1
	if p.advance(pass, true); p.stalls != 0 {
		t.Error("a successful step does not reset the count of failed line searches")
	}
}

func TestInterpolatingModelStartsOver(t *testing.T) {
	for objective, want := range map[float64]action{0.21: reevaluate, 0.19: startOver} {
		p := testPath(1)
		p.levels.Losses[0], p.validation, p.objective = 0.7, 0.6, objective
		if got := p.endSearch(passOf(objective, 0.6)); got != want {
			t.Errorf("with the objective %g the action is %d, want %d", objective, got, want)
		}
	}
}

// A model that has seen the rows of a fold must not be validated on them.
func TestEachFoldStartsFromThePrior(t *testing.T) {
	f := newFit(t, generate(300, 2, 1), "run.ranges=1")
	s, fold := f.solvers[0], 1
	for round := param.Round(0); fold < 3 && !f.step(round); round++ {
		if s.path.fold <= fold {
			continue
		}
		if fold++; linalg.SumSquares(s.between(0, s.Keys).Slot(slotTrial)) != 0 || s.recursion.Kept() != 0 || !s.task().refresh {
			t.Errorf("fold %d starts with the weights, the history or the preconditioner of the one before", fold)
		}
	}
	if fold < 3 {
		t.Errorf("the search has only %d folds", fold)
	}
}

// The scale of a loss is the gain, but less if little loss is left, and at least what one parameter gains from noise.
func TestScaleOfTheLoss(t *testing.T) {
	for name, c := range map[string]struct{ dispersion, deviance, residuals, gain, loss, noise, scale float64 }{
		"classes":           {1, 0, 0, 0.2, 0.5, 1e-4, 0.2},
		"separated classes": {1, 0, 0, 0.6, 1e-3, 1e-4, 0.03},
		"no signal":         {1, 0, 0, 1e-6, 0.7, 1e-4, 1e-4},
		"least squares":     {0, 0, 0, 0.49, 0.01, 2e-6, 0.01},
		"counts":            {8, 3, 0.1, 2, -5, 1e-5, 0.5},
		"noisy counts":      {8, 3, 50, 2, -5, 8e-4, 2},
	} {
		p := testPath(0)
		p.Dispersion, p.Deviance, p.dispersion, p.gain = c.dispersion, c.deviance, c.residuals, c.gain
		if !near(p.noise(c.loss), c.noise, 1e-9) || !near(p.scale(c.loss), c.scale, 1e-9) {
			t.Errorf("%s: the noise is %g and the scale %g, want %g and %g", name, p.noise(c.loss), p.scale(c.loss), c.noise, c.scale)
		}
	}
}

// search gives a path the validation losses of each fold's levels, as if each fit were exact after one step. It returns
// the last level that each fold has tried, and what follows the search.
func search(p *path, folds ...[]float64) (reached []int, last action) {
	reached = make([]int, len(folds))
	for stepped := false; p.fold > 0; stepped = last == takeStep {
		reached[p.fold-1] = p.level
		last = p.advance(passOf(0.7-0.02*float64(p.level), folds[p.fold-1][p.level]), stepped)
	}
	return reached, last
}

func TestSearchOfThePenalty(t *testing.T) {
	// parabola has its minimum at a level, which need not be whole.
	parabola := func(best float64) (losses []float64) {
		for level := range 8 {
			losses = append(losses, 0.5+0.01*math.Pow(float64(level)-best, 2))
		}
		return losses
	}
	// Each level beyond the usual one costs a little, which moves a minimum there by 0.00125 levels.
	for name, c := range map[string]struct {
		folds    [][]float64
		thorough bool
		reached  []int
		level    float64 // of the chosen strength
		last     action
	}{
		"between two levels":     {[][]float64{parabola(2.3)}, false, []int{3}, 2.3, reevaluate},
		"the mean of the folds":  {[][]float64{parabola(1.2), parabola(2.4)}, false, []int{3, 3}, 1.8, reevaluate},
		"beyond the usual level": {[][]float64{parabola(4.8)}, false, []int{6}, 4.79875, reevaluate},
		"as far as other folds":  {[][]float64{parabola(5), parabola(2.4)}, false, []int{6, 6}, 3.69875, startOver},
		"a tie":                  {[][]float64{{0.7, 0.6, 0.50002, 0.5}}, false, []int{3}, 2.5, reevaluate},
		"too little gain":        {[][]float64{{0.7, 0.6, 0.55, 0.51, 0.509, 0.4}}, false, []int{4}, 4, reevaluate},
		"no signal":              {[][]float64{{0.7, 0.71, 0.72, 0.75}}, false, []int{3}, 0, startOver},
		"a second minimum":       {[][]float64{{0.7, 0.6, 0.62, 0.65, 0.6, 0.4, 0.6, 0.9}}, true, []int{6}, 5, reevaluate},
	} {
		p := testPath(len(c.folds))
		p.Thorough = c.thorough
		reached, last := search(p, c.folds...)
		if level := -math.Log10(p.chosen); !slices.Equal(reached, c.reached) || math.Abs(level-c.level) > 1e-3 || last != c.last {
			t.Errorf("%s: the folds reach the levels %v, choose %g, and end with the action %d", name, reached, level, last)
		}
	}
}

func TestSearchLeavesPassesForTheFinalFit(t *testing.T) {
	p := testPath(5)
	p.passes = 201
	if p.advance(passOf(0.7, 0.7), false); p.fold != 0 {
		t.Errorf("the search goes on after %d of %d passes", p.passes, p.maxPasses)
	}
}

// The level before has ended with both losses at 0.6, and the penalty of this one is 0.01.
func TestWhenALevelEnds(t *testing.T) {
	for name, c := range map[string]struct {
		steps              int
		decreases          [2]float64
		validation, change float64
		ends               bool
	}{
		"underfits":                   {1, [2]float64{0.005}, 0.55, -0.05, true},
		"generalizes too little":      {1, [2]float64{0.005}, 0.57, -0.03, false},
		"catches up with the path":    {1, [2]float64{0.007}, 0.55, -0.05, false},
		"has settled":                 {2, [2]float64{0.001, 0.002}, 0.59, -0.002, true},
		"validation still changes":    {2, [2]float64{0.001, 0.002}, 0.59, -0.003, false},
		"the objective still changes": {2, [2]float64{0.003, 0.001}, 0.59, -0.001, false},
		"has had enough steps":        {12, [2]float64{0.003, 0.001}, 0.59, -0.003, true},
		"lags behind the path":        {12, [2]float64{0.002, 0.005}, 0.59, -0.002, false},
		"has caught up in one step":   {2, [2]float64{0.001, 0.02}, 0.59, -0.002, true},
		"is still catching up":        {2, [2]float64{0.002, 0.015}, 0.59, -0.002, false},
		"overfits":                    {2, [2]float64{0.01, 0.02}, 0.61, 0.008, true},
		"recovers":                    {2, [2]float64{0.01, 0.02}, 0.61, -0.008, false},
	} {
		p, pass := testPath(1), passOf(0.5, c.validation)
		p.level, p.steps, p.lossBefore, p.validationBefore, p.validation = 2, c.steps, 0.6, 0.6, c.validation-c.change
		p.objective, p.gain, pass.trial[termDistance] = 0.51, 0.2, 2
		copy(p.decreases[:], c.decreases[:])
		if p.search(pass); (p.level == 3) != c.ends {
			t.Errorf("%s: the level is %d", name, p.level)
		}
	}
}

// The preconditioner is refreshed at growing intervals and after a rejected step, unless the curvature is constant.
func TestWhenThePreconditionerIsRefreshed(t *testing.T) {
	for _, c := range []struct {
		passes, age, backtracks int
		dispersion              float64
		want                    bool
	}{{2, 1, 0, 1, false}, {2, 2, 0, 1, true}, {9, 4, 0, 1, false}, {9, 5, 0, 1, true}, {90, 8, 0, 1, true}, {9, 1, 1, 1, true}, {9, 9, 0, 0, false}} {
		p := testPath(0)
		p.passes, p.Dispersion = c.passes, c.dispersion
		if s := (&solver{Method: p.Method, path: p, age: c.age, line: lbfgs.LineSearch{StepLength: 1, Backtracks: c.backtracks}}); s.task().refresh != c.want {
			t.Errorf("%+v: the wrong decision", c)
		}
	}
}

// On large data, a logistic fit to noisy labels keeps its preconditioner, also when the folds end.
func TestSteadyCurvatureIsNotMeasuredAgain(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*solver)
		want bool
	}{
		"after some steps":         {func(*solver) {}, false},
		"on other rows":            {func(s *solver) { s.line.StepLength = 0 }, false},
		"after many steps":         {func(s *solver) { s.age = mostAge }, true},
		"after a rejected step":    {func(s *solver) { s.line.Backtracks = 1 }, true},
		"with a rare class":        {func(s *solver) { s.curvature[0] = 0.02 }, true},
		"when the fit starts over": {func(s *solver) { s.path.gain, s.line.StepLength = 0, 0 }, true},
		"on small data":            {func(s *solver) { s.folds = 5 }, true},
		"with another loss":        {func(s *solver) { s.MostCurvature = 0 }, true},
	} {
		p := testPath(1)
		p.passes, p.gain = 5, 0.1
		p.BoundSteps, p.MostCurvature = true, 0.25
		s := &solver{Method: p.Method, path: p, age: 4, curvature: []float64{0.16}, line: lbfgs.LineSearch{StepLength: 1}}
		c.edit(s)
		if got := s.task().refresh; got != c.want {
			t.Errorf("%s: refresh is %t", name, got)
		}
	}
}

// A pass with a fold trains on the other rows, and bounds the loss of an outlier among those of the fold.
func TestSumsOfAPassWithAFold(t *testing.T) {
	rows := weighted(generate(500, 3, 1), rand.New(rand.NewPCG(1, 2)), 0)
	f := newFit(t, rows, "model.kind=linear")
	f.task.fold, f.method.MaxExcess, f.weights = 2, 0.5, make([]float32, allColumns+1)
	f.weights[0], f.weights[allColumns] = 1, 0.25
	want, null := newPassSums(1), []float32{0}
	f.Plan.Scaling.AddOffsets(null)
	for i, label := range rows.Labels {
		weight, residual := batch.Weight(rows.Weights, i), float64(rows.Values[rows.Offsets[i]])+0.25-float64(label)
		if loss := residual * residual / 2; f.Plan.Part(rows, i) == 2 {
			bounded := min(loss, 0.5+math.Pow(float64(label-null[0]), 2)/2)
			want.validationWeight += weight
			want.validationLosses[0] += weight * bounded
			want.clipped += weight * (loss - bounded)
		} else {
			want.loss, want.weight, want.squaredGradients = want.loss+weight*loss, want.weight+weight, want.squaredGradients+2*weight*loss
			want.biasGradient[0] += weight * residual
			want.biasCurvature[0], want.trainedWeights[0] = want.weight, want.weight
		}
	}
	p := f.newPass(1, f.weights, everyColumn)
	p.add(&coded.Block{CSR: *rows})
	got, all := linalg.FromWords(nil, p.fields().Append(nil)), linalg.FromWords(nil, want.fields().Append(nil))
	if want.clipped == 0 || p.rows != 500 || !slices.EqualFunc(got, all, func(a, b float64) bool { return near(a, b, 1e-6) }) {
		t.Errorf("%d rows have the sums %+v, want %+v", p.rows, p.passSums, want)
	}
}

func TestClassesWithoutTrainingRowsDoNotValidate(t *testing.T) {
	pass := passSums{validationWeight: 10, trainedWeights: []float64{5, 0, 7}, validationLosses: []float64{1, 90, 3}}
	if got := pass.validationLoss(); got != 0.4 {
		t.Errorf("the validation loss is %g, want 0.4", got)
	}
}

// The sampled rows are weighted so that their Gram matrix estimates that of all rows. The wide head takes the sparse path.
func TestSampledGramMatrix(t *testing.T) {
	const size = 100
	rows := weighted(generate(4000, 2, 1), rand.New(rand.NewPCG(1, 2)), 1)
	f := newFit(t, rows, "model.kind=linear", "model.l2=1")
	want := make(packedGram, packedGramSize(size))
	for i, weight := range rows.Weights {
		x := make([]float64, allColumns)
		for at := rows.Offsets[i]; at < rows.Offsets[i+1]; at++ {
			x[rows.Columns[at]] = float64(rows.Values[at])
		}
		x[size] = 1
		for a := range size + 1 {
			linalg.AddScaled(want.row(a), x[:a+1], float64(weight)*x[a])
		}
	}
	f.method.Head = nil
	for column := range uint32(size) {
		f.method.Head = append(f.method.Head, column)
	}
	f.start()
	f.task.refresh, f.weights = true, make([]float32, allColumns+1)
	for rate, tolerance := range map[float64]float64{1e9: 1e-6, 0.3: 0.08} {
		f.method.SampleRate = rate
		p := f.newPass(0, f.weights, everyColumn)
		p.add(&coded.Block{CSR: *rows})
		p.complete()
		got, total := p.sampler.gram, want.row(size)[size]
		for i := range (size + 1) * (size + 2) / 2 {
			if math.Abs(got[i]-want[i]) > tolerance*total {
				t.Fatalf("at the rate %g, element %d is %g, want %g", rate, i, got[i], want[i])
			}
		}
		if sampled := got.row(size + 1)[size]; !near(sampled, 4000*min(1, rate), tolerance) {
			t.Errorf("at the rate %g, %g rows are sampled", rate, sampled)
		}
	}
}
