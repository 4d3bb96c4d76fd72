package optim

import "parley/internal/linalg"

// ftrl is FTRL-Proximal with rates per coordinate (McMahan et al., KDD 2013, algorithm 1), a round's mean gradient in
// place of a row's. A parameter has three floats (slots): slot 0 is the weight, slot 1 z, slot 2 the sum of squared
// gradients n. The weight follows from z and n; it is kept so that a pull need not compute it. A state starts at
// zeros, or with weights alone: z = -w·β/α then centers the first proximal term on them.
//
// Its penalties are the paper's: λ1 and λ2 apply to the sum of all gradients so far, not to their mean, so a longer run
// has a weaker penalty.
//
// It is a Rule whose workers push sums of gradients, and whose Combine the server calls once a round.
type ftrl struct {
	gradientRule         // its rate is the paper's α, and its l2 is λ2
	l1           float64 // λ1
	beta         float64 // β: the larger it is, the smaller are the first steps
}

func (ftrl) Slots() int { return 3 }

// Lazy is always true. The penalties are on the sum of all gradients so far, so a key that no worker touched keeps its
// weight whatever they are.
func (ftrl) Lazy() bool { return true }

// Combine takes one step with the round's mean gradient g:
//
//	σ = (√(n+g²) - √n)/α
//	z += g - σ·w
//	n += g²
//	w = -(z - sign(z)·λ1) / ((β+√n)/α + λ2)   where |z| > λ1, and 0 elsewhere
//
// src is the state before the round and dst that after it, each with one slot of all parameters (keys) after the
// other. change has the summed gradients, and touched[i] is the number of workers that pushed one for key i. Only the
// first penalized keys have penalties, with λ1 multiplied by the key's factor in round.Factors, and λ2 by its square.
// The variable n below is the number of keys, and not the n of the formula.
func (r ftrl) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	if round.Rows <= 0 {
		copy(dst, src)
		return
	}
	n := len(touched)
	step := linalg.FTRLStep{
		Scale:    float32(1 / float64(round.Rows)),
		PerAlpha: float32(1 / r.rate),
		Beta:     float32(r.beta),
	}
	copy(dst[:3*n], src)
	for i, squares := range dst[2*n : 3*n] {
		if squares == 0 && dst[i] != 0 && dst[n+i] == 0 && touched[i] > 0 { // a warm start
			dst[n+i] = -dst[i] * step.Beta * step.PerAlpha
		}
	}
	update := func(lo, hi int) {
		state := keySpan{lo: lo, hi: hi}.threeSlots(dst, dst, n)
		linalg.FTRL(state, state, change[lo:hi], touched[lo:hi], step)
	}
	update(penalized, n) // the keys without penalties, while those of step are still 0
	round.Factors.eachRun(penalized, func(lo, hi int) {
		step.L1 = float32(round.Factors.Times(lo, r.l1))
		step.L2 = float32(round.Factors.SquareTimes(lo, r.l2))
		update(lo, hi)
	})
}
