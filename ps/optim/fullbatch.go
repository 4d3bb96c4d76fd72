package optim

import (
	"parley/internal/linalg/parallel"
	"parley/internal/param"
)

// FullBatchOptimizer is an optimizer that uses all rows in each step, such as Newton's method or L-BFGS. Its
// rounds come in pairs. In the first, each worker pulls the leading slots and pushes what Task asks for.
// Gather takes the sum of these contributions, and Sum computes the range's share of the global quantities
// that the next step needs, such as dot products: the terms. In the second round the terms of all ranges are
// added, and each range gets the same totals, from which Move computes the next trial point. So all ranges
// make the same decisions without talking to each other.
//
// The state is laid out as for a Rule. Slot 0 is the trial point. Slot 1 is the last accepted point, which
// has the lowest objective so far. The memory is the optimizer's scalar state, which is the same on all
// ranges.
//
// A FullBatchOptimizer is immutable and safe for concurrent use.
type FullBatchOptimizer interface {
	// On returns the optimizer as the range of n keys from lo on runs it.
	On(lo, n int) FullBatchOptimizer
	// Slots returns the floats that a server keeps a key, Pulled how many of them workers
	// read, Memory the float64s that it keeps beside them, Terms the number of terms.
	Slots() int
	Pulled() int
	Memory() int
	Terms() int
	// Task says what the next contributions are, to a gathering round.
	Task(memory []float64) param.FullBatchTask
	// Part is the part of the rows that these contributions do without, or that ValidationLoss is for;
	// 0 is none. It may carry a stage (param.WithStage).
	Part(memory []float64) int
	// Penalty returns the l2 of the objective.
	Penalty(memory []float64) float64
	// Loss returns the sum of the rows' losses at the last trial point.
	Loss(memory []float64) float64
	// Progress reports how far the optimizer has come. It does not affect training.
	Progress(memory []float64) Progress
	// Gather takes the sums over workers: of what the task has for n keys, slot-major, of
	// the losses and of the rows' weights. Keys below penalized are subject to l2 and l1. What
	// workers read stays as it is.
	Gather(state []float32, n int, memory []float64, sums []float32, loss, weight float64, penalized int)
	// Sum sets dst to the terms of keys lo to hi-1 of n after Gather.
	Sum(dst []float64, state []float32, n, lo, hi int, memory []float64, penalized int)
	// Move takes the terms of all keys of all ranges.
	Move(state []float32, n int, memory, totals []float64, penalized int)
}

// KeyInitializer is a FullBatchOptimizer that needs the indices of a range's parameters, to seed their random
// numbers.
type KeyInitializer interface {
	// Begin is called with the state of n keys, which is all zeros. key returns the one at a place.
	Begin(state []float32, n int, key func(place int) uint32)
}

// LeafKeys is the number of neighbouring keys whose terms are summed as one leaf of
// linalg.TreeSum; ranges of an optimizer's keys are cut at multiples of it.
const LeafKeys = 16

// keysPerTask is how many neighbouring keys one goroutine takes at a time.
const keysPerTask = 1 << 13

// parallelSpans calls part with spans that cover n keys, from several goroutines if there are many:
// what it does to a key must not depend on others.
func parallelSpans(n int, part func(lo, hi int)) {
	parallel.Do((n+keysPerTask-1)/keysPerTask, 2*n, func(i int) { part(i*keysPerTask, min(n, (i+1)*keysPerTask)) })
}

// meanGradient sets dst to sums·scale, with l2·x of the regularized keys.
func meanGradient(dst, x, sums []float32, scale, l2 float64, factors PenaltyFactors, penalized int) {
	parallelSpans(len(dst), func(lo, hi int) {
		for i := lo; i < hi; i++ {
			v := float64(float64(sums[i]) * scale)
			if i < penalized {
				v += float64(factors.squareTimes(i, l2) * float64(x[i]))
			}
			dst[i] = float32(v)
		}
	})
}

// NewFullBatch returns the optimizer that the settings name, or nil if they name a Rule. Its errors are
// Invalid and name the setting.
func NewFullBatch(s Settings) (FullBatchOptimizer, error) {
	switch s.Kind {
	case "lbfgs", "newton":
	case "gibbs":
		return newGibbs(s)
	case "stagewise":
		return newStagewise(s)
	default:
		return nil, nil
	}
	switch {
	case !(s.L2 >= 0) || s.L2 > maxSetting:
		return nil, param.Errorf(param.Invalid, "l2 %v: must be at least 0 and finite", s.L2)
	case !(s.L1 >= 0) || s.L1 > maxSetting:
		return nil, param.Errorf(param.Invalid, "l1 %v: must be at least 0 and finite", s.L1)
	case s.L1 > 0 && s.Kind != "lbfgs":
		return nil, param.Errorf(param.Invalid, "l1 %v with optimizer %s, which needs a smooth objective: use lbfgs, or set l1 to 0", s.L1, s.Kind)
	case !(s.Tolerance > 0) || s.Tolerance >= 1:
		return nil, param.Errorf(param.Invalid, "tolerance %v: must be above 0 and below 1", s.Tolerance)
	}
	if s.Kind == "newton" {
		m := newton{l2: s.L2, tolerance: s.Tolerance}
		if s.Solver != nil {
			g := glmNewton{newton: m, NewtonSettings: *s.Solver, folds: min(s.Parts, param.Parts), passes: s.Passes}
			if g.Smoothing > 0 {
				return quantileNewton{g}, nil
			}
			return g, nil
		}
		if s.Parts > 0 {
			return legacyL2Search{newton: m, parts: min(s.Parts, param.Parts), passes: s.Passes}, nil
		}
		return m, nil
	}
	return lbfgs{l1: s.L1, l2: s.L2, tolerance: s.Tolerance}, nil
}
