package gbdt

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// Model predicts with a forest. Compile decodes the forest from the model's parameters, so the other methods read only
// the biases from their argument weights.
type Model struct {
	Loss    *objective.Objective
	Labels  []float32 // the label value of each class, ascending
	Columns int64
	Offset  bool // the last column is data.offset
	scorer  *scorer
}

// Outputs returns the number of margins of a row.
func (m *Model) Outputs() int {
	if m.Loss.Function == nil {
		return len(m.Labels)
	}
	return 1
}

// Compile implements trainer.Compiler. The error is param.Corrupt.
func (m *Model) Compile(tail []float32) (trainer.Model, error) {
	words := max(0, len(tail)-m.Outputs())
	f, err := Decode(tail[:words])
	switch {
	case err != nil:
		return nil, err
	case f.Outputs != m.Outputs() || f.columns() > m.Columns:
		return nil, damaged("they have %d outputs and %d columns, but the model has %d and %d", f.Outputs, f.columns(), m.Outputs(), m.Columns)
	case slices.ContainsFunc(tail[words:], func(bias float32) bool { return bias-bias != 0 }):
		return nil, damaged("a bias is not finite")
	}
	compiled := *m
	compiled.scorer, err = newScorer(f)
	return &compiled, err
}

// Forest returns the trees of a compiled model.
func (m *Model) Forest() *Forest { return m.scorer.Forest }

// Margins returns the Outputs consecutive margins of each row, with its offset and exposure. Before Compile they are
// those of a model without trees.
func (m *Model) Margins(rows *batch.CSR, weights []float32) []float64 {
	return m.MarginsWith(rows, weights, nil)
}

// MarginsWith is like Margins. But unless statistics is nil, it has the values of all Forest.Statistics for one row
// after the other, which replace those of the rows' categories. Training needs that, since the stored values include
// the labels of the training rows.
func (m *Model) MarginsWith(rows *batch.CSR, weights, statistics []float32) []float64 {
	margins := make([]float64, 0, rows.Rows()*m.Outputs())
	for i := range rows.Rows() {
		offset := 0.0
		if m.Offset {
			offset = float64(rows.LastValue(i, uint32(m.Columns-1)))
		}
		if rows.Exposure != nil {
			offset += linalg.Log(float64(rows.Exposure[i]))
		}
		for _, bias := range weights[len(weights)-m.Outputs():] {
			margins = append(margins, float64(bias)+offset)
		}
	}
	if m.scorer != nil {
		m.scorer.addMargins(margins, inputRows{rows, statistics})
	}
	return margins
}

// Predict appends the probability, mean or quantile of each row to dst.
func (m *Model) Predict(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	for _, margin := range m.Margins(rows, weights) {
		dst = append(dst, float32(m.Loss.Link.Inverse(margin)))
	}
	return dst
}

// PredictClasses appends the number of the most probable class of each row to dst.
func (m *Model) PredictClasses(dst []int, rows *batch.CSR, weights []float32) []int {
	for row := range slices.Chunk(m.Margins(rows, weights), m.Outputs()) {
		dst = append(dst, linalg.Largest(row))
	}
	return dst
}

// Probabilities appends each row's probabilities of all classes to dst.
func (m *Model) Probabilities(dst []float32, rows *batch.CSR, weights []float32) []float32 {
	for row := range slices.Chunk(m.Margins(rows, weights), m.Outputs()) {
		linalg.Softmax(row, row)
		dst = linalg.AppendSingles(dst, row)
	}
	return dst
}

// SHAP implements models.SHAPExplainer. With data.offset, the row's offset is reported as a separate contribution.
func (m *Model) SHAP(dst []batch.Contribution, row *batch.CSR, weights []float32, output int) (_ []batch.Contribution, _ int, expected float64) {
	margins := m.Margins(row, weights)
	if output < 0 {
		output = linalg.Largest(margins)
	}
	expected = margins[output]
	for i, value := range m.scorer.shapValues(row.Columns, row.Values, output) {
		dst = append(dst, batch.Contribution{Column: m.scorer.Features[i].First, Value: float32(value)})
		expected -= value
	}
	if last := uint32(m.Columns - 1); m.Offset {
		dst = append(dst, batch.Contribution{Column: last, Value: row.LastValue(0, last)})
		expected -= float64(row.LastValue(0, last))
	}
	return dst, output, expected
}

// SHAPValues returns the contribution of each feature to one margin of a sparse row.
func (m *Model) SHAPValues(columns []uint32, values []float32, output int) []float64 {
	return m.scorer.shapValues(columns, values, output)
}

// Evaluate implements trainer.Model.
func (m *Model) Evaluate(rows *batch.CSR, keep func(i int) bool, weights []float32, into *metric.Summary) {
	kept := batch.CSR{Offsets: []uint32{0}, Columns: make([]uint32, 0, len(rows.Columns)),
		Values: make([]float32, 0, len(rows.Columns))}
	for i := range rows.Rows() {
		if keep(i) {
			columns, values, unknown := rows.Known(i, int(m.Columns))
			kept.AddRow(rows, i, columns, values)
			into.Unknown += int64(unknown)
		}
	}
	m.Observe(into, &kept, m.Margins(&kept, weights))
}

// Observe adds rows to a summary of metrics, given their margins, which it overwrites. It does not read the rows'
// features.
func (m *Model) Observe(into *metric.Summary, rows *batch.CSR, margins []float64) {
	if m.Loss.Function != nil {
		m.Loss.Observe(into, &objective.Scored{Margins: margins, Labels: rows.Labels, Weights: rows.Weights, Exposure: rows.Exposure})
		return
	}
	var seen metric.MulticlassRows
	for i, label := range rows.Labels {
		row := margins[i*len(m.Labels):][:len(m.Labels)]
		class, _ := slices.BinarySearch(m.Labels, label)
		best := linalg.Largest(row)
		loss := objective.CrossEntropy(row, class)
		seen.Add(rows, i, class, best, loss, row)
	}
	into.AddClasses(seen)
}
