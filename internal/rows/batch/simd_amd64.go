package batch

import (
	"math"
	"unsafe"

	"parley/internal/process/simd"
)

// useSIMD says that the AVX2 kernels are used. It is set at start and by tests.
var useSIMD = simd.AVX2Bits

// lastColumn returns the last column that a bitmap covers.
func (m bitmap) lastColumn() uint32 { return uint32(min(math.MaxUint32, 64*len(m)-1)) }

func (m bitmap) simdMark(columns []uint32) (taken int) {
	if !useSIMD || len(m) == 0 || len(columns) < 8 {
		return 0
	}
	return markAVX2(&m[0].present, &columns[0], len(columns)&^7, m.lastColumn())
}

func (m bitmap) simdRank(dst, columns []uint32) (taken int) {
	if !useSIMD || len(m) == 0 || len(columns) < 8 {
		return 0
	}
	return rankAVX2(&dst[0], &m[0].present, &columns[0], len(columns)&^7, m.lastColumn())
}

func (m bitmap) simdList(dst []uint32) (count int, taken bool) {
	if !useSIMD || len(m) == 0 {
		return 0, false
	}
	return listAVX2(&dst[0], &m[0].present, len(m)), true
}

func simdCopyRows(index []uint32, values []float32, spans *rowSpans, n int, bias uint32) (taken bool) {
	if useSIMD {
		copyRowsAVX2(&index[0], &values[0], (*byte)(unsafe.Pointer(spans)), n, bias)
	}
	return useSIMD
}
