package survey

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"

	"parley/internal/feature/screening"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/numeric/smallfit"
	"parley/internal/rows/batch"
)

const (
	// maxFeatures bounds the features of a trial model, and so the time to fit it. Further columns are not tested.
	maxFeatures = 100
	// compressEvidence is how much better a column's logarithm or bins must fit than its plain values, as a difference
	// of Wald statistics, which approximates that of the deviance.
	compressEvidence = 4
	// linearEvidence is by how many standard errors a linear model of counts must beat a Poisson model.
	linearEvidence = 3
	// testedClasses is the number of classes that get a one-versus-rest model.
	testedClasses = 3
)

// modelCheck fits small generalized linear models to the sampled rows. They tell jobDraft.choose which numbers to
// compress, and whether a count needs the Poisson loss.
type modelCheck struct {
	kind     string    // of the job's model: linear, poisson, logistic or softmax
	rows     []int     // the sampled rows whose labels may be used
	label    *Column   // what the models predict
	exposure *Column   // nil for none
	inputs   []*Column // the columns that may be features
}

// newModelCheck returns a check of the model kind that the draft has now.
func (d *jobDraft) newModelCheck() *modelCheck {
	return &modelCheck{kind: d.goal.kind, rows: d.trainingRows(), label: d.survey.Label.Values, exposure: d.exposure,
		inputs: d.inputs}
}

// design returns the design matrix of the rows, by column: a constant, the compressed form of each of
// compressed (followed by its plain form if both is set), the other numeric inputs, and the frequent categories.
func (m *modelCheck) design(compressed []*Column, both bool) [][]float64 {
	x := [][]float64{slices.Repeat([]float64{1}, len(m.rows))}
	for _, c := range compressed {
		numbers := pick(c.sample.Numbers, m.rows)
		x = append(x, screening.Standardized(c.compress(numbers)))
		if both {
			x = append(x, screening.Standardized(numbers))
		}
	}
	room := min(maxFeatures, len(m.rows)/5)
	for _, c := range m.inputs {
		if c.sample.Numbers != nil && !c.huge() && !slices.Contains(compressed, c) && len(x) < room {
			x = append(x, screening.Standardized(pick(c.sample.Numbers, m.rows)))
		}
	}
	for _, c := range m.inputs {
		if c.Type != Category && c.Type != Boolean {
			continue
		}
		for _, v := range c.Top[1:] {
			if len(x) < room && 50*v.Rows >= c.Values {
				x = append(x, screening.OneHot(pick(c.sample.Texts, m.rows), v.Text))
			}
		}
	}
	return x
}

// compressible reports whether a column's large values may dominate a linear model, so that a logarithm or bins are
// worth testing. A handful of outliers does not count, since training removes them.
func (c *Column) compressible() bool {
	return c.isNumeric() && !c.huge() && (c.typed.Magnitudes.ManyFar() || c.typed.Magnitudes.Far() == 0 && c.longTail())
}

// compress returns the logarithms of numbers, or, if there are many outliers, their ranks as a proxy for bins.
func (c *Column) compress(xs []float64) []float64 {
	if !c.typed.Magnitudes.ManyFar() {
		return logs(xs)
	}
	return screening.Ranks(xs)
}

// logs returns ln(x + 1) of each number.
func logs(xs []float64) []float64 {
	out := slices.Clone(xs)
	for i, x := range xs {
		if !math.IsNaN(x) {
			out[i] = linalg.Log(x + 1)
		}
	}
	return out
}

// models fits small models that approximate the job's model: one-versus-rest models of the most frequent classes for
// softmax, and otherwise a single one.
func (m *modelCheck) models(x [][]float64) (all []*sampleModel) {
	switch m.kind {
	case "linear":
		all = append(all, fitModel("squared", x, screening.Standardized(pick(m.label.sample.Numbers, m.rows)), nil))
	case "poisson":
		var exposure []float64
		if m.exposure != nil {
			exposure = pick(m.exposure.sample.Numbers, m.rows)
		}
		all = append(all, fitModel("poisson", x, pick(m.label.sample.Numbers, m.rows), exposure))
	default:
		classes := m.label.Top[:1]
		if m.kind == "softmax" {
			classes = m.label.Top[:testedClasses]
		}
		for _, v := range classes {
			all = append(all, fitModel("logistic", x, screening.OneHot(pick(m.label.sample.Texts, m.rows), v.Text), nil))
		}
	}
	return all
}

// chooseCompressed returns the columns that predict the label clearly better as a logarithm or bins than as plain
// numbers. A single model has both forms of every candidate, so that no column gets credit for what others explain. In
// doubt a column stays plain, as it would in a job without data.features.
func (m *modelCheck) chooseCompressed() (chosen []*Column) {
	var tails []*Column
	for _, c := range m.inputs {
		if c.compressible() && 2*len(tails) < min(maxFeatures, len(m.rows)/5) {
			tails = append(tails, c)
		}
	}
	if len(tails) == 0 {
		return nil
	}
	gains := make([]float64, len(tails))
	for _, model := range m.models(m.design(tails, true)) {
		wald := model.Wald()
		for i := range gains {
			gains[i] += (wald[1+2*i] - wald[2+2*i]) / model.dispersion
		}
	}
	for i, c := range tails {
		if gains[i] > compressEvidence {
			chosen = append(chosen, c)
		}
	}
	return chosen
}

// linearFitsBetter reports whether a linear model has clearly smaller squared errors than the
// Poisson model with some compressed inputs, as where the effects on a count add up. The kind must be poisson.
func (m *modelCheck) linearFitsBetter(compressed []*Column) bool {
	poisson := m.models(m.design(compressed, false))[0]
	linear := fitModel("squared", m.design(nil, false), pick(m.label.sample.Numbers, m.rows), nil)
	gains := make([]float64, len(m.rows))
	for i := range gains {
		a, b := poisson.residuals[i], linear.residuals[i]
		gains[i] = float64(a*a) - float64(b*b)
	}
	mean, variance := stat.PopMeanVariance(gains, nil)
	errors := linear.dispersion
	return mean > errors || mean > 0.01*errors && mean > linearEvidence*math.Sqrt(variance/float64(len(m.rows)))
}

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
