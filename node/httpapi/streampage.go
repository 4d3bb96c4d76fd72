package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/param"
	"parley/internal/report/chart"
)

// shownWindows is how many windows of a stream its page lists.
const shownWindows = 20

// shownMetrics are the metrics of a window that the page has, in order, as far as the model has them.
var shownMetrics = strings.Fields("loss logloss hinge_loss rmse poisson_deviance gamma_deviance tweedie_deviance pinball_loss perplexity auc accuracy r2 d2 mean_label mean_prediction dropped_terms")

// windowTable is the latest windows of a stream, the newest first.
type windowTable struct {
	Metrics []string
	Rows    []windowRow
}

type windowRow struct {
	artifact.StreamWindow
	Cells   []string // by metric
	Drifted string   // the columns with at least a moderate PSI
}

// StreamState returns the state of a stream job, and nil for other jobs. The report of one that is done has more
// windows than its status.
func (j *Job) StreamState() *artifact.Stream {
	var report struct{ Stream *artifact.Stream }
	if len(j.Stream) > 0 && (json.Unmarshal(j.Report, &report) == nil || json.Unmarshal(j.Stream, &report.Stream) == nil) {
		return report.Stream
	}
	return nil
}

// Versions returns the published models of a stream job that are kept, the newest first.
func (j *Job) Versions() []artifact.StreamVersion {
	s := j.StreamState()
	switch {
	case s == nil || s.Version == 0:
		return nil
	case len(s.Versions) == 0:
		return []artifact.StreamVersion{s.Newest()}
	}
	slices.Reverse(s.Versions)
	return s.Versions
}

// Version returns one of Versions by its number, or the newest for "".
func (j *Job) Version(number string) (none artifact.StreamVersion, err error) {
	all := j.Versions()
	for _, v := range all {
		if number == "" || number == strconv.Itoa(v.Version) {
			return v, nil
		}
	}
	if len(all) == 0 {
		return none, param.Errorf(param.Invalid, "job %s is %s, and has published no version", j.ID, j.Phase)
	}
	return none, param.Errorf(param.Invalid, "job %s lists no version %.20q: choose one from %d to %d", j.ID, number, all[len(all)-1].Version, all[0].Version)
}

// VersionMetrics returns the metrics in the table of versions.
func (j *Job) VersionMetrics() []string {
	all := j.Versions()
	return slices.DeleteFunc(slices.Clone(shownMetrics), func(name string) bool {
		return !slices.ContainsFunc(all, func(v artifact.StreamVersion) bool { return j.Metric(v.Metrics, name) != absent })
	})
}

const absent = "–"

// Metric formats a metric for a table.
func (*Job) Metric(values artifact.MetricValues, name string) string {
	x, has := values[name]
	if !has {
		return absent
	}
	return fmt.Sprintf("%.4g", x)
}

// isIdleStream reports whether the job only waits for new rows in a source that works.
func (j *Job) isIdleStream() bool {
	s := j.StreamState()
	return s != nil && j.Owner == j.Data && s.Lag == 0 && s.Unavailable == ""
}

// StreamCharts returns the main metrics of a stream job's latest windows.
func (j *Job) StreamCharts() chart.HTML {
	windows := j.StreamState().Windows
	last := windows[len(windows)-1].End
	unit, size := timeUnit(last.Sub(windows[0].End).Seconds())
	axis := chart.Axis{Label: unit + " relative to " + last.UTC().Format("01-02 15:04:05 MST")}
	var cards []chart.HTML
	for _, name := range j.Windows().Metrics {
		var points []chart.Point
		for _, w := range windows {
			if y, has := w.Metrics[name]; has {
				points = append(points, chart.Point{X: w.End.Sub(last).Seconds() / size, Y: y})
			}
		}
		if len(points) > 1 && len(cards) < 3 {
			cards = append(cards, chart.Card(name+" by window", chart.XY{X: axis, Y: chart.Axis{Label: name}, Series: []chart.Series{line(name, points)}}.HTML()))
		}
	}
	return chart.Grid(cards...)
}

// Windows returns the table of a stream job's page.
func (j *Job) Windows() (t windowTable) {
	s := j.StreamState()
	all := s.Windows[max(0, len(s.Windows)-shownWindows):]
	t.Metrics = slices.DeleteFunc(slices.Clone(shownMetrics), func(name string) bool {
		return !slices.ContainsFunc(all, func(w artifact.StreamWindow) bool { _, has := w.Metrics[name]; return has })
	})
	for _, w := range slices.Backward(all) {
		row := windowRow{StreamWindow: w}
		for _, name := range t.Metrics {
			row.Cells = append(row.Cells, j.Metric(w.Metrics, name))
		}
		var drifted []string
		for _, d := range w.Drift[:min(len(w.Drift), 3)] {
			if d.PSI >= drift.Moderate && !d.Chance {
				drifted = append(drifted, fmt.Sprintf("%s %.2f", d.Column, d.PSI))
			}
		}
		row.Drifted = strings.Join(drifted, ", ")
		t.Rows = append(t.Rows, row)
	}
	return t
}
