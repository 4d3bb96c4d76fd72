package linalg

import (
	"math/rand/v2"
	"testing"
)

// BenchmarkTriangleFactor factorizes a matrix of the size of the quasi-Newton method's head.
func BenchmarkTriangleFactor(b *testing.B) {
	const n = 1024
	g, matrix := rand.New(rand.NewPCG(1, 2)), make([]float64, n*n)
	for b.Loop() {
		for i := range n {
			for j := range i {
				matrix[i*n+j] = g.Float64()
			}
			matrix[i*n+i] = n
		}
		LowerTriangle(matrix, n).Factor(0)
	}
}
