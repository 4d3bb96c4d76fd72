package boost

// wordColumns is the number of one-byte codes that fit in a 64-bit word.
const wordColumns = 8

// quantize converts derivatives to fixed point.
func quantize(dst []sums, rows []derivatives, q *quantizer) {
	for i := simdQuantize(dst, rows, q); i < len(rows); i++ {
		dst[i] = q.of(rows[i])
	}
}

// gather sets dst[i] to src[rows[i]·stride].
func gather(dst, src []uint64, rows []uint16, stride int) {
	for i := simdGather(dst, src, rows, stride); i < len(rows); i++ {
		dst[i] = src[int(rows[i])*stride]
	}
}

// wordChunk has one word for each row of a chunk. The padding keeps several chunks from mapping to the same cache sets.
type wordChunk [chunkRows + 8]uint64

// gatherWords sets dst[w][at+i] to src[rows[i]·stride + w]. Prefetching the rows of the next chunk, while this one
// is added to the histogram, was no faster.
func gatherWords(dst []wordChunk, at int, src []uint64, rows []uint16, stride int) {
	for first := 0; first < len(dst); first += 4 {
		done := 0
		if first+4 <= len(dst) {
			done = simdGatherFour(dst[first:], at, src[first:], rows, stride)
		}
		for w := first; w < min(first+4, len(dst)) && done < len(rows); w++ {
			gather(dst[w][at+done:], src[w:], rows[done:], stride)
		}
	}
}

// accumulate adds rows to the histograms of up to wordColumns columns. Row i adds values[i] to one bin of each column
// j: the bin at offsets[j] plus byte j of words[i].
func accumulate(histogram []sums, offsets []int, words []uint64, values []sums) {
	for i := simdAccumulate(histogram, offsets, words, values, 1); i < len(words); i++ {
		word, value := words[i], values[i]
		for _, offset := range offsets {
			bin := &histogram[offset+int(uint8(word))]
			*bin = bin.plus(value)
			word >>= 8
		}
	}
}

// accumulateBundles is like accumulate, for up to wordBundles bundles.
func accumulateBundles(histogram []sums, offsets []int, words []uint64, values []sums) {
	for i := simdAccumulate(histogram, offsets, words, values, 2); i < len(words); i++ {
		word, value := words[i], values[i]
		for _, offset := range offsets {
			bin := &histogram[offset+int(uint16(word)/binBytes)]
			*bin = bin.plus(value)
			word >>= 16
		}
	}
}

// partition moves the rows whose codes have a 1 in goesLeft to the front, and returns their number. Both sides keep
// their order. scratch is at least as long as rows.
func partition[Code uint8 | uint16](rows, scratch []uint16, codes []Code, goesLeft []uint32) int {
	done, left := 0, 0
	if bytes, ok := any(codes).([]uint8); ok {
		done, left = simdPartition(rows, scratch, bytes, goesLeft)
	}
	right := done - left
	for _, row := range rows[done:] {
		side := int(goesLeft[codes[row]])
		rows[left], scratch[right] = row, row
		left, right = left+side, right+1-side
	}
	copy(rows[left:], scratch)
	return left
}

// add sets dst to x + y.
func add(dst, x, y []int64) {
	for i := simdAdd(dst, x, y); i < len(dst); i++ {
		dst[i] = x[i] + y[i]
	}
}

// subtract sets dst to dst - x.
func subtract(dst, x []int64) {
	for i := simdSubtract(dst, x); i < len(dst); i++ {
		dst[i] -= x[i]
	}
}
