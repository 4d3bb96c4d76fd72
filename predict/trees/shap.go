package trees

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/report/chart"
	"parley/internal/report/effects"
	"parley/internal/rows/batch"
)

// A page has the SHAP values of up to maxClasses classes. A summary has up to maxSummarized features, and a dependence
// plot up to maxCategories categories. The classes share maxPlots dependence plots, but each has at least minPlots.
const maxClasses, maxSummarized, maxCategories, maxPlots, minPlots = 20, 15, 10, 12, 3

// SampleRows returns how many rows SHAPParts should get. A row takes time in proportion to the leaves.
func (m *Model) SampleRows() int64 { return int64(max(64, min(1<<24/(m.Leaves()+1), 512))) }

// dependence has a feature's value and SHAP value in each row of a sample.
type dependence struct {
	*feature.Span
	shap       []float64
	total      float64   // of the absolute SHAP values
	numbers    []float64 // in the unit of the data; NaN for a category or a missing number
	categories []string
}

// SHAPParts draws the SHAP values of some rows: for each output, a summary and dependence plots.
func (m *Model) SHAPParts(rows *batch.CSR) (parts []chart.HTML, err error) {
	names, err := m.Stored.ColumnNames()
	if err != nil {
		return nil, err
	}
	parts = append(parts, chart.Text("A dot is a row. Its SHAP value is what a feature adds to "+
		effects.Margin(m.Stored, m.Job.Model.RowLoss())+". It is relative to an average training row."))
	for output := range min(m.Outputs, maxClasses) {
		var summary []chart.SwarmRow
		var plots []chart.HTML
		for i, d := range m.mostImportant(rows, output) {
			m.readValues(&d, rows, names)
			summary = append(summary, d.summary())
			if i < max(minPlots, maxPlots/m.Outputs) {
				plots = append(plots, chart.Card("Dependence on "+d.Name, d.plot()...))
			}
		}
		title := "SHAP summary"
		if m.Outputs > 1 {
			title += " of the class " + effects.ClassName(m.Stored, output, m.Outputs)
		}
		swarm := chart.Swarm(summary, "low value", "high value", "", "", "", "category, or missing")
		parts = append(parts, chart.Card(title, cmp.Or(swarm, chart.Text("No feature has an effect."))), chart.Gallery(plots...))
	}
	if m.Outputs > maxClasses {
		parts = append(parts, chart.Text(fmt.Sprintf("The last %d classes are not shown.", m.Outputs-maxClasses)))
	}
	return parts, nil
}

// mostImportant returns the features with the largest mean absolute SHAP values, the largest first.
func (m *Model) mostImportant(rows *batch.CSR, output int) []dependence {
	all := make([]dependence, len(m.Features))
	for row := range rows.Rows() {
		columns, values, _ := rows.Known(row, int(m.Stored.Columns))
		for i, x := range m.compiled.SHAPValues(columns, values, output) {
			if d := &all[i]; x != 0 {
				if d.shap == nil {
					d.Span, d.shap = &m.Spans[i], make([]float64, rows.Rows())
				}
				d.shap[row], d.total = x, d.total+math.Abs(x)
			}
		}
	}
	all = slices.DeleteFunc(all, func(d dependence) bool { return d.shap == nil })
	slices.SortStableFunc(all, func(a, b dependence) int { return cmp.Compare(b.total, a.total) })
	return all[:min(len(all), maxSummarized)]
}

// readValues sets the numbers and categories of d.
func (m *Model) readValues(d *dependence, rows *batch.CSR, names *artifact.Names) {
	for row := range rows.Rows() {
		columns, values, _ := rows.Known(row, int(m.Stored.Columns))
		value, category := ValueOf(m.Stored, names, d.Span, columns, values)
		x := math.NaN()
		if d.Product {
			x = float64(value)
		} else if d.Numeric && category == "" {
			x = d.Raw(value)
		}
		d.numbers, d.categories = append(d.numbers, x), append(d.categories, category)
	}
}

// ValueOf returns a sparse row's value or category in a feature. names are those of the model's columns.
func ValueOf(m *artifact.Model, names *artifact.Names, span *feature.Span, columns []uint32, values []float32) (value float32, category string) {
	numeric := span.Numeric || span.Product
	last, _ := slices.BinarySearch(columns, span.End)
	last--
	switch has := last >= 0 && columns[last] >= span.First; {
	case !has && numeric:
		return 0, ""
	case !has:
		return 0, "(unseen)"
	case numeric && columns[last] == span.First:
		return values[last], ""
	case numeric:
		return 0, feature.MissingCategory
	}
	name := m.FeatureName(names, int64(columns[last]))
	return 1, strings.TrimPrefix(strings.TrimPrefix(name, span.Name+"="), span.Name+" ")
}

// summary colors each row by the rank of its number among the distinct ones, which outliers cannot distort.
func (d *dependence) summary() chart.SwarmRow {
	distinct := slices.Compact(slices.DeleteFunc(slices.Sorted(slices.Values(d.numbers)), math.IsNaN))
	row := chart.SwarmRow{Label: d.Name}
	for i, x := range d.numbers {
		p := chart.Point{X: d.shap[i], Y: math.NaN()}
		if rank, found := slices.BinarySearch(distinct, x); found {
			p.Y = float64(rank) / float64(max(1, len(distinct)-1))
		}
		row.Points = append(row.Points, p)
	}
	return row
}

// plot draws the SHAP values against the numbers, and by category for the other rows.
func (d *dependence) plot() []chart.HTML {
	const daysPerYear = 365.2425
	scatter := chart.XY{X: chart.Axis{Label: d.Name}, Y: chart.Axis{Label: "SHAP value"}, Series: []chart.Series{{Scatter: true}}}
	byCategory := map[string][]chart.Point{}
	for i, x := range d.numbers {
		if d.Time {
			x, scatter.X.Label = 1970+x/daysPerYear, "year"
		}
		scatter.Series[0].Points = append(scatter.Series[0].Points, chart.Point{X: x, Y: d.shap[i]})
		if math.IsNaN(x) {
			byCategory[d.categories[i]] = append(byCategory[d.categories[i]], chart.Point{X: d.shap[i], Y: x})
		}
	}
	var rows []chart.SwarmRow
	for _, category := range slices.Sorted(maps.Keys(byCategory)) {
		rows = append(rows, chart.SwarmRow{Label: category, Points: byCategory[category]})
	}
	slices.SortStableFunc(rows, func(a, b chart.SwarmRow) int { return len(b.Points) - len(a.Points) })
	if len(rows) > maxCategories+1 {
		rest := chart.SwarmRow{Label: fmt.Sprintf("(%d more)", len(rows)-maxCategories)}
		for _, row := range rows[maxCategories:] {
			rest.Points = append(rest.Points, row.Points...)
		}
		rows = append(rows[:maxCategories], rest)
	}
	return []chart.HTML{scatter.HTML(), chart.Swarm(rows)}
}
