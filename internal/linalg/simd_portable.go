//go:build !amd64 && !arm64

package linalg

const simdName = ""

// These kernels exist for amd64 and arm64. Elsewhere each takes none of the elements.

func simdAdd([]float32, []float32, []float32) int { return 0 }

func simdAxpy(_, _, _ []float32, _ float32) int { return 0 }

func simdDot([]float64, []float64, *[8]float64) int { return 0 }

func simdDotSingles(_, _ []float32, _ *[8]float64) int { return 0 }

func simdFinite([]float32) (int, bool) { return 0, true }

func simdAdam([3][]float32, [3][]float32, []float32, []uint32, AdamStep) int { return 0 }

func simdAddRows([]float64, []uint32, []uint32, []float32, []float32, int) int { return 0 }

func simdScatterRows([]float64, []uint32, []float32, []float64) int { return 0 }

func simdMulTransposed[T float32 | float64]([]float64, []T, int, int, []float64, int, int) int {
	return 0
}

func simdMul[T float32 | float64]([]float64, []T, int, int, []float64, int, int) int { return 0 }

func simdMulTransposedSingles([]float32, []float32, int, []float32, int, int) (tall, broad int) {
	return 0, 0
}

func simdAddMulSingles([]float32, []float32, int, []float32, int, int) (tall, broad int) {
	return 0, 0
}
