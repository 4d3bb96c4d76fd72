package linalg

import "math"

// Add sets dst to the sum of a and b; dst may be one of them:
//
//	dst[i] = a[i] + b[i]
func Add(dst, a, b []float32) {
	checkLength(len(dst), len(a))
	checkLength(len(dst), len(b))
	for i := simdAdd(dst, a, b); i < len(dst); i++ {
		dst[i] = a[i] + b[i]
	}
}

// AddMean adds to each weight the mean of its changes. change[i] is the sum of touched[i] contributions, a count that
// must be below 2^31. A weight with a count of 0 stays unchanged. dst may be src:
//
//	dst[i] = src[i] + change[i] / touched[i]
func AddMean(dst, src, change []float32, touched []uint32) {
	if len(dst) != len(src) || len(dst) != len(change) || len(dst) != len(touched) {
		panic(badLength)
	}
	for i := simdAddMean(dst, src, change, touched); i < len(dst); i++ {
		v := src[i]
		if m := touched[i]; m > 0 {
			v += change[i] / float32(m)
		}
		dst[i] = v
	}
}

// Shrink takes an implicit (proximal) step on the L2 penalty w²/2, which is stable for any amount ≥ 0. shares scales
// the step by how many contributions touched the weight; its last element applies to all higher counts. In float64:
//
//	w[i] = w[i] / (1 + amount*shares[touched[i]])
func Shrink(w []float32, touched []uint32, amount float64, shares []float64) {
	checkLength(len(w), len(touched))
	for i := simdShrink(w, touched, amount, shares); i < len(w); i++ {
		w[i] = float32(float64(w[i]) / (1 + float64(amount*share(shares, touched[i]))))
	}
}

// ShrinkAdaGrad is Shrink at AdaGrad's rate for each weight; a weight that had
// no gradient yet has no rate and keeps its bits:
//
//	w[i] = w[i] / (1 + amount*shares[touched[i]]/(sqrt(squares[i])+epsilon))
func ShrinkAdaGrad(w, squares []float32, touched []uint32, amount, epsilon float64, shares []float64) {
	checkLength(len(w), len(squares))
	checkLength(len(w), len(touched))
	for i := simdShrinkAdaGrad(w, squares, touched, amount, epsilon, shares); i < len(w); i++ {
		if s := squares[i]; s > 0 {
			step := float64(amount*share(shares, touched[i])) / (math.Sqrt(float64(s)) + epsilon)
			w[i] = float32(float64(w[i]) / (1 + step))
		}
	}
}

func share(shares []float64, touched uint32) float64 {
	return shares[min(int(touched), len(shares)-1)]
}
