package selfcheck

import (
	"math"
	"slices"

	"parley/internal/batch"
	"parley/internal/job"
	"parley/internal/kind"
	"parley/internal/linalg"
	"parley/internal/scaling"
)

const (
	// The reference fit takes at most so many columns, rows and Newton steps, which is a few milliseconds.
	fitColumns, fitRows, fitSteps = 100, 5000, 12
	// rowsPerParameter is how many rows, or events, it needs so as not to overfit.
	rowsPerParameter = 10
)

// Optimum returns an upper bound of the share of the null model's loss that a converged linear model
// leaves, for a job that trains for a given number of epochs. Stochastic gradient methods are slow on
// correlated features, and their loss then looks converged when it is not, so only a fit by Newton's method
// tells. It returns 0 for other jobs, for several classes, and for samples that are too wide or too small.
//
// The bound includes an explicit penalty, since the optimum's loss is at most the objective of any model.
func Optimum(j *job.Job, sample *scaling.Sample, stats *scaling.Statistics) float64 {
	m, loss := &j.Model, j.Model.RowLoss()
	switch {
	case stats.Used > fitColumns || loss.Labels == kind.Ignored || loss.Labels == kind.Classes || loss.Margins || m.Quantile > 0:
		return 0
	case j.Method().FullBatch() || j.Search != nil || j.Open != nil && !j.Open.Given || m.ClassWeight != "" || m.Init != "":
		return 0
	case m.RawPenalty && !j.HasPenaltyFactors():
		return 0
	case loss.Labels == kind.TwoClasses && len(sample.Labels) != 2:
		return 0
	}
	s := scaling.New(j, stats, scaling.Shape{}, nil)
	if s.Offset != nil { // the null model of the metrics has none
		return 0
	}
	f := newFit(sample, s, loss.Labels)
	if f.informative() < float64(rowsPerParameter*f.n) {
		return 0
	}
	null := f.minimize(1)
	if m.RawPenalty {
		f.penalize(m, s)
	}
	return f.bound(f.minimize(f.n), null)
}

// sampleGLM is a generalized linear model of some standardized rows. Parameter 0 is the bias.
type sampleGLM struct {
	labels  kind.LabelType
	power   float64 // of the variance of counts
	n       int
	rows    []glmRow
	sampled float64   // the share of the sample's rows that are here
	columns []uint32  // of the parameters from 1 on
	l1, l2  []float64 // by parameter, against the sum of the losses; nil without a penalty
}

type glmRow struct {
	index                 []uint32
	values                []float32
	label, weight, offset float64
}

func newFit(sample *scaling.Sample, s *scaling.Scaling, labels kind.LabelType) *sampleGLM {
	stride := (sample.Rows.Rows() + fitRows - 1) / fitRows
	rows, places := s.Rows().Apply(sample.Rows), batch.NewColumnIndex(sample.Columns)
	places.Mark(rows.Columns)
	columns := places.Number()
	f := &sampleGLM{labels: labels, power: sample.Power, columns: columns, n: len(columns) + 2, sampled: 1 / float64(stride)} // one is for columns beyond the model's
	for i := range rows.Rows() {
		if linalg.Mix(uint64(i))%uint64(stride) != 0 {
			continue
		}
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]
		r := glmRow{index: places.Of([]uint32{0}, rows.Columns[lo:hi]), values: append([]float32{1}, rows.Values[lo:hi]...),
			label: float64(rows.Labels[i]), weight: batch.Weight(rows.Weights, i), offset: linalg.Log(batch.Weight(rows.Exposure, i))}
		for k := 1; k < len(r.index); k++ {
			r.index[k]++
		}
		if s.Offsets != nil {
			r.offset += s.Offsets[0]
		}
		if labels == kind.TwoClasses {
			r.label = float64(slices.Index(sample.Labels, rows.Labels[i]))
		}
		if r.weight > 0 {
			f.rows = append(f.rows, r)
		}
	}
	return f
}

// penalize adds the explicit penalty of a model to the objective.
func (f *sampleGLM) penalize(m *job.Model, s *scaling.Scaling) {
	weight := 0.0
	for _, r := range f.rows {
		weight += r.weight / s.RawLoss(1)
	}
	f.l1, f.l2 = make([]float64, f.n), make([]float64, f.n)
	set := func(i int, unit float64) { f.l1[i], f.l2[i] = weight*m.L1*unit, weight*m.L2*unit*unit }
	if m.PenalizeBias {
		set(0, s.LabelScale)
	}
	for i, column := range f.columns {
		set(i+1, s.LabelScale/s.Of(column).Scale)
	}
}

// objective returns the sum of the losses and the penalty.
func (f *sampleGLM) objective(w []float64) float64 {
	sum := f.total(w)
	for i, l2 := range f.l2 {
		sum += float64(l2/2*w[i]*w[i]) + float64(f.l1[i]*math.Abs(w[i]))
	}
	return sum
}

// informative returns the effective number of rows, or of those in the minority class or with a count.
func (f *sampleGLM) informative() float64 {
	var sum, squares, events float64
	for _, r := range f.rows {
		if sum, squares = sum+r.weight, squares+r.weight*r.weight; r.label > 0 {
			events += r.weight
		}
	}
	switch f.labels {
	case kind.Numbers:
		events = sum
	case kind.TwoClasses:
		events = min(events, sum-events)
	}
	return events * sum / max(squares, math.SmallestNonzeroFloat64)
}

// loss returns that of a row, which is 0 for a perfect prediction, and its first two derivatives.
func (f *sampleGLM) loss(r *glmRow, w []float64) (loss, slope, curve float64) {
	margin := r.offset
	for k, i := range r.index {
		margin += w[i] * float64(r.values[k])
	}
	switch f.labels {
	case kind.TwoClasses:
		loss, slope = linalg.Logistic(margin, r.label > 0)
		curve = math.Abs(slope) * (1 - math.Abs(slope))
	case kind.Counts:
		if f.power > 1 {
			loss, slope, curve = linalg.Tweedie(margin, r.label, f.power)
			break
		}
		if loss, slope = linalg.Poisson(margin, r.label); r.label > 0 {
			loss += r.label * (linalg.Log(r.label) - 1)
		}
		curve = slope + r.label
	default:
		loss, slope = linalg.Squared(margin, r.label)
		curve = 1
	}
	return loss * r.weight, slope * r.weight, curve * r.weight
}

func (f *sampleGLM) total(w []float64) (sum float64) {
	for i := range f.rows {
		loss, _, _ := f.loss(&f.rows[i], w)
		sum += loss
	}
	return sum
}

// minimize returns the optimum of the first n parameters, the others being 0.
func (f *sampleGLM) minimize(n int) []float64 {
	w := make([]float64, f.n)
	loss := f.total(w)
	for range fitSteps {
		step, before := f.step(w, n), loss
		for length := 1.0; length > 1e-3 && loss == before; length /= 2 {
			next := slices.Clone(w)
			linalg.AddScaled(next[:n], step, -length)
			if l := f.objective(next); l < loss {
				w, loss = next, l
			}
		}
		if loss > 0.999*before {
			break
		}
	}
	return w
}

// step returns H⁻¹·g of the first n parameters. A ridge of about a hundredth of a row keeps H regular.
func (f *sampleGLM) step(w []float64, n int) []float64 {
	g, h := make([]float64, n), make([]float64, n*n)
	for i := range f.rows {
		r := &f.rows[i]
		_, slope, curve := f.loss(r, w)
		index := r.index[:min(n, len(r.index))]
		for k, a := range index {
			g[a] += slope * float64(r.values[k])
			x, row := curve*float64(r.values[k]), h[int(a)*n:]
			for l, b := range index {
				row[b] += x * float64(r.values[l])
			}
		}
	}
	ridge := h[0] / float64(100*len(f.rows))
	for i := range n {
		h[i*n+i] += ridge
	}
	for i, l2 := range f.l2 {
		g[i] += float64(l2 * w[i])
		h[i*n+i] += l2
	}
	_, s, _ := linalg.Cholesky(h, n, 0) // H⁻¹ = S·Sᵀ
	half, step := make([]float64, n), make([]float64, n)
	for i := range n {
		linalg.AddScaled(half, s[i*n:][:n], g[i])
	}
	for i := range n {
		step[i] = linalg.Dot(s[i*n:][:n], half)
	}
	return step
}

// bound returns the ratio of a model's loss to the null model's, plus the optimism of a fit to these very
// rows, plus three standard errors if they are only a part of the sample.
func (f *sampleGLM) bound(w, null []float64) float64 {
	base := f.total(null)
	share, squares := f.objective(w)/base, 0.0
	for i := range f.rows {
		model, _, _ := f.loss(&f.rows[i], w)
		constant, _, _ := f.loss(&f.rows[i], null)
		squares += (model - share*constant) * (model - share*constant)
	}
	bound := share*(1+2*float64(f.n)/f.informative()) + 3*math.Sqrt(squares*(1-f.sampled))/base
	if !linalg.FiniteScalar(bound) {
		return 0
	}
	return max(bound, math.SmallestNonzeroFloat32)
}
