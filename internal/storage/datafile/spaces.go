package datafile

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
)

// spacedCell matches a cell of a table with spaces: text in quotes, or a word.
var spacedCell = regexp.MustCompile(`"(?:[^"\\]|\\.|"")*"|\S+`)

// looksSpaced reports whether a text begins with a table whose cells are separated by spaces. Lines of prose may have
// equally many words too, so it must have a numeric column, or a first line whose words do not recur, like a header's.
func looksSpaced(head []byte) bool {
	if isBinary(head) {
		return false
	}
	if !bytes.Contains(head, []byte("\n")) { // the lines of classic Mac OS
		head = bytes.ReplaceAll(head, []byte("\r"), []byte("\n"))
	}
	var lines [][][]byte
	var spaces []int // in each line, outside its quotes
	for line := range bytes.Lines(bytes.TrimPrefix(head, []byte("\xEF\xBB\xBF"))) {
		cells := spacedCell.FindAll(line, -1)
		if len(cells) == 0 || line[0] == '#' {
			continue
		}
		if len(head) >= HeadBytes && !bytes.HasSuffix(line, []byte("\n")) { // the line is cut
			if len(lines) < 3 { // the rows are too long to be compared
				return len(cells) > 2 && !slices.ContainsFunc(cells[1:len(cells)-1], isNoNumber)
			}
			break
		}
		if isSparseRow(cells) {
			return false
		}
		lines = append(lines, cells)
		spaces = append(spaces, bytes.Count(line, []byte(" "))-bytes.Count(bytes.Join(cells, nil), []byte(" ")))
	}
	if len(lines) < 3 || len(lines[0]) < 2 {
		return false
	}
	widths := make([]int, len(lines))
	for i, cells := range lines {
		widths[i] = len(cells)
	}
	// pandas writes nothing for a missing value, so its rows have equally many spaces but not words.
	return (isEven(widths) || isEven(spaces)) && (hasNumericColumn(lines[1:]) || hasNames(lines))
}

// isSparseRow reports whether the words of a line are those of libsvm, LDA-C or Vowpal Wabbit.
func isSparseRow(words [][]byte) bool {
	opensNamespace := func(word []byte) bool { return word[0] != '"' && bytes.ContainsRune(word, '|') }
	if comment := slices.IndexFunc(words, func(word []byte) bool { return word[0] == '#' }); comment > 0 {
		words = words[:comment]
	}
	lacksColon := func(word []byte) bool { return !bytes.ContainsRune(word, ':') }
	hasPairs := len(words) > 1 && !slices.ContainsFunc(words[1:], lacksColon)
	return hasPairs || slices.ContainsFunc(words, opensNamespace)
}

// isEven reports whether nine in ten rows have the same count, and the first line has as many. A header of R has one
// less, since the row names have no name.
func isEven(counts []int) bool {
	rows := slices.Sorted(slices.Values(counts[1:]))
	usual := rows[len(rows)/2]
	rows = slices.DeleteFunc(rows, func(n int) bool { return n != usual })
	return 10*len(rows) >= 9*(len(counts)-1) && (counts[0] == usual || counts[0] == usual-1)
}

// hasNumericColumn reports whether most rows have a number at the same position.
func hasNumericColumn(rows [][][]byte) bool {
	numbers := map[int]int{}
	for _, row := range rows {
		for i, cell := range row {
			if isNoNumber(cell) {
				continue
			}
			if numbers[i]++; 2*numbers[i] > len(rows) {
				return true
			}
		}
	}
	return false
}

// hasNames reports whether the words of the first line occur in no other, of enough lines to tell.
func hasNames(lines [][][]byte) bool {
	const enough = 6
	isName := func(cell []byte) bool {
		return slices.ContainsFunc(lines[0], func(name []byte) bool { return bytes.Equal(name, cell) })
	}
	return len(lines) >= enough && !slices.ContainsFunc(slices.Concat(lines[1:]...), isName)
}

func isNoNumber(cell []byte) bool {
	_, err := strconv.ParseFloat(string(cell), 64)
	return err != nil
}
