package alstrain

import (
	"unsafe"

	"parley/internal/process/simd"
)

func init() {
	if simd.AVX2Floats {
		useSIMD(simd.AVX512)
	}
}

func useSIMD(avx512 bool) {
	user, item := addUserProductAVX2, addItemProductsAVX2
	if avx512 {
		user, item = addUserProductAVX512, addItemProductsAVX512
	}
	addUserProduct = func(q, p, table []float32, items []uint32, weights, scores []float32) {
		user(&q[0], &p[0], &table[0], len(p), unsafe.SliceData(items), unsafe.SliceData(weights), len(items), unsafe.SliceData(scores))
	}
	addItemProducts = func(q, p, table []float32, width int, t tile, target float32) {
		if len(t.users) > 0 {
			item(&q[0], &p[0], &table[0], width, &t.users[0], &t.weights[0], len(t.users), &t.items[0], target)
		}
	}
}
