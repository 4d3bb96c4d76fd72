package runner

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/node/exit"
)

// gatedLake is a job that publishes to out, with a lake of days.
type gatedLake struct{ *fixture }

// delivery is a row of the lake.
type delivery struct {
	hour int
	km   float64
	late bool
}

func newGatedLake(t *testing.T, overrides ...string) gatedLake {
	l := gatedLake{newFixture(t)}
	l.write("job.yaml", `data:
  train: {path: lake, last_partitions: 3}
  label: late
  features: [{numeric: [km, stops]}]
  holdout: 0.3
  split: {time: at}
  refit: true
model: logistic
run: {publish: {keep: 9}}
output: out
`)
	for day := 1; day <= 3; day++ {
		l.add(day, "a", 400, nil)
	}
	l.train(ofJob(overrides...))
	return l
}

// add writes a file of a day. change, which may be nil, edits each row.
func (l gatedLake) add(day int, file string, rows int, change func(*delivery)) {
	r := rand.New(rand.NewPCG(uint64(day), uint64(file[0])))
	dir := fmt.Sprintf("lake/dt=2026-03-%02d", day)
	l.must(os.MkdirAll(dir, 0o755))
	l.write(dir+"/"+file+".csv", lines("at,km,stops,late", rows, func(int) string {
		x, stops := r.NormFloat64(), r.NormFloat64()
		d := delivery{hour: r.IntN(24), km: 40 + 8*x, late: 2*x+stops/2 > r.NormFloat64()}
		if change != nil {
			change(&d)
		}
		return fmt.Sprintf("2026-03-%02d %02d:%02d:00,%.4f,%.2f,%t", day, d.hour, r.IntN(60), d.km, stops, d.late)
	}))
}

// judged runs the job, which must be rejected with a reason, or be published if that is "".
func (l gatedLake) judged(reason string, overrides ...string) *artifact.Publication {
	l.t.Helper()
	result, err := l.try(l.t.Context(), ofJob(overrides...))
	if reason == "" {
		l.must(err)
	} else if exit.Code(err) != exit.Unmet || !strings.Contains(err.Error(), reason) {
		l.t.Fatalf("%v: got %v, want a rejection with %q", overrides, err, reason)
	}
	return result.Report.Publication
}

func TestGateRejectsInvertedLabels(t *testing.T) {
	l := newGatedLake(t)
	l.add(4, "a", 400, func(d *delivery) { d.late = !d.late })
	l.judged("worse than the null model")
	l.judged("worse than the null model", "run.publish.require=rows>0") // other requirements do not overrule that
}

func TestGateMeasuresSignalAndLostFit(t *testing.T) {
	const requirements = "run.publish.require=signal>=5, lost_fit<=0.1"
	l := newGatedLake(t, requirements)
	l.add(4, "a", 200, func(d *delivery) { d.late = d.hour%2 == 0 }) // half of the holdout is of the good day before
	l.judged("signal>=5", requirements)
	l.add(4, "a", 400, nil)
	l.judged("lost_fit<=0.1", requirements, "data.features=[{numeric: stops}]")
	l.judged("", requirements, "data.features=[{numeric: km}]")
}

func TestGateRejectsAChangedUnit(t *testing.T) {
	for _, split := range []string{"", "data.split=null", "data.split=null data.holdout=null data.refit=false"} {
		t.Run(split, func(t *testing.T) {
			keys := strings.Fields(split)
			l := newGatedLake(t, keys...)
			l.add(4, "a", 400, func(d *delivery) { d.km /= 1000 })
			l.judged(`"km" looks broken or has another unit: in dt=2026-03-04`, keys...)
			l.add(5, "a", 400, nil)
			l.judged("in dt=2026-03-04", keys...) // the broken day is still in the window
			l.add(4, "a", 400, nil)
			l.judged("", keys...)
		})
	}
}

func TestGateComparesOnlyOnUnseenRows(t *testing.T) {
	keys := []string{"model={kind: gbdt, trees: 30}", "run.publish.require=difference.logloss.low<=0"}
	l := newGatedLake(t, keys...)
	l.judged("difference.logloss.low", append(keys, "data.features=[{numeric: stops}]")...) // the same rows
	l.add(3, "late", 60, nil)
	l.equal("after late rows, recorded", l.judged("", keys...).Comparison.Recorded, true)
	l.add(4, "a", 150, nil) // the holdout reaches back into the third day
	l.equal("the unseen rows", l.judged("", keys...).Comparison.UnseenRows, int64(150))
}

// TestGateResamplesPeriods: the two models differ a little in their level, which suits some hours and not others. Rows
// that were taken for independent would give a narrow interval.
func TestGateResamplesPeriods(t *testing.T) {
	width := func(isStormy func(d *delivery) bool) float64 {
		l := newGatedLake(t)
		l.add(4, "a", 400, func(d *delivery) { d.late = d.late || d.km > 35 })
		l.add(5, "a", 400, func(d *delivery) { d.late = d.late || isStormy(d) })
		m := l.judged("").Comparison.Measures
		return m["difference.logloss.high"] - m["difference.logloss.low"]
	}
	r := rand.New(rand.NewPCG(1, 1))
	scattered := width(func(*delivery) bool { return r.IntN(6) == 0 })
	if clustered := width(func(d *delivery) bool { return d.hour >= 20 }); clustered < 1.5*scattered {
		t.Errorf("the width is %v with a storm in the evening, and %v with as many scattered delays", clustered, scattered)
	}
}

func TestDraftKeepsThePositiveClass(t *testing.T) {
	f := newFixture(t)
	positive := func(downs int, output string) string {
		f.write("moves.csv", lines("x,move", 100, func(i int) string {
			return fmt.Sprintf("%d,%s", i*7%10+i/20, map[bool]string{true: "down", false: "rise"}[i < downs])
		}))
		request := Request{Path: "moves.csv", Draft: Draft{Label: "move", Model: "logistic"}}
		return f.train(request.into(output).forced()).Report.PositiveClass
	}
	f.equal("near balance", []string{positive(47, "a"), positive(53, "b")}, []string{"rise", "rise"})
	f.equal("the rarer class, and then that of the model", []string{positive(20, "c"), positive(80, "c")}, []string{"down", "down"})
}

// TestWarmStartIsMeasuredOnNewRows: the labels are noise, which deep trees learn by heart.
func TestWarmStartIsMeasuredOnNewRows(t *testing.T) {
	f := newFixture(t)
	write := func(rows int) {
		r := rand.New(rand.NewPCG(1, 2))
		f.write("rows.csv", lines("at,a,b,y", rows, func(i int) string {
			return fmt.Sprintf("%d,%.4f,%.4f,%.3f", i, r.Float64(), r.Float64(), r.NormFloat64())
		}))
	}
	f.write("job.yaml", "data: {train: rows.csv, label: y, features: [{numeric: [a, b]}]}\n"+
		"model: {kind: gbdt, trees: 30, min_rows: 1}\noptimizer: {rate: 0.5}\noutput: old\n")
	write(600)
	if rmse := f.train(ofJob()).Report.Metrics.Train["rmse"]; rmse > 0.6 {
		t.Fatalf("the training rmse is %v, so the rows are not learned by heart", rmse)
	}
	warm := []string{"model.init=old", "model.trees=1", "data.holdout=0.5", "run.publish={}"}
	f.refuses(ofJob(warm...).into("same"), "too few others")
	write(750)
	for i, split := range []string{"data.split=null", "data.split.time=at"} {
		report := f.train(ofJob(append(warm, split)...).into(fmt.Sprint("new", i))).Report
		rmse, gated := report.Metrics.Holdout["rmse"], report.Publication.Comparison.Measures["rmse"]
		if rmse < 1 || math.Abs(gated-rmse) > 1e-4 {
			t.Errorf("%s: the holdout rmse is %v, and %v for the gate, but the noise has 1", split, rmse, gated)
		}
	}
}

// TestGateFindsALostFeatureBesideAWeakVersion: that version fits worse than the model without km, but has learned km.
func TestGateFindsALostFeatureBesideAWeakVersion(t *testing.T) {
	f := newFixture(t)
	write := func(noise float64) {
		r := rand.New(rand.NewPCG(1, 2))
		f.write("rows.csv", lines("km,stops,useless,late", 2000, func(int) string {
			km, stops := r.NormFloat64(), r.NormFloat64()
			return fmt.Sprintf("%.3f,%.3f,%.3f,%t", km, stops, r.Float64(), km+stops > noise*r.NormFloat64())
		}))
	}
	f.write("job.yaml", "data: {train: rows.csv, label: late, holdout: 0.2}\nmodel: logistic\n"+
		"run: {publish: {require: lost_fit<=0.1}}\noutput: out\n")
	write(4)
	f.train(ofJob())
	write(1)
	l := gatedLake{f}
	l.judged("lost_fit<=0.1", "data.features=[{numeric: [stops, useless]}]")
	l.judged("", "data.features=[{numeric: [km, stops]}]")
}

func TestPrecisionOutOfReachIsRefused(t *testing.T) {
	f := newFixture(t)
	f.write("rows.csv", lines("x,y", 400, func(i int) string { return fmt.Sprintf("%d,%t", i%2, i%6 > 2) }))
	f.write("job.yaml", "data: {train: rows.csv, label: y, holdout: 0.5}\nmodel: logistic\noutput: out\n")
	_, err := f.try(t.Context(), ofJob("model.threshold.precision=0.9"))
	f.failed(err, exit.Failed, "model.threshold.precision: no threshold reaches 0.9")
	f.equal("a model is saved", exists("out/model"), false)
	f.train(ofJob("model.threshold.precision=0.55").resuming())
}

func TestGatePassesLateRowsOfOneClass(t *testing.T) {
	l := newGatedLake(t)
	l.add(2, "late", 100, func(d *delivery) { d.late = true })
	l.judged("")
	l.add(4, "a", 400, func(d *delivery) { d.late = true })
	l.judged("in dt=2026-03-04 it has the same value in all rows")
}
