package evaluate

import (
	"fmt"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/report/chart"
)

// The page draws at most this many bars, histograms, and bins per histogram. Its tables are complete.
const shownBars, shownHistograms, shownBins = 20, 6, 14

// Page returns the HTML report. model and data are their names.
func (r *Result) Page(model, data string) chart.HTML {
	return chart.Page("Evaluation of "+model, r.Parts(data)...)
}

// Parts returns the content of Page.
func (r *Result) Parts(data string) []chart.HTML {
	measured := fmt.Sprintf("%s model %.12s", r.Kind, r.ModelSHA256)
	if r.Predictions != "" {
		measured = "the stored predictions " + r.Predictions
	}
	parts := []chart.HTML{chart.Text(fmt.Sprintf("%s, on %d rows of %s", measured, r.Rows, data))}
	for _, q := range r.Requirements {
		if q.Passed {
			parts = append(parts, chart.Note(chart.Good, fmt.Sprintf("Passed: %s (it is %s)", q.Requirement, optional(q.Value))))
		} else if q.Value != nil {
			parts = append(parts, chart.Note(chart.Bad, fmt.Sprintf("Failed: %s (it is %s)", q.Requirement, Number(*q.Value))))
		} else {
			parts = append(parts, chart.Note(chart.Bad, fmt.Sprintf("Failed: %s (it is unknown or undefined)", q.Requirement)))
		}
	}
	for _, w := range r.Warnings {
		parts = append(parts, chart.Note(chart.Caution, "Warning: "+w.Message))
	}
	tile := func(name string) chart.Tile { return chart.Tile{Name: name, Value: Number(r.Metrics[name])} }
	tiles := buffer.Map(artifact.MetricNames(r.Metrics), tile)
	if bounds, ok := r.Intervals["loss"]; ok {
		tiles = append(tiles, chart.Tile{Name: "95% interval", Value: Number(bounds.Low) + " to " + Number(bounds.High)})
	}
	segments := buffer.Map(r.SegmentTables(), Table.card)
	return append(parts,
		chart.Section("Metrics", chart.Tiles(tiles)),
		chart.Section("Comparison", r.AgainstTable().card()),
		chart.Section("Predictions", chart.Grid(r.curveCards()...), chart.Grid(r.confusionCard(), r.CalibrationTable().card()), r.LiftTable().card()),
		chart.Section("Segments", segments...),
		chart.Section("Importance", r.importanceCard()),
		chart.Section("Drift", r.driftCards()...))
}

func (t Table) card() chart.HTML { return chart.Card(t.Title, chart.Table(t.Header, t.Rows)) }

func unit(label string) chart.Axis { return chart.Axis{Label: label, Max: 1} }

func diagonal(from, to float64) []chart.Point {
	return []chart.Point{{X: from, Y: from}, {X: to, Y: to}}
}

func (r *Result) curveCards() []chart.HTML {
	if r.Threshold == nil {
		return []chart.HTML{chart.Card("Predicted against actual", r.quantileChart("mean prediction", "mean label")), r.gainCard()}
	}
	var cards []chart.HTML
	if len(r.Curve) > 0 {
		roc, pr := []chart.Point{{}}, []chart.Point{}
		for _, p := range r.Curve {
			before := roc[len(roc)-1].Y // draw steps, so that the area is the average precision
			roc = append(roc, chart.Point{X: p.FalsePositiveRate, Y: p.Recall})
			pr = append(pr, chart.Point{X: before, Y: p.Precision}, chart.Point{X: p.Recall, Y: p.Precision})
		}
		chance, title := r.Curve[len(r.Curve)-1].Precision, "Precision-recall curve"
		if ap, ok := r.Metrics["pr_auc"]; ok {
			title += ", AP " + Number(ap)
		}
		cards = append(cards,
			chart.Card("ROC curve, AUC "+Number(r.Metrics["auc"]),
				chart.XY{X: unit("false positive rate"), Y: unit("true positive rate"), Series: []chart.Series{{Points: roc}}, Reference: diagonal(0, 1)}.HTML()),
			chart.Card(title,
				chart.XY{X: unit("recall"), Y: unit("precision"), Series: []chart.Series{{Points: pr}}, Reference: []chart.Point{{Y: chance}, {X: 1, Y: chance}}}.HTML()))
	}
	if r.Calibration != nil {
		cards = append(cards, chart.Card("Calibration curve", r.quantileChart("mean probability", "share of positives")))
	}
	return cards
}

// quantileChart draws the mean label against the mean prediction. Quantiles, unlike bins of equal width, also resolve
// rare events.
func (r *Result) quantileChart(x, y string) chart.HTML {
	if len(r.Percentiles) == 0 {
		return ""
	}
	var points []chart.Point
	low, high := r.Percentiles[0].MeanLabel, r.Percentiles[0].MeanLabel
	for _, g := range r.Percentiles {
		tip := fmt.Sprintf("%d rows: predicted %s, actual %s", g.Rows, Number(g.MeanPrediction), Number(g.MeanLabel))
		points = append(points, chart.Point{X: g.MeanPrediction, Y: g.MeanLabel, Tip: tip})
		low, high = min(low, g.MeanPrediction, g.MeanLabel), max(high, g.MeanPrediction, g.MeanLabel)
	}
	return chart.XY{X: chart.Axis{Label: x}, Y: chart.Axis{Label: y}, Series: []chart.Series{{Points: points, Dots: true}}, Reference: diagonal(low, high)}.HTML() +
		chart.Text("Each dot is a group of similar predictions. Dots above the dashed line are predicted too low.")
}

// gainCard returns the cumulative gain chart. It is empty unless the labels are nonnegative quantities that can be
// summed, such as counts and amounts.
func (r *Result) gainCard() chart.HTML {
	points := []chart.Point{{}}
	for _, g := range r.Percentiles {
		if g.Gain == nil || g.MeanLabel < 0 {
			return ""
		}
		points = append(points, chart.Point{X: g.Share, Y: *g.Gain})
	}
	if len(points) == 1 {
		return ""
	}
	return chart.Card("Cumulative gain", chart.XY{X: unit("share of rows, highest predictions first"), Y: unit("share of the labels' sum"),
		Series: []chart.Series{{Points: points}}, Reference: diagonal(0, 1)}.HTML())
}

func (r *Result) confusionCard() chart.HTML {
	t := r.WithClassNames().ConfusionTable()
	return chart.Card(t.Title, chart.Matrix(t.Header, t.Rows, func(actual, predicted int) float64 {
		rows := linalg.Sum(r.Confusion.Counts[actual])
		return float64(r.Confusion.Counts[actual][predicted]) / float64(max(rows, 1))
	}))
}

func (r *Result) importanceCard() chart.HTML {
	if len(r.Importance) == 0 {
		return ""
	}
	var bars chart.Bars
	for _, i := range r.Importance[:min(len(r.Importance), shownBars)] {
		bars.Rows = append(bars.Rows, chart.Bar{Label: i.Column, Values: []float64{i.Importance}, Texts: []string{Number(i.Importance)}})
	}
	return chart.Grid(chart.Card("Rise of "+r.Importance[0].Metric+" when a column is shuffled", bars.HTML()), r.ImportanceTable().card())
}

func (r *Result) driftCards() []chart.HTML {
	columns := r.DriftByPSI()
	if len(columns) == 0 {
		return nil
	}
	bars := chart.Bars{Scale: drift.Major}
	for _, d := range columns[:min(len(columns), shownBars)] {
		bar := chart.Bar{Label: d.Column, Values: []float64{d.PSI}, Texts: []string{fmt.Sprintf("%.4f", d.PSI)}}
		if d.Shift() >= drift.Major {
			bar.Tone = chart.Bad
		} else if d.Shift() >= drift.Moderate {
			bar.Tone = chart.Caution
		}
		bars.Rows = append(bars.Rows, bar)
	}
	var histograms []chart.HTML
	for _, d := range columns[:min(len(columns), shownHistograms)] {
		histograms = append(histograms, chart.Card(fmt.Sprintf("%s, PSI %.4f", d.Column, d.PSI), histogram(d.Bins)))
	}
	legend := chart.Text(fmt.Sprintf("A shift is moderate from %v on, and major from %v on, unless the rows are too few to tell it from chance.", drift.Moderate, drift.Major))
	return []chart.HTML{chart.Grid(chart.Card("Population stability index", bars.HTML(), legend), r.DriftTable().card()), chart.Grid(histograms...)}
}

// histogram draws each bin's share of the training rows and of the evaluated rows. If there are more than shownBins, it
// draws those that changed most, in their original order.
func histogram(bins []drift.Bin) chart.HTML {
	change := func(b drift.Bin) float64 { return max(b.New-b.Training, b.Training-b.New) }
	bars := chart.Bars{Series: []string{"training data", "these rows"}}
	for i, b := range bins {
		larger := 0
		for j, other := range bins {
			if change(other) > change(b) || change(other) == change(b) && j < i {
				larger++
			}
		}
		if larger < shownBins {
			bars.Rows = append(bars.Rows, chart.Bar{Label: b.Label, Values: []float64{b.Training, b.New}, Texts: []string{percent(b.Training), percent(b.New)}})
		}
	}
	if len(bins) > shownBins {
		return bars.HTML() + chart.Text(fmt.Sprintf("The %d of %d bins that changed most.", shownBins, len(bins)))
	}
	return bars.HTML()
}
