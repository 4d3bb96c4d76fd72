package csv

import "bytes"

var colons = []byte("::")

// HasColons reports whether a text separates its cells by "::", as the MovieLens files do. Its first lines must all
// have the same number of them, and no usual separator may divide the lines evenly. columns is the number of columns,
// or 0 if that is not known.
func HasColons(head []byte, columns int) bool {
	var lines [][]byte
	for line := range bytes.Lines(head[:bytes.LastIndexByte(head, '\n')+1]) {
		if len(bytes.TrimSpace(line)) > 0 {
			lines = append(lines, line)
		}
		if len(lines) == sampleRows {
			break
		}
	}
	n := evenly(lines, colons)
	if n == 0 || columns > 0 && columns != n+1 {
		return false
	}
	for i := range len(separators) {
		if m := evenly(lines, []byte(separators[i:i+1])); m > 0 && (columns == 0 || columns == m+1) {
			return false
		}
	}
	return true
}

// evenly returns the number of separators in each line, or 0 if the lines have different numbers.
func evenly(lines [][]byte, separator []byte) (n int) {
	for i, line := range lines {
		m := bytes.Count(line, separator)
		if i > 0 && m != n {
			return 0
		}
		n = m
	}
	return n
}

// AppendFromColons appends a line with "::" separators as a record with commas, without its newline.
func AppendFromColons(dst, line []byte) []byte {
	for cell := range bytes.SplitSeq(bytes.TrimRight(line, "\r\n"), colons) {
		dst = append(AppendCell(dst, cell, ',', len(cell) == 0), ',')
	}
	return dst[:len(dst)-1]
}
