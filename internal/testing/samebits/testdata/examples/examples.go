// Package examples has arithmetic that TestExamples must reject or accept.
package examples

import "math"

func direct(a, b, c float64) float64        { return c - a*b }          // rejected
func negated(a, b, c float32) float32       { return -(a * b) + c }     // rejected
func generic[T float32 | float64](a, b T) T { return a*b + 1 }          // rejected
func roundedTooLate(a, b float64) float64   { return float64(a*b + 1) } // rejected
func inexact(a float64) float64             { return math.Exp(a) }      // rejected

func rounded(a, b, c float64) float64       { return float64(a*b) + c }
func exact(a, b float32, c float64) float64 { return float64(a)*float64(b) + 0.5*c + math.Sqrt(c) }
func divided(a, b, c float64) float64       { return a*b/c + 1 }
func integer(a, b int) int                  { return a*b + 1 }

func variable(a, b float64, sums []float64) {
	a *= b // rejected
	for i := range sums {
		sums[i] += a
	}
}

func overwritten(a, b float64) float64 {
	x := a * b
	x = x / 3
	return x + 1
}

func element(a []float64, b float64) {
	a[0] *= b // rejected
	a[0]++
}

func twoLoops(a []float64, b float64) {
	for i := range a {
		a[i] *= b
	}
	for i := range a {
		a[i]++
	}
}

type total struct{ sum float64 }

func (t *total) add(x float64) { t.sum += x }

func argument(t *total, a, b float64) { t.add(a * b) } // rejected

func field(a, b float64) float64 {
	t := total{a * b} // rejected
	t.add(1)
	return t.sum
}

func square(a float64) (int, float64) { return 2, a * a } // rejected

func result(a float64) float64 {
	_, x := square(a)
	return x + 1
}

func apply(f func(float64) float64, a float64) float64 { return f(a) + 1 }

func callback(a float64) float64 {
	return apply(func(x float64) float64 { return x * x }, a) // rejected
}
