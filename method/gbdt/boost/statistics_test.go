package boost

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
	"parley/ps"
	"parley/trainer"
)

// naiveStatistics computes the statistics of a category by their definition, from the training rows that sees accepts.
func (a *audit) naiveStatistics(feature int, category float64, sees func(i int) bool) []float64 {
	values, all, seen := make([]float64, a.setup.width()), 0.0, 0.0
	for _, i := range a.trains {
		weight := a.weights[i] / a.setup.Statistics.Typical
		count := weight * math.Pow(batch.Weight(a.all.Exposure, i), 2-a.plan.Job.Model.VariancePower())
		if all += count; !sees(i) {
			continue
		}
		if seen += count; a.naive.features[feature].values[i] != category {
			continue
		}
		values[0] += count
		for output := range a.setup.Bias {
			_, gradient, _ := naiveLoss(a.loss, a.margins[0][i], output, float64(a.all.Labels[i]))
			values[1+output] -= weight * gradient
		}
	}
	for j := range a.setup.Bias {
		values[1+j] /= values[0] + smoothing
	}
	values[0] *= all / positive(seen)
	return values
}

// addStatistics compares the statistics of every row and fit with their definition, and those of the saved model. It then
// adds them to the features of the naive grower. That gets the job's own values, since a rounding error could move a row
// to another bin. It must be called before the first tree.
func (a *audit) addStatistics(result *trained) {
	s := a.setup
	if a.statistics = make([][]float32, len(s.Folds)); s.Statistics == nil {
		return
	}
	t, err := newStatistics(s, &result.booster.tallied, new(gbdt.Forest))
	check(a.t, err)
	check(a.t, t.chooseBins(nil))
	if !slices.EqualFunc(t.edges, result.booster.tallied.edges, slices.Equal) {
		a.t.Fatalf("the log has the edges %g, want %g", result.booster.tallied.edges, t.edges)
	}
	compare := func(got []float32, want []float64) {
		for j, x := range want {
			if math.Abs(float64(got[j])-x) > 2e-3*(s.Statistics.Residual+math.Abs(x)) {
				a.t.Fatalf("the statistics are %g, want %g", got[:len(want)], want)
			}
		}
	}
	for i, feature := range s.Statistics.Features {
		f, width := &a.naive.features[feature], s.width()
		sums, _ := s.statisticsRules().expand(&t.tallies[i], new(trainer.BufferPool[float32]))
		for category := range f.categories + 1 {
			var saved []float32
			for _, x := range result.Forest().Statistics[i*width:][:width] {
				saved = append(saved, x.Values[category])
			}
			compare(saved, a.naiveStatistics(feature, float64(category), func(int) bool { return true }))
		}
		for fit, validating := range s.Folds {
			a.statistics[fit] = append(a.statistics[fit], make([]float32, len(f.values)*len(t.edges)-len(a.statistics[fit]))...)
			for row, category := range f.values {
				own := int(a.folds[row])
				if !a.plan.Members(plan.SetTrain, 0, nil)(row) {
					own = 0
				}
				dst := a.statistics[fit][row*len(t.edges)+i*width:]
				sums.statistics(dst, int(category), make([]float32, width), &sums.views[fit][own])
				compare(dst, a.naiveStatistics(feature, category, func(i int) bool {
					fold := int(a.folds[i])
					return own == 0 || fold != own && fold != validating && (fold > own || !s.Statistics.ByTime)
				}))
			}
		}
	}
	for i, edges := range t.edges {
		s.Features[s.firstStatistic()+i].Edges = edges
		a.naive.features = append(a.naive.features, naiveFeature{values: make([]float64, a.all.Rows()), edges: append([]float32{}, edges...)})
	}
}

// convert returns a tree in which the statistics are numeric features, and gives the naive grower those of its fit.
func (a *audit) convert(grown *tree) gbdt.Tree {
	own := a.naive.features[a.setup.firstStatistic():]
	var numbers []int32
	for i := range own {
		numbers = append(numbers, int32(i+1))
	}
	nodes := a.setup.convert(grown, numbers)
	for i := range nodes {
		if n := &nodes[i]; n.Statistic > 0 {
			n.Feature = int32(a.setup.firstStatistic()) + n.Statistic - 1
		}
	}
	for i, x := range a.statistics[grown.fit] {
		own[i%len(own)].values[i/len(own)] = float64(x)
	}
	return nodes
}

func TestRowsSeeOnlyEarlierRowsUnderASplitByTime(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "wb", keys: "optimizer.rate=0.6 model.leaves=3"})
	p.reshape(t, func(s *setup) { s.Statistics.ByTime, s.Stop.Patience, s.Folds = true, 3, s.Folds[:2] })
	trainAndAudit(t, p)
}

// rmse returns a model's error on the training rows of a problem.
func rmse(model *trained, p *problem) float64 {
	sum := 0.0
	for i, margin := range model.Margins(p.all, model.tail) {
		sum += math.Pow(margin-float64(p.all.Labels[i]), 2)
	}
	return math.Sqrt(sum / float64(p.all.Rows()))
}

// continuing returns a problem whose job continues a model of the problem first, with the result of that job.
func continuing(t *testing.T, x recipe, first *problem, model *trained) (*problem, *trained) {
	earlier, err := (&feature.WarmStartModel{Transform: first.transform, Columns: first.transform.Columns()}).Pack()
	check(t, err)
	p := newProblem(t, x, func(j *job.Job) { j.Model.Init, j.Data.Earlier = "earlier", earlier })
	c := p.newCluster(t)
	c.ranges[0].SetPrior(model.tail)
	return p, c.train(t)
}

// A recipe with the same seed and fewer rows draws the first rows of the longer table.
func TestWarmStartCountsEveryRowOnce(t *testing.T) {
	x := recipe{loss: "mse", features: "hb", rows: 3000, keys: "model.trees=20"}
	first := newProblem(t, x)
	model := first.newCluster(t).train(t)
	for name, c := range map[string]struct {
		seed       uint64
		rows, want int
	}{"the same rows": {0, 3000, 3000}, "more rows": {0, 5000, 5000}, "some rows": {0, 1000, 3000}, "other rows": {1, 2000, 5000},
		"a few other rows": {1, 300, 3300}} {
		x.seed, x.rows, x.keys = c.seed, c.rows, "model.trees=5"
		p, result := continuing(t, x, first, model)
		count := 0.0
		for _, n := range result.Forest().Statistics[2].Values {
			count += float64(n)
		}
		if repeats := result.measured[repeatedRows] > 0; repeats != (c.seed == 0) {
			t.Errorf("%s: the job takes them for repeated: %v", name, repeats)
		}
		// Of a subset, the categories that have most of their rows in it lose the others.
		if count > float64(c.want)+1 || count < 0.9*float64(c.want) {
			t.Errorf("%s: the statistics have %g rows, want %d", name, count, c.want)
		}
		if before, after := rmse(model, p.fresh(t, first)), rmse(result, p.fresh(t, p)); after > 1.02*before {
			t.Errorf("%s: the error on new rows rises from %g to %g", name, before, after)
		}
	}
}

// Each fold has one row of the category, whose residual is the number of the fold. The rows are those of fold 1.
func TestEarlierTreesSeeNoMoreRowsThanTheirJobHad(t *testing.T) {
	x := inherited{sums: &featureStatistics{categorySums: categorySums{2, []float32{0, 0, 1, 1, 1, 2, 1, 3, 1, 4, 1, 5}}}}
	for earlierRows, want := range map[float32][]float32{5: {5, 14.0 / 5}, 2: {2, 5.0 / 3}} {
		got := []float32{earlierRows, 9}
		if x.recompute(got, 0, make([]float32, 2), view{folds: []int{2, 3, 4, 5}, scale: 1.25}); !slices.Equal(got, want) {
			t.Errorf("after %g earlier rows, the statistics are %g, want %g", earlierRows, got, want)
		}
	}
}

// fresh returns new rows like those of p, with the features of the problem fitted.
func (p *problem) fresh(t *testing.T, fitted *problem) *problem {
	other := &problem{recipe: recipe{loss: p.loss, features: p.features, rows: 3000, seed: 99}, transform: fitted.transform}
	other.apply(t, other.draw())
	return other
}

func TestStatisticsOfNoiseAreNeverSplit(t *testing.T) {
	for seed := range uint64(8) {
		noise := seed%2 == 0
		x := recipe{loss: []string{"mse", "softmax"}[seed/2%2], features: "hx", rows: 2000, seed: seed, noise: noise, keys: "model.trees=2"}
		splits := 0
		for n := range newProblem(t, x).newCluster(t).train(t).Forest().Splits {
			splits += int(min(1, n.Statistic))
		}
		if noise != (splits == 0) {
			t.Errorf("%+v: %d splits on statistics", x, splits)
		}
	}
}

// The rows of each category have one winner, so the other folds would tell whether a row has won.
func TestStatisticsOfCompetingRowsGetNoBins(t *testing.T) {
	for _, compete := range []bool{true, false} {
		const categories = 400
		r, sums := rand.New(rand.NewPCG(1, 2)), categorySums{2, make([]float32, categories*categoryCells*2)}
		for category := range categories {
			winner := r.IntN(param.Parts)
			for row := range param.Parts {
				cell := sums.cell(category, 1+r.IntN(param.Parts))
				if cell[0], cell[1] = cell[0]+1, cell[1]-0.2; compete && row == winner || !compete && winner == 0 {
					cell[1]++
				}
			}
		}
		rules := &statisticsRules{rows: categories * param.Parts, folds: []int{0}, bins: []int{32, 32}}
		f := &featureStatistics{categorySums: sums, rules: rules}
		f.chooseViews()
		if edges := f.chooseEdges(); compete != (len(edges[1]) == 0) {
			t.Errorf("if the rows compete (%v), the mean has the edges %v", compete, edges[1])
		}
	}
}

// A few new rows say little about the noise of the labels, and must not pass for repeated ones.
func TestFewNewRowsDoNotOverlap(t *testing.T) {
	r, overlaps := rand.New(rand.NewPCG(1, 2)), 0
	for trial := range 1000 {
		o := overlapTest{categories: float64(1 + trial%10)}
		for range 1 + trial%10 {
			o.between, o.within = o.between+math.Pow(r.NormFloat64(), 2), o.within+math.Pow(r.NormFloat64(), 2)
		}
		if o.overlaps() {
			overlaps++
		}
	}
	if constant := (overlapTest{categories: 5}); overlaps > 15 || constant.overlaps() {
		t.Errorf("%d of 1000 new samples overlap, or one whose labels do not vary", overlaps)
	}
}

func TestTilesHaveTheBitsOfSingleCategories(t *testing.T) {
	const width, categories = 3, 2*tileCategories + 5
	sums := categorySums{width, generate(categories*categoryCells*width, rand.New(rand.NewPCG(1, 2)).Float32)}
	views, want, next := []view{{[]int{1, 2, 3, 4, 5}, 1}, {[]int{2, 4, 5}, 1.7}, {nil, 9}}, make([]float32, width), 0
	sums.eachTile(views, func(first, n int, values []tile) {
		for ; next < first+n; next++ {
			for v := range views {
				sums.statistics(want, next, sums.cell(next, 0), &views[v])
				if !slices.EqualFunc(values, want, func(x tile, y float32) bool { return x[v][next-first] == y }) {
					t.Fatalf("category %d differs in view %d", next, v)
				}
			}
		}
	})
	if next != categories {
		t.Errorf("%d categories were visited, want %d", next, categories)
	}
}

// One tally counts whole rows, and the other has weights.
func TestTalliesOfDifferentShiftsAddUp(t *testing.T) {
	whole, weighted := tally{cells: 3, width: 2}, tally{cells: 3, width: 2}
	whole.set([]int64{3 * termOne, -5, 0, 0, 8 * termOne, 6})
	weighted.set([]int64{6, 1, 0, 9, 4, 0})
	if want := 2 * 3; len(whole.data) != want {
		t.Errorf("two cells of small counts take %d bytes, want %d", len(whole.data), want)
	}
	totals, sums := mergeTallies(slices.Concat(encode(whole.code), encode(weighted.code))), make([]int64, 6)
	want := []int64{3*termOne + 6, -4, 0, 9, 8*termOne + 4, 6}
	if len(totals) != 1 || !addTally(sums, &totals[0], []int64{1, 1}) || !slices.Equal(sums, want) {
		t.Errorf("the sums are %v, want %v", sums, want)
	}
}

// The sums of each feature after the first take the memory of an earlier one, and are checked only when they are used.
func TestEachFeatureGetsItsOwnSums(t *testing.T) {
	const features = 40 // more than there are cores, so that memory is reused
	s := &setup{Bias: []float32{0}, Folds: []int{0}, Statistics: &statisticsSetup{Residual: 1}}
	var tallies []tally
	var want [features][]float32
	for i := range features {
		s.Features = append(s.Features, binning{Feature: gbdt.Feature{End: features}})
		s.Statistics.Features = append(s.Statistics.Features, i)
		own := s.emptyTally(i)
		sums := make([]int64, own.cells*own.width)
		want[i] = make([]float32, len(sums))
		sums[i], want[i][i] = termOne, 1
		own.set(sums)
		tallies = append(tallies, own)
	}
	s.Features = append(s.Features, make([]binning, features*s.width())...)
	all, err := newStatistics(s, &report{tallies: tallies}, new(gbdt.Forest))
	check(t, err)
	check(t, all.eachFeature(func(i int, sums *featureStatistics) {
		if !slices.Equal(sums.cells, want[i]) {
			t.Errorf("feature %d has the sums of another", i)
		}
	}))
	tallies[features-1].data = []byte{0}
	if _, err := all.save(new(gbdt.Forest)); param.KindOf(err) != param.Corrupt {
		t.Errorf("a tally that is cut short gives the error %v", err)
	}
}

func TestMalformedTalliesAreRejected(t *testing.T) {
	good := tally{cells: 12, width: 2}
	good.set(append(make([]int64, 22), 5, -7))
	encoded := encode(good.code)
	sums := make([]int64, 24)
	if totals := mergeTallies(slices.Concat(encoded, encoded)); len(totals) != 1 ||
		!addTally(sums, &totals[0], []int64{1, 1}) ||
		!slices.Equal(sums, append(make([]int64, 22), 10, -14)) {
		t.Errorf("twice the sums 5 and -7 are %v", sums)
	}
	for name, bad := range map[string]tally{"a cell beyond the end": {cells: 11, width: 2, data: good.data},
		"cut short": {cells: 12, width: 2, data: good.data[:2]}, "too large": {cells: math.MaxInt32, width: 2}} {
		if mergeTallies(encode(bad.code)) != nil || mergeTallies(slices.Concat(encoded, encode(bad.code))) != nil {
			t.Errorf("%s: the tally is accepted", name)
		}
	}
	if mergeTallies(slices.Concat(encoded, encode((&tally{index: 1, cells: maxIntegers, width: 1}).code))) != nil {
		t.Error("tallies that together are too large are accepted")
	}
	s := setupOf(newProblem(t, recipe{loss: "mse", features: "k"}).plan.Train)
	if _, err := newStatistics(s, &report{tallies: []tally{good}}, new(gbdt.Forest)); param.KindOf(err) != param.Corrupt {
		t.Errorf("the tally of another feature gives the error %v", err)
	}
}

// FuzzTallies replaces some bytes of the tallies in a real push, and follows them through a range to a trainer. That must
// reject them or compute its bins, without a panic.
func FuzzTallies(f *testing.F) {
	r := rand.New(rand.NewPCG(5, 6))
	f.Add(uint16(0), uint16(0), []byte{})
	for range 400 {
		replacement := []byte{byte(r.Uint32() >> r.IntN(32))}
		if r.IntN(2) == 0 { // a large varint
			replacement = append(slices.Repeat([]byte{0xfe}, r.IntN(9)), replacement...)
		}
		f.Add(uint16(r.IntN(1<<r.IntN(12))), uint16(r.IntN(4)/3*r.IntN(40)), replacement)
	}
	var p *problem
	var pushes []ps.Push
	f.Fuzz(func(t *testing.T, at, cut uint16, replacement []byte) {
		if p == nil {
			p = newProblem(t, recipe{loss: "softmax", features: "kw", keys: "model.trees=1 model.leaves=2 run.ranges=1"})
			pushes = recordPushes(t, p)
		}
		left, right := pushes[0], pushes[1]
		c, _ := parseContribution(left.Change)
		// Only one byte is replaced, so that the varints behind a longer replacement stay intact.
		i := int(at) % len(c.summaries)
		c.summaries = slices.Concat(c.summaries[:i], replacement, c.summaries[i+min(1, len(replacement)):])
		c.summaries = c.summaries[:max(0, len(c.summaries)-int(cut))]
		left.Change = c.appendTo(nil)
		s := Method{Job: p.plan.Job}.NewState(ps.Spec{}).(*server)
		if !s.Accepts(&left) || !s.Accepts(&right) {
			t.Fatal("the range rejects a push, so the tallies are not read")
		}
		_, left.Change, _ = s.Join(&left, &right)
		s.Apply(&left)
		b, err := replay([][]byte{p.plan.Train.Prepared, s.report}, report{})
		if err == nil {
			l := &loader{setup: b.setup, forest: new(gbdt.Forest), encoder: newEncoder(b.setup, p.plan.Train.Columns)}
			err = l.learnStatistics(&b.tallied)
		}
		if intact := cut == 0 && len(replacement) == 0; err != nil && (intact || param.KindOf(err) != param.Corrupt) {
			t.Fatal(err)
		}
	})
}
