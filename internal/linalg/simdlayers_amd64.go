package linalg

import "unsafe"

func simdMoveRows(operation rowOperation, t Table, index []uint32, packed []float32) int {
	data, height := &t.Data[0], len(t.Data)/t.Width
	switch operation {
	case gatherRows:
		return gatherRowsAVX2(data, height, &index[0], t.First, &packed[0], t.Width, len(index))
	case takeRows:
		return takeRowsAVX2(data, height, &index[0], t.First, &packed[0], t.Width, len(index))
	case putRows:
		return putRowsAVX2(data, height, &index[0], t.First, &packed[0], t.Width, len(index))
	default:
		return addToRowsAVX2(data, height, &index[0], t.First, &packed[0], t.Width, len(index))
	}
}

// mulRowsKernels are the kernels of MulRows, in the order in which they are tried.
var mulRowsKernels = [...]struct {
	columns     int
	needsAVX512 bool
	run         func(dst *float32, dstStride, n int, bounds *uint32, step int, index *uint32, values *float32, nonzeros int, matrix *float32, stride, height int) (left int)
}{
	{128, true, mulRows128AVX512}, {64, true, mulRows64AVX512}, {32, true, mulRows32AVX512}, {16, true, mulRows16AVX512},
	{64, false, mulRows64AVX2}, {32, false, mulRows32AVX2}, {16, false, mulRows16AVX2}, {8, false, mulRows8AVX2}, {4, false, mulRows4AVX2}, {1, false, mulRows1AVX2},
}

// simdMulRows takes all of the product or nothing.
func simdMulRows(dst Strided, r *SparseRows, matrix Strided, width int) bool {
	height := matrix.height(width)
	if !useSIMD || height == 0 {
		return false
	}
	done := 0
	for i := range mulRowsKernels {
		for k := &mulRowsKernels[i]; width-done >= k.columns && (useAVX512 || !k.needsAVX512); done += k.columns {
			if k.run(&dst.Data[done], 4*dst.Stride, r.N, &r.Bounds[0], 4*r.Step, unsafe.SliceData(r.Index), unsafe.SliceData(r.Values), len(r.Index), &matrix.Data[done], 4*matrix.Stride, height) > 0 {
				panic(badLength)
			}
		}
	}
	return true
}

func simdReLU(dst, x []float32) int {
	k := whole(len(x))
	if k > 0 {
		reluAVX2(&dst[0], &x[0], &x[0], k)
	}
	return k
}

func simdReLUGradient(dst, dy, y []float32) int {
	k := whole(len(y))
	if k > 0 {
		reluGradientAVX2(&dst[0], &dy[0], &y[0], k)
	}
	return k
}

// simdIsSum also returns whether the elements pass IsSum.
func simdIsSum(x []float32) (int, bool) {
	k := whole(len(x))
	return k, k == 0 || isSumAVX2(&x[0], k) == 0
}
