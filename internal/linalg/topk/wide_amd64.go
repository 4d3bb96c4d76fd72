package topk

import "parley/internal/linalg"

// wide says whether mulCodes may be called. There is no portable version, since it would be slower than computing the
// exact scores.
var wide = linalg.Kernels() != "portable"

// mulCodes sets dst to the product of the vector x and codes, an int8 matrix of the shape [len(x), panelSize].
func mulCodes(dst *[panelSize]float32, x []float32, codes []int8) {
	mulCodesAVX2(dst, &x[0], &codes[0], len(x))
}
