package fm

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
)

// This file has the code for the softmax loss, under which each class has its own factorization machine.

// margins computes the margins of row i, one per output, into s.margins, and returns the row's nonzeros. It leaves the
// sums of the factors in s.sums and s.squares.
func (m *Model) margins(s *scratch, rows *batch.CSR, i int, parameters []float32) (index []uint32, values []float32, unknown int) {
	d := len(parameters)/m.width - 1
	index, values, unknown = rows.Known(i, d)
	m.marginsOf(s, index, values, parameters, d*m.width)
	s.margins[0] = linalg.WithExposure(s.margins[0], rows.Exposure, i)
	return index, values, unknown
}

// marginsOf is like margins, but takes a row's nonzeros, and the key of the first bias. linalg.FactorSums treats every
// key of a column after the first as a factor, so s.sums also gets the linear terms of the other classes.
func (m *Model) marginsOf(s *scratch, index []uint32, values, parameters []float32, bias int) {
	linear := linalg.FactorSums(s.sums, s.squares, index, values, parameters)
	for c := range s.margins {
		if c > 0 {
			linear = float64(s.sums[c-1])
		}
		s.margins[c] = linear + float64(parameters[bias+c]) + linalg.Pairs(m.ofOutput(s.sums, c), m.ofOutput(s.squares, c))
	}
}

// ofOutput returns the part of scratch.sums or scratch.squares that belongs to the factors of output c.
func (m *Model) ofOutput(sums []float32, c int) []float32 {
	return sums[m.outputs-1+c*m.settings.Rank:][:m.settings.Rank]
}

// class returns the number of a label's class.
func (m *Model) class(label float32) int {
	c, _ := slices.BinarySearch(m.settings.Labels, label)
	return min(c, m.outputs-1)
}

// learnClasses is the multiclass version of learn.
func (m *Model) learnClasses(b *batch.Block, i int, state []float32, n int, s *scratch) float64 {
	index, values, bias := m.row(b, i)
	parameters, weight := s.before, batch.Weight(b.Weights, i)
	if m.step != nil {
		parameters = state[:n]
	}
	m.marginsOf(s, index, values, parameters, int(bias))
	loss := m.derive(s, b.Labels[i], weight)
	s.keys, s.values = s.keys[:0], s.values[:0]
	add := func(key int, g float64) {
		s.keys, s.values = append(s.keys, uint32(key)), append(s.values, float32(g))
	}
	for c, gradient := range s.gradients {
		add(int(bias)+c, gradient)
		for j, column := range index {
			x, at := float64(values[j]), int(column)*m.width
			g := float64(gradient * x)
			first := at + m.outputs + c*m.settings.Rank
			add(at+c, g)
			for f, sum := range m.ofOutput(s.sums, c) {
				add(first+f, g*(float64(sum)-float64(x*float64(parameters[first+f]))))
			}
		}
	}
	if scheduled, ok := m.step.(scheduledStepper); ok {
		scheduled.StepRowsIn(b.Round)(state, n, s.keys, s.values, one)
		return loss
	}
	if m.step != nil {
		m.step.Step(state, n, s.keys, s.values, 1)
		return loss
	}
	for j, key := range s.keys {
		state[key] += s.values[j]
	}
	return loss
}

// evaluateClasses is the multiclass version of Evaluate.
func (m *Model) evaluateClasses(s *scratch, rows *batch.CSR, keep func(i int) bool, parameters []float32, into *metric.Summary) {
	var seen metric.MulticlassRows
	var expected []float64
	var labels []float32
	for i, label := range rows.Labels {
		if !keep(i) {
			continue
		}
		_, _, unknown := m.margins(s, rows, i, parameters)
		into.Unknown += int64(unknown)
		y, best := m.class(label), linalg.Largest(s.margins)
		loss := objective.CrossEntropy(s.margins, y)
		seen.Add(rows, i, y, best, loss, s.margins)
		expected, labels = append(expected, m.expected(s.margins)), append(labels, label)
	}
	into.AddClasses(seen)
	if m.settings.Clip != nil {
		into.AddExpected(expected, labels, seen.Weights)
	}
}

// expected returns the expected label: the mean of the class labels, weighted by their probabilities.
func (m *Model) expected(probabilities []float64) (mean float64) {
	for c, p := range probabilities {
		mean += float64(p * float64(m.settings.Labels[c]))
	}
	return mean
}

// PredictClasses appends the number of the most probable class of each row to dst. It is for the
// softmax loss. Parameters are as in Evaluate.
func (m *Model) PredictClasses(dst []int, rows *batch.CSR, parameters []float32) []int {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	for i := range rows.Rows() {
		m.margins(s, rows, i, parameters)
		dst = append(dst, linalg.Largest(s.margins))
	}
	return dst
}

// Probabilities appends each row's probabilities of all classes to dst. It is for the softmax loss.
func (m *Model) Probabilities(dst []float32, rows *batch.CSR, parameters []float32) []float32 {
	s := m.scratch.Get().(*scratch)
	defer m.scratch.Put(s)
	for i := range rows.Rows() {
		m.margins(s, rows, i, parameters)
		linalg.Softmax(s.margins, s.margins)
		dst = linalg.AppendSingles(dst, s.margins)
	}
	return dst
}
