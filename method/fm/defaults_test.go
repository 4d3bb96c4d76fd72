package fm

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// completed returns the job that an fm is trained as.
func completed(t *testing.T, m *plan.Manifest, overrides ...string) *job.Job {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: {train: a.csv, test: b.csv}, model: fm, output: out}"), overrides)
	if err != nil {
		t.Fatal(err)
	}
	m.Shards = plan.Shards{{Rows: m.Rows}}
	m.Statistics = &scaling.Statistics{Effective: 1, MeanWeight: 1, Rest: 1, Used: m.Columns, Nonzeros: float64(m.Nonzeros / m.Rows), Classes: make([]float64, len(m.Labels))}
	j, _ = choice.Shape(Hooks{}, j, m)
	j, _ = choice.Of(Hooks{}, plan.New(j, m))
	if _, err := job.Decode(j.Canonical()); err != nil {
		t.Errorf("%v: %v", overrides, err)
	}
	if again, more := choice.Shape(Hooks{}, j, m); string(again.Canonical()) != string(j.Canonical()) || more != nil {
		t.Errorf("%v: what was chosen leaves more open: %+v", overrides, more)
	}
	return j
}

func numbers(values ...float32) (labels []plan.Label) {
	for _, v := range values {
		labels = append(labels, plan.Label{Value: v, Rows: 100})
	}
	return labels
}

func TestFactorLoss(t *testing.T) {
	names := []plan.Label{{Value: 0, Name: "a"}, {Value: 1, Name: "b"}, {Value: 2, Name: "c"}}
	counts := append(numbers(0, 1), plan.Label{Value: 2, Rows: 3})
	for _, c := range []struct {
		name      string
		labels    []plan.Label
		overrides []string
		loss      string
		expected  bool
	}{
		{"0 and 1", numbers(0, 1), nil, "logistic", true},
		{"-1 and 1, with epochs", numbers(-1, 1), []string{"run.epochs=3"}, "logistic", true},
		{"a loss that is given", numbers(-1, 1), []string{"model.loss=logistic"}, "logistic", false},
		{"a metric", numbers(0, 1), []string{"run.stop.metric=rmse"}, "logistic", true},
		{"a metric of two classes", numbers(0, 1), []string{"run.stop.metric=auc"}, "logistic", false},
		{"a metric of classes", numbers(1, 2, 3), []string{"run.stop.metric=accuracy"}, "softmax", false},
		{"a metric that names lack", names, []string{"run.stop.metric=rmse"}, "squared", false},
		{"a metric of ratings", numbers(1, 2, 3, 4, 5), []string{"run.stop.metric=mae"}, "squared", false},
		{"only an optimizer", numbers(-1, 1), []string{"optimizer.kind=adam"}, "logistic", true},
		{"gibbs", numbers(0, 1), []string{"optimizer.kind=gibbs"}, "logistic", true},
		{"gibbs, which has no softmax", numbers(0, 1, 2), []string{"optimizer.kind=gibbs"}, "squared", false},
		{"a rate", numbers(0, 1), []string{"optimizer.rate=0.3"}, "logistic", true},
		{"a penalty", numbers(0, 1), []string{"model.l2=0.1"}, "logistic", true},
		{"class codes and a penalty", numbers(0, 1, 2), []string{"model.l2=0.1"}, "softmax", true},
		{"class weights", numbers(0, 1), []string{"model.class_weight=balanced"}, "logistic", false},
		{"two names", names[:2], []string{"run.stop={}"}, "logistic", false},
		{"three names", names, []string{"model.l2=0.1"}, "softmax", false},
		{"class codes", numbers(0, 1, 2), nil, "softmax", true},
		{"ratings", numbers(1, 2, 3, 4, 5), nil, "squared", false},
		{"counts", counts, nil, "squared", false},
	} {
		m := completed(t, &plan.Manifest{Rows: 1000, Columns: 10, Nonzeros: 10_000, Labels: c.labels}, c.overrides...).Model
		if string(m.Loss) != c.loss || m.ExpectedLabel != c.expected || (m.Outputs == 3) != (c.loss == "softmax") {
			t.Errorf("%s: %+v", c.name, m)
		}
		if slices.Contains(m.RowLoss().Metrics, "rmse") != (c.expected || c.loss == "squared") {
			t.Errorf("%s: metrics %v", c.name, m.RowLoss().Metrics)
		}
	}
}

func TestFactorMethod(t *testing.T) {
	two, one := []batch.Field{{First: 0}, {First: 500}}, []batch.Field{{First: 0}, {First: 999}}
	for _, c := range []struct {
		name      string
		rows      int64
		fields    []batch.Field
		overrides []string
		kind      string
	}{
		{"ratings", 100_000, two, nil, "gibbs"},
		{"ratings in libsvm", 100_000, nil, nil, "gibbs"},
		{"one large category", 100_000, one, nil, "stagewise"},
		{"a warm start", 100_000, two, []string{"model.init=earlier"}, "stagewise"},
		{"classes", 100_000, two, []string{"model.loss=softmax"}, "stagewise"},
		{"asked for", 20_000_000, two, []string{"optimizer.kind=stagewise"}, "stagewise"},
		{"very many rows", 20_000_000, two, nil, "adagrad"},
		{"gibbs asked for", 20_000_000, two, []string{"optimizer.kind=gibbs"}, "gibbs"},
		{"epochs", 100_000, two, []string{"run.epochs=3"}, "adagrad"},
	} {
		m := &plan.Manifest{Rows: c.rows, Columns: 1000, Nonzeros: 2 * c.rows, Fields: c.fields, Labels: numbers(0, 1, 2, 3, 4)[1:]}
		if j := completed(t, m, c.overrides...); j.Optimizer.Kind != c.kind {
			t.Errorf("%s: %s", c.name, j.Optimizer.Kind)
		}
	}
	for nonzeros, kind := range map[int64]string{2: "gibbs", 5: "stagewise"} {
		m := &plan.Manifest{Rows: 1000, Columns: 1000, Nonzeros: 1000 * nonzeros, Fields: two, MoreLabels: true}
		if j := completed(t, m); j.Optimizer.Kind != kind {
			t.Errorf("continuous labels, %d nonzeros a row: %s", nonzeros, j.Optimizer.Kind)
		}
	}
}

// The weights in the checkpoints of release 0.7.0 are those of the squared loss.
func TestTunedJobsOfEarlierReleasesKeepTheirLoss(t *testing.T) {
	train := &plan.Manifest{Rows: 1000, Columns: 10, Nonzeros: 10_000, Labels: numbers(0, 1)}
	parse := func(keys ...string) *job.Job {
		j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: {kind: fm, l2: 0.1}, output: out}"), keys)
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	stream, earlierStream, stored := parse("run.until=now"), parse("run.until=now"), parse()
	earlierStream.Run.Rules = 17
	stored.Model.OpenLoss.Squared = true // it has the rules of this release once its features are fitted
	for j, want := range map[*job.Job]job.Loss{stream: "logistic", earlierStream: "squared", stored: "squared"} {
		if shaped, _ := (Hooks{}).Shape(j, train); shaped.Model.Loss != want {
			t.Errorf("until %q, rules %d: the loss is %s", j.Run.Until, j.Run.Rules, shaped.Model.Loss)
		}
	}
}
