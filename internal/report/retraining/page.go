package retraining

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/report/chart"
)

// page is a Report that is being drawn.
type page struct {
	Report
	models       []versions.Summary
	axis         axis
	requirements require.List
	// validated says that some model was measured on other rows than its training rows.
	validated bool
}

// Page returns a whole document with the metrics over time, and the table. output is the name of the output.
func (r Report) Page(output string) chart.HTML {
	p := page{Report: r, models: r.modelsWithEarlier(), requirements: r.requirements()}
	p.axis = axisOf(p.models)
	p.validated = slices.ContainsFunc(p.models, func(s versions.Summary) bool {
		return len(s.Metrics) > 0 && s.Set != string(plan.SetTrain)
	})
	key := slices.DeleteFunc(r.keyMetrics(), func(name string) bool {
		_, _, isDifference := require.CutDifference(name)
		return isDifference
	})
	var main []chart.HTML
	for _, name := range key {
		main = append(main, chart.Gallery(p.metricCard(name), p.differenceCard(name)))
	}
	var others []chart.HTML
	for _, name := range append(slices.Clone(artifact.MetricOrder), "psi") {
		if !slices.Contains(key, name) {
			others = append(others, p.metricCard(name))
		}
	}
	return chart.Page("Versions of "+output,
		p.status(),
		p.alarms(),
		chart.Section("Main metrics", append(main, p.explanation())...),
		chart.Section("Versions", chart.Card("Newest first", p.table())),
		chart.Section("Other metrics", chart.Gallery(append(others, p.rowsCard())...)),
	)
}

// status says which version is the current one.
func (p *page) status() chart.HTML {
	if len(p.Versions) == 0 {
		return chart.Text("No version is published yet.")
	}
	first, current := p.Versions[0], p.Versions[len(p.Versions)-1]
	text := "The current model is " + describe(current) + "."
	if len(p.Versions) > 1 {
		text += fmt.Sprintf(" The output keeps %d versions, from version %d on.", len(p.Versions), first.Version)
	}
	return chart.Text(text)
}

// alarms says what needs attention.
func (p *page) alarms() (notes chart.HTML) {
	if n := len(p.Versions); n > 0 && p.Versions[n-1].ModelSHA256 == "" {
		notes += chart.Note(chart.Bad,
			"The current version is damaged: return to another one with parley model rollback.")
	}
	if p.Rejected != nil {
		notes += chart.Note(chart.Bad, "The last model was rejected: "+p.Rejected.Refusal)
	}
	return notes
}

// setNames describes the rows of versions.Summary.Set.
var setNames = map[string]string{
	"test":        "its job's test data",
	"holdout":     "its job's holdout, before any refit",
	"train":       "its training rows",
	"progressive": "the latest rows of the stream, before it learned from them",
}

// explanation says on which rows the metrics were measured.
func (p *page) explanation() chart.HTML {
	var sets []string
	for _, s := range p.models {
		if name := setNames[s.Set]; name != "" && p.isMeasured(s) && !slices.Contains(sets, name) {
			sets = append(sets, name)
		}
	}
	if sets == nil {
		return chart.Text("No version has metrics.")
	}
	text := "Each model was measured on " + strings.Join(sets, ", or on ") + "."
	if slices.ContainsFunc(p.models, func(s versions.Summary) bool { return Differences(s.Metrics) != nil }) {
		text += " A metric also changes when the rows get easier or harder, so each model was also compared " +
			"with the version before it, on the same rows. The bar of a difference is its 95% confidence interval."
	}
	if p.requirements != nil {
		text += " The dashed bounds are the latest requirements."
	}
	return chart.Text(text)
}

// isMeasured reports whether the metrics of a model belong in the charts. Those of a rollback are copies, and those of
// training rows would look better than the validated ones beside them.
func (p *page) isMeasured(s versions.Summary) bool {
	return s.RollbackOf == 0 && (s.Set != string(plan.SetTrain) || !p.validated)
}

// trend returns a chart without values. It marks the versions that have no dot to tell what they are.
func (p *page) trend(name string) chart.Trend {
	t := chart.Trend{X: p.axis.label, Y: name, Ticks: p.axis.ticks(len(p.models))}
	for i, s := range p.models {
		_, placed := p.axis.places[i]
		if origin(s) == "" || placed && p.isMeasured(s) && len(s.Metrics) > 0 {
			continue
		}
		event := chart.Event{At: p.axis.near(i, len(p.models)), Tip: describe(s), Name: origin(s)}
		switch {
		case s.ModelSHA256 == "":
			event.Tone = chart.Bad
		case s.RollbackOf > 0:
			event.Name = "rollback"
		case s.PromotedFrom != "":
			event.Tone = chart.Caution
		default:
			event.Tone = chart.Plain
		}
		t.Events = append(t.Events, event)
	}
	return t
}

// series returns the readings of the models that have one: as a line those that their jobs have published, and apart
// from it the promoted ones and the rejected one. Each tip is completed with the name of its model.
func (p *page) series(read func(versions.Summary) (chart.Reading, bool)) []chart.Readings {
	all := []chart.Readings{
		{Name: "version", Line: true},
		{Name: "promoted", Shape: chart.Diamond, Tone: chart.Caution},
		{Name: "rejected", Shape: chart.Cross, Tone: chart.Bad},
	}
	for i, s := range p.models {
		place, placed := p.axis.places[i]
		reading, ok := read(s)
		if !ok || !placed || !p.isMeasured(s) {
			continue
		}
		reading.X = place.At
		reading.Tip += " " + describe(s)
		to := &all[0]
		if s.Version == 0 {
			to = &all[2]
		} else if s.PromotedFrom != "" {
			to = &all[1]
		}
		to.Points = append(to.Points, reading)
	}
	return all
}

// metricCard charts a metric, beside what the version before each model has reached on the same rows.
func (p *page) metricCard(name string) chart.HTML {
	previous := chart.Readings{Name: "the version before, on the same rows", Shape: chart.Ring, Tone: chart.Plain}
	for _, s := range p.series(func(s versions.Summary) (chart.Reading, bool) {
		d, ok := differenceOf(s.Metrics, name)
		tip := fmt.Sprintf("%s %s of version %d, on the rows of", name, figure(d.Previous), s.Against)
		return chart.Reading{Y: d.Previous, Tip: tip}, ok
	}) {
		previous.Points = append(previous.Points, s.Points...)
	}
	t := p.trend(name)
	t.Series = append(p.series(func(s versions.Summary) (chart.Reading, bool) {
		x := valueOf(s.Metrics, name)
		return chart.Reading{Y: x, Tip: name + " " + figure(x) + " of"}, isFinite(x)
	}), previous)
	for _, r := range p.requirements {
		if r.Metric == name {
			t.Bounds = append(t.Bounds, chart.Tick{At: r.Bound, Label: r.String()})
		}
	}
	return chart.Card(name, t.HTML())
}

// differenceCard charts by how much each model differs from the version before it.
func (p *page) differenceCard(name string) chart.HTML {
	t := p.trend("difference." + name)
	t.Zero = true
	t.Series = p.series(func(s versions.Summary) (chart.Reading, bool) {
		d, ok := differenceOf(s.Metrics, name)
		reading := chart.Reading{Y: d.Change, Tip: fmt.Sprintf("%+.3g against version %d", d.Change, s.Against)}
		if d.HasInterval() {
			reading.Low, reading.High = d.Low, d.High
			reading.Tip += fmt.Sprintf(", from %+.3g to %+.3g", d.Low, d.High)
		}
		reading.Tip += ", of"
		return reading, ok
	})
	t.Series[0].Line = false // a difference does not continue the one before it
	for _, r := range p.requirements {
		if metric, _, ok := require.CutDifference(r.Metric); ok && metric == name {
			t.Bounds = append(t.Bounds, chart.Tick{At: r.Bound, Label: r.String()})
		}
	}
	better := "below"
	if job.HigherIsBetter(name) {
		better = "above"
	}
	title := fmt.Sprintf("%s minus that of the version before", name)
	if name != "mean_prediction" { // which is neither good nor bad
		title += fmt.Sprintf(" (%s 0 is better)", better)
	}
	return chart.Card(title, t.HTML())
}

func (p *page) rowsCard() chart.HTML {
	t := p.trend("rows")
	t.Zero = true
	t.Series = p.series(func(s versions.Summary) (chart.Reading, bool) {
		return chart.Reading{Y: float64(s.Rows), Tip: fmt.Sprint(s.Rows, " rows of")}, s.Rows > 0
	})
	return chart.Card("training rows", t.HTML())
}

func (p *page) table() chart.HTML {
	header, rows := p.tableOf(p.models)
	slices.Reverse(rows)
	return chart.Table(header, rows)
}

// describe names a model, with its origin and its window.
func describe(s versions.Summary) string {
	text := "the rejected model"
	if s.Version > 0 {
		text = fmt.Sprint("version ", s.Version)
	}
	if how := origin(s); how != "" {
		text += " (" + how + ")"
	}
	if s.Window != nil {
		text += ", of " + s.Window.String()
	}
	return text
}

func figure(x float64) string { return strconv.FormatFloat(x, 'g', 5, 64) }
