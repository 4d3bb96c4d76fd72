package boost

import "math"

// fusedLoss computes the loss and derivatives of the most common losses in a single loop. It works in float32, in which
// the derivatives are stored anyway. Its methods must give the same bits as the SIMD kernels, so products are wrapped
// in float32(), which keeps the compiler from fusing them with an addition.
type fusedLoss struct {
	kind     lossKind
	positive float32 // the label of the positive class
}

type lossKind int

const (
	otherLoss lossKind = iota
	squaredLoss
	logisticLoss
	poissonLoss
)

var lossKinds = map[string]lossKind{"squared": squaredLoss, "logistic": logisticLoss, "poisson": poissonLoss}

// lanes is the number of float32 values in an AVX2 register.
const lanes = 8

// laneSums are shardSums with one partial sum per SIMD lane. Portable code uses them too, to add in the same order.
type laneSums struct{ loss, gradient, hessian [lanes]float32 }

// derive writes the rows' weighted derivatives to dst, with deriver.damping applied, and returns their sums. ok is
// false if the loss has no fused form or float32 overflows, and the caller must then compute in float64.
func (f fusedLoss) derive(dst []derivatives, margins []float64, labels, weights []float32) (total shardSums, ok bool) {
	if f.kind == otherLoss {
		return total, false
	}
	var sums laneSums
	for i := simdDerive(f, dst, margins, labels, weights, &sums); i < len(dst); i++ {
		loss, gradient, hessian := f.row(margins[i], labels[i])
		dst[i] = derivatives{float32(gradient * weights[i]), float32(hessian * weights[i])}
		sums.loss[i%lanes] += float32(loss * weights[i])
		sums.gradient[i%lanes] += abs32(dst[i].gradient)
		sums.hessian[i%lanes] += dst[i].hessian
	}
	for i := range lanes {
		total.loss += float64(sums.loss[i])
		total.gradient += float64(sums.gradient[i])
		total.hessian += float64(sums.hessian[i])
	}
	return total, math.Abs(total.loss)+total.gradient+total.hessian <= math.MaxFloat64
}

func (f fusedLoss) row(margin float64, label float32) (loss, gradient, hessian float32) {
	switch m := float32(margin); f.kind {
	case squaredLoss:
		e := float32(margin - float64(label))
		return float32(e * float32(e*0.5)), e, 1
	case poissonLoss:
		mean := exp32(min(m, 89)) // exp(89) already overflows to +Inf, which derive detects; exp32 is invalid beyond it
		return mean - float32(label*m), mean - label, mean + mean
	default:
		return logistic32(m, label == f.positive)
	}
}

const signBit = 1 << 31

func abs32(x float32) float32 { return math.Float32frombits(math.Float32bits(x) &^ signBit) }

func logistic32(margin float32, positive bool) (loss, gradient, hessian float32) {
	var flip uint32
	if positive {
		flip = signBit
	}
	// The margin in favor of the wrong class, so that the loss is log(1 + exp(wrong)).
	wrong := math.Float32bits(margin) ^ flip
	e := exp32(-abs32(margin))
	p := 1 / (e + 1)
	q := float32(e * p)
	s := e / (e + 2) // log(1+e) = 2·atanh(s), whose Taylor series converges quickly since s ≤ 1/3
	loss = float32(s*horner(s*s, 2./11, 2./9, 2./7, 2./5, 2./3, 2)) + max(math.Float32frombits(wrong), 0)
	return loss, math.Float32frombits(math.Float32bits([2]float32{p, q}[wrong>>31]) ^ flip), p * q
}

// exp32 returns exp(x) with a relative error below 3e-7 for x from -80 to 88. Lower x count as -80, which avoids
// subnormal numbers. It writes x as n·ln 2 + r with an integer n, and multiplies 2ⁿ by the Taylor series of exp(r).
func exp32(x float32) float32 {
	// Adding shifter rounds to an integer n and leaves n+127, the biased exponent of 2ⁿ, in the low bits. ln2High is ln
	// 2 to so few bits that n·ln2High is exact.
	const shifter, ln2High = 0x1.8p23 + 127, 355. / 512
	x = max(x, -80)
	shifted := float32(x*math.Log2E) + shifter
	n := shifted - shifter
	r := x - float32(n*ln2High) - float32(n*(math.Ln2-ln2High))
	return float32(horner(r, 1./720, 1./120, 1./24, 1./6, 1./2, 1, 1) * math.Float32frombits(math.Float32bits(shifted)<<23))
}

// horner evaluates a polynomial at x. y is its leading coefficient, and the others follow in descending order.
func horner(x, y float32, coefficients ...float32) float32 {
	for _, c := range coefficients {
		y = float32(y*x) + c
	}
	return y
}
