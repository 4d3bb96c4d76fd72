//go:build !amd64 && !arm64

package linalg

const simdName = ""

// These kernels exist for amd64 and arm64. Elsewhere each takes none of the elements.

func wideAdd([]float32, []float32, []float32) int { return 0 }

func wideAxpy(_, _, _ []float32, _ float32) int { return 0 }

func wideDot([]float64, []float64, *[8]float64) int { return 0 }

func wideDotSingles(_, _ []float32, _ *[8]float64) int { return 0 }

func wideFinite([]float32) (int, bool) { return 0, true }

func wideAdam([3][]float32, [3][]float32, []float32, []uint32, AdamStep) int { return 0 }

func wideAddRows([]float64, []uint32, []uint32, []float32, []float32, int) int { return 0 }

func wideScatterRows([]float64, []uint32, []float32, []float64) int { return 0 }

func wideMulTransposed[T float32 | float64]([]float64, []T, int, int, []float64, int, int) int {
	return 0
}

func wideMul[T float32 | float64]([]float64, []T, int, int, []float64, int, int) int { return 0 }

func wideMulTransposedSingles([]float32, []float32, int, []float32, int, int) (tall, broad int) {
	return 0, 0
}

func wideAddMulSingles([]float32, []float32, int, []float32, int, int) (tall, broad int) {
	return 0, 0
}
