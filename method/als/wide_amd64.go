package als

import "parley/internal/linalg"

// wide says that mulCodes may be called. It has no portable twin, which would be slower than the exact scores.
var wide = linalg.Kernels() != "portable"

// mulCodes sets dst to the product of a vector and a matrix [len(x), panelSize].
func mulCodes(dst *[panelSize]float32, x []float32, codes []int8) {
	mulCodesAVX2(dst, &x[0], &codes[0], len(x))
}
