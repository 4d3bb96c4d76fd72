package selfcheck

import (
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/numeric/smallfit"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

const (
	// The reference fit takes at most so many columns and rows, which is a few milliseconds.
	fitColumns, fitRows = 100, 5000
	// rowsPerParameter is how many rows, or events, it needs so as not to overfit.
	rowsPerParameter = 10
)

// Optimum returns an upper bound on the loss of a converged linear model, as a fraction of the null model's loss, for a
// job that trains for a fixed number of epochs. It fits the sample by Newton's method, since stochastic gradient
// methods are slow on correlated features, and their loss can look converged when it is not. It returns 0 for other
// jobs, for several classes, and for samples that are too wide or too small. The bound includes an explicit penalty,
// since the optimum's loss is at most the objective of any model.
func Optimum(j *job.Job, sample *scaling.Sample, stats *scaling.Statistics) float64 {
	m, loss := &j.Model, j.Model.Objective(sample.Labels)
	_, isGLM := loss.Function.(objective.Family)
	switch {
	case stats.Used > fitColumns || !isGLM:
		return 0
	case j.Method().FullBatch() || j.Search != nil || j.Auto != nil && !j.Auto.Given || m.ClassWeight != "" || m.Init != "":
		return 0
	case m.RawPenalty && !j.HasPenaltyFactors():
		return 0
	case loss.Labels == objective.TwoClasses && len(sample.Labels) != 2:
		return 0
	}
	s := scaling.New(j, stats, scaling.Shape{}, nil)
	if s.Offset != nil { // the metrics' null model has no offset, so the losses would not compare
		return 0
	}
	s.LossScale = 0 // which Newton's method does not need
	r := newReference(sample, s, loss)
	if r.informative < float64(rowsPerParameter*r.parameters) {
		return 0
	}
	null := r.Minimize(1)
	if m.RawPenalty {
		r.penalize(m, s)
	}
	return r.bound(r.Minimize(r.parameters), null)
}

// reference is the problem of the reference fit, on standardized rows.
type reference struct {
	smallfit.Problem
	parameters int
	columns    []uint32 // of the parameters from 1 on
	sampled    float64  // the share of the sample's rows that it has
	weight     float64  // of these rows
	// informative is the effective number of these rows. For classes only the minority counts, and for counts only the
	// rows with a positive label.
	informative float64
}

func newReference(sample *scaling.Sample, s *scaling.Scaling, loss *objective.Objective) *reference {
	stride := (sample.Rows.Rows() + fitRows - 1) / fitRows
	all, places := s.Rows().Apply(sample.Rows), batch.NewColumnIndex(sample.Columns)
	places.Mark(all.Columns)
	r := &reference{columns: places.Number(), sampled: 1 / float64(stride)}
	r.parameters = len(r.columns) + 2 // one is for columns beyond the model's
	rows := &batch.CSR{Offsets: []uint32{0}}
	for i, label := range all.Labels {
		weight := batch.Weight(all.Weights, i)
		if weight == 0 || linalg.Mix(uint64(i))%uint64(stride) != 0 {
			continue
		}
		lo, hi := all.Offsets[i], all.Offsets[i+1]
		rows.Columns = append(rows.Columns, 0)
		for _, place := range places.Of(nil, all.Columns[lo:hi]) {
			rows.Columns = append(rows.Columns, place+1)
		}
		rows.Values = append(append(rows.Values, 1), all.Values[lo:hi]...)
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Values)))
		rows.Labels = append(rows.Labels, label)
		rows.Weights = append(rows.Weights, float32(weight))
		rows.Exposure = append(rows.Exposure, float32(batch.Weight(all.Exposure, i)))
	}
	r.Problem = smallfit.Problem{Loss: loss, Rows: rows, Converged: func(before, after float64) bool { return after > 0.999*before }}
	if s.Offsets != nil {
		r.Offset = s.Offsets[0]
	}
	r.countRows(sample.Labels)
	return r
}

// countRows sets weight and informative. classes are the distinct labels.
func (r *reference) countRows(classes []float32) {
	binary := r.Loss.Labels == objective.TwoClasses
	var squares, events float64
	for i, label := range r.Rows.Labels {
		w := float64(r.Rows.Weights[i])
		r.weight += w
		squares += w * w
		if binary && label == classes[1] || !binary && label > 0 || r.Loss.Labels == objective.Numbers {
			events += w
		}
	}
	if binary {
		events = min(events, r.weight-events)
	}
	r.informative = events * r.weight / max(squares, math.SmallestNonzeroFloat64)
}

// penalize adds the explicit penalty of a model to the objective.
func (r *reference) penalize(m *job.Model, s *scaling.Scaling) {
	weight := r.weight / s.RawLoss(1)
	r.L1, r.L2 = make([]float64, r.parameters), make([]float64, r.parameters)
	set := func(i int, unit float64) { r.L1[i], r.L2[i] = weight*m.L1*unit, weight*m.L2*unit*unit }
	if m.PenalizeBias {
		set(0, s.LabelScale)
	}
	for i, column := range r.columns {
		set(i+1, s.LabelScale/s.Of(column).Scale)
	}
}

// bound returns the ratio of a model's loss to the null model's, plus the optimism of a fit to these very
// rows, plus three standard errors if they are only a part of the sample.
func (r *reference) bound(fit, null *smallfit.Solution) float64 {
	share, squares := fit.Objective/null.Objective, 0.0
	for i, loss := range fit.Losses {
		residual := loss - share*null.Losses[i]
		squares += residual * residual
	}
	bound := share*(1+2*float64(r.parameters)/r.informative) + 3*math.Sqrt(squares*(1-r.sampled))/null.Objective
	if !linalg.FiniteScalar(bound) {
		return 0
	}
	return max(bound, math.SmallestNonzeroFloat32)
}
