package linalg

// ScatterAdd adds src, which is as long as index, to elements of dst:
//
//	dst[index[i]] += src[i]
func ScatterAdd(dst []float32, index []uint32, src []float32) {
	checkLength(len(index), len(src))
	for j, i := range index {
		dst[i] += src[j]
	}
}
