package selection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat"

	"parley/internal/job"
	"parley/internal/numeric/metric"
)

// simulated is a Trainer whose labels are a signal plus noise, and whose models miss the signal by a random error.
type simulated struct {
	rows         int
	signal       float64
	errors       map[string]float64 // the size of the error by the variant's name; 1 for others, and negative for a failure
	trees        int                // that a trial keeps, at most; 80 by default
	levels       map[job.Family]float64
	trainingLoss float64
	pairs        [][]string // of every fit
	refuse       job.Family
	err          error
	calls        [][2][]Trial // the arguments of Train
}

func (s *simulated) Accepts(_ context.Context, v job.Variant) bool {
	return v.Family != s.refuse || v.Unrestricted
}

func (s *simulated) Train(_ context.Context, trials, likely []Trial) (fits []TrialResult, err error) {
	s.calls = append(s.calls, [2][]Trial{trials, likely})
	for _, trial := range trials {
		fit, err := s.fit(trial.Variant, trial.Fold)
		if err != nil {
			return nil, err
		}
		fits = append(fits, fit)
	}
	return fits, nil
}

func (s *simulated) fit(v job.Variant, fold int) (TrialResult, error) {
	size, listed := s.errors[Name(v)]
	if !listed {
		size = 1
	} else if size < 0 {
		return TrialResult{Error: "it diverges"}, s.err
	}
	j, err := job.Given(append([]string{"model.leaves=48"}, v.Settings...))
	if err != nil {
		return TrialResult{}, err
	}
	fit := TrialResult{Job: j, Trees: min(cmp.Or(s.trees, 80), j.Model.Trees), TrainingLoss: s.trainingLoss, Pairs: s.pairs}
	if j.Run.Stop == nil {
		fit.Trees = j.Model.Trees
	} else if s.trees > j.Model.Trees {
		fit.LateGain = 0.1
	}
	if slow, listed := s.errors[fmt.Sprint(j.Model.Trees, " trees")]; listed {
		size = slow
	}
	data, own := rand.New(rand.NewPCG(1, uint64(fold))), rand.New(rand.NewPCG(uint64(len(Name(v))), uint64(fold)))
	for range s.rows / Folds {
		mean := s.signal * data.NormFloat64()
		fit.Rows = append(fit.Rows, metric.Outcome{Kind: metric.Regression, Weight: 1, Label: mean + data.NormFloat64(),
			Prediction: mean + size*own.NormFloat64() + s.levels[v.Family]})
	}
	return fit, nil
}

func TestChoose(t *testing.T) {
	type sizes = map[string]float64
	const trees = "gbdt, random splits"
	for name, c := range map[string]struct {
		space   Space
		trainer simulated
		want    string
	}{
		"clearly better":        {Space{}, simulated{errors: sizes{trees: 0.5}}, trees},
		"better within noise":   {Space{}, simulated{errors: sizes{"gam": 0.03, trees: 0}}, "gam"},
		"a close race, sampled": {Space{Doublings: 6}, simulated{errors: sizes{"gam": 0, "gbdt": 0.05}}, "gbdt"},
		"a clear lead, sampled": {Space{Doublings: 25}, simulated{errors: sizes{"gam": 0, "gbdt": 0.3}}, "gam"},
		"exact splits":          {Space{}, simulated{errors: sizes{trees: 0.6, "gbdt": 0.1}}, "gbdt"},
		"a failure":             {Space{}, simulated{errors: sizes{"gam": -1, trees: 0.5}}, trees},
		"no trees allowed":      {Space{}, simulated{errors: sizes{trees: 0}, refuse: job.TreeFamily}, "gam"},
		"useless documents":     {Space{Documents: []string{"d"}}, simulated{errors: sizes{"gam": 0, "gam, words of d": 0}}, "gam"},
		"crosses":               {Space{Crosses: [][]string{{"a", "b"}}}, simulated{errors: sizes{trees + ", 1 cross": 0}}, trees + ", 1 cross"},
		"word pairs": {Space{Documents: []string{"d"}, Phrases: []string{"d"}, OnlyText: true},
			simulated{errors: sizes{"linear, words of d, word pairs": 0}}, "linear, words of d, word pairs"},
		"too many word pairs": {Space{Documents: []string{"d"}, OnlyText: true},
			simulated{errors: sizes{"linear, words of d, word pairs": 0}}, "linear, words of d"},
		"noise on few rows":    {Space{Rows: 100}, simulated{signal: 1e-9, errors: sizes{"gam": 0.2}}, "constant"},
		"few of many rows":     {Space{Rows: 100, Doublings: 1}, simulated{signal: 1e-9, errors: sizes{"gam": 0.2}, refuse: job.TreeFamily}, "gam"},
		"noise on many rows":   {Space{}, simulated{signal: 1e-9, errors: sizes{"gam": 0.01}}, "gam"},
		"better on later rows": {Space{ByTime: true}, simulated{errors: sizes{trees: 0}}, trees},
		"a large id":           {Space{Doublings: 6, IDGain: 0.05}, simulated{errors: sizes{"gam": 0, "gbdt": 0.05}}, "gam"},
		"wide, with enough rows": {Space{Columns: 2000, Doublings: 4},
			simulated{errors: sizes{"linear": 0.4, "gbdt": 0}, trainingLoss: 1.1}, "gbdt"},
		"wide, with too few rows": {Space{Columns: 2000, Doublings: 4},
			simulated{errors: sizes{"linear": 0.4, "gbdt": 0}, trainingLoss: 0.5}, "linear"},
		"too wide for trees": {Space{Columns: 2000, Doublings: 9}, simulated{errors: sizes{"gbdt": 0}}, "linear"},
		"a lucky level": {Space{ByTime: true},
			simulated{errors: sizes{"gam": 0, trees: 0}, levels: map[job.Family]float64{job.AdditiveFamily: 2}}, "gam"},
		"the level within a year": {Space{ByTime: true, Years: 0.8, Rows: 10_000},
			simulated{errors: sizes{"gam": 0, trees: 0}, levels: map[job.Family]float64{job.AdditiveFamily: 2}}, trees},
		"the level of several years": {Space{ByTime: true, Years: 2, Rows: 10_000},
			simulated{errors: sizes{"gam": 0, trees: 0}, levels: map[job.Family]float64{job.AdditiveFamily: 2}}, "gam"},
		"holidays": {Space{Years: 3, Rows: 10_000},
			simulated{errors: sizes{trees: 0.5, trees + ", days of the month": 0}}, trees + ", days of the month"},
		"trees on few rows": {Space{Rows: 100}, simulated{errors: sizes{"gam": 1.5, trees: 0}}, trees},
		"trees with a loss of their own": {Space{Rows: 500, Losses: []string{"poisson", "mse"}},
			simulated{errors: sizes{"gam, poisson": 1.5, "gam, mse": 3, "gbdt, mse, random splits": 0}},
			"gbdt, mse, random splits"},
		"changes build on each other": {Space{Losses: []string{"mse", "poisson"}, Titles: []string{"t"}},
			simulated{errors: sizes{"gam, mse, words of t": 0.6, "gam, poisson, words of t": 0}}, "gam, poisson, words of t"},
	} {
		if c.space.Losses == nil {
			c.space.Losses = []string{""}
		}
		if c.space.Rows == 0 {
			c.space.Rows = 5000
		}
		if c.trainer.rows, c.space.Outputs = c.space.Rows, 1; c.trainer.signal == 0 {
			c.trainer.signal = 2
		}
		found, err := Choose(t.Context(), c.space, &c.trainer)
		all, chosen := found.Candidates, found.Chosen()
		if err != nil || chosen.Name != c.want || all[0].Family != job.ConstantFamily {
			t.Errorf("%s: %+v is chosen, want %s (%v)", name, chosen, c.want, err)
		}
		// 80 trees at 2.5 times the rate, on four fifths of the rows.
		pinned := chosen.Family == job.TreeFamily && c.space.Doublings == 0
		number := "model.trees=250"
		if c.space.isLarge() { // its trials have twice the rate
			number = "model.trees=500"
		}
		if slices.Contains(chosen.Settings, number) != pinned || strings.Contains(strings.Join(chosen.Settings, " "), "run.stop") {
			t.Errorf("%s: the settings are %v", name, chosen.Settings)
		}
	}
}

func TestPoissonDoesNotWinInDoubt(t *testing.T) {
	withErrors := func(loss string, errors ...float64) *entry {
		e := &entry{Variant: job.Variant{Family: job.AdditiveFamily, Loss: loss}, fits: make([]TrialResult, Folds)}
		for _, x := range errors {
			for fold := range e.fits {
				e.fits[fold].Rows = append(e.fits[fold].Rows, metric.Outcome{Kind: metric.Regression, Weight: 1, Prediction: x})
			}
		}
		return e
	}
	s := search{Space: Space{Rows: 10}}
	for largest, want := range map[float64]string{2.9: "mse", 3.05: "mse", 6: "poisson"} {
		if got := s.better(withErrors("poisson", 3, 1), withErrors("mse", 1, largest)); got.Loss != want {
			t.Errorf("if the squared loss has an error of %v, %s wins", largest, got.Loss)
		}
	}
}

func TestErrorEndsTheSearch(t *testing.T) {
	trainer := &simulated{rows: 500, errors: map[string]float64{"gbdt, random splits": -1}, err: errors.New("no cluster")}
	if _, err := Choose(t.Context(), Space{Losses: []string{""}, Rows: 500}, trainer); !errors.Is(err, trainer.err) {
		t.Errorf("the error is %v", err)
	}
}

func TestCompareIsThePairedTest(t *testing.T) {
	trainer := &simulated{rows: 500, signal: 2, errors: map[string]float64{"gbdt": 0.5}}
	a, _ := trainer.fit(job.Variant{Family: job.AdditiveFamily}, 0)
	b, _ := trainer.fit(job.Variant{Family: job.TreeFamily}, 0)
	var gains []float64
	for i, row := range a.Rows {
		first, second := row.Prediction-row.Label, b.Rows[i].Prediction-row.Label
		gains = append(gains, first*first-second*second)
	}
	mean, deviation := stat.PopMeanStdDev(gains, nil)
	d := new(search).compare(&entry{fits: []TrialResult{a}}, &entry{fits: []TrialResult{b, b}})
	if math.Abs(d.gain*d.loss-mean) > 1e-12 || math.Abs(d.standardError*d.loss-stat.StdErr(deviation, 100)) > 1e-12 {
		t.Errorf("got %+v, want a gain of %v with the deviation %v", d, mean, deviation)
	}
}

// A named model gets the types of the columns that the whole choice would give them.
func TestChooseColumns(t *testing.T) {
	space := Space{Losses: []string{""}, Codes: []string{"office"}, Titles: []string{"title"}, Rows: 2000, Outputs: 1}
	for best, want := range map[string]string{
		"gam":                      "",
		"gam, codes as categories": "office",
		"gam, words of title":      "title",
	} {
		errors := map[string]float64{"gam": 0.5, best: 0}
		v, err := ChooseColumns(t.Context(), space, &simulated{rows: 2000, errors: errors})
		if got := strings.Join(slices.Concat(v.Codes, v.Words), " "); err != nil || got != want {
			t.Errorf("if %s is best: %q, %v", best, got, err)
		}
	}
	tie := &simulated{rows: 2000, errors: map[string]float64{"gam": 0, "gam, codes as categories": 0}}
	for _, space.MayBeOrdered = range []bool{false, true} {
		if v, _ := ChooseColumns(t.Context(), space, tie); (v.Codes == nil) != space.MayBeOrdered {
			t.Errorf("in a tie the codes are %v, and may be ordered: %t", v.Codes, space.MayBeOrdered)
		}
	}
	space.Losses = []string{"poisson", "mse"}
	additive := &simulated{rows: 2000, errors: map[string]float64{"gam, mse": 0}}
	if v, err := ChooseColumns(t.Context(), space, additive); err != nil || v.Loss != "mse" {
		t.Errorf("the loss is %q (%v)", v.Loss, err)
	}
}

func TestCopiesOfOneRowDoNotDecide(t *testing.T) {
	trainer := &simulated{rows: 5000, signal: 2, errors: map[string]float64{"gbdt": 0}}
	a, _ := trainer.fit(job.Variant{Family: job.AdditiveFamily}, 0)
	b, _ := trainer.fit(job.Variant{Family: job.TreeFamily}, 0)
	for range 500 {
		a.Rows = append(a.Rows, metric.Outcome{Kind: metric.Regression, Weight: 1})
		b.Rows = append(b.Rows, metric.Outcome{Kind: metric.Regression, Weight: 1, Prediction: 3})
	}
	for _, copies := range []bool{false, true} {
		s := search{Space: Space{ByCopies: copies}}
		if d := s.compare(&entry{fits: []TrialResult{a}}, &entry{fits: []TrialResult{b}}); d.gain > 0 != copies {
			t.Errorf("if the rows are copies (%t), the gain is %v", copies, d.gain)
		}
	}
}

// The trials of a typical search are announced before they are asked for, so that a cluster can run them early.
func TestLaterTrialsAreAnnounced(t *testing.T) {
	space := Space{Rows: 10_000, Doublings: 6, Outputs: 1, Losses: []string{"mse", "poisson"}, Codes: []string{"c"},
		Crosses: [][]string{{"a", "b"}}}
	trainer := &simulated{rows: space.Rows, signal: 2, errors: map[string]float64{"gam, mse, codes as categories": 0}}
	if _, err := Choose(t.Context(), space, trainer); err != nil || len(trainer.calls) < 5 {
		t.Fatalf("%d calls: %v", len(trainer.calls), err)
	}
	var asked []Trial
	for i, call := range trainer.calls {
		for _, trial := range call[0] {
			if i > 0 && trial.Fold == 0 && !slices.ContainsFunc(trainer.calls[i-1][1], trial.Equal) {
				t.Errorf("%s was not announced", Name(trial.Variant))
			}
		}
		asked = append(asked, call[0]...)
		for _, trial := range call[1] {
			if slices.ContainsFunc(asked, trial.Equal) {
				t.Errorf("%s is announced after it was asked for", Name(trial.Variant))
			}
		}
	}
}
