package gemm

import "parley/internal/process/simd"

// single is the kernel of this process. PARLEY_KERNELS=portable selects the one in Go.
var single = choose()

var neonSingle = &kernel{transpose: transpose, multiply: func(b block, add bool) {
	if !add {
		b.clearProduct()
	}
	addProductNEON(&b.c[0], &b.a[0], &b.b[0], b.rows, b.columns, b.depth, b.cRow, b.aRow, b.aStep, b.bStep)
}}

func choose() *kernel {
	if !simd.NEON {
		return portableSingle
	}
	return neonSingle
}
