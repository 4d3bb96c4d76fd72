package comparison

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/report/chart"
)

// maxCurvePoints is about how many points of a curve are drawn.
const maxCurvePoints = 120

// overlay is a chart with the curves of several runs. Their values have the same unit.
type overlay struct{ title, x, y string }

// curves overlays the curves of the first runs. by is the metric that has ordered them, or "".
func curves(runs []*Run, by string) chart.HTML {
	shown, suffix := runs[:min(len(runs), sideBySide)], ""
	if len(shown) < len(runs) && by == "" {
		suffix = fmt.Sprintf(" of the first %d runs", len(shown))
	} else if len(shown) < len(runs) {
		suffix = fmt.Sprintf(" of the best %d runs by %s", len(shown), by)
	}
	var order []overlay
	series := map[overlay][]chart.Series{}
	for i, r := range shown {
		for _, c := range r.drawn(by) {
			if series[c.overlay] == nil {
				order, series[c.overlay] = append(order, c.overlay), make([]chart.Series, len(shown)) // a run has one color in all charts
			}
			series[c.overlay][i] = seriesOf(r.Name, r.drawnPoints(c.id))
		}
	}
	var cards []chart.HTML
	for _, o := range order {
		if !slices.ContainsFunc(series[o], func(s chart.Series) bool { return len(s.Points) > 1 }) {
			continue
		}
		cards = append(cards, chart.Card(o.title+suffix, chart.XY{X: chart.Axis{Label: o.x, Whole: true}, Y: chart.Axis{Label: o.y}, Series: series[o]}.HTML()))
	}
	return chart.Grid(cards...)
}

// drawnCurve says in which chart a curve is drawn.
type drawnCurve struct {
	overlay
	id CurveID
}

// drawn returns the curves that a page shows of a run: its loss, and two of its validation metrics.
func (r *Run) drawn(by string) (list []drawnCurve) {
	add := func(id CurveID, o overlay) {
		if len(r.History.Curves[id]) > 0 && !slices.Contains(list, drawnCurve{o, id}) {
			list = append(list, drawnCurve{o, id})
		}
	}
	add(CurveID{"", "residual"}, overlay{"Convergence", "epoch", "largest residual"})
	for _, name := range []string{"loss", "progressive_loss"} {
		add(CurveID{"", name}, overlay{"Training loss", "epoch of the final fit", r.lossName()})
	}
	set := r.mainSet()
	names := metricNames([]*Run{r}, set)
	if i := slices.IndexFunc(rankedBy, func(name string) bool { return slices.Contains(names, name) }); by == "" && i >= 0 {
		by = rankedBy[i]
	}
	for _, name := range append([]string{by}, names[:min(1, len(names))]...) {
		add(CurveID{set, name}, overlay{"Validation " + name, "epoch", set + " " + name})
		add(CurveID{Window, name}, overlay{"Progressive " + name, "rows", name})
	}
	return list
}

// drawnPoints returns the points of a curve to draw. If the job ran a cross-validation search before its final fit, the
// epochs of its loss are counted from the end of that search, so that the final fits of all runs start together.
func (r *Run) drawnPoints(id CurveID) []Point {
	all, search := r.History.Curves[id], r.History.Curves[CurveID{"", "search_loss"}]
	if id != (CurveID{"", "loss"}) || len(search) == 0 {
		return all
	}
	var final []Point
	for _, p := range all {
		if p.Step -= search[len(search)-1].Step; p.Step > 0 {
			final = append(final, p)
		}
	}
	if final == nil {
		return all
	}
	return final
}

// lossName returns the name of the run's training loss. Losses that are not comparable get different names, and so
// different charts.
func (r *Run) lossName() string {
	switch names := metricNames([]*Run{r}, "train"); {
	case r.Setting("model.multi_class") == "ovr":
		return "one-vs-rest loss"
	case slices.Contains(names, "loss"):
		return "loss " + r.Setting("model.loss.expression")
	case slices.Contains(names, "logloss"):
		return "log loss"
	case slices.Contains(names, "mse"):
		return "squared loss"
	case slices.Contains(names, "perplexity"):
		return "log perplexity"
	}
	return strings.TrimSpace(r.Setting("model.kind") + " loss " + r.Setting("model.power") + r.Setting("model.quantile"))
}

// seriesOf returns evenly spaced points of a curve, with its first and last one.
func seriesOf(name string, points []Point) chart.Series {
	s, stride := chart.Series{Name: name, Dots: len(points) <= 12}, len(points)/maxCurvePoints+1
	for i, p := range points {
		if i%stride == 0 || i == len(points)-1 {
			s.Points = append(s.Points, chart.Point{X: float64(p.Step), Y: p.Value, Tip: name + ": " + number(p.Value)})
		}
	}
	return s
}
