package topk

import "parley/internal/linalg"

// useSIMD says whether boundScores has a SIMD kernel.
var useSIMD = linalg.Kernels() != "portable"

// boundScores is boundScoresPortable, with the same results.
func boundScores(dst *[panelSize]float32, x []int16, codes []int8, steps *[panelSize]float32, margin float32) {
	if useSIMD {
		boundScoresAVX2(dst, &x[0], &codes[0], steps, &margin, len(x)/2)
	} else {
		boundScoresPortable(dst, x, codes, steps, margin)
	}
}
