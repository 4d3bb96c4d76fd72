package fm

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// This file has the full-batch sums that the optimizer stagewise needs. Gradients cover all parameters. Hessians and
// their products cover only the weights and biases, with the factors held fixed.

// Smooth implements trainer.Smoother.
func (m *Model) Smooth(width float64) {
	m.smooth = m.settings.Loss.Smoothed(objective.Smoothing{Width: width})
}

// derive sets s.gradients and s.hessians to the first and second derivatives of a row's loss with respect to s.margins,
// and returns the loss, all multiplied by the row's weight. It overwrites s.margins with what Product needs: the class
// probabilities, or for one output the unweighted second derivative.
func (m *Model) derive(s *scratch, label float32, weight float64) (loss float64) {
	if m.outputs == 1 {
		var g float64
		if m.canonical != nil {
			loss, g = m.smooth.Gradient(s.margins[0], label)
			s.margins[0] = m.canonical.HessianFromGradient(g, label)
		} else {
			loss, g, s.margins[0] = m.smooth.Derivatives(s.margins[0], label)
		}
		s.gradients[0], s.hessians[0] = float64(weight*g), float64(weight*s.margins[0])
		return float64(weight * loss)
	}
	y := m.class(label)
	linalg.Exclude(s.margins, m.settings.Absent)
	loss = objective.CrossEntropy(s.margins, y)
	for c, p := range s.margins {
		s.gradients[c], s.hessians[c] = float64(weight*p), float64(weight*float64(p*(1-p)))
	}
	s.gradients[y] -= weight
	return float64(weight * loss)
}

// Accumulate implements trainer.GradientAccumulator. The diagonal is that of the Gauss-Newton matrix, which
// equals the Hessian's, since a margin is linear in each parameter.
func (m *Model) Accumulate(rows *batch.CSR, keep func(i int) bool, point []float32, gradient, diagonal, rowHessians []float64) (n int64, loss float64) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	bias := len(point) - m.width
	ofFactors := linalg.FactorDerivatives{Gradient: gradient, Diagonal: diagonal, Parameters: point, Width: m.width}
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		index, values, _ := m.margins(s, rows, i, point)
		n++
		loss += m.derive(s, label, batch.Weight(rows.Weights, i))
		if rowHessians != nil {
			copy(rowHessians[i*m.outputs:], s.margins)
		}
		m.scatterAdd(gradient, index, values, bias, s.gradients)
		if diagonal != nil {
			s.values = s.values[:0]
			for _, x := range values {
				s.values = append(s.values, x*x)
			}
			m.scatterAdd(diagonal, index, s.values, bias, s.hessians)
		}
		if !slices.ContainsFunc(s.squares[m.outputs-1:], func(x float32) bool { return x > 0 }) {
			continue // all of the row's factors are 0, and so are their derivatives
		}
		for c, g := range s.gradients {
			ofFactors.Add(m.outputs+c*m.settings.Rank, index, values, m.ofOutput(s.sums, c), g, s.hessians[c])
		}
	}
	return n, loss
}

// scatterAdd adds byOutput[c] times the row's values to the sums of output c's weights, and byOutput[c] itself to that
// of its bias.
func (m *Model) scatterAdd(sums []float64, index []uint32, values []float32, bias int, byOutput []float64) {
	for c, y := range byOutput {
		sums[bias+c] += y
	}
	addOuter(sums, m.width, index, values, byOutput, 1)
}

// RowHessianSize implements trainer.HessianMultiplier.
func (m *Model) RowHessianSize() int { return m.outputs }

// RowHessians implements trainer.HessianMultiplier.
func (m *Model) RowHessians(rowHessians []float64, rows *batch.CSR, point []float32) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	for i, label := range rows.Labels {
		m.margins(s, rows, i, point)
		m.derive(s, label, 1)
		copy(rowHessians[i*m.outputs:], s.margins)
	}
}

// Product implements trainer.HessianMultiplier for the weights and biases. It ignores the direction's factors.
func (m *Model) Product(rows *batch.CSR, keep func(i int) bool, rowHessians []float64, direction []float32, product []float64) (n int64) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	bias, q := len(direction)-m.width, s.gradients
	for i := range rows.Rows() {
		if !keep(i) {
			continue
		}
		n++
		index, values, _ := rows.Known(i, bias/m.width)
		for c := range q {
			sum := float64(direction[bias+c])
			for j, column := range index {
				sum += float64(float64(values[j]) * float64(direction[int(column)*m.width+c]))
			}
			q[c] = sum
		}
		p := rowHessians[i*m.outputs:][:len(q)]
		mean, weight := 0.0, batch.Weight(rows.Weights, i)
		if m.outputs > 1 {
			mean = linalg.Dot(p, q)
		}
		for c := range q {
			q[c] = float64(float64(weight*p[c]) * (q[c] - mean))
		}
		m.scatterAdd(product, index, values, bias, q)
	}
	return n
}

// Hessian implements trainer.ExactHessian for the weights and biases. Their sums are laid out as those of a
// linear model, without the keys of the factors.
func (m *Model) Hessian(rows *batch.CSR, keep func(i int) bool, point []float32, gradient, hessian []float64) (n int64, loss float64) {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	size, outputs := len(gradient), m.outputs
	byMargins := make([]float64, outputs*outputs) // the second derivatives with respect to the margins
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		index, values, _ := m.margins(s, rows, i, point)
		weight := batch.Weight(rows.Weights, i)
		n++
		loss += m.derive(s, label, weight)
		for c, p := range s.margins {
			for k, q := range s.margins {
				byMargins[c*outputs+k] = -float64(weight * float64(p*q))
			}
			byMargins[c*outputs+c] = s.hessians[c]
		}
		s.keys = append(append(s.keys[:0], index...), uint32(size/outputs-1))
		s.values = append(append(s.values[:0], values...), 1)
		for a, column := range s.keys {
			for c, g := range s.gradients {
				key, x := int(column)*outputs+c, float64(s.values[a])
				gradient[key] += float64(g * x)
				addOuter(hessian[key*size:][:size], outputs, s.keys[a:], s.values[a:], byMargins[c*outputs:][:outputs], x)
			}
		}
	}
	return n, loss
}

// addOuter adds x · values[j] · byOutput[c] to element index[j]·width + c of dst.
func addOuter(dst []float64, width int, index []uint32, values []float32, byOutput []float64, x float64) {
	values = values[:len(index)]
	if h := byOutput[0]; len(byOutput) == 1 {
		for j, column := range index {
			dst[int(column)*width] += float64(float64(x*float64(values[j])) * h)
		}
		return
	}
	for j, column := range index {
		y, to := float64(x*float64(values[j])), dst[int(column)*width:][:len(byOutput)]
		for c, h := range byOutput {
			to[c] += float64(y * h)
		}
	}
}
