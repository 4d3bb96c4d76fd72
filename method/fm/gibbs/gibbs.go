package gibbs

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
)

// gibbsSampler estimates the posterior mean of a factorization machine, so it needs no penalty, learning rate or number
// of epochs.
//
// Given all other columns, the K parameters of a column are normal with the precision a·A + Λ. A is the Hessian of the
// loss, a the precision of the labels, and Λ the diagonal prior precision. Each pass samples a group of columns that
// share no row: workers push A and the gradient, and the range draws new values. A sweep covers the bias and all
// groups. (Rendle, "Factorization machines with libFM", ACM TIST 2012, samples one parameter at a time.) Λ is estimated
// from the variance within the group, which shrinks useless factors, and pulls rare columns towards the group's mean.
//
// The model averages the conditional means over the sweeps, which is less noisy than averaging the draws
// (Rao-Blackwellization). Predictions are invariant to a rotation of all factors, and drifting rotations would shrink
// the average. So each sweep first rotates the factors to match it.
type gibbsSampler struct {
	width  int // K, the number of parameters per column: a weight and its factors
	seed   uint64
	binary bool // the labels are two classes, so their precision a is fixed at 1
	optim.Vectors

	loss, rows float64 // of the last pass
	passes     int
	sweeps     int     // begun so far
	variance   float64 // of the labels
	weight     float64 // the total sample weight
	group      int     // the group of columns that the next pass samples; 0 at the start of a sweep
	done       bool
	groupMeans []float64 // the prior means of each group of columns, K values each
}

const (
	// burnInSweeps is the number of initial sweeps that are left out of the average.
	burnInSweeps = 25
	// meanSweeps is the number of sweeps after the burn-in that are averaged into the model.
	meanSweeps = 75
	// Training ends with refitSweeps sweeps of refit. They update only columns whose curvature exceeds that of
	// frequentRows rows, since they ignore the prior, which hardly matters for such columns.
	refitSweeps, frequentRows = 5, 200
	// firstFactors is the standard deviation of the initial factors, for standardized labels and features.
	firstFactors = 0.1
)

// The slots after SlotTrialPoint, which has the last draw, and SlotPoint, which has the average.
const (
	slotColumn = 2 + iota // per column: its first key (as float bits), then its values' mean square
	slotSums              // what the workers have pushed
)

// The sums over all ranges (the terms) begin with K sums of squares and K plain sums of the parameters, over the
// columns of the current group. These constants index the terms that follow.
const (
	termColumns   = iota // the number of those columns
	termBias             // the negative gradient of the bias; 0 unless this pass updates the bias
	termCurvature        // the second derivative for the bias; likewise
	termCovered          // the summed second derivatives for the weights of the group's columns
	termRotation         // from here on: the products of current and averaged factors, for alignFactors
)

func (m *gibbsSampler) Shape() optim.Shape {
	rank := m.width - 1
	return optim.Shape{Slots: slotSums + param.Blocks(m.width).Pushed(0), Pulled: 1, Terms: 2*m.width + termRotation + rank*rank}
}

func (m *gibbsSampler) Memory() record.Fields {
	return record.Fields{&m.loss, &m.rows, &m.passes, &m.sweeps, &m.variance, &m.weight, &m.group, &m.done, m.groupMeans}
}

func (m *gibbsSampler) Task() param.FullBatchTask {
	if m.done {
		return param.Over
	}
	return param.Blocks(m.width)
}

// Part implements [optim.FullBatchOptimizer]. It returns 0, since no fold is held out.
func (m *gibbsSampler) Part() int { return 0 }

// Penalty implements [optim.FullBatchOptimizer]. It returns 0, since there is no single L2 strength: each group of
// columns has its own prior, which updatePrior estimates.
func (m *gibbsSampler) Penalty() float64 { return 0 }

func (m *gibbsSampler) Loss() float64 { return m.loss }

// Begin stores the first key of each column, which seeds its random numbers.
func (m *gibbsSampler) Begin(v optim.Vectors) {
	m.Vectors = v
	for at := 0; at < m.Keys; at += m.width {
		m.Slot(slotColumn)[at] = math.Float32frombits(v.Key(at))
	}
}

// column returns the first key of the column that starts at position at of the state, and the mean square of the
// column's values. The prior precision is multiplied by that mean square, so the unit of a feature does not matter.
func (m *gibbsSampler) column(at int) (key uint32, square float64) {
	of := m.State[slotColumn*m.Keys+at:]
	return math.Float32bits(of[0]), float64(of[1])
}

func (m *gibbsSampler) Gather(sums []float32, loss, rows float64) {
	m.loss, m.rows = loss, rows
	copy(m.State[slotSums*m.Keys:], sums)
}

// inCurrentGroup reports whether this pass samples the column that starts at position at. Workers push a positive
// curvature only for such columns.
func (m *gibbsSampler) inCurrentGroup(at int) bool {
	return m.State[(slotSums+1)*m.Keys+at] > 0
}

func (m *gibbsSampler) Sum(dst []float64, lo, hi int) {
	state, n := m.State, m.Keys
	clear(dst)
	more := dst[2*m.width:]
	for i := lo; i < hi; i++ {
		f := i % m.width
		if f > 0 && i < m.Penalized {
			_, square := m.column(i - f)
			now := float64(float64(state[i]) * square)
			products := more[termRotation+(f-1)*(m.width-1):]
			for g, mean := range m.Slot(optim.SlotPoint)[i-f+1 : i-f+m.width] {
				products[g] += float64(now * float64(mean))
			}
		}
		switch {
		case !m.inCurrentGroup(i - f):
		case i < m.Penalized:
			_, square := m.column(i - f)
			x := float64(float64(state[i]) * math.Sqrt(square))
			dst[f] += float64(x * x)
			dst[m.width+f] += x
			if f == 0 {
				more[termColumns]++
				more[termCovered] += float64(state[(slotSums+1)*n+i])
			}
		case f == 0:
			more[termBias], more[termCurvature] = float64(state[slotSums*n+i]), float64(state[(slotSums+1)*n+i])
		}
	}
}

func (m *gibbsSampler) Move(totals []float64) {
	state, n := m.State, m.Keys
	if m.done {
		return
	}
	more := totals[2*m.width:]
	shift := 0.0                 // of the bias
	if more[termCurvature] > 0 { // this pass updates the bias, which begins a sweep
		m.sweeps++
	}
	if m.sweeps > burnInSweeps+meanSweeps {
		m.refit(more)
		return
	}
	if more[termCurvature] > 0 {
		shift = more[termBias] / more[termCurvature]
		m.group = 0
		if m.Penalized < n {
			state[m.Penalized] += float32(shift)
			m.mean(&state[n+m.Penalized], float64(state[m.Penalized])+m.pairs())
		}
	}
	if m.passes == 0 {
		m.initialize(more)
	} else {
		m.sampleColumns(totals, shift)
	}
	if m.passes > 0 && more[termCurvature] > 0 {
		m.alignFactors(slices.Clone(more[termRotation:]))
	}
	m.passes++
}

// refit adjusts the bias and the weights of frequent columns by Newton steps, with the factors fixed at their averages.
// That is needed because factors of different columns are correlated: the interactions of the averaged factors differ
// from the average interactions, and the error adds up in rows with many nonzeros. The last pass updates only the bias,
// so that the mean prediction equals the mean label.
func (m *gibbsSampler) refit(more []float64) {
	state, n := m.State, m.Keys
	sweep, begins := m.sweeps-burnInSweeps-meanSweeps, more[termCurvature] > 0
	trial, point := m.Slot(optim.SlotTrialPoint), m.Slot(optim.SlotPoint)
	switch {
	case begins && sweep == 1: // these sums are from the last draw, not the average, so take no step
	case begins:
		if m.Penalized < n {
			point[m.Penalized] += float32(more[termBias] / more[termCurvature])
		}
		if sweep > refitSweeps {
			m.done = true
			break
		}
		fallthrough
	default:
		shift := 0.0
		if begins {
			shift = more[termBias] / more[termCurvature]
		}
		for at := 0; at < m.Penalized; at += m.width {
			gradient, curvature := float64(state[slotSums*n+at]), float64(state[(slotSums+1)*n+at])
			if _, square := m.column(at); curvature > float64(frequentRows*square) {
				point[at] += float32(gradient/curvature - shift)
			}
		}
	}
	copy(trial, point)
}

// initialize estimates the variance of the labels, and draws the first factors. It ends training if all labels are
// equal.
func (m *gibbsSampler) initialize(more []float64) {
	state, n := m.State, m.Keys
	variance := 1.0
	if !m.binary {
		mean := more[termBias] / more[termCurvature]
		variance = float64(2*m.loss)/more[termCurvature] - float64(mean*mean)
		if !(variance > float64(1e-12*float64(mean*mean))) {
			m.done = true
			return
		}
	}
	m.variance, m.weight = variance, more[termCurvature]
	size := float64(firstFactors * math.Sqrt(math.Sqrt(variance)))
	for at := 0; at < m.Penalized; at += m.width {
		squares, values := state[slotSums*n+at], state[(slotSums+1)*n+at] // the first pass pushes these statistics
		if !(squares > 0) {
			continue
		}
		state[slotColumn*n+at+1] = squares / values
		key, square := m.column(at)
		for f := 1; f < m.width; f++ {
			state[at+f] = float32(size * linalg.HashedNormal(m.seed, 0, key+uint32(f)) / math.Sqrt(square))
		}
	}
}

// alignFactors rotates all factors to match their averages (orthogonal Procrustes).
func (m *gibbsSampler) alignFactors(products []float64) {
	rank := m.width - 1
	linalg.Rotation(products, rank)
	rotated := make([]float64, rank)
	for at := 0; at < m.Penalized; at += m.width {
		factors := m.State[at+1 : at+m.width]
		clear(rotated)
		for f, x := range factors {
			linalg.AddScaled(rotated, products[f*rank:(f+1)*rank], float64(x))
		}
		linalg.Round(factors, rotated)
	}
	for group := range param.MostGroups {
		means := m.means(group)[1:]
		clear(rotated)
		for f, x := range means {
			linalg.AddScaled(rotated, products[f*rank:(f+1)*rank], x)
		}
		copy(means, rotated)
	}
}

// means returns the means of a group's factors.
func (m *gibbsSampler) means(group int) []float64 {
	return m.groupMeans[group*m.width:][:m.width]
}

// others returns the sum of the means of all groups but one.
func (m *gibbsSampler) others(group int) []float64 {
	sum := make([]float64, m.width)
	for i := range param.MostGroups {
		if i != group {
			linalg.AddScaled(sum, m.means(i), 1)
		}
	}
	return sum
}

// pairs returns the constant that the interactions of the group means add to every row.
func (m *gibbsSampler) pairs() (sum float64) {
	for i := range param.MostGroups {
		sum += linalg.Dot(m.means(i), m.others(i))
	}
	return sum / 2
}

// mean adds a value to a running average over the sweeps. During the burn-in it replaces the average.
func (m *gibbsSampler) mean(mean *float32, value float64) {
	*mean += float32((value - float64(*mean)) / float64(max(1, m.sweeps-burnInSweeps)))
}

// columnsPerTask is how many columns a goroutine takes at a time.
const columnsPerTask = 64

// sampleColumns draws the columns of the current group. shift is the change of the bias in the same pass. It changes a
// column's gradient by the mixed second derivative, which for a category is the first row of A.
//
// If every row has exactly one column of the group, as for a categorical feature, its factors have a prior mean. The
// saved model is centered on that mean, whose effect moves to the other weights and the bias. So an unseen category,
// whose parameters are 0, acts as an average one.
func (m *gibbsSampler) sampleColumns(totals []float64, shift float64) {
	state, n := m.State, m.Keys
	precision := 1.0
	if !m.binary {
		precision = (1 + m.rows) / (m.variance + float64(2*m.loss))
	}
	group := m.group
	m.group = min(group+1, param.MostGroups-1)
	means, others := m.means(group), m.others(group)
	lambda := m.updatePrior(means, totals)
	parallel.Spans(m.Penalized, columnsPerTask*m.width, m.Penalized*m.width*m.width/4, func(lo, hi int) {
		d := newColumnSampler(m.width)
		for at := lo; at < hi; at += m.width {
			if !m.inCurrentGroup(at) {
				continue
			}
			key, square := m.column(at)
			for f := range lambda {
				d.priorPrecision[f], d.center[f] = float64(lambda[f]*square), means[f]/math.Sqrt(square)
				d.noise[f] = linalg.HashedNormal(m.seed, uint64(m.passes), key+uint32(f))
			}
			now := state[at : at+m.width]
			d.sample(now, state[slotSums*n+at:], n, precision, shift)
			for f, value := range d.mean {
				now[f] = float32(value + d.noise[f])
				d.mean[f] -= d.center[f]
			}
			d.mean[0] += linalg.Dot(others, d.mean)
			for f, value := range d.mean {
				m.mean(&state[n+at+f], value)
			}
		}
	})
}

// updatePrior sets the means of the current group, and returns its prior precisions Λ.
func (m *gibbsSampler) updatePrior(means, totals []float64) []float64 {
	columns := totals[2*m.width+termColumns]
	lambda := make([]float64, m.width)
	covers := !m.binary && math.Abs(totals[2*m.width+termCovered]-m.weight) <= float64(1e-5*m.weight)
	if columns < 2 { // one standardized numeric column could pass the test above too
		covers = false
	}
	clear(means)
	for f := range lambda {
		squares, usual := totals[f], m.variance
		if f > 0 { // a product of two factors has the labels' unit, so each has its square root
			usual = math.Sqrt(m.variance)
			if sum := totals[m.width+f]; covers {
				means[f] = sum / (1 + columns)
				squares = max(0, squares-float64(means[f]*sum))
			}
		}
		lambda[f] = (1 + columns) / (usual + squares)
	}
	return lambda
}

// columnSampler samples the parameters of one column from their conditional normal distribution.
type columnSampler struct{ priorPrecision, center, matrix, mean, noise []float64 }

func newColumnSampler(width int) *columnSampler {
	vector := func() []float64 { return make([]float64, width) }
	return &columnSampler{vector(), vector(), make([]float64, width*width), vector(), vector()}
}

// sample sets d.mean to the column's conditional mean, and transforms the standard normal d.noise so that it has the
// conditional covariance. Their sum is the new draw.
func (d *columnSampler) sample(now, sums []float32, n int, precision, shift float64) {
	width := len(now)
	linalg.Curvature(d.matrix, width, sums[n:], n, precision)
	for f, x := range now {
		d.matrix[f*width+f] += d.priorPrecision[f]
		gradient := float64(sums[f]) - float64(shift*float64(sums[n+f]))
		d.mean[f] = float64(precision*gradient) - float64(d.priorPrecision[f]*(float64(x)-d.center[f]))
	}
	linalg.Factor(d.matrix, width, d.priorPrecision)
	linalg.SolveFactor(d.matrix, d.mean)
	linalg.SolveTransposed(d.matrix, d.mean)
	linalg.SolveTransposed(d.matrix, d.noise)
	for f, x := range now {
		d.mean[f] += float64(x)
	}
}

// Progress implements [optim.FullBatchOptimizer]. A change of Objective signals an accepted step, and every draw is
// accepted, so it reports the number of passes there.
func (m *gibbsSampler) Progress() optim.Progress {
	sweeps := float64(burnInSweeps + meanSweeps + 1 + refitSweeps)
	return optim.Progress{Objective: float64(m.passes), Done: min(1, float64(m.sweeps)/sweeps)}
}
