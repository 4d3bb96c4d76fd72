package survey

import (
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/numeric/smallfit"
	"parley/internal/rows/batch"
)

// A sampleModel is a generalized linear model of the sampled rows. The draft asks it which of two
// forms of a job fits the data better.
type sampleModel struct {
	*smallfit.Solution
	residuals  []float64 // prediction minus label
	dispersion float64   // how much more the labels vary than the loss assumes
}

// ridge keeps the weights finite where features separate the classes.
const ridge = 0.01

// fitModel fits the labels y, which are 0 and 1 for two classes. x has the values of each feature, of which the
// first is 1 in all rows. exposure may be nil.
func fitModel(lossName string, x [][]float64, y, exposure []float64) *sampleModel {
	loss := objective.Of(lossName).New(objective.Settings{PositiveLabel: 1})
	rows := sparseRows(x, y)
	mean := stat.Mean(y, nil)
	labels := objective.LabelStatistics{Mean: mean, Rate: mean, Shares: []float64{1 - mean, mean}}
	if exposure != nil {
		rows.Exposure = make([]float32, len(y))
		linalg.Round(rows.Exposure, exposure)
		meanExposure := stat.Mean(exposure, nil)
		labels.Rate /= meanExposure
	}
	problem := smallfit.Problem{Loss: loss, Rows: rows, Offset: loss.NullMargin(labels), L2: slices.Repeat([]float64{ridge}, len(x)),
		Converged: func(before, after float64) bool { return !(before-after > 0.05) }}
	problem.L2[0] = 0
	m := &sampleModel{Solution: problem.Minimize(len(x)), residuals: make([]float64, len(y)), dispersion: 1}
	if !loss.Labels.AreClasses() {
		variances := make([]float64, len(y))
		// The links are canonical, so the gradient is the residual, and the Hessian is the variance.
		loss.Derive(m.residuals, variances, m.Margins, rows.Labels, nil)
		expected := stat.Mean(variances, nil)
		m.dispersion = floats.Dot(m.residuals, m.residuals) / expected / float64(max(len(y)-len(x), 1))
	}
	return m
}

func sparseRows(x [][]float64, y []float64) *batch.CSR {
	rows := &batch.CSR{Offsets: []uint32{0}}
	for i, label := range y {
		for j, values := range x {
			if values[i] != 0 {
				rows.Columns, rows.Values = append(rows.Columns, uint32(j)), append(rows.Values, float32(values[i]))
			}
		}
		rows.Labels = append(rows.Labels, float32(label))
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Values)))
	}
	return rows
}
