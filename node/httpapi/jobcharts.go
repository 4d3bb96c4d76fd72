package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/report/chart"
)

// line returns a chart series through points, and marks each with a dot if there are few.
func line(name string, points []chart.Point) chart.Series {
	for i, p := range points {
		points[i].Tip = figure(p.Y)
	}
	return chart.Series{Name: name, Points: points, Dots: len(points) <= 30}
}

func (p *jobView) curve(name string) (points []chart.Point) {
	if c := p.History.Curves[name]; c != nil {
		for _, xy := range c.Points {
			points = append(points, chart.Point{X: xy[0], Y: xy[1]})
		}
	}
	return points
}

// FullBatch reports whether the job's method takes a step after each pass over all rows.
func (p *jobView) FullBatch() bool {
	return slices.ContainsFunc([]string{"loss", "search_loss", "residual"}, func(name string) bool { return p.History.Curves[name] != nil })
}

// Method returns the job's training method.
func (p *jobView) Method() *kind.Method { return kind.Of(p.Job.Kind).MethodFor(p.Job.Method) }

// LossName says what the job's loss is.
func (p *jobView) LossName() string {
	name := p.Method().Loss
	return strings.ToUpper(name[:1]) + name[1:]
}

// Loss returns the job's loss, or nil. That of lsi is taken from its curve, since release 0.5.0 has stored 0 for it.
func (p *jobView) Loss() *float64 {
	for _, point := range slices.Backward(p.curve("residual")) {
		if point.Y > 0 {
			return &point.Y
		}
	}
	return p.Job.Loss
}

// Ending says why a finished job ended after its number of epochs, such as "converged". It returns "" if the job simply
// ran the epochs that it was given.
func (p *jobView) Ending() string {
	epochs, tried := p.Result.Epochs, p.curve("progressive_loss")
	switch {
	case epochs >= p.Job.Epochs && p.Job.Converges:
		return "reached the limit"
	case epochs >= p.Job.Epochs:
		return ""
	case p.Method().Stochastic:
		return "chosen automatically"
	case p.Method().Validates:
		return fmt.Sprintf("validation stopped after %d", epochs)
	case p.FullBatch():
		return "converged"
	case len(tried) > 0 && int(tried[len(tried)-1].X) > epochs:
		return fmt.Sprintf("the best of %.0f", tried[len(tried)-1].X)
	}
	return "stopped early"
}

// lossCurves returns the loss curves of a full-batch method, and a note that explains them. A fit that precedes the
// tuning gets a separate series, so that no line is drawn across the tuning epochs.
func (p *jobView) lossCurves() (note string, series []chart.Series) {
	final, search, first := p.curve("loss"), p.curve("search_loss"), 0
	for len(search) > 0 && first < len(final) && final[first].X < search[0].X {
		first++
	}
	note = "At the last accepted step, without the penalty. It can rise when the regularization changes."
	if p.Method().Stochastic {
		note = "Each epoch draws new parameters, so the loss does not fall steadily."
	} else if p.Method().LossHasPenalty {
		note = "At the start of each epoch, with the penalty."
	} else if p.Method().Validates {
		note = "Trees fit their training rows better than new ones."
	}
	return note, []chart.Series{line("final fit", final[first:]), line("tuning, on part of the rows", search), line("first fit", final[:first])}
}

// Curves returns the charts of training that have enough points.
func (p *jobView) Curves() chart.HTML {
	var cards []chart.HTML
	add := func(title, note string, y chart.Axis, goal float64, series ...chart.Series) {
		series = slices.DeleteFunc(series, func(s chart.Series) bool { return len(s.Points) == 0 })
		if !slices.ContainsFunc(series, func(s chart.Series) bool { return len(s.Points) > 1 }) {
			return
		}
		c := chart.XY{X: chart.Axis{Label: p.Job.EpochName(), Whole: true}, Y: y, Series: series}
		if points := series[0].Points; goal > 0 {
			c.Reference = []chart.Point{{X: points[0].X, Y: goal}, {X: points[len(points)-1].X, Y: goal}}
		}
		cards = append(cards, chart.Card(title, c.HTML(), chart.Text(note)))
	}
	loss := chart.Axis{Label: strings.ToLower(p.LossName())}
	if byEpoch, byTime := p.curve("progressive_loss"), p.lossByTime(); len(byEpoch) < fewEpochs && len(byTime) > max(len(byEpoch), 2) {
		cards = append(cards, chart.Card(p.LossName(), chart.XY{X: p.timeAxis(), Y: loss, Series: []chart.Series{line("", byTime)}}.HTML(), chart.Text(progressive)))
	} else {
		add(p.LossName(), progressive, loss, 0, line("", byEpoch))
	}
	note, series := p.lossCurves()
	add(p.LossName(), note, loss, 0, series...)
	add(p.LossName(), "Training ends when it reaches model.tolerance.", chart.Axis{Label: loss.Label, Log: true}, 0, line("", p.curve("residual")))
	add("Convergence", "Training has converged when this stays below the dashed line.", chart.Axis{Label: "stopping criterion ÷ tolerance", Log: true}, 1, line("", p.curve("tolerance_ratio")))
	for _, name := range p.validationCurves() {
		set, metric, _ := strings.Cut(name, ".")
		add(fmt.Sprintf("%s on the %s rows", metric, rowNames[set]), "Each point is of a model that had not learned from them.",
			chart.Axis{Label: metric}, 0, line("", p.curve(name)))
	}
	return chart.Grid(append(cards, p.throughput())...)
}

// With fewer than fewEpochs epochs, the progressive loss is plotted against time. progressive is that chart's note.
const fewEpochs, progressive = 5, "Each row is scored just before it is learned from."

func (p *jobView) lossByTime() (points []chart.Point) {
	_, size := timeUnit(p.Job.Seconds)
	for _, s := range p.completeSlices() {
		if s.Loss != 0 {
			points = append(points, chart.Point{X: s.To.Seconds() / size, Y: s.Loss / float64(s.Rows)})
		}
	}
	return points
}

func (p *jobView) timeAxis() chart.Axis {
	unit, _ := timeUnit(p.Job.Seconds)
	return chart.Axis{Label: "time (" + unit + ")"}
}

// validationCurves returns the curves of the metric of early stopping, of the loss and of the main metric.
func (p *jobView) validationCurves() (names []string) {
	var spec struct {
		Run struct{ Stop struct{ Metric string } }
	}
	json.Unmarshal(p.Job.Spec, &spec) // without it there is the main metric alone
	for _, set := range []string{"holdout.", "test.", "validation."} {
		metrics := artifact.MetricValues{}
		for name := range p.History.Curves {
			if metric, ok := strings.CutPrefix(name, set); ok {
				metrics[metric] = 0
			}
		}
		drawn := []string{spec.Run.Stop.Metric, "logloss", "weighted_logloss", "excess_loss", report.MainMetric(metrics)}
		for _, metric := range drawn {
			if !slices.Contains(names, set+metric) {
				names = append(names, set+metric)
			}
		}
	}
	return names
}

// timeUnit returns the unit in which a span of s seconds is drawn.
func timeUnit(s float64) (name string, seconds float64) {
	switch {
	case s < 1:
		return "ms", 1e-3
	case s < 300:
		return "s", 1
	case s < 5*3600:
		return "min", 60
	}
	return "h", 3600
}

// completeSlices returns the slices of the timeline that are of training. The last one is left out, since
// it may be shorter than the time between two heartbeats, or reach into the evaluation.
func (p *jobView) completeSlices() []coordinator.TimeSlice {
	all := p.History.Timeline.Slices
	for p.Job.Over() && len(all) > 0 && all[len(all)-1].Rows == 0 {
		all = all[:len(all)-1]
	}
	if first := slices.IndexFunc(all, func(s coordinator.TimeSlice) bool { return s.Rows > 0 }); first >= 0 {
		return all[first : len(all)-1]
	}
	return nil
}

// Speed returns the rows per second: of all training if the job is done, and otherwise recent. It is 0 if unknown.
func (p *jobView) Speed() float64 {
	all := p.completeSlices()
	if !p.Job.Over() {
		all = all[max(0, len(all)-4):]
	}
	rows, took := int64(0), time.Duration(0)
	for _, s := range all {
		rows, took = rows+s.Rows, took+s.To-s.From
	}
	switch {
	// If the timeline has far more rows than the job, it includes trials. The report's rate is then too low, since it
	// includes their time but not their rows.
	case p.Result != nil && rows <= 2*p.Job.Rows:
		return p.Result.RowsPerSecond
	case len(all) == 0 || p.Job.Over() && p.Result == nil:
		return 0
	}
	return float64(rows) / took.Seconds()
}

// throughput returns the chart of the rows per second.
func (p *jobView) throughput() chart.HTML {
	_, size := timeUnit(p.Job.Seconds)
	var points []chart.Point
	for _, s := range p.completeSlices() {
		points = append(points, chart.Point{X: s.To.Seconds() / size, Y: float64(s.Rows) / (s.To - s.From).Seconds()})
	}
	// With so few points, the chart would show only the timing of heartbeats.
	if len(points) < 3 || p.Job.Over() && len(points) < 6 {
		return ""
	}
	return chart.Card("Throughput", chart.XY{X: p.timeAxis(), Y: chart.Axis{Label: "rows per second", Max: 1}, Series: []chart.Series{{Points: points}}}.HTML())
}
