package linalg

import "math"

// GatherDot returns the dot product of a sparse row and dense weights in
// float64, in 8 lanes, the products exact:
//
//	sum += float64(values[j]) * float64(weights[index[j]])
//
// index and values must be as long as one another. The AVX2 twin loads weight by weight:
// gather instructions were slower (Zen 3 and 5), and there are none that scatter.
func GatherDot(index []uint32, values, weights []float32) float64 {
	checkLength(len(index), len(values))
	if sum, taken := simdGatherDot(index, values, weights); taken {
		return sum
	}
	var s0, s1, s2, s3, s4, s5, s6, s7 float64
	for len(index) >= 8 && len(values) >= 8 {
		s0 += product(values[0], weights[index[0]])
		s1 += product(values[1], weights[index[1]])
		s2 += product(values[2], weights[index[2]])
		s3 += product(values[3], weights[index[3]])
		s4 += product(values[4], weights[index[4]])
		s5 += product(values[5], weights[index[5]])
		s6 += product(values[6], weights[index[6]])
		s7 += product(values[7], weights[index[7]])
		index, values = index[8:], values[8:]
	}
	rest := [8]float64{s0, s1, s2, s3, s4, s5, s6, s7}
	for j, i := range index {
		rest[j] += product(values[j], weights[i])
	}
	return tree(rest[0], rest[1], rest[2], rest[3], rest[4], rest[5], rest[6], rest[7])
}

// product returns x·y exactly: the product has 48 significant bits, and a float64 holds 53.
func product(x, y float32) float64 { return float64(float64(x) * float64(y)) }

// ScatterSGD takes a step of gradient descent for a sparse row whose loss has
// the derivative gradient with respect to its margin:
//
//	weights[index[j]] -= (rate * gradient) * values[j]
//
// The columns of index must differ from one another.
func ScatterSGD(weights []float32, index []uint32, values []float32, gradient, rate float32) {
	checkLength(len(index), len(values))
	scale := rate * gradient
	for j, i := range index {
		weights[i] -= float32(scale * values[j])
	}
}

// ScatterAdaGrad takes a step of AdaGrad (Duchi, Hazan, Singer 2011, diagonal
// form) for a sparse row whose loss has the derivative gradient with respect to
// its margin; squares holds the sum of squared gradients of each weight:
//
//	g := gradient * values[j]
//	squares[index[j]] += g * g
//	weights[index[j]] -= rate * g / (sqrt(squares[index[j]]) + epsilon)
//
// The columns of index must differ from one another.
func ScatterAdaGrad(weights, squares []float32, index []uint32, values []float32, gradient, rate, epsilon float32) {
	checkLength(len(index), len(values))
	checkLength(len(weights), len(squares))
	for j, i := range index {
		adaGradKey(&weights[i], &squares[i], gradient*values[j], rate, epsilon)
	}
}

// MaxSquares raises elements of dst to the squares of sparse values:
//
//	dst[index[j]] = max(dst[index[j]], values[j]²)
func MaxSquares(dst []float32, index []uint32, values []float32) {
	checkLength(len(index), len(values))
	values = values[:len(index)]
	for j, i := range index {
		// Non-negative floats are ordered like their bits, and the integer max needs no branch.
		v := math.Float32bits(values[j] * values[j])
		dst[i] = math.Float32frombits(max(v, math.Float32bits(dst[i])))
	}
}

// sqrt returns the correctly rounded square root. Rounding twice is harmless, because float64 has more than twice the
// precision of float32.
func sqrt(x float32) float32 { return float32(math.Sqrt(float64(x))) }

// ScatterAxpy adds a multiple of a sparse row to a dense vector:
//
//	dst[index[j]] += scale * float64(values[j])
//
// index and values must be as long as one another.
func ScatterAxpy(dst []float64, index []uint32, values []float32, scale float64) {
	checkLength(len(index), len(values))
	n := simdScatterAxpy(dst, index, values, scale)
	index, values = index[n:], values[n:]
	for j, i := range index {
		dst[i] += float64(scale * float64(values[j]))
	}
}

// ScatterOuter adds a multiple of the outer product of a sparse row with itself to a matrix of
// n columns, from the diagonal on:
//
//	matrix[index[j]*n+index[k]] += (scale * float64(values[j])) * float64(values[k]), k >= j
//
// index and values must be as long as one another, and the columns of index differ from one another.
// It takes four rows of the matrix at a time, which share the loads and the loop.
func ScatterOuter(matrix []float64, n int, index []uint32, values []float32, scale float64) {
	values = values[:len(index)]
	for ; len(index) >= 4 && len(values) >= 4; index, values = index[4:], values[4:] {
		i0, i1, i2, i3 := index[0], index[1], index[2], index[3]
		x0, x1, x2, x3 := float64(values[0]), float64(values[1]), float64(values[2]), float64(values[3])
		r0, r1, r2, r3 := matrix[int(i0)*n:][:n], matrix[int(i1)*n:][:n], matrix[int(i2)*n:][:n], matrix[int(i3)*n:][:n]
		c0, c1, c2, c3 := float64(scale*x0), float64(scale*x1), float64(scale*x2), float64(scale*x3)
		r0[i0] += float64(c0 * x0)
		r0[i1] += float64(c0 * x1)
		r1[i1] += float64(c1 * x1)
		r0[i2] += float64(c0 * x2)
		r1[i2] += float64(c1 * x2)
		r2[i2] += float64(c2 * x2)
		others := values[3:len(index)]
		for k, i := range index[3:] {
			x := float64(others[k])
			r0[i] += float64(c0 * x)
			r1[i] += float64(c1 * x)
			r2[i] += float64(c2 * x)
			r3[i] += float64(c3 * x)
		}
	}
	for j, column := range index {
		row, c := matrix[int(column)*n:][:n], float64(scale*float64(values[j]))
		for k := j; k < len(index); k++ {
			row[index[k]] += float64(c * float64(values[k]))
		}
	}
}

// ScatterSquares adds a multiple of the squares of a sparse row to a dense vector:
//
//	dst[index[j]] += scale * float64(values[j])²
//
// index and values must be as long as one another.
func ScatterSquares(dst []float64, index []uint32, values []float32, scale float64) {
	checkLength(len(index), len(values))
	n := simdScatterSquares(dst, index, values, scale)
	index, values = index[n:], values[n:]
	for j, i := range index {
		dst[i] += float64(scale * product(values[j], values[j]))
	}
}

// ScatterAdd adds src, which is as long as index, to elements of dst:
//
//	dst[index[i]] += src[i]
func ScatterAdd(dst []float32, index []uint32, src []float32) {
	checkLength(len(index), len(src))
	for j, i := range index {
		dst[i] += src[j]
	}
}

// ScaledWeight is a weight with all that a step of normalized AdaGrad needs, so that the step touches
// one cache line for it.
type ScaledWeight struct {
	Weight  float32
	Squares float32 // the sum of the squared gradients, each times Scale
	Scale   float32
	_       uint32 // the kernels load 16 bytes
}

// ScaledDot is GatherDot with the weights of state.
func ScaledDot(index []uint32, values []float32, state []ScaledWeight) float64 {
	checkLength(len(index), len(values))
	if sum, taken := simdScaledDot(index, values, state); taken {
		return sum
	}
	var s [8]float64
	for j, i := range index {
		s[j%8] += product(values[j], state[i].Weight)
	}
	return tree(s[0], s[1], s[2], s[3], s[4], s[5], s[6], s[7])
}

// ScatterScaled is ScatterAdaGrad with squares that grow by a scale for each weight:
//
//	g, s := gradient * values[j], &state[index[j]]
//	s.Squares += g * g * s.Scale
//	s.Weight -= rate * g / (sqrt(s.Squares) + epsilon)
//
// The columns of index must differ from one another.
func ScatterScaled(state []ScaledWeight, index []uint32, values []float32, gradient, rate, epsilon float32) {
	checkLength(len(index), len(values))
	for j := simdScatterScaled(state, index, values, gradient, rate, epsilon); j < len(index); j++ {
		g, s := gradient*values[j], &state[index[j]]
		s.Squares += float32(float32(g*g) * s.Scale)
		s.Weight -= float32(rate*g) / (sqrt(s.Squares) + epsilon)
	}
}

// MaxMagnitudes raises each element of largest, the bits of a float32, to the magnitudes in its column:
//
//	largest[index[j]] = max(largest[index[j]], bits(|values[j]|))
//
// It is fastest where few of them rise. No element may be above math.MaxInt32.
func MaxMagnitudes(largest, index []uint32, values []float32) {
	checkLength(len(index), len(values))
	for j := simdMaxMagnitudes(largest, index, values); j < len(index); j++ {
		if bits := math.Float32bits(values[j]) & math.MaxInt32; bits > largest[index[j]] {
			largest[index[j]] = bits
		}
	}
}
