package runner

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/artifact/warmstart"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// visits returns the rows from first up to end of an endless log. The mean of the number a drifts, and shops open and
// close, so two windows have other standardizations and other columns.
func visits(first, end int) string {
	return lines("y,t,a,b,shop", end-first, func(i int) string {
		i += first
		r := rand.New(rand.NewPCG(uint64(i), 1))
		a, b, shop := 100+float64(i)/100+10*r.NormFloat64(), r.NormFloat64(), i/40+r.IntN(60)
		y := 0
		if (a-120)/10+2*math.Sin(2*b)+2*math.Sin(float64(shop*shop)) > 1.5*r.NormFloat64() {
			y = 1
		}
		return fmt.Sprintf("%d,%d,%.3f,%.3f,s%d", y, i, a, b, shop)
	})
}

// newDaily returns a fixture whose job starts from its own output, and has the rows of the first day.
func newDaily(t *testing.T, model string) *fixture {
	f := newFixture(t)
	f.write("rows.csv", visits(0, 3000))
	f.write("job.yaml", "data: {train: rows.csv, label: y, features: [{numeric: [a, b]}, {category: shop}]}\n"+
		"model: {start_from: out, "+model+"}\noutput: out\n")
	return f
}

func startDecision(r *artifact.Report) string {
	for _, d := range r.Decisions {
		if strings.Contains(string(d), `"model.start_from"`) {
			return string(d)
		}
	}
	return ""
}

// decides checks that the decision about model.start_from has a text.
func (f *fixture) decides(r *Result, text string) {
	f.t.Helper()
	if got := startDecision(r.Report); !strings.Contains(got, text) {
		f.t.Errorf("the decision is %s, but should have %q", got, text)
	}
}

func weightsOf(output string) []float32 {
	m := panics.Must(artifact.Open(output))
	params := panics.Must(m.Params())
	defer params.Close()
	return panics.Must(params.Float32(m.Tensors[len(m.Tensors)-1].Name))
}

func TestStartFromReachesTheOptimumOfAJobFromScratch(t *testing.T) {
	for _, optimizer := range []string{"newton", "quasi_newton"} {
		t.Run(optimizer, func(t *testing.T) {
			f := newDaily(t, "kind: logistic, l2: 1e-3")
			request := ofJob("optimizer.kind="+optimizer, "run.tolerance=1e-5")
			first := f.train(request)
			f.decides(first, "has no model yet")

			f.write("rows.csv", visits(300, 3300))
			var losses []float64
			f.onEvent = func(e artifact.Event) {
				if e.Kind == artifact.EventEpoch {
					losses = append(losses, e.Metrics["loss"])
				}
			}
			next := f.train(request.forced())
			taken := &artifact.StartFrom{ModelSHA256: first.Report.ModelSHA256, Parameters: true}
			f.equal("start_from", next.Report.StartFrom, taken)
			// Weights that went to other columns, or kept the earlier units, would begin far above the final loss.
			if final := next.Report.Metrics.Train["logloss"]; losses[0] > final+0.02 {
				t.Errorf("the first pass has the loss %v, and the last %v", losses[0], final)
			}

			request.Overrides = append(request.Overrides, "model.start_from=null")
			f.train(request.into("scratch"))
			got, want := weightsOf("out"), weightsOf("scratch")
			linalg.Axpy(got, got, want, -1)
			if distance := math.Sqrt(linalg.SumSquares(got) / linalg.SumSquares(want)); distance > 1e-3 {
				t.Errorf("the weights differ by the share %v from those of a job from scratch", distance)
			}
		})
	}
}

func TestStartFromSearchesAgainInTime(t *testing.T) {
	f := newDaily(t, "kind: logistic")
	f.write("job.yaml", strings.Replace(read("job.yaml"), "rows.csv", "lake", 1))
	add := func(day string, first, end int) {
		f.must(os.MkdirAll("lake/dt="+day, 0o755))
		f.write("lake/dt="+day+"/rows.csv", visits(first, end))
	}
	add("2026-03-01", 0, 3000)
	first := f.train(ofJob())
	add("2026-03-02", 3000, 3300)
	next := f.train(ofJob().forced())
	f.equal("the runs", next.Report.StartFrom.Searched.Runs, 1)
	if got, want := next.Trained.Model.L2, first.Trained.Model.L2/1.1; math.Abs(got-want) > 1e-9*want {
		t.Errorf("model.l2 is %v, want %v", got, want)
	}
	f.equal("an explicit key", f.train(ofJob("model.l2=0.5").into("other")).Trained.Model.L2, 0.5)

	// The rows and the time count from the last search, and not from yesterday.
	for i, c := range []struct {
		day  string
		end  int
		want string
	}{
		{"2026-03-03", 6000, "the last search had 3000 rows"},
		{"2026-03-03", 3600, "17% of the rows are in files that the last search has not read"},
		{"2026-03-29", 3310, "four weeks ago"},
	} {
		add(c.day, 3300, c.end)
		later := f.train(ofJob().into(fmt.Sprint("later", i)))
		f.decides(later, c.want)
		f.equal("a search that sees the earlier weights", later.Report.StartFrom.Parameters, false)
		f.must(os.RemoveAll("lake/dt=" + c.day))
	}

	f.write("out/report.json", strings.Replace(read("out/report.json"), `"runs": 1`, `"runs": 29`, 1))
	f.equal("the last run", f.train(ofJob().forced()).Report.StartFrom.Searched.Runs, 30)
	f.decides(f.train(ofJob().forced()), "30 runs have used")
	f.equal("the rows of the new search", f.train(ofJob().forced()).Report.StartFrom.Searched.Rows, int64(3300))

	f.must(os.Remove("out/report.json"))
	f.decides(f.train(ofJob().forced()), "report.json is missing")
}

func TestStartFromKeepsTheHoldoutUnseen(t *testing.T) {
	f := newDaily(t, "kind: logistic, l2: 1e-4")
	f.train(ofJob())
	f.write("rows.csv", visits(300, 3300))
	for i, c := range []struct {
		keys   string
		unseen bool
	}{
		{"data.holdout=0.2", false},
		{"data.holdout=0.2 data.refit=true", false},
		{"data.holdout=0.2 data.split.time=t", false},
		{"data.holdout=0.05 data.split.time=t", true},
	} {
		keys := strings.Fields(c.keys)
		if strings.Contains(c.keys, "split") { // the earlier job must say where its rows end
			f.write("rows.csv", visits(0, 3000))
			f.train(ofJob("data.split.time=t", "data.holdout=0.05", "data.refit=true").forced())
			f.write("rows.csv", visits(300, 3300))
		}
		got := f.train(ofJob(keys...).into(fmt.Sprint("next", i))).Report
		f.equal(c.keys+": parameters", got.StartFrom.Parameters, c.unseen || got.Refit != nil)
		if !c.unseen {
			want := f.train(ofJob(append(keys, "model.start_from=null")...).into(fmt.Sprint("scratch", i))).Report
			f.equal(c.keys+": the holdout", got.Metrics.Holdout, want.Metrics.Holdout)
		}
	}
}

func TestStartFromSearchesAgainIfTheLabelsDrift(t *testing.T) {
	f := newDaily(t, "kind: logistic")
	request := ofJob("data.split.time=t", "data.features=[{numeric: a}]").forced()
	for drift, want := range []string{"settings and parameters", "the labels drift"} {
		r := rand.New(rand.NewPCG(1, 1))
		f.write("rows.csv", lines("y,t,a", 2000, func(i int) string {
			a := r.NormFloat64()
			wave := math.Sin(float64(i) * math.Pi / 800) // the latest fifth has about the mean of the rest
			if i >= 1600 {
				wave = 0
			}
			return fmt.Sprintf("%t,%d,%.3f", a+float64(drift)*wave > r.NormFloat64(), i, a)
		}))
		f.train(request)
		f.decides(f.train(request), want)
	}
}

func TestStartFromAnUnsuitableModel(t *testing.T) {
	f := newDaily(t, "kind: logistic")
	f.refuses(ofJob("model.start_from=nowhere"), "nowhere has no model")
	f.refuses(ofJob("model.init=out"), "cannot be used together with model.init")
	f.refuses(ofJob("run.until=now"), "is not for streams")
	f.train(ofJob())
	for i, c := range [][2]string{
		{"model.kind=hinge", "of the kind logistic"},
		{"data.features=[{numeric: a}]", "data.features differs"},
	} {
		r := f.train(ofJob(c[0]).into(fmt.Sprint("other", i)))
		f.decides(r, c[1])
		scratch := ofJob(c[0], "model.start_from=null").into(fmt.Sprint("scratch", i))
		f.equal("the hash", r.Report.ModelSHA256, f.hash(scratch))
	}

	f.train(ofJob("data.features=null").forced())
	f.write("rows.csv", strings.Replace(visits(0, 3000), ",shop", ",store", 1))
	f.decides(f.train(ofJob("data.features=null").forced()), "made of other columns")
}

// On the same rows, the settings of a search must give the model of that search, up to its random choices.
func TestStartFromRepeatsTheResultOfASearch(t *testing.T) {
	for _, model := range []string{"kind: gbdt", "kind: mlp", "kind: logistic, gam: true"} {
		t.Run(model, func(t *testing.T) {
			f := newDaily(t, model)
			f.write("rows.csv", visits(0, 1200))
			first := f.train(ofJob()).Report
			next := f.train(ofJob().forced())
			if taken := next.Report.StartFrom; taken == nil || taken.Searched == nil {
				t.Fatalf("no settings were taken: %s", startDecision(next.Report))
			}
			got, want := next.Report.Metrics.Train["logloss"], first.Metrics.Train["logloss"]
			if math.Abs(got-want) > 0.01 || next.Report.Trees != nil && *next.Report.Trees != *first.Trees {
				t.Errorf("the loss is %v after %d epochs, and was %v", got, next.Report.Epochs, want)
			}
		})
	}
}

func TestStartFromKeepsTheBasisOfVectors(t *testing.T) {
	const items, rank = 120, 6
	events := func(first int) string {
		return lines("user,item", 6000, func(i int) string {
			r := rand.New(rand.NewPCG(uint64(first+i), 2))
			user := r.IntN(400)
			return fmt.Sprintf("%d,%03d", user, r.IntN(items/rank)*rank+user%rank) // the genres are equally large
		})
	}
	f := newFixture(t)
	f.write("job.yaml", "data: {train: rows.csv, user: user, item: item}\nmodel: {kind: als, rank: 6}\noutput: out\n")
	f.write("rows.csv", events(0))
	f.train(ofJob())
	f.write("rows.csv", events(1000))
	similarity := func(output string, overrides ...string) float64 {
		f.train(ofJob(overrides...).into(output))
		a, b := weightsOf("out"), weightsOf(output)
		return linalg.DotSingles(a, b) / math.Sqrt(linalg.SumSquares(a)*linalg.SumSquares(b))
	}
	if got := similarity("scratch"); got > 0.8 {
		t.Errorf("the similarity is %v even without model.start_from, so this test shows nothing", got)
	}
	for i, keys := range [][]string{nil, {"data.holdout=0.1"}} {
		if got := similarity(fmt.Sprint("next", i), append(keys, "model.start_from=out")...); got < 0.95 {
			t.Errorf("%v: the similarity to the earlier vectors is %v", keys, got)
		}
	}
}

// TestRecommenderRefits: the items n0 to n2 occur only in the latest events, which are held out.
func TestRecommenderRefits(t *testing.T) {
	const events = 3000
	f := newFixture(t)
	f.write("rows.csv", lines("user,item,at", events, func(i int) string {
		r := rand.New(rand.NewPCG(uint64(i), 2))
		user := r.IntN(200)
		if i > events-100 {
			return fmt.Sprintf("%d,n%d,%d", user, user%3, i)
		}
		return fmt.Sprintf("%d,i%d,%d", user, r.IntN(20)*3+user%3, i)
	}))
	f.write("job.yaml", "data: {train: rows.csv, user: user, item: item, holdout: 0.2, split: {time: at}}\n"+
		"model: {kind: als, rank: 4}\noutput: out\n")
	first := f.train(ofJob("data.refit=false").into("first")).Report
	if len(first.Warnings) != 1 || !strings.HasPrefix(first.Warnings[0].Message, "3 of 63 items have no vector") {
		t.Errorf("without a refit, the warnings are %v", first.Warnings)
	}

	both := f.train(ofJob()).Report
	f.equal("warnings", len(both.Warnings), 0)
	f.equal("holdout", both.Metrics.Holdout, first.Metrics.Holdout)
	l2 := func(r *artifact.Report) float64 {
		return warmstart.Chosen[float64](&warmstart.EarlierJob{Report: r}, "model.l2")
	}
	f.equal("chosen and kept l2", []float64{l2(both), both.Refit.Settings.L2}, []float64{l2(first), l2(first)})
	given := append(strings.Fields(both.Refit.Settings.String()), "data.holdout=null")
	f.equal("the model of the named settings", f.hash(ofJob(given...).into("given")), both.ModelSHA256)

	next := f.train(ofJob("data.refit=true", "model.start_from=out").into("next")).Report
	f.equal("the next job", []any{next.Refit.Settings, next.StartFrom.Searched.L2, next.StartFrom.Parameters},
		[]any{both.Refit.Settings, l2(first), true})
}

func TestResumeAfterTheEarlierModelHasChanged(t *testing.T) {
	f := newFixture(t)
	f.train(ofJob().into("earlier"))
	request := longJob("model.start_from=earlier")
	f.interrupt(request, "out")
	f.equal("resumed with the same model", f.train(request.resuming()).Resumed, true)

	f.must(os.RemoveAll("out"))
	f.interrupt(request, "out")
	changed := f.hash(ofJob("model.l2=0.1").into("earlier").forced())
	r := f.train(request.resuming())
	f.equal("resumed, and the earlier model", []any{r.Resumed, r.Report.StartFrom.ModelSHA256}, []any{false, changed})
}

func TestStartFromFailsIfTheModelIsReplacedMeanwhile(t *testing.T) {
	f := newDaily(t, "kind: logistic")
	f.train(ofJob())
	f.train(ofJob("model.l2=0.1").into("other"))
	j := f.load("output=next")
	r := f.begin(Request{})
	err := r.applyWarmStart(t.Context(), j)
	f.must(err)
	f.must(os.RemoveAll("out"))
	f.must(os.Rename("other", "out"))
	_, err = (&submission{run: r, job: j, stored: true}).train(t.Context())
	if err == nil || !strings.Contains(err.Error(), "but the job has begun with") {
		t.Errorf("the error is %v", err)
	}
}

func TestWarmStartWithAPenaltyKeepsTheEarlierModel(t *testing.T) {
	f := newDaily(t, "kind: logistic")
	f.write("test.csv", visits(1000, 2000))
	common := []string{"model.start_from=null", "data.test=test.csv"}
	warns := func(r *artifact.Report, code string) bool {
		return slices.ContainsFunc(r.Warnings, func(w param.Warning) bool { return w.Code == code })
	}
	for i, c := range []struct {
		keys    string
		forgets bool
	}{
		{"model.l2=1e-4", false},
		{"model.l1=1e-4", false},
		{"model.l2=1e-4 model.gam=true", false},
		{"model.l2=1e-4 optimizer.kind=newton", true},
		{"model.l2=1e-4 run.tolerance=1e-6", true},
	} {
		keys := append(strings.Fields(c.keys), common...)
		f.write("rows.csv", visits(0, 3000))
		before := f.train(ofJob(keys...).forced()).Report.Metrics.Test["logloss"]
		f.write("rows.csv", visits(3000, 3150))
		request := ofJob(append(keys, "model.init=out")...).into(fmt.Sprint("update", i))
		if c.forgets {
			f.refuses(request, "would forget the earlier model")
			f.refuses(request.resuming(), "would forget the earlier model")
		} else if after := f.train(request).Report.Metrics.Test["logloss"]; after > before+0.05 {
			t.Errorf("%s: the loss goes from %v to %v", c.keys, before, after)
		}
	}
	f.write("rows.csv", visits(300, 3300))
	overlapping := f.train(ofJob(append(common, "model.init=out")...).into("overlapping")).Report
	f.equal("a warning of repeated rows", warns(overlapping, "repeated_rows"), true)
	f.write("rows.csv", visits(300, 1300)) // so few rows for each weight that a linear model fits its own ones better
	f.refuses(ofJob("model.start_from=null", "model.init=out", "data.holdout=0.2").into("held"), "many of the held-out rows")
}

// TestStartFromNetworkThatIsLinear: a job that takes over the choice of a linear model runs no trial, and still saves
// a network.
func TestStartFromNetworkThatIsLinear(t *testing.T) {
	f := newFixture(t)
	for _, kind := range []string{"mlp", "wide_deep"} {
		for _, data := range [][]string{nil, {"data.holdout=0.2", "data.refit=true"}} {
			overrides := append(data, "model.kind="+kind)
			f.train(ofJob(overrides...).forced())
			next := f.train(ofJob(append(overrides, "model.start_from=out", "output=next")...).forced())
			f.equal("a linear model is taken over", next.Report.StartFrom.Searched.Linear, true)
			f.equal("the saved kind", next.Trained.Model.Kind, kind)
		}
	}
}
