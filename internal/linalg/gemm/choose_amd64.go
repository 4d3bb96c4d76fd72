package gemm

import "parley/internal/process/simd"

// single is the kernel of this process. PARLEY_KERNELS=portable selects the one in Go, and
// avx2 the one of 256 bits.
var single = choose()

var (
	avx2Single   = vectorKernel(8, tiles1AVX2, tiles2AVX2)
	avx512Single = vectorKernel(16, tiles1AVX512, tiles2AVX512, tiles3AVX512, tiles4AVX512)
)

func choose() *kernel {
	switch {
	case !simd.AVX2Floats:
		return portableSingle
	case simd.AVX512:
		return avx512Single
	}
	return avx2Single
}

const tileRows = 4

// tileFunc multiplies n tiles of tileRows rows, one below the other. mask has the lanes of a row's last vector.
// The other arguments are as in block and kernel.multiply.
type tileFunc func(n, depth int, a *float32, aRow, aStep int, b *float32, bStep int, c *float32, cRow int, mask *int32, add bool)

// masks has 16 set lanes followed by 16 clear ones, so a load from &masks[16-n] gives a mask of the first n lanes.
var masks = [32]int32{-1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1}

// vectorKernel returns a kernel for vector registers with the given number of lanes. tiles[i] multiplies tiles that are
// i+1 vectors wide.
func vectorKernel(lanes int, tiles ...tileFunc) *kernel {
	return &kernel{transpose: transposeVectors, multiply: func(b block, add bool) {
		for j := 0; j < b.columns; j += lanes * len(tiles) {
			columns := min(lanes*len(tiles), b.columns-j)
			run, mask := tiles[(columns-1)/lanes], &masks[15-(columns-1)%lanes]
			if b.rows >= tileRows {
				run(b.rows/tileRows, b.depth, &b.a[0], b.aRow, b.aStep, &b.b[j], b.bStep, &b.c[j], b.cRow, mask, add)
			}
			// Each remaining row is computed as a tile with row strides of 0, so that all rows of the tile are this
			// one.
			for i := b.rows - b.rows%tileRows; i < b.rows; i++ {
				run(1, b.depth, &b.a[i*b.aRow], 0, b.aStep, &b.b[j], b.bStep, &b.c[i*b.cRow+j], 0, mask, add)
			}
		}
	}}
}

func transposeVectors(dst []float32, dstStride int, src []float32, stride, columns, depth int) {
	wide, deep := columns&^7, depth&^3
	for j := 0; j < wide && deep > 0; j += 8 {
		transposeAVX2(&dst[j], dstStride, &src[j*stride], stride, deep)
	}
	if deep < depth {
		transpose(dst[deep*dstStride:], dstStride, src[deep:], stride, wide, depth-deep)
	}
	if wide < columns {
		transpose(dst[wide:], dstStride, src[wide*stride:], stride, columns-wide, depth)
	}
}
