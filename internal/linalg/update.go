package linalg

import "math"

// GradientScale says how the update kernels compute the gradient g from the sum of the rows' gradients:
//
//	g = sum[i]*Scale + L2*w[i]
//
// A key that no contribution has touched is left unchanged, unless L2 is above 0 or All is set.
type GradientScale struct {
	Scale float32 // 1 over the number of rows
	L2    float32 // of the penalty L2/2 · w², at least 0
	All   bool    // all keys step, even without L2
}

func (m GradientScale) of(sum, w float32) float32 {
	return float32(sum*m.Scale) + float32(m.L2*w)
}

// rests reports whether a key is skipped, given how many contributions touched it.
func (m GradientScale) rests(touched uint32) bool { return touched == 0 && !(m.L2 > 0) && !m.All }

// GradientDescent takes a step of gradient descent. dst may be src; all slices are as long as one another. In float32,
// g as in GradientScale:
//
//	dst[i] = src[i] - rate*g
func GradientDescent(dst, src, sum []float32, touched []uint32, mean GradientScale, rate float32) {
	n := len(touched)
	if len(dst) != n || len(src) != n || len(sum) != n {
		panic(badLength)
	}
	for i := simdGradientDescent(dst, src, sum, touched, mean, rate); i < n; i++ {
		w := src[i]
		if !mean.rests(touched[i]) {
			w -= float32(rate * mean.of(sum[i], w))
		}
		dst[i] = w
	}
}

// MomentumStep holds the constants of Momentum.
type MomentumStep struct {
	GradientScale
	Rate, Momentum float32
	Nesterov       bool
}

// Momentum takes a step of gradient descent with momentum, as PyTorch's SGD
// without dampening does. The slots of dst and src, which may be the same, are
// weights and buffers; all slices are as long as one another. In float32:
//
//	b[i] = momentum*b[i] + g
//	w[i] -= rate * b[i]               without Nesterov
//	w[i] -= rate * (g + momentum*b[i])   with it
func Momentum(dst, src [2][]float32, sum []float32, touched []uint32, s MomentumStep) {
	n := len(touched)
	checkSlots(n, sum, dst[:], src[:])
	for i := simdMomentum(dst, src, sum, touched, s); i < n; i++ {
		w, b := src[0][i], src[1][i]
		if !s.rests(touched[i]) {
			g := s.of(sum[i], w)
			b = float32(s.Momentum*b) + g
			d := b
			if s.Nesterov {
				d = g + float32(s.Momentum*b)
			}
			w -= float32(s.Rate * d)
		}
		dst[0][i], dst[1][i] = w, b
	}
}

// AdaGradStep holds the constants of AdaGrad.
type AdaGradStep struct {
	GradientScale
	Rate, Epsilon float32
}

// AdaGrad takes a step of AdaGrad (Duchi, Hazan, Singer 2011, diagonal form). The
// slots of dst and src, which may be the same, are weights and sums of squares;
// all slices are as long as one another. In float32:
//
//	a[i] += g * g
//	w[i] -= rate * g / (sqrt(a[i]) + epsilon)
func AdaGrad(dst, src [2][]float32, sum []float32, touched []uint32, s AdaGradStep) {
	n := len(touched)
	checkSlots(n, sum, dst[:], src[:])
	for i := simdAdaGrad(dst, src, sum, touched, s); i < n; i++ {
		w, a := src[0][i], src[1][i]
		if !s.rests(touched[i]) {
			adaGradKey(&w, &a, s.of(sum[i], w), s.Rate, s.Epsilon)
		}
		dst[0][i], dst[1][i] = w, a
	}
}

// checkSlots panics unless all slices have n elements.
func checkSlots(n int, sum []float32, dst, src [][]float32) {
	bad := len(sum) != n
	for s := range dst {
		bad = bad || len(dst[s]) != n || len(src[s]) != n
	}
	if bad {
		panic(badLength)
	}
}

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
