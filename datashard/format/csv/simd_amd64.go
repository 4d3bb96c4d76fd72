package csv

import "parley/internal/linalg"

// useSIMD says that the AVX2 kernels are used. It is set at start and by tests.
var useSIMD = linalg.Kernels() == "avx2"

// findSeparatorsWide does the beginning of findSeparators with vector instructions. It also returns how
// many words it has set.
func findSeparatorsWide(stops []uint64, text []byte, comma byte) (words int, unusual bool) {
	if !useSIMD || len(text) < 64 {
		return 0, false
	}
	var odd uint32
	separatorsAVX2(&stops[0], &odd, &text[0], &[2]uint32{0x01010101 * uint32(comma), 0x01010101 * '\n'}, len(text)&^63)
	return len(text) / 64, odd != 0
}

// fillCellsWide does the first cells of fillCells with vector instructions, and returns their number.
func fillCellsWide(starts, ends []uint32, missing []bool, before, after []uint32) int {
	n := len(starts) &^ 7
	if !useSIMD || n == 0 {
		return 0
	}
	fillCellsAVX2(&starts[0], &ends[:n][0], &missing[:n][0], &before[:n][0], &after[:n][0], n)
	return n
}
