package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
)

// Table is a part of a Result, formatted for people. The terminal and the HTML report show the same tables.
type Table struct {
	Title  string
	Header []string
	Rows   [][]string
}

// Number formats a metric with four decimals, or with four significant digits if that is more.
func Number(x float64) string {
	switch size := math.Abs(x); {
	case x == 0 || size >= 0.1 && size < 1e3:
		return strconv.FormatFloat(x, 'f', 4, 64)
	case size >= 1e3 && size < 1e15:
		return strconv.FormatFloat(x, 'f', 2, 64)
	}
	return fmt.Sprintf("%#.4g", x)
}

const undefined = "-"

func optional(x *float64) string {
	if x == nil {
		return undefined
	}
	return Number(*x)
}

func count(n int64) string     { return strconv.FormatInt(n, 10) }
func percent(x float64) string { return strconv.FormatFloat(100*x, 'f', 1, 64) + "%" }

// Tables returns the tables that have rows.
func (r *Result) Tables() []Table {
	all := slices.Concat([]Table{r.MetricsTable(), r.AgainstTable(), r.ConfusionTable()}, r.SegmentTables(),
		[]Table{r.LiftTable(), r.CalibrationTable(), r.ImportanceTable(), r.DriftTable(), r.RequirementsTable()})
	return slices.DeleteFunc(all, func(t Table) bool { return len(t.Rows) == 0 })
}

// MetricsTable lists the metrics of all rows.
func (r *Result) MetricsTable() Table {
	t := Table{Title: "Metrics", Rows: [][]string{{"rows", count(r.Rows)}}}
	if r.Groups > 0 {
		t.Rows = append(t.Rows, []string{"groups", count(r.Groups)})
	}
	if r.Users > 0 {
		t.Rows = append(t.Rows, []string{"users", count(r.Users)})
	}
	if r.Batches > 0 {
		t.Rows = append(t.Rows, []string{"batches", count(r.Batches)})
	}
	for _, name := range artifact.MetricNames(r.Metrics) {
		t.Rows = append(t.Rows, []string{name, Number(r.Metrics[name])})
		if bounds, ok := r.Intervals[name]; ok {
			t.Rows = append(t.Rows, []string{"95% low", Number(bounds.Low)}, []string{"95% high", Number(bounds.High)})
		}
	}
	return t
}

// AgainstTable lists the differences from the other model.
func (r *Result) AgainstTable() Table {
	t := Table{Title: "Comparison with the other model", Header: []string{"metric", "model", "other", "difference", "95% low", "95% high", "better"}}
	if r.Against == nil {
		return t
	}
	for _, name := range artifact.MetricNames(r.Against.Differences) {
		d := r.Against.Differences[name]
		t.Rows = append(t.Rows, []string{name, Number(r.Metrics[name]), Number(r.Against.Metrics[name]), Number(d.Difference), optional(d.Low), optional(d.High), d.winner(name)})
	}
	return t
}

// winner names the better model, if the interval excludes 0.
func (d Difference) winner(name string) string {
	_, name = metric.CutTarget(name)
	lowerIsBetter := slices.Contains([]string{"loss", "logloss", "hinge_loss", "poisson_deviance", "gamma_deviance", "tweedie_deviance", "pinball_loss", "rmse", "mse", "mae", "perplexity"}, name)
	switch {
	case name == "mean_prediction" || name == "coverage":
		return undefined
	case d.Low == nil || *d.Low <= 0 && *d.High >= 0:
		return "unclear"
	case (d.Difference < 0) == lowerIsBetter:
		return "model"
	}
	return "other"
}

// WithClassNames returns a copy of the result for display, whose confusion matrix names the classes as the data does.
// The original keeps the labels, which programs rely on.
func (r *Result) WithClassNames() *Result {
	named := *r
	if c := r.Confusion; c != nil && c.Names != nil {
		named.Confusion = &Confusion{Labels: c.Names, Counts: c.Counts}
	}
	return &named
}

// ConfusionTable has a row for each class, and a column for each predicted one.
func (r *Result) ConfusionTable() Table {
	t := Table{Title: r.titleByRows("Confusion matrix")}
	if r.Confusion == nil {
		return t
	}
	if r.Threshold != nil {
		t.Title += fmt.Sprintf(" at threshold %.6g, with %s as the positive class", *r.Threshold, r.Confusion.Labels[1])
	}
	t.Header = append([]string{`actual \ predicted`}, r.Confusion.Labels...)
	for i, counts := range r.Confusion.Counts {
		row := append([]string{r.Confusion.Labels[i]}, buffer.Map(counts, count)...)
		t.Rows = append(t.Rows, row)
	}
	return t
}

// SegmentTables returns a table for each column of Options.By.
func (r *Result) SegmentTables() (all []Table) {
	names := artifact.MetricNames(r.Metrics)
	for i, s := range r.Segments {
		if i == 0 || s.Column != r.Segments[i-1].Column {
			all = append(all, Table{Title: "Segments by " + s.Column, Header: append([]string{s.Column, "rows"}, names...)})
		}
		row := []string{"(missing)", count(s.Rows)}
		if s.Value != nil {
			row[0] = *s.Value
		}
		for _, name := range names {
			if x, ok := s.Metrics[name]; ok {
				row = append(row, Number(x))
			} else {
				row = append(row, undefined)
			}
		}
		all[len(all)-1].Rows = append(all[len(all)-1].Rows, row)
	}
	return all
}

// LiftTable lists the deciles of the predictions, the highest first.
func (r *Result) LiftTable() Table {
	t := Table{Title: "Lift, by decile of the prediction", Header: []string{"top", "rows", "mean prediction", "mean label", "lift", "cumulative gain"}}
	for _, g := range r.Lift {
		gain := undefined
		if g.Gain != nil {
			gain = percent(*g.Gain)
		}
		t.Rows = append(t.Rows, []string{percent(g.Share), count(g.Rows), Number(g.MeanPrediction), Number(g.MeanLabel), optional(g.Lift), gain})
	}
	return t
}

// titleByRows returns the title of a table that counts rows whatever their weights.
func (r *Result) titleByRows(title string) string {
	if r.Unweighted {
		return title + " (without sample weights)"
	}
	return title
}

// CalibrationTable lists the bins of the probability that have rows.
func (r *Result) CalibrationTable() Table {
	t := Table{Title: r.titleByRows("Calibration"), Header: []string{"probability", "rows", "mean probability", "share of positives"}}
	for _, b := range r.Calibration {
		if b.Rows > 0 {
			t.Rows = append(t.Rows, []string{fmt.Sprintf("%.1f to %.1f", b.From, b.To), count(b.Rows), Number(b.MeanProbability), Number(float64(b.Positives) / float64(b.Rows))})
		}
	}
	return t
}

// ImportanceTable lists the columns, the most important first.
func (r *Result) ImportanceTable() Table {
	t := Table{Title: "Permutation importance"}
	for _, i := range r.Importance {
		t.Header = []string{"column", "rise of " + i.Metric, "std"}
		t.Rows = append(t.Rows, []string{i.Column, Number(i.Importance), Number(i.Std)})
	}
	return t
}

// DriftByPSI returns Drift with the largest shift first.
func (r *Result) DriftByPSI() []drift.Report {
	return slices.SortedStableFunc(slices.Values(r.Drift), func(a, b drift.Report) int { return cmp.Compare(b.Shift(), a.Shift()) })
}

// DriftTable lists the columns, the one with the largest drift first.
func (r *Result) DriftTable() Table {
	t := Table{Title: "Drift from the training data", Header: []string{"column", "psi", "unseen", "missing", "shift"}}
	for _, d := range r.DriftByPSI() {
		unseen, shift := undefined, undefined
		if d.Unseen != nil {
			unseen = count(*d.Unseen)
		}
		if d.Chance {
			shift = "too few rows"
		} else if d.PSI >= drift.Major {
			shift = "major"
		} else if d.PSI >= drift.Moderate {
			shift = "moderate"
		}
		t.Rows = append(t.Rows, []string{d.Column, fmt.Sprintf("%.4f", d.PSI), unseen, count(d.Missing), shift})
	}
	return t
}

// RequirementsTable says which requirements are met.
func (r *Result) RequirementsTable() Table {
	t := Table{Title: "Requirements", Header: []string{"requirement", "value", "result"}}
	for _, q := range r.Requirements {
		result := "FAILED"
		if q.Passed {
			result = "passed"
		}
		t.Rows = append(t.Rows, []string{q.Requirement, optional(q.Value), result})
	}
	return t
}
