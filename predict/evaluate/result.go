package evaluate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/diagnostics/require"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/parse/decimal"
)

// Result is the evaluation of a model. Its JSON is the output of parley evaluate --json, which
// docs/formats/results.md describes.
type Result struct {
	Kind        string             `json:"kind"`
	ModelSHA256 string             `json:"model_sha256"`
	Predictions string             `json:"predictions,omitempty"` // as in Options
	Rows        int64              `json:"rows"`                  // evaluated
	BadRows     int64              `json:"bad_rows"`              // left out
	Users       int64              `json:"users,omitzero"`        // evaluated, of a model that recommends
	Groups      int64              `json:"groups,omitzero"`       // with a relevant row, of a model that ranks
	Batches     int64              `json:"batches,omitzero"`      // of a model that computes its own loss
	Threshold   *float64           `json:"threshold,omitzero"`    // of a binary classifier
	Metrics     map[string]float64 `json:"metrics"`
	// Intervals has the confidence interval of a loss that is a mean over at least two Batches.
	Intervals map[string]Interval `json:"intervals,omitempty"`
	// ErrorBounds has the most by which a metric can be off, where there were too many distinct scores to keep.
	ErrorBounds  map[string]float64 `json:"error_bounds,omitempty"`
	Segments     []Segment          `json:"segments"`
	Drift        []drift.Report     `json:"drift"`
	Confusion    *Confusion         `json:"confusion,omitempty"`
	Calibration  []CalibrationBin   `json:"calibration,omitempty"`
	Lift         []LiftGroup        `json:"lift,omitempty"`
	Importance   []Importance       `json:"importance,omitempty"`
	Against      *Comparison        `json:"against,omitempty"`
	Requirements []require.Result   `json:"requirements,omitempty"`
	Warnings     []param.Warning    `json:"warnings"`

	// Unweighted says that the rows have weights, which the confusion matrix and the calibration table ignore.
	Unweighted bool `json:"unweighted_tables,omitempty"`
	// Curve and Percentiles are for charts. Percentiles is Lift with more groups.
	Curve       []CurvePoint `json:"-"`
	Percentiles []LiftGroup  `json:"-"`
}

// Segment has the metrics of the rows with one value of a column.
type Segment struct {
	Column  string             `json:"column"`
	Value   *string            `json:"value"` // nil for missing values
	Rows    int64              `json:"rows"`
	Metrics map[string]float64 `json:"metrics"`

	ErrorBounds map[string]float64 `json:"error_bounds,omitempty"` // as in Result
}

// Result computes the result from the accumulator of all units. For Options.Importance it reads a sample of the
// rows again.
func (e *Evaluator) Result(ctx context.Context, a *Accumulator) (*Result, error) {
	m, all := e.models[0], a.All.Groups[""]
	if all == nil {
		return nil, param.Errorf(param.Invalid, "no row can be evaluated: %s", strings.Join(m.data.Warnings(a.Notes[0]), "; "))
	}
	if int64(a.UnseenClasses) == all.rows() && !e.options.Unlabeled {
		return nil, param.Errorf(param.Invalid, "no row has a label that is one of the model's classes (%.200s): write the labels as in the training data", strings.Join(m.Classes, ", "))
	}
	a.compact(allLevels)
	r := &Result{Kind: m.Stored.Kind, ModelSHA256: m.Stored.SHA256(), Rows: all.rows(), BadRows: m.data.Rows - a.Notes[0].Omitted - all.rows(),
		Metrics: e.metricsOf(all), ErrorBounds: all.errorBounds(a.All.Dropped),
		Segments: e.segments(a), Drift: e.drift.Reports(&a.Drift), Warnings: e.warningsOf(a)}
	if !e.options.Unlabeled {
		r.addTables(m, all)
	}
	r.Predictions = e.options.Predictions
	if e.stored.hasOnlyClasses() { // these would describe made-up scores
		r.Threshold = nil
		r.Curve = nil
		r.Lift = nil
		r.Percentiles = nil
	}
	if len(e.models) > 1 {
		r.Against = e.compare(a, r.Metrics)
		r.Against.Unreadable = r.BadRows - a.Notes[0].Bad
	}
	if a.Groups != nil {
		if err := r.addGroups(a.Groups); err != nil {
			return nil, err
		}
	}
	if e.options.Importance {
		if err := e.addImportance(ctx, r); err != nil {
			return nil, err
		}
	}
	r.Requirements = e.options.Require.Results(r.Measures())
	return r, nil
}

func (e *Evaluator) metricsOf(t *Tally) map[string]float64 {
	m := e.models[0]
	all := t.metrics(m.Stored.LabelOffset)
	if e.options.Unlabeled && lossOf(m.Scorer).Labels != objective.Ignored {
		maps.DeleteFunc(all, func(name string, _ float64) bool { return name != "mean_prediction" })
	}
	if e.stored.hasOnlyClasses() {
		keepClassMetrics(all)
	}
	return all
}

func (e *Evaluator) segments(a *Accumulator) []Segment {
	all := []Segment{}
	for i, p := range a.Segments {
		for _, key := range slices.SortedFunc(maps.Keys(p.Groups), compareSegments) {
			t := p.Groups[key]
			s := Segment{Column: e.options.By[i], Rows: t.rows(), Metrics: e.metricsOf(t), ErrorBounds: t.errorBounds(p.Dropped)}
			if value, present := strings.CutPrefix(key, "="); present {
				s.Value = &value
			}
			all = append(all, s)
		}
	}
	return all
}

// compareSegments orders the results of segmentKey: numbers by value, then other text, then the missing value.
func compareSegments(a, b string) int {
	rank := func(key string) (class int, x float64) {
		if key == "" {
			return 2, 0
		}
		if x, ok := decimal.Float64([]byte(key[1:])); ok {
			return 0, x
		}
		return 1, 0
	}
	classA, x := rank(a)
	classB, y := rank(b)
	return cmp.Or(classA-classB, cmp.Compare(x, y), strings.Compare(a, b))
}

func (e *Evaluator) warningsOf(a *Accumulator) []param.Warning {
	all, m := append([]param.Warning{}, e.warnings...), e.models[0]
	add := func(code, format string, values ...any) { all = append(all, param.Warningf(code, format, values...)) }
	for i, m := range e.models {
		for _, line := range m.data.Warnings(a.Notes[i]) {
			add("input", "%s%s", prefixOf[i], line)
		}
	}
	s := &a.All.Groups[""].Summary
	if a.UnseenClasses > 0 {
		add("unseen_classes", "%d of %d rows have a label that is not one of the model's classes (%.200s), and count as errors: check how the labels are written",
			a.UnseenClasses, a.All.Groups[""].rows(), strings.Join(m.Classes, ", "))
	}
	if _, _, ok := a.All.Groups[""].Ranking.areas(false); isBinary(s.Kind) && !ok && !e.options.Unlabeled {
		add("one_class", "the rows do not have both classes, so auc and pr_auc are undefined")
	}
	if s.Weight == 0 && s.Kind != metric.Completion {
		add("no_weight", "all rows have sample weight 0, so weighted metrics are undefined")
	}
	if e.options.Against != nil && a.unlikeMetrics() != nil {
		add("unlike_metrics", "the two models define %s differently, so no difference is given: compare them by another metric",
			strings.Join(a.unlikeMetrics(), ", "))
	}
	if e.options.Against != nil && (sharesFiles(e.models[1].data, &m.Job.Data) || e.matcher.knows(a.RowHashes)) {
		all = append(all, artifact.WarnOfTrainingRows(otherModel))
	}
	if other := e.options.Against; other != nil && !m.Job.Model.About().Supervised() && !sameTerms(m.Stored, other.Stored) {
		add("other_vocabulary", "the two %s models have different vocabularies or term weights, so their metrics are not comparable", m.Job.Model.About().Component)
	}
	return all
}

// Measures returns all that a requirement can name: the metrics, rows, bad_rows, psi (the largest), psi.COLUMN,
// and difference.METRIC with its .low and .high. A PSI is that of drift.Score.Shift.
func (r *Result) Measures() map[string]float64 {
	all := maps.Clone(r.Metrics)
	all["rows"], all["bad_rows"] = float64(r.Rows), float64(r.BadRows)
	for _, d := range r.Drift {
		all["psi"], all["psi."+d.Column] = max(all["psi"], d.Shift()), d.Shift()
	}
	if r.Against != nil {
		r.Against.addMeasures(all)
	}
	return all
}
