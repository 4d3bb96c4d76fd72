package graph

import (
	"math"

	"parley/internal/linalg"
)

// kernel computes an operation on lines of one length. True is 1, and false is 0.
type kernel struct {
	arguments int
	apply     func(dst, a, b, c []float32)
	// fold is nil unless the operation is a reduction, whose apply combines a with dst. It combines a line with x.
	fold func(x float32, a []float32) float32
}

// kernels are by message.GraphStep.Op. As in PyTorch, the maximum or minimum with NaN is NaN.
var kernels = map[string]kernel{
	"copy": {arguments: 1, apply: func(dst, a, _, _ []float32) { copy(dst, a) }},
	"relu": {arguments: 1, apply: func(dst, a, _, _ []float32) { linalg.ReLU(dst, a) }},
	// It rounds as PyTorch does, since the logit of a value near 1 magnifies the last bit.
	"sigmoid": unary(func(x float64) float64 { return float64(1 / (1 + float32(math.Exp(-x)))) }),
	"tanh":    unary(math.Tanh),
	"exp":     unary(math.Exp),
	"log":     unary(math.Log),
	"log1p":   unary(math.Log1p),
	"sqrt":    unary(math.Sqrt),
	"erf":     unary(math.Erf),
	"abs":     unary(math.Abs),
	"trunc":   unary(math.Trunc),
	"add":     {arguments: 2, apply: func(dst, a, b, _ []float32) { linalg.Add(dst, a, b) }},
	"mul":     {arguments: 2, apply: func(dst, a, b, _ []float32) { linalg.Multiply(dst, a, b) }},
	"sub":     binary(func(x, y float32) float32 { return x - y }),
	"div":     binary(func(x, y float32) float32 { return x / y }),
	"max":     binary(func(x, y float32) float32 { return max(x, y) }),
	"min":     binary(func(x, y float32) float32 { return min(x, y) }),
	"eq":      binary(func(x, y float32) float32 { return float32(linalg.OneIf(x == y)) }),
	"ne":      binary(func(x, y float32) float32 { return float32(linalg.OneIf(x != y)) }),
	"lt":      binary(func(x, y float32) float32 { return float32(linalg.OneIf(x < y)) }),
	"le":      binary(func(x, y float32) float32 { return float32(linalg.OneIf(x <= y)) }),
	"where":   {arguments: 3, apply: where},
	"sum":     {arguments: 1, apply: func(dst, a, _, _ []float32) { linalg.AddTo(dst, a) }, fold: foldSum},
	"amax":    {arguments: 1, apply: keepLarger, fold: foldMax},
}

func unary(f func(float64) float64) kernel {
	return kernel{arguments: 1, apply: func(dst, a, _, _ []float32) {
		for i, x := range a {
			dst[i] = float32(f(float64(x)))
		}
	}}
}

func binary(f func(x, y float32) float32) kernel {
	return kernel{arguments: 2, apply: func(dst, a, b, _ []float32) {
		for i, x := range a {
			dst[i] = f(x, b[i])
		}
	}}
}

func where(dst, condition, a, b []float32) {
	for i, holds := range condition {
		if holds != 0 {
			dst[i] = a[i]
		} else {
			dst[i] = b[i]
		}
	}
}

func foldSum(x float32, a []float32) float32 {
	sum := float64(x)
	for _, y := range a {
		sum += float64(y)
	}
	return float32(sum)
}

func keepLarger(dst, a, _, _ []float32) {
	for i, x := range a {
		dst[i] = max(dst[i], x)
	}
}

func foldMax(x float32, a []float32) float32 {
	for _, y := range a {
		x = max(x, y)
	}
	return x
}
