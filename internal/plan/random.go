package plan

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Random numbers of a plan come from (seed, purpose, position), never from a
// shared stream: two nodes that ask the same question get the same answer.

// splitMix64 is a SplitMix64 stream.
type splitMix64 uint64

// newGenerator returns the stream that belongs to the words, in their order.
func newGenerator(words ...uint64) splitMix64 {
	s := uint64(0)
	for _, w := range words {
		s = linalg.Mix(s ^ linalg.Mix(w))
	}
	return splitMix64(s)
}

func (g *splitMix64) next() uint64 {
	*g += 0x9E3779B97F4A7C15
	return linalg.Mix(uint64(*g))
}

// below returns a number in [0, n), uniform but for a bias of n / 2^64.
func (g *splitMix64) below(n int) int {
	return int(g.next() % uint64(n))
}

// shuffle permutes x (Fisher and Yates), and returns the rest of the stream.
func shuffle[T any](g splitMix64, x []T) splitMix64 {
	for i := len(x) - 1; i > 0; i-- {
		j := g.below(i + 1)
		x[i], x[j] = x[j], x[i]
	}
	return g
}

// Purposes keep the streams of one seed apart.
const (
	forShards uint64 = 1 + iota
	forRows
	forHoldout
	forFactors
	forBatches
	forSamples
	forParts
	forFolds
	forWindows
	forEvaluation
)

// Seed returns the random seed of a worker in a round.
func (p *Plan) Seed(round param.Round, w param.Worker) uint64 {
	return uint64(newGenerator(forBatches, p.Job.Run.Seed, uint64(round), uint64(w)))
}

// FactorInitializer draws the initial random values of factors and layer weights.
type FactorInitializer struct{ seed uint64 }

// NewFactorInitializer returns the draws of a run's seed.
func NewFactorInitializer(seed uint64) FactorInitializer {
	return FactorInitializer{linalg.Mix(linalg.Mix(forFactors) ^ linalg.Mix(seed))}
}

// At returns the initial value of a key. It is uniform in ±scale, and depends only on the seed and the key.
func (f FactorInitializer) At(key param.Key, scale float64) float32 {
	h := linalg.Mix(f.seed ^ uint64(key))
	return float32(scale * (float64(float64(h>>11)*(1.0/(1<<52))) - 1))
}

// Normal returns one of a key's draws from the standard normal distribution, by the method of Box and Muller.
func (f FactorInitializer) Normal(key param.Key, number uint64) float64 {
	first := linalg.Mix(linalg.Mix(f.seed^uint64(key)) + number)
	uniform := func(h uint64) float64 { return float64(float64(h>>11+1) * (1.0 / (1 << 53))) } // in (0, 1]
	return float64(math.Sqrt(-2*linalg.Log(uniform(first))) * linalg.CosPi(uniform(linalg.Mix(first))))
}

// HeldOut reports whether the row at a position of the dataset belongs to a fold of the
// holdout of the given fraction. It depends on the position alone, so the same rows stay out
// whatever the job's seed. In fold 0 a larger fraction holds all rows of a smaller one, and no
// row is in two folds.
func HeldOut(row int64, fraction float64, fold int) bool {
	if fraction <= 0 {
		return false
	}
	h := linalg.Mix(linalg.Mix(forHoldout) ^ linalg.Mix(uint64(row)))
	place := float64(float64(h>>11) * (1.0 / (1 << 53)))
	return place >= float64(fold)*fraction && place < float64(fold+1)*fraction
}

// Part returns the cross-validation fold, from 1 to param.Parts, of row i of a shard. A trial excludes one fold of
// data.split for its own validation, so the folds after that one are renumbered to close the gap.
func (p *Plan) Part(rows *batch.CSR, i int) int {
	if !p.Train.HasFolds() {
		return randomPart(partsSeed(p.Job.Run.Seed), rows.FirstRow+int64(i))
	}
	fold := int(rows.Folds[i])
	if trial := trialFold(&p.Job.Run); 0 < trial && trial < fold {
		return fold - 1
	}
	return fold
}

func partsSeed(seed uint64) uint64 { return linalg.Mix(forParts ^ linalg.Mix(seed)) }

// randomPart returns the cross-validation fold of a row. seed is a result of partsSeed, which a loop computes only once.
func randomPart(seed uint64, row int64) int {
	return 1 + int(linalg.Mix(seed^linalg.Mix(uint64(row)))%param.Parts)
}

// inFold reports whether the row at a position is in the validation fold of a trial. Each run of as
// many rows as there are folds has one row of every fold. So folds are equally large, and stratified
// where rows are sorted by label.
func (p *Plan) inFold(row int64) bool {
	v := p.Job.Run.Validation
	if v == nil {
		return false
	}
	folds := int64(v.Folds)
	g := newGenerator(forFolds, p.Job.Run.Seed, uint64(row/folds))
	return (row+int64(g.below(v.Folds)))%folds == int64(v.Fold)
}
