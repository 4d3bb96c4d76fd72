package optim

import (
	"math"
	"slices"
	"sync"

	"parley/internal/linalg"
)

// This file has the update rule with which linear models and factorization machines train on sparse mini-batches.
//
// A key is one parameter. Its state is a weight and an accumulator a_j of squared gradients, and a state of n keys has
// all weights first, and then all accumulators. A worker's batch (block) numbers its own columns from 0. Row i has the
// nonzeros offsets[i] to offsets[i+1]-1 of index, their columns, and of values, the x_j. In a linear model a column is
// one key, and a row's margin is the sum of its x_j times their weights.

// normalizedAdaGrad is AdaGrad for sparse rows, with a learning rate that needs no tuning: the same rate suits any
// number of features per row, any feature scales and any number of epochs. It differs from adagrad in four ways.
//
//   - Features are normalized (Ross, Mineiro, Langford, "Normalized online learning", UAI 2013) by statistics of the
//     worker's batch: s_j is the largest |x_j| (rare features share one value), and d the mean number of features in a
//     row. A key's accumulator grows by d·s_j² times the squared gradient, so its learning rate, rate/√a_j, is
//     proportional to 1/(s_j·√d). The server need not know these statistics.
//   - An accumulator starts as if it had seen one gradient of typical size, so that the first rows with a rare feature
//     do not determine its weight alone.
//   - In round r of R, the learning rate is multiplied by √(1 - r/R), where r also counts fractions of a round.
//   - The server averages the workers' changes to an accumulator instead of summing them, as it does for the weights.
//     So adding workers does not make the steps smaller.
//
// It is a Rule with local steps. On a trainer, a linear model calls LearnRows with each batch, and a factorization
// machine BeginFactors. The server calls Combine.
type normalizedAdaGrad struct {
	adagrad              // the learning rate and the penalty; its epsilon is not used here
	rounds       float64 // R, the number of rounds in the run
	sparseStream bool    // the rows come from a stream of sparse rows, whose batches may be small
}

// adaptiveEpsilon avoids a division by 0 for a feature whose values are all 0. It is negligible beside the square root
// of any nonzero accumulator.
const adaptiveEpsilon = 1e-30

// Accumulators are stored divided by accumulatorUnit, and the learning rate is divided by its square root to
// compensate. That makes accumulators about as large as weights, so both keep their precision when the int8 wire
// encoding quantizes them with a common scale. Both constants are powers of 2, so dividing by them is exact.
const (
	accumulatorUnit     = 1 << 10
	accumulatorUnitRoot = 1 << 5
)

// decay returns the factor of the learning rate in a round, which may be fractional.
func (r normalizedAdaGrad) decay(round float64) float64 { return math.Sqrt(max(0, 1-round/r.rounds)) }

// learnScratch is the reusable memory of LearnRows. counts and largest are looked up for every nonzero, so they are
// kept in compact arrays, separate from keys, that fit in the processor's cache.
type learnScratch struct {
	keys    []linalg.ScaledWeight // by key: its weight, accumulator and d·s_j², side by side
	counts  []uint16              // by key: the sampled rows that have it
	largest []uint32              // by key: the bits of s_j, or rareKey
}

var learnScratches = sync.Pool{New: func() any { return new(learnScratch) }}

// LearnRows takes one step for each row of a block, in the given round. state has the weights and accumulators of the
// block's keys, and is overwritten with their changes. gradient returns the derivative of row i's loss at a margin.
// typical is a typical squared derivative, from which new accumulators are initialized.
func (r normalizedAdaGrad) LearnRows(state []float32, offsets, index []uint32, values []float32, round int64,
	typical float64, gradient func(i int, margin float64) float32) {
	rows := len(offsets) - 1
	n := len(state) / 2
	weights := state[:n]
	squares := state[n:][:n]
	s := learnScratches.Get().(*learnScratch)
	defer learnScratches.Put(s)
	s.keys = slices.Grow(s.keys[:0], n)[:n]
	s.counts = slices.Grow(s.counts[:0], n)[:n]
	s.largest = slices.Grow(s.largest[:0], n)[:n]
	rare := s.findRare(offsets, index, values)
	// This raises each key's largest to the bits of its greatest |x_j|, and leaves rareKey as it is.
	linalg.MaxMagnitudes(s.largest, index, values)
	if r.sparseStream {
		s.raiseSmallScales(values, rows)
	}
	density := float32(float64(len(index)) / float64(max(1, rows)) / accumulatorUnit)
	s.setKeys(weights, squares, rare, density, float32(typical))
	keys := s.keys
	for i := range rows {
		index, values := index[offsets[i]:offsets[i+1]], values[offsets[i]:offsets[i+1]]
		rate := r.rate / accumulatorUnitRoot * r.decay(float64(round)+float64(i)/float64(rows))
		// ScaledDot is the row's margin. With g for the derivative times x_j, ScatterScaled adds g² times the key's
		// Scale to its accumulator, and then subtracts rate·g/(√a_j + ε) from its weight.
		linalg.ScatterScaled(keys, index, values, gradient(i, linalg.ScaledDot(index, values, keys)), float32(rate),
			adaptiveEpsilon)
	}
	for j, k := range keys {
		weights[j] = k.Weight - weights[j]
		squares[j] = k.Squares - squares[j]
	}
}

// raiseSmallScales is for the small batches of a stream, in which no column counts as rare. A single value that is small
// by chance would give its key a huge weight. So the scale of a key with few values is at least the geometric mean of
// all values, up to 1.
func (s *learnScratch) raiseSmallScales(values []float32, rows int) {
	const few = 4 // up to so many values, their maximum is not trusted
	// From this size on, findRare marks the keys with so few values as rare, and they share a scale.
	if rows >= few*rareColumnRatio {
		return
	}
	var sum, n uint64 // averaging the bits of floats approximates their geometric mean
	for _, v := range values {
		if v != 0 {
			sum += uint64(math.Float32bits(min(max(v, -v), 1)))
			n++
		}
	}
	for j, count := range s.counts {
		if count <= few {
			s.largest[j] = max(s.largest[j], uint32(sum/max(n, 1)))
		}
	}
}

// setKeys fills s.keys, and gives each key the scale d·s_j², where d is density. An accumulator that is still 0 is
// initialized as if it had seen one gradient of typical size. rare is the s_j² that all rare keys share.
func (s *learnScratch) setKeys(weights, squares []float32, rare, density, typical float32) {
	keys := s.keys[:len(weights)]
	largest := s.largest[:len(weights)]
	squares = squares[:len(weights)]
	for j, weight := range weights {
		square := rare
		if largest[j] != rareKey {
			x := math.Float32frombits(largest[j])
			square = x * x
		}
		scale := density * square
		sum := math.Float32bits(squares[j])
		// The shift drops the sign, so this tests for an accumulator of 0. Comparing integers avoids a branch.
		if first := math.Float32bits(float32(typical*square) * scale); sum<<1 == 0 {
			sum = first
		}
		k := &keys[j]
		k.Weight = weight
		k.Squares = math.Float32frombits(sum)
		k.Scale = scale
	}
}

// rareKey marks a rare key in learnScratch.largest. It exceeds the bits of every float's magnitude, so taking the
// maximum never overwrites it.
const rareKey = math.MaxInt32

// A column gets a scale of its own if more than one in rareColumnRatio rows have it. A higher ratio would adapt to the
// units of more columns, but from fewer values each.
const rareColumnRatio = 25

// findRare sets largest to rareKey for the columns that are rare in a sample of the rows, and to 0 for others. It
// returns the s² that the rare ones share, the geometric mean of their squares. The maximum of a few values is
// unreliable: a word from one long text would weigh far too much in short ones.
func (s *learnScratch) findRare(offsets, index []uint32, values []float32) (square float32) {
	rows := len(offsets) - 1
	counts := s.counts
	step := 1 + rows/1024 // the sample has up to 1,024 rows, so its counts fit a uint16
	few := uint64(rows / step / rareColumnRatio)
	clear(counts)
	for i := 0; i < rows; i += step {
		for _, j := range index[offsets[i]:offsets[i+1]] {
			counts[j]++
		}
	}
	sum := uint64(0) // the bits of a float are roughly linear in its logarithm
	n := uint64(0)
	for i := 0; i < rows; i += step {
		index := index[offsets[i]:offsets[i+1]]
		for k, v := range values[offsets[i]:][:len(index)] {
			if v != 0 {
				// This is 1 if the count is at most few. A branch would often be mispredicted.
				rare := (uint64(counts[index[k]]) - few - 1) >> 63
				sum = sum + rare*uint64(math.Float32bits(v*v))
				n = n + rare
			}
		}
	}
	clear(s.largest)
	if n == 0 {
		return 0
	}
	for j, count := range counts {
		if uint64(count) <= few {
			s.largest[j] = rareKey
		}
	}
	return math.Float32frombits(uint32(sum / n))
}

// factorWarmup is the initial accumulator of a factor relative to that of a weight, and makes the factors' first steps
// smaller. It takes dozens of rows to estimate an interaction, so factors that follow the first few rows overfit.
const factorWarmup = 100

// BeginFactors is LearnRows for a factorization machine, and returns the step for row i. A column has a weight and
// rank factors. The last nonzero of a row is the bias; sums[k] is the sum over the others of x_j times factor k of
// column j. The scale s_j affects only the initial accumulators.
func (r normalizedAdaGrad) BeginFactors(state []float32, n, rank int, offsets, index []uint32, values []float32,
	round int64, typical float64) (step func(i int, sums []float32, gradient float32)) {
	rows := len(offsets) - 1
	width := 1 + rank
	weights := state[:n]
	squares := state[n : 2*n]
	scales := make([]float32, n/width)
	density := float64(len(index)) / float64(max(1, rows)) / accumulatorUnit
	// scales gets each column's s_j². BeginFactors then sets the accumulators that are still 0 to s_j² times its fourth
	// argument for a weight, and times its fifth for a factor.
	linalg.MaxSquares(scales, index, values)
	linalg.BeginFactors(squares, scales, width, float32(typical*density), float32(factorWarmup*typical*density))
	root := math.Sqrt(density) // scales gradients, so that accumulators grow by density times their square
	return func(i int, sums []float32, gradient float32) {
		lo := offsets[i]
		bias := offsets[i+1] - 1
		rate := float32(r.rate / accumulatorUnitRoot / root * r.decay(float64(round)+float64(i)/float64(rows)))
		gradient = float32(float64(gradient) * root)
		// This is an AdaGrad step on the weights and factors of the row's columns. The bias takes one only on its
		// weight.
		linalg.FactorsAdaGrad(weights, squares, index[lo:bias], values[lo:bias], sums, gradient, rate, adaptiveEpsilon)
		key := [1]uint32{index[bias] * uint32(width)}
		linalg.ScatterAdaGrad(weights, squares, key[:], values[bias:bias+1], gradient, rate, adaptiveEpsilon)
	}
}

// Combine moves weights and accumulators by the mean change of the workers that touched them. It then shrinks the
// regularized weights, with the learning rate at the middle of the round.
//
// src is the state before the round, change the sum of the workers' changes, and touched[i] the number of workers that
// touched key i. The first penalized keys are divided by 1 + amount·f²·p.shares[m]/√a_j, an implicit step on the L2
// penalty. Steps is the mean rows of a worker, p.rate the learning rate times the L2 strength, and f the key's penalty
// factor. m is touched[i]. Taking the mean over m workers moves a rare key further for each row than a frequent one, so
// p.shares[m], which is (W+1)/(m+1) for W workers, shrinks it more too.
func (r normalizedAdaGrad) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	linalg.AddMean(dst[:n], src[:n], change[:n], touched)
	linalg.AddMean(dst[n:2*n], src[n:2*n], change[n:2*n], touched)
	if p := r.penalty; p.rate > 0 {
		// Turn is the number of the round. eachRun visits runs of keys with the same f, and SquareTimes multiplies by
		// f².
		amount := round.Steps * p.rate / accumulatorUnitRoot * r.decay(float64(round.Turn)+0.5)
		round.Factors.eachRun(penalized, func(lo, hi int) {
			linalg.ShrinkAdaGrad(dst[lo:hi], dst[n+lo:n+hi], touched[lo:hi], round.Factors.SquareTimes(lo, amount),
				adaptiveEpsilon, p.shares)
		})
	}
}
