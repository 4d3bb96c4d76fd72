package linalg

import "math"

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
