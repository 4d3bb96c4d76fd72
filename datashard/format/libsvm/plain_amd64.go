package libsvm

import (
	"bytes"
	"slices"

	"parley/internal/process/simd"
	"parley/internal/rows/batch"
)

// useSIMD and useAVX512 say that the kernels for AVX2 and for AVX-512 are used. They are set at start and by tests.
var useSIMD, useAVX512 = simd.AVX2Bits, simd.AVX512

var powers = [9]float64{1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8}

// plainFeatures is the fast path that parses features from text[i] on, while they fit the capacity of dst and have the
// usual form: one blank, an ascending id of at least least, a colon, and a decimal without an exponent, with at most
// eight digits in a run. It appends each feature with its id in the high bits and its value in the low bits, and
// returns the index at which it stopped. The caller parses the rest of the line, and finds all errors.
func (p *Parser) plainFeatures(dst []uint64, text []byte, i int, least uint64) ([]uint64, int) {
	if dst = dst[:0]; useAVX512 && i >= 8 {
		dst, i = p.markedFeatures(dst, text, i, least)
	}
	n := len(dst)
	if !useSIMD || n == cap(dst) || text[i] != ' ' {
		return dst, i
	}
	if n > 0 {
		least = dst[n-1]>>32 + 1
	}
	count, used := featuresAVX2(&text[i], len(text)-i, &dst[:n+1][n], cap(dst)-n, least, &powers)
	return dst[:n+count], i + used
}

// markedBytes is how much of a line is searched for separators at a time.
const markedBytes = 1024

// plainScratch holds the positions of the separators in a piece of a line, with padding that the kernels may overwrite.
type plainScratch struct{ marks []uint32 }

// markedFeatures is plainFeatures for eight features at a time. Their separators are found first, so that no
// feature has to wait for the end of the one before it.
func (p *Parser) markedFeatures(dst []uint64, text []byte, i int, least uint64) ([]uint64, int) {
	if p.marks == nil {
		p.marks = make([]uint32, markedBytes+32)
	}
	for text[i] == ' ' {
		piece := text[i:min(len(text), i+markedBytes)]
		if end := bytes.IndexByte(piece, '\n'); end >= 0 {
			piece = piece[:end+1]
		}
		have := len(dst)
		n := min((marksAVX512(&piece[0], len(piece), &p.marks[0])-1)/2, cap(dst)-have-8)
		if n <= 0 {
			break
		}
		count := featuresAVX512(&piece[0], &p.marks[0], n, &dst[:have+1][have], least, &powers)
		if dst, i = dst[:have+count], i+int(p.marks[2*count]>>8); count < n {
			break
		}
		least = dst[len(dst)-1]>>32 + 1
	}
	return dst, i
}

// maxHashedRow is the longest row that appendHashed takes.
const maxHashedRow = 64

// appendHashed appends plain features to the last row of dst, in the order of their hashed columns. It does
// nothing and returns false for a row that is long or has a column twice, and without AVX2. bits is below 32.
func appendHashed(dst *batch.CSR, features []uint64, bits int) bool {
	n, have := len(features), len(dst.Columns)
	if !useSIMD || n == 0 || n > maxHashedRow || !useAVX512 && cap(features) < n+7 {
		return false
	}
	columns, values := slices.Grow(dst.Columns, n)[:have+n], slices.Grow(dst.Values, n)[:have+n]
	kernel := hashedRowAVX2
	if useAVX512 {
		kernel = hashedRowAVX512
	}
	if kernel(&features[0], n, uint64(64-bits), &columns[have], &values[have]) != 0 {
		return false
	}
	dst.Columns, dst.Values = columns, values
	return true
}
