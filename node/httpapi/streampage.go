package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/chart"
	"parley/internal/drift"
)

// shownWindows is how many windows of a stream its page lists.
const shownWindows = 20

// shownMetrics are the metrics of a window that the page has, in order, as far as the model has them.
var shownMetrics = strings.Fields("logloss hinge_loss rmse poisson_deviance gamma_deviance tweedie_deviance pinball_loss perplexity auc accuracy r2 d2 mean_label mean_prediction dropped_terms")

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

// StreamCharts returns the main metrics of a stream job's latest windows.
func (j *Job) StreamCharts() chart.HTML {
	windows := j.StreamState().Windows
	var cards []chart.HTML
	for _, name := range j.Windows().Metrics {
		var points []chart.Point
		for _, w := range windows {
			if y, has := w.Metrics[name]; has {
				points = append(points, chart.Point{X: float64(w.FirstRow + w.Rows), Y: y})
			}
		}
		if len(points) > 1 && len(cards) < 3 {
			cards = append(cards, chart.Card(name+" by window", chart.XY{X: chart.Axis{Label: "rows", Whole: true}, Y: chart.Axis{Label: name}, Series: []chart.Series{line(name, points)}}.HTML()))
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
			cell := "–"
			if x, has := w.Metrics[name]; has {
				cell = fmt.Sprintf("%.4g", x)
			}
			row.Cells = append(row.Cells, cell)
		}
		var drifted []string
		for _, d := range w.Drift[:min(len(w.Drift), 3)] {
			if d.PSI >= drift.Moderate {
				drifted = append(drifted, fmt.Sprintf("%s %.2f", d.Column, d.PSI))
			}
		}
		row.Drifted = strings.Join(drifted, ", ")
		t.Rows = append(t.Rows, row)
	}
	return t
}
