package linalg

import (
	"math"
	"slices"

	"parley/internal/linalg/buffer"
)

const badWidth = "linalg: rows of another width than the classes"

// The kernels of this file are of models with a weight for each of K classes in
// every column: row i of the weights is weights[i*K : (i+1)*K].

// AddRows adds the weighted rows of a sparse row's columns to its margins, the
// products exact, nonzero by nonzero:
//
//	margins[k] += float64(values[j]) * float64(weights[index[j]*K+k])
func AddRows(margins []float64, index []uint32, values, weights []float32) {
	NewRows([]uint32{0, uint32(len(index))}, index, values).AddProduct(margins, 0, 1, weights, len(margins))
}

// Largest returns the index of the first maximum.
func Largest[T float32 | float64](x []T) (at int) {
	for i, v := range x {
		if v > x[at] {
			at = i
		}
	}
	return at
}

// checkRows panics when a row of a matrix of n elements is beyond its end.
func checkRows(index []uint32, width, n int) {
	if len(index) > 0 && (int(LargestColumn(index))+1)*width > n {
		panic(badLength)
	}
}

func rowOf(weights []float32, i uint32, width int) []float32 {
	at := int(i) * width
	return weights[:len(weights):len(weights)][at : at+width : at+width]
}

// ScatterRowsSGD is ScatterSGD for a row whose loss has the derivative
// gradients[k] with respect to the margin of class k:
//
//	weights[index[j]*K+k] -= (rate * gradients[k]) * values[j]
func ScatterRowsSGD(weights []float32, index []uint32, values, gradients []float32, rate float32) {
	checkLength(len(index), len(values))
	for j, i := range index {
		x := values[j]
		w := rowOf(weights, i, len(gradients))
		for k, g := range gradients {
			w[k] -= float32(float32(rate*g) * x)
		}
	}
}

// ScatterRowsAdaGrad is ScatterAdaGrad for a row whose loss has the derivative
// gradients[k] with respect to the margin of class k:
//
//	g := gradients[k] * values[j]
//	squares[index[j]*K+k] += g * g
//	weights[index[j]*K+k] -= rate * g / (sqrt(squares[index[j]*K+k]) + epsilon)
func ScatterRowsAdaGrad(weights, squares []float32, index []uint32, values, gradients []float32, rate, epsilon float32) {
	checkLength(len(index), len(values))
	checkLength(len(weights), len(squares))
	ignored := buffer.View[uint32](gradients) // with All, the kernel reads its counts of contributions without effect
	for j, i := range index {
		x := values[j]
		w, squares := rowOf(weights, i, len(gradients)), rowOf(squares, i, len(gradients))
		slots, step := [2][]float32{w, squares}, AdaGradStep{GradientScale{Scale: x, All: true}, rate, epsilon}
		for k := simdAdaGrad(slots, slots, gradients, ignored, step); k < len(gradients); k++ {
			adaGradKey(&w[k], &squares[k], float32(gradients[k]*x), rate, epsilon)
		}
	}
}

// ScatterRows adds a sparse row's gradient to a sum in float64:
//
//	sum[index[j]*K+k] += gradients[k] * float64(values[j])
func ScatterRows(sum []float64, index []uint32, values []float32, gradients []float64) {
	checkLength(len(index), len(values))
	checkRows(index, len(gradients), len(sum))
	done := simdScatterRows(sum, index, values, gradients)
	if done == len(gradients) {
		return
	}
	for j, i := range index {
		x, at := float64(values[j]), int(i)*len(gradients)
		row := sum[at : at+len(gradients)]
		for k := done; k < len(gradients); k++ {
			row[k] += float64(gradients[k] * x)
		}
	}
}

// Softmax sets p to the probabilities of K classes with the given margins, and
// returns the logarithm of what the exponentials of the margins sum to; p may be
// margins:
//
//	p[k] = exp(margins[k]) / Σ exp(margins)
//
// The largest margin is taken off before the exponentials, so none overflows. The
// sum is in class order.
func Softmax(p, margins []float64) (logSum float64) {
	if len(p) != len(margins) {
		panic(badWidth)
	}
	top := subtractLargest(p, margins)
	ExpAll(p)
	return top + Log(divideBySum(p))
}

// SoftmaxRows replaces each row of so many margins by its Softmax.
func SoftmaxRows(margins []float64, classes int) {
	for row := range slices.Chunk(margins, classes) {
		subtractLargest(row, row)
	}
	ExpAll(margins)
	for row := range slices.Chunk(margins, classes) {
		divideBySum(row)
	}
}

// subtractLargest sets p to the margins less the largest, and returns that.
func subtractLargest(p, margins []float64) float64 {
	top, done := math.Inf(-1), 0
	if len(margins) >= 32 { // for fewer, combining the lanes would cost more than they save
		done = simdBounds(new(float64), &top, margins)
	}
	for _, m := range margins[done:] {
		top = max(top, m)
	}
	for k := simdSubtractScalar(p, margins, top); k < len(p); k++ {
		p[k] = margins[k] - top
	}
	return top
}

// divideBySum divides p by its sum, and returns that.
func divideBySum(p []float64) float64 {
	sum := Sum(p)
	for k := simdDivideScalar(p, sum); k < len(p); k++ {
		p[k] /= sum
	}
	return sum
}

// Exclude gives some classes margins whose probability is 0, by Softmax and by Sigmoid. They stay
// finite, so that no difference of them is NaN.
func Exclude(margins []float64, classes []int) {
	for _, k := range classes {
		margins[k] = -math.MaxFloat32
	}
}

// ScatterRowsSquares adds a sparse row's curvatures to a dense sum:
//
//	sum[index[j]*K+k] += curvatures[k] * float64(values[j])²
func ScatterRowsSquares(sum []float64, index []uint32, values []float32, curvatures []float64) {
	checkLength(len(index), len(values))
	for j, i := range index {
		x := product(values[j], values[j])
		at := int(i) * len(curvatures)
		row := sum[at : at+len(curvatures) : at+len(curvatures)]
		for k, c := range curvatures {
			row[k] += float64(c * x)
		}
	}
}
