package evaluate_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/param"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
)

type options = evaluate.Options

// These are keys of the data section. The worse model of a comparison lacks z and the weights.
const (
	plain    = "label: y, features: [{numeric: x}, {numeric: z}]"
	weighted = plain + ", weight: {column: w, counts: false}"
	worse    = "label: y, features: [{numeric: x}]"
)

func run(t *testing.T, m *predict.Scorer, path string, o options) *evaluate.Result {
	t.Helper()
	r, err := evaluate.Run(t.Context(), reader, m, offline.Input{Path: job.Location(path)}, o)
	must(t, err)
	return r
}

func wantRefusal(t *testing.T, m *predict.Scorer, path string, o options, text string) {
	t.Helper()
	_, err := evaluate.Run(t.Context(), reader, m, offline.Input{Path: job.Location(path)}, o)
	wantError(t, err, text)
	same(t, text, param.KindOf(err), param.Invalid)
}

func wantWarnings(t *testing.T, r *evaluate.Result, codes ...string) {
	t.Helper()
	var got []string
	for _, w := range r.Warnings {
		got = append(got, w.Code)
	}
	same(t, fmt.Sprint(r.Warnings), got, codes)
}

func newEvaluator(t *testing.T, m *predict.Scorer, path string, o options) *evaluate.Evaluator {
	inputs, err := o.Inputs(m, offline.Input{Path: job.Location(path)})
	must(t, err)
	d, err := reader.Open(t.Context(), m.Stored, inputs[0])
	must(t, err)
	t.Cleanup(func() { d.Close() })
	e, err := evaluate.New(t.Context(), m, []*offline.Dataset{d}, o)
	must(t, err)
	return e
}

func TestClassifier(t *testing.T) {
	t.Parallel()
	training, all := generate(1, 400, twoClasses).csv(t), generate(2, 150, twoClasses)
	m, _ := train(t, training, weighted, "kind: logistic")
	other, _ := train(t, training, worse, "kind: logistic")
	path := all.csv(t)
	all = all.scored(t, m, path)

	t.Run("tables", func(t *testing.T) {
		required, err := require.Parse("rows>=150", "auc>0.999")
		must(t, err)
		r := run(t, m, path, options{Threshold: new(0.3), Require: required})
		wantClassified(t, r.Metrics, all)
		wantLift(t, r.Lift, all)
		wantWarnings(t, r)
		same(t, "the result", []any{r.Kind, r.ModelSHA256, r.Rows, r.BadRows, *r.Threshold, r.Unweighted},
			[]any{"logistic", m.Stored.SHA256(), int64(150), int64(0), 0.3, true})
		same(t, "requirements", []bool{r.Requirements[0].Passed, r.Requirements[1].Passed}, []bool{true, false})
		same(t, "percentiles of few rows", r.Percentiles, r.Lift)
		confusion := [][]int64{{0, 0}, {0, 0}}
		for _, e := range all {
			confusion[int(e.y)][int(e.score+0.7)]++
		}
		same(t, "confusion", r.Confusion.Counts, confusion)
		for i := range 10 {
			bin := all.unweighted().where(func(_ int, e example) bool { return int(10*e.score) == i })
			want := evaluate.CalibrationBin{From: float64(i) / 10, To: float64(i+1) / 10, Rows: int64(len(bin))}
			for _, e := range bin {
				want.Positives, want.MeanProbability = want.Positives+int64(e.y), bin.meanScore()
			}
			same(t, "calibration", r.Calibration[i], want)
		}
	})
	t.Run("segments", func(t *testing.T) {
		var order []string
		for _, s := range run(t, m, path, options{By: []string{"city", "z", "city"}}).Segments {
			value := *cmp.Or(s.Value, new("missing"))
			some := all.where(func(_ int, e example) bool {
				return cmp.Or(e.city, "missing") == value || fmt.Sprint(e.z) == value
			})
			wantClassified(t, s.Metrics, some)
			same(t, "rows", int(s.Rows), len(some))
			order = append(order, s.Column+"="+value)
		}
		same(t, "segments", strings.Join(order, " "), "city=9 city=10 city=Oslo city=missing z=0 z=1 z=2")
		many := generate(3, 10_001, twoClasses).with(func(i int, e *example) { e.city = fmt.Sprint(i) })
		byCity := options{By: []string{"city"}}
		same(t, "the most segments", len(run(t, m, many[1:].csv(t), byCity).Segments), 10_000)
		wantRefusal(t, m, many.csv(t), byCity, "more than 10000 distinct values")
	})
	t.Run("against", func(t *testing.T) {
		r, others := run(t, m, path, options{Against: other, Threshold: new(0.1)}), all.scored(t, other, path)
		c := r.Against
		wantWarnings(t, r)
		wantClassified(t, c.Metrics, others)
		same(t, "the other model", []any{c.ModelSHA256, c.Confidence}, []any{other.Stored.SHA256(), 0.95})
		same(t, "it keeps its threshold", c.Metrics["recall"], run(t, other, path, options{}).Metrics["recall"])
		same(t, "logloss", c.Differences["logloss"], jackknife(all, others, rowFold, examples.logloss))
		same(t, "auc", c.Differences["weighted_auc"], jackknife(all, others, rowFold, examples.auc))
		for name := range r.Metrics {
			_, compared := c.Differences[name]
			same(t, name+" is compared", compared, name != "mean_label" && !strings.HasSuffix(name, "ece"))
		}
		// Only the first model reads z, but the row is left out for both.
		spoiled := write(t, "rows.csv", all.text()+"1,two,Oslo,1,1\n")
		r = run(t, other, spoiled, options{Against: m, MaxBadRows: 1})
		same(t, "without the row", r.Metrics["logloss"], others.unweighted().logloss())
		same(t, "the warning", fmt.Sprintf("%.11s", r.Warnings[0].Message), "--against: ")
		opposite, _ := train(t, training, `label: {column: y, map: {"0": 1, "1": 0}}`, "kind: logistic")
		wantRefusal(t, m, path, options{Against: opposite}, "different labels from row 1:")
	})
	t.Run("importance", func(t *testing.T) {
		wantImportance(t, m, all, examples.csv, examples.logloss, "logloss", "x", "z")
	})
	t.Run("parts", func(t *testing.T) {
		copies := evaluate.UnitRows/len(all) + 2
		large, o := slices.Repeat(all, copies).csv(t), options{By: []string{"z"}}
		r, e := run(t, m, large, o), newEvaluator(t, m, large, o)
		same(t, "the sizes", []int{e.Parts(), int(r.Rows)}, []int{2, copies * len(all)})
		small := run(t, m, path, o)
		same(t, "metrics", r.Metrics, small.Metrics)
		same(t, "a segment", r.Segments[1].Metrics, small.Segments[1].Metrics)
		same(t, "drift", r.Drift[0].Bins, small.Drift[0].Bins)
		same(t, "many rows have more percentiles", len(r.Percentiles) > 10, true)
		text, err := offline.RunTask(t.Context(), e)
		must(t, err)
		decoded, err := evaluate.DecodeResult(text)
		must(t, err)
		same(t, "the result of the task", decoded, r)
		for _, part := range []int{-1, 2} {
			_, err = e.Run(t.Context(), nil, part)
			wantError(t, err, "has no part")
		}
		_, err = e.Next(t.Context(), []byte("{}"), [][]byte{[]byte("damaged")})
		same(t, "a damaged part", param.KindOf(err), param.Corrupt)
		_, err = evaluate.DecodeResult([]byte("{}"))
		wantError(t, err, "malformed")
		wantError(t, e.Merge(new(evaluate.Accumulator), new(evaluate.Accumulator)), "0 segment columns instead of 1")
	})
	t.Run("imperfect data", func(t *testing.T) {
		spoiled := write(t, "rows.csv", slices.Repeat(all, 7).text()+"one,1,Oslo,1,1\n") // in the second batch
		wantRefusal(t, m, spoiled, options{}, "one")
		r := run(t, m, spoiled, options{MaxBadRows: 1})
		same(t, "good and bad rows", []int64{r.Rows, r.BadRows}, []int64{1050, 1})
		same(t, "drift", r.Drift[0].Bins, run(t, m, path, options{}).Drift[0].Bins)
		wantClassified(t, r.Metrics, all)
		wantWarnings(t, r, "input")
		wantRefusal(t, m, write(t, "rows.csv", "x,z,y\none,1,1\n"), options{MaxBadRows: 1}, "no row can be evaluated")

		unlabeled := write(t, "rows.csv", strings.Replace(all.text(), "w,y", "a,b", 1))
		wantRefusal(t, m, unlabeled, options{}, "which is the label")
		r = run(t, m, unlabeled, options{Unlabeled: true})
		same(t, "without labels", r.Metrics, map[string]float64{"mean_prediction": all.unweighted().meanScore()})
		same(t, "its tables", []int{len(r.Lift), len(r.Drift)}, []int{0, 2})
		wantWarnings(t, r)
		r = run(t, m, write(t, "rows.csv", strings.Replace(all.text(), "w,y", "a,y", 1)), options{Against: m})
		wantWarnings(t, r, "no_weight")
		same(t, "weighted metrics without weights", r.Unweighted || r.Metrics["weighted_auc"] != 0, false)
		wantWarnings(t, run(t, m, all.with(func(_ int, e *example) { e.y = 1 }).csv(t), options{}), "one_class")
		weightless := all.with(func(_ int, e *example) { e.w = 0 }).csv(t)
		wantWarnings(t, run(t, m, weightless, options{}), "no_weight")
		wantRefusal(t, m, weightless, options{Importance: true}, "logloss is undefined")
	})
	t.Run("options", func(t *testing.T) {
		for _, threshold := range []float64{-0.01, 1.01, math.NaN()} {
			wantRefusal(t, m, path, options{Threshold: &threshold}, "must be a probability")
		}
		for _, threshold := range []float64{0, 1} {
			same(t, "recall", run(t, m, path, options{Threshold: &threshold}).Metrics["recall"], 1-threshold)
		}
		for _, o := range []options{{Against: other}, {Importance: true}, {Threshold: new(0.5)}} {
			o.Unlabeled = true
			wantRefusal(t, m, path, o, "need labels")
		}
		wantRefusal(t, m, path, options{MaxBadRows: -1}, "at least 0")
		wantRefusal(t, m, path, options{IncludeSeen: true}, "models that recommend")
		numbers, _ := train(t, training, plain, "kind: linear")
		wantRefusal(t, m, path, options{Against: numbers}, "cannot be compared")
		wantRefusal(t, numbers, path, options{Threshold: new(0.5)}, "applies to binary classifiers")
		classes, _ := train(t, training, plain, "kind: softmax")
		for _, pair := range [][2]*predict.Scorer{{m, classes}, {classes, m}} {
			r := run(t, pair[0], path, options{Against: pair[1]})
			wantWarnings(t, r, "unlike_metrics")
			same(t, "f1", r.Against.Differences["f1"], evaluate.Difference{})
		}
	})
	t.Run("margins", func(t *testing.T) {
		hinge, _ := train(t, training, weighted, "kind: hinge")
		r, scored := run(t, hinge, path, options{Threshold: new(-2.0)}), all.scored(t, hinge, path)
		same(t, "hinge", []float64{r.Metrics["weighted_auc"], r.Metrics["mean_label"], r.Metrics["mean_prediction"]},
			[]float64{scored.auc(), all.meanLabel(), 0})
		wantRefusal(t, hinge, path, options{Threshold: new(math.Inf(1))}, "finite margin")
	})
	t.Run("counted rows", func(t *testing.T) {
		counting, _ := train(t, training, plain+", weight: {column: w, counts: true}", "kind: logistic")
		var single examples
		for _, e := range all {
			single = append(single, slices.Repeat(examples{e}, 5*int(e.w))...)
		}
		got := run(t, counting, all.with(func(_ int, e *example) { e.w *= 5 }).csv(t), options{Against: other})
		want := run(t, counting, single.unweighted().csv(t), options{Against: other})
		for name, x := range want.Metrics {
			same(t, name, []float64{got.Metrics[name], got.Against.Metrics[name]},
				[]float64{x, want.Against.Metrics[name]})
		}
		same(t, "the tables", []any{got.Rows, got.Unweighted, got.Confusion, got.Lift, got.Drift[0].Bins},
			[]any{int64(150), false, want.Confusion, want.Lift, want.Drift[0].Bins})
		for _, name := range []string{"logloss", "auc"} {
			a, b := got.Against.Differences[name], want.Against.Differences[name]
			if ratio := (*a.High - *a.Low) / (*b.High - *b.Low); ratio < 0.8 || ratio > 1.25 {
				t.Errorf("the interval of %s is %.2f times as wide as that of single rows", name, ratio)
			}
		}
	})
}

func wantClassified(t *testing.T, got map[string]float64, all examples) {
	t.Helper()
	for name, want := range map[string]float64{"logloss": all.logloss(), "auc": all.unweighted().auc(),
		"weighted_auc": all.auc(), "mean_label": all.meanLabel(), "mean_prediction": all.meanScore()} {
		same(t, name, got[name], want)
	}
}

func TestRegressionWithLabelOffset(t *testing.T) {
	t.Parallel()
	large := func(signal int) int { return 50_000_000 + signal }
	all := generate(2, 1100, large) // more than a batch
	m, _ := train(t, generate(1, 300, large).csv(t), weighted, "kind: linear")
	other, _ := train(t, all.with(func(_ int, e *example) { e.y += 20 }).csv(t), worse, "kind: linear")
	same(t, "the model has an offset", m.Stored.LabelOffset != 0, true)
	path := all.csv(t)
	all, others := all.scored(t, m, path), all.scored(t, other, path)
	r := run(t, m, path, options{Against: other})
	same(t, "metrics", []float64{r.Metrics["rmse"], r.Metrics["mean_label"], r.Metrics["mean_prediction"]},
		[]float64{all.rmse(), all.meanLabel(), all.meanScore()})
	same(t, "the other's mean", r.Against.Metrics["mean_prediction"], others.meanScore())
	same(t, "rmse", r.Against.Differences["rmse"], jackknife(all, others, rowFold, examples.rmse))
	wantLift(t, r.Lift, all)
	wantImportance(t, m, all, examples.csv, examples.rmse, "rmse", "x", "z")
	other, _ = train(t, path, "label: z, features: [{numeric: x}]", "kind: linear")
	wantRefusal(t, m, path, options{Against: other}, "different labels from row 1:")
}

func TestSparseRows(t *testing.T) {
	t.Parallel()
	all := generate(1, 200, func(signal int) int { return signal }).unweighted()
	m, _ := train(t, all.libsvm(t), "", "kind: linear")
	wantImportance(t, m, all, examples.libsvm, examples.rmse, "rmse", "1", "2")
}

func TestCountsAndQuantiles(t *testing.T) {
	t.Parallel()
	all := generate(1, 200, func(signal int) int { return 1 + signal })
	path := all.csv(t)
	rates, _ := train(t, path, plain+", exposure: w", "kind: poisson")
	perUnit := all.scored(t, rates, path).with(func(_ int, e *example) { e.y, e.score = e.y/e.w, e.score/e.w })
	wantLift(t, run(t, rates, path, options{}).Lift, perUnit)

	// The other model is measured by the loss of the first.
	gamma, _ := train(t, path, plain, "kind: gamma")
	counts, _ := train(t, path, worse, "kind: poisson")
	deviance := func(all examples) float64 {
		return all.unweighted().mean(func(e example) float64 { return 2 * (math.Log(e.score/e.y) + e.y/e.score - 1) })
	}
	same(t, "deviance", run(t, gamma, path, options{Against: counts}).Against.Differences["gamma_deviance"],
		jackknife(all.scored(t, gamma, path), all.scored(t, counts, path), rowFold, deviance))

	low, _ := train(t, path, plain, "kind: quantile, quantile: 0.2")
	high, _ := train(t, path, plain, "kind: quantile, quantile: 0.8")
	wantWarnings(t, run(t, low, path, options{Against: high}), "unlike_metrics", artifact.ComparedOnTrainingRows)
	wantWarnings(t, run(t, low, path, options{Against: low}), artifact.ComparedOnTrainingRows)
}

func TestSeveralClasses(t *testing.T) {
	t.Parallel()
	all := generate(1, 200, func(signal int) int { return signal / 5 })
	path := all.csv(t)
	m, _ := train(t, path, weighted, "kind: softmax")
	all = all.scored(t, m, path)
	confusion := [][]int64{{0, 0, 0}, {0, 0, 0}, {0, 0, 0}}
	for _, e := range all {
		confusion[int(e.y)][int(e.score)]++
	}
	r := run(t, m, path, options{})
	same(t, "confusion", r.Confusion.Counts, confusion)
	wantWarnings(t, r)

	unseen := examples{{w: 5, y: 7}}
	r = run(t, m, append(unseen, all...).csv(t), options{Against: m})
	right := all.where(func(_ int, e example) bool { return e.y == e.score })
	same(t, "accuracy", r.Metrics["weighted_accuracy"], right.weight()/(all.weight()+5))
	wantWarnings(t, r, "unseen_classes")
	same(t, "the warning", fmt.Sprintf("%.13s", r.Warnings[0].Message), "1 of 201 rows")
	wantRefusal(t, m, unseen.csv(t), options{}, "no row has a label that is one of")
	binary, _ := train(t, generate(1, 100, twoClasses).csv(t), plain, "kind: logistic")
	wantRefusal(t, m, path, options{Against: binary}, "cannot be compared")
}

func TestTopics(t *testing.T) {
	t.Parallel()
	path := write(t, "a.csv", "body\n"+strings.Repeat("apple pear plum\ncat dog\npear dog fox\n", 10))
	m, _ := train(t, path, "text: {field: body}", "kind: lda, topics: 2")
	other, _ := train(t, write(t, "b.csv", "body\n"+strings.Repeat("apple fig plum\ncat dog\nfig dog fox\n", 10)),
		"text: {field: body}", "kind: lda, topics: 2")
	r := run(t, m, path, options{Against: m})
	wantWarnings(t, r, evaluate.NoBaseline, artifact.ComparedOnTrainingRows)
	same(t, "labels do not matter", run(t, m, path, options{Unlabeled: true}).Metrics, r.Metrics)
	wantWarnings(t, run(t, m, path, options{Against: other}), evaluate.NoBaseline, "other_vocabulary")
	wantRefusal(t, m, path, options{Importance: true}, "applies to supervised models")
}
