package process

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
)

func (p *place) writeGenerated(name, header string, rows int, row func(i int, r *rand.Rand) string) {
	lines, r := []string{header}, rand.New(rand.NewPCG(1, 2))
	for i := range rows {
		lines = append(lines, row(i, r))
	}
	p.write(name, strings.Join(lines, "\n")+"\n")
}

func treeJobPlace(t *testing.T) *place {
	t.Parallel()
	p := newPlace(t)
	p.write("trees.yaml", "data: rows.csv\nmodel: {kind: gbdt, trees: 3, min_rows: 1}\noptimizer: {rate: 1}\noutput: out\n")
	return p
}

// Each column has a step that the features of a linear model would lose.
func TestTreesSeeTheOrderOfNumbers(t *testing.T) {
	p := treeJobPlace(t)
	for name, cell := range map[string]func(i int) any{
		"heavy tail": func(i int) any { return math.Exp(float64(i)) },
		"outlier":    func(i int) any { return float64(i) - 1e15*float64(max(0, 1-i)) },
		"offset":     func(i int) any { return 1_700_000_000 + i },
		"tiny":       func(i int) any { return 1e-60 * float64(i) },
		"one year":   func(i int) any { return fmt.Sprintf("2023-%02d-%02d", 1+i/4, 1+i%4*7) },
	} {
		p.writeGenerated("rows.csv", "x,y", 48, func(i int, _ *rand.Rand) string { return fmt.Sprintf("%v,%t", cell(i), i < 10) })
		r := p.trainReport("trees.yaml", "model.trees=1", "model.leaves=2")
		if accuracy := r.Metrics.Train["accuracy"]; accuracy != 1 {
			t.Errorf("%s: one split has the accuracy %v", name, accuracy)
		}
	}
}

func TestTreesAreMonotone(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "x,z,y", 600, func(_ int, r *rand.Rand) string {
		x, z := r.IntN(20), r.IntN(10)
		return fmt.Sprintf("%d,%d,%.2f", x, z, float64(x)+9*math.Sin(float64(x+z))+r.NormFloat64())
	})
	p.writeGenerated("grid.csv", "x,z", 200, func(i int, _ *rand.Rand) string { return fmt.Sprintf("%d,%d", i%20, i/20) })
	for loss, constraint := range map[string]string{
		"mse":      "model.monotone.x=increasing",
		"quantile": "data.features=[{numeric: x, monotone: increasing}, {numeric: z}]",
	} {
		p.trainReport("trees.yaml", "model.loss="+loss, "model.leaves=30", constraint)
		predictions := strings.NewReader(p.ok("predict", "out", "grid.csv"))
		for z := range 10 {
			curve := make([]float64, 20)
			for x := range curve {
				fmt.Fscan(predictions, &curve[x])
			}
			if !slices.IsSorted(curve) || curve[19] < curve[0]+5 {
				t.Errorf("%s, z=%d: %v", loss, z, curve)
			}
		}
	}
}

// The best tree for a square wave is a chain.
func TestTreesWarnOfTheirDepth(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "x,y", 240, func(i int, _ *rand.Rand) string { return fmt.Sprintf("%d,%d", i%24, i%2) })
	for override, shallow := range map[string]bool{"run.seed=1": true, "model.depth=30": false} {
		r := p.trainReport("trees.yaml", "optimizer.rate=0.1", "model.leaves=31", override)
		if warnsOf(&r, "shallow_trees") != shallow || !shallow && r.Metrics.Train["accuracy"] < 1 {
			t.Errorf("%s: metrics %v, warnings %v", override, r.Metrics.Train, r.Warnings)
		}
	}
}

func TestTreesLeaveOutTextAndRareCategories(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "shop,note,y", 405_000, func(i int, _ *rand.Rand) string {
		return fmt.Sprintf("s%d,this is the note %d,%d", i/3, i, i%2)
	})
	r := p.trainReport("trees.yaml", "model.trees=1")
	if r.Columns != 1<<17+1 || !warnsOf(&r, "many_categories") || !strings.Contains(p.read("out/report.json"), "trees cannot split") {
		t.Errorf("%d columns, warnings %v, decisions %s", r.Columns, r.Warnings, r.Decisions)
	}
}

// With over 16 classes there are no statistics, so each category needs a bin.
func TestTreesWarnOfCategoriesWithoutBins(t *testing.T) {
	p := treeJobPlace(t)
	for _, c := range []struct {
		shops, classes int
		warns          bool
	}{{4200, 17, true}, {4000, 17, false}, {4200, 16, false}} {
		p.writeGenerated("rows.csv", "shop,y", 3*c.shops, func(i int, _ *rand.Rand) string { return fmt.Sprintf("s%d,c%d", i/3, i/3%c.classes) })
		if r := p.trainReport("trees.yaml", "model.trees=1", "model.leaves=2"); warnsOf(&r, "many_categories") != c.warns {
			t.Errorf("%+v: warnings %v", c, r.Warnings)
		}
	}
}

func TestUnusedStatisticsAreShown(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "shop,noise,day,y", 3000, func(i int, r *rand.Rand) string {
		return fmt.Sprintf("s%d,n%d,d%d,%d", i/6, r.IntN(300), r.IntN(3), i/6%2)
	})
	p.trainReport("trees.yaml")
	if shown := p.ok("model", "show", "out", "--html", "page.html"); !strings.Contains(shown, "told apart: noise.") ||
		!strings.Contains(p.read("page.html"), "told apart: noise.") {
		t.Error(shown)
	}
}

// The new rows lack categories, have new ones before and between them, and are the first to have missing values.
func TestWarmStartKeepsTheEarlierTrees(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "x,city,y", 400, func(i int, r *rand.Rand) string {
		x, city := r.Float64(), []string{"b", "d", "f", fmt.Sprint("rare", i)}[i%4]
		return fmt.Sprintf("%.3f,%s,%t", x, city, x+r.Float64() > 0.4*float64(1+i%4))
	})
	p.writeGenerated("new.csv", "x,city,z,y", 60, func(i int, r *rand.Rand) string {
		return fmt.Sprintf("%s,%c,%d,%t", []string{"", "0.2", "0.9"}[i%3], 'a'+i%5, i, r.IntN(2) == 0)
	})
	p.write("old.svm", "0 1:1 3:1\n1 1:2\n1 2:1\n0 2:5 3:1\n")
	p.write("new.svm", "0 0:1 1:1 3:1\n1 1:2 4:1\n")
	for _, c := range []struct{ old, later, predicted string }{{"rows.csv", "new.csv", "new.csv"}, {"old.svm", "new.svm", "old.svm"}} {
		p.trainReport("trees.yaml", "data="+c.old, "data.negative_rate=0.5")
		r := p.trainReport("trees.yaml", "data="+c.later, "data.negative_rate=0.5", "model.init=out", "model.min_rows=100", "output=warm")
		sameText(t, p.ok("predict", "warm", c.predicted), p.ok("predict", "out", c.predicted))
		if *r.Trees != 6 || !warnsOf(&r, "no_trees") {
			t.Errorf("%s: %d trees, warnings %v", c.later, *r.Trees, r.Warnings)
		}
	}
}

func TestDraftedTreesSayHowToFitTheLatestRows(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "date,y", 1200, func(i int, _ *rand.Rand) string {
		return fmt.Sprintf("%d-%02d-%02d,%d.5", 2000+i/240, 1+i/20%12, 1+i%20, i)
	})
	_, advice, _ := strings.Cut(p.run("train", "rows.csv", "--label=y", "--model=gbdt", "model.trees=2", "data.refit=false").stderr, "with: parley train ")
	if r := p.trainReport(strings.Fields(advice)...); r.Rows != 1200 || len(r.Metrics.Holdout) > 0 {
		t.Errorf("%q trains on %d rows", advice, r.Rows)
	}
}

// Where a class or a count of 0 is certain, the validation loss falls forever.
func TestTreesEndOnceARuleIsLearned(t *testing.T) {
	p := treeJobPlace(t)
	p.write("auto.yaml", "data: rows.csv\nmodel: {kind: gbdt, leaves: 2}\noptimizer: {rate: 0.5}\noutput: out\n")
	p.writeGenerated("rows.csv", "x,y", 60, func(i int, _ *rand.Rand) string { return fmt.Sprintf("%d,%[1]d", i%2) })
	for _, loss := range []string{"logistic", "softmax", "poisson", "tweedie"} {
		if r := p.trainReport("auto.yaml", "model.loss="+loss); warnsOf(&r, "not_converged") || *r.Trees < 3 || *r.Trees > 300 {
			t.Errorf("%s: %d trees, warnings %v", loss, *r.Trees, r.Warnings)
		}
	}
}

// The mean of x is on the smaller side of the split.
func TestTreesSendMissingNumbersToTheLargerSide(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "x,y", 100, func(i int, _ *rand.Rand) string { return fmt.Sprintf("%g,%t", -math.Exp(float64(i)*0.6), i >= 90) })
	p.write("new.csv", "x,id\n,1\n-2,2\n")
	for _, overrides := range [][]string{nil, {"data.features=[{numeric: x, bins: 10}]"}, {"data.test=rows.csv", "run.stop.patience=1"}} {
		p.trainReport(append([]string{"trees.yaml", "model.leaves=2", "model.trees=1"}, overrides...)...)
		lines := strings.Split(p.ok("predict", "out", "new.csv", "--explain=1"), "\n")
		if missing, usual := lines[len(lines)-3], lines[len(lines)-2]; missing != usual {
			t.Errorf("%v: a missing number gives %s, and most rows %s", overrides, missing, usual)
		}
	}
}

// Most of the 1,000 shops have too few rows for a split of their own. The label's noise has the deviation 0.5, and the
// shops' effects 1.
func TestTreesLearnManySmallCategories(t *testing.T) {
	p := treeJobPlace(t)
	effects := rand.New(rand.NewPCG(3, 4)).Perm(1000)
	p.writeGenerated("rows.csv", "shop,day,y", 6000, func(i int, r *rand.Rand) string {
		shop := r.IntN(len(effects))
		return fmt.Sprintf("s%d,%d,%.3f", shop, i, float64(effects[shop])/290+r.NormFloat64()/2)
	})
	p.write("auto.yaml", "data: {train: rows.csv, holdout: 0.2}\nmodel: {kind: gbdt, leaves: 4}\noptimizer: {rate: 0.3}\noutput: out\n")
	for split, learnable := range map[string]bool{"run.seed=1": true, "data.split.time=day": true, "data.split.group=shop": false} {
		r := p.trainReport("auto.yaml", split)
		if rmse := r.Metrics.Holdout["rmse"]; learnable && rmse > 0.66 || !learnable && (rmse < 1 || *r.Trees > 0) {
			t.Errorf("%s: %d trees have the rmse %g", split, *r.Trees, rmse)
		}
	}
}

func TestTreesReportTheirCurveAndTheirLimitThroughARefit(t *testing.T) {
	p := treeJobPlace(t)
	p.writeGenerated("rows.csv", "x,y", 200, func(i int, _ *rand.Rand) string {
		return fmt.Sprintf("%d,%d.5", i%50, i%50)
	})
	r := p.trainReport("trees.yaml", "optimizer.rate=0.1", "data.holdout=0.2", "data.refit=true", "run.stop.patience=2")
	var curve []float64
	err := artifact.EachEvent(filepath.Join(p.dir, "out"), func(e artifact.Event) {
		if e.Code == artifact.CodeEpoch && e.Set == "holdout" && *e.Epoch == len(curve)+1 {
			curve = append(curve, e.Metrics["rmse"])
		}
	})
	if err != nil || len(curve) != 3 || math.Abs(curve[2]-r.Metrics.Holdout["rmse"]) > 1e-5 {
		t.Errorf("the curve is %v (%v), and the metrics are %v", curve, err, r.Metrics.Holdout)
	}
	if !strings.Contains(fmt.Sprint(r.Warnings), "the limit of 3 trees") {
		t.Errorf("the warnings are %v", r.Warnings)
	}
	p.refused(exitUsage, `rows.csv: data.read.z: no column "z"; did you mean x? the columns are x, y`,
		"train", "rows.csv", "--label", "y", "--ignore", "z", "--dry-run")
}
