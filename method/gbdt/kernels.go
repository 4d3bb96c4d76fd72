package gbdt

// runSplits executes the program of a blockTree.
func runSplits(sets, byCode []rowSet, program []uint32) {
	if simdRunSplits(sets, byCode, program) {
		return
	}
	for len(program) > 0 {
		end := instructionHead + program[4]
		left := &byCode[program[instructionHead]]
		if end > instructionHead+1 {
			left = new(union(byCode, program[instructionHead:end]))
		}
		lo, hi, k, plane := &sets[program[0]], &sets[program[1]], &sets[program[2]], &sets[program[3]]
		for w := range k {
			k[w] = hi[w] | lo[w]&^left[w]
			plane[w] ^= k[w]
		}
		program = program[end:]
	}
}

// union returns the rows that have any of the codes. It keeps each word in a variable of its own, because the compiler
// would not keep an array in registers.
func union(byCode []rowSet, codes []uint32) rowSet {
	var w0, w1, w2, w3, w4, w5, w6, w7 uint64
	for _, code := range codes {
		s := &byCode[code]
		w0, w1, w2, w3 = w0|s[0], w1|s[1], w2|s[2], w3|s[3]
		w4, w5, w6, w7 = w4|s[4], w5|s[5], w6|s[6], w7|s[7]
	}
	return rowSet{w0, w1, w2, w3, w4, w5, w6, w7}
}

// addLeaves adds each row's leaf value to its sum. The bit planes in indexes hold each row's index into values.
// len(sums) must be a multiple of 8.
func addLeaves(sums []float64, indexes *[planes]rowSet, values []float64) {
	low, high := (*[8]rowSet)(indexes[:8]), (*[8]rowSet)(indexes[8:])
	transpose(low)
	if len(values) > 256 {
		transpose(high)
	} else if simdAddLeaves(sums, low, values) {
		return
	}
	for i := range len(sums) / 8 {
		l, h, eight := low[i/8][i%8], high[i/8][i%8], (*[8]float64)(sums[8*i:])
		for j := range eight {
			eight[j] += values[l&255|h&255<<8]
			l, h = l>>8, h>>8
		}
	}
}

// transpose turns eight bit planes into one byte per row. Within each byte position, it exchanges bit i of set j with
// bit j of set i.
func transpose(s *[8]rowSet) {
	for w := range s[0] {
		a, b := swapBits(s[0][w], s[1][w], 1)
		c, d := swapBits(s[2][w], s[3][w], 1)
		e, f := swapBits(s[4][w], s[5][w], 1)
		g, h := swapBits(s[6][w], s[7][w], 1)
		a, c = swapBits(a, c, 2)
		b, d = swapBits(b, d, 2)
		e, g = swapBits(e, g, 2)
		f, h = swapBits(f, h, 2)
		s[0][w], s[4][w] = swapBits(a, e, 4)
		s[1][w], s[5][w] = swapBits(b, f, 4)
		s[2][w], s[6][w] = swapBits(c, g, 4)
		s[3][w], s[7][w] = swapBits(d, h, 4)
	}
}

// swapBits divides x and y into groups of width bits, and exchanges the odd groups of x with the even groups of y.
func swapBits(x, y, width uint64) (uint64, uint64) {
	even := (1<<64 - 1) / (uint64(1)<<width + 1)
	differing := (x>>width ^ y) & even
	return x ^ differing<<width, y ^ differing
}
