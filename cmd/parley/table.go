package main

import (
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

// tableWriter takes lines of tab-separated cells, which are escaped already, and aligns them to the left.
type tableWriter interface {
	io.Writer
	Flush() error
}

// cellGap is the number of spaces between the columns of a table.
const cellGap = 2

// newTable returns a table for standard output, which fits its width if that is a terminal.
func newTable(out io.Writer) tableWriter {
	if columns := terminalWidth(); columns > 0 {
		return &fittedTable{out: out, columns: columns}
	}
	return tabwriter.NewWriter(out, 0, 0, cellGap, ' ', 0)
}

// fittedTable is a table for a terminal, which would break long lines within words and numbers. It wraps text between
// words, and prints the columns that do not fit as a further table below, with the first column again.
type fittedTable struct {
	strings.Builder
	out     io.Writer
	columns int
}

// Flush writes the lines. Those without a tab are titles, and end a table.
func (t *fittedTable) Flush() error {
	var text strings.Builder
	var rows [][]string
	for line := range strings.Lines(t.String()) {
		line = strings.TrimSuffix(line, "\n")
		if strings.Contains(line, "\t") {
			rows = append(rows, strings.Split(line, "\t"))
			continue
		}
		text.WriteString(layOut(rows, t.columns) + wrap(line, "  ", t.columns) + "\n")
		rows = nil
	}
	t.Reset()
	_, err := io.WriteString(t.out, text.String()+layOut(rows, t.columns))
	return err
}

// layOut returns the lines of a table for a terminal of some width.
func layOut(rows [][]string, columns int) string {
	var widths []int
	for _, row := range rows {
		widths = append(widths, make([]int, max(0, len(row)-len(widths)))...)
		for i := range row {
			row[i] = withoutExponents(row[i])
			widths[i] = max(widths[i], textWidth(row[i]))
		}
	}
	if len(widths) == 0 {
		return ""
	}
	span := func(widths []int) (n int) {
		for _, width := range widths {
			n += width + cellGap
		}
		return n
	}
	// The key is the column that names the rows. An empty column before it indents the table.
	key, last := 0, len(widths)-1
	if widths[0] == 0 {
		key = 1
	}
	if key == last {
		widths[key] = min(widths[key], columns-span(widths[:key]))
		return layOutColumns(rows, widths, []int{0, 1}[:key+1])
	}
	widths[key] = min(widths[key], max(columns/2, columns-span(widths[:key])-span(widths[key+1:])))
	room := columns - span(widths[:key+1])
	var parts []string
	for first, end := key+1, key+1; first <= last; first = end {
		shown := slices.Clone([]int{0, 1}[:key+1])
		for ; end <= last; end++ {
			const narrowestText = 24 // a last column that is wider is text, and is wrapped rather than moved
			left := room - span(widths[first:end])
			if end > first && widths[end] > left && (end < last || left < narrowestText) {
				break
			}
			widths[end], shown = min(widths[end], left), append(shown, end)
		}
		parts = append(parts, layOutColumns(rows, widths, shown))
	}
	return strings.Join(parts, "\n")
}

// layOutColumns returns the lines of some columns. A cell that is wider than its column takes several.
func layOutColumns(rows [][]string, widths, shown []int) string {
	var text strings.Builder
	for _, row := range rows {
		var lines []string
		start := 0
		for _, i := range shown {
			if i >= len(row) {
				break
			}
			for n, part := range cellLines(row[i], widths[i]) {
				if n == len(lines) {
					lines = append(lines, "")
				}
				lines[n] += strings.Repeat(" ", max(0, start-textWidth(lines[n]))) + part
			}
			start += widths[i] + cellGap
		}
		for _, line := range lines {
			text.WriteString(strings.TrimRight(line, " ") + "\n")
		}
	}
	return text.String()
}

// cellLines wraps a cell between its words. A word that is too wide loses its middle, since long names of features
// tend to differ at their ends.
func cellLines(cell string, width int) []string {
	if textWidth(cell) <= width {
		return []string{cell}
	}
	words := strings.Fields(cell)
	for i, word := range words {
		if textWidth(word) > width {
			head, tail := fitWidth(word, width/2+1), []rune(word)
			for len(tail) > 0 && textWidth(head+string(tail)) > width {
				tail = tail[max(1, len(tail)-width):]
			}
			words[i] = head + string(tail)
		}
	}
	return strings.Split(wrap(strings.Join(words, " "), "", width), "\n")
}

// maxPlainNumber bounds the numbers that a terminal shows without an exponent.
const maxPlainNumber = 1e15

var largeNumber = regexp.MustCompile(`^( *[+-]?)(\d(?:\.\d+)?e\+\d\d)([ +]*)$`)

// withoutExponents rewrites a cell such as 1.234e+04 as 12340, so that it compares with the smaller numbers in its column.
func withoutExponents(cell string) string {
	if m := largeNumber.FindStringSubmatch(cell); m != nil {
		if x, _ := strconv.ParseFloat(m[2], 64); x < maxPlainNumber {
			return m[1] + strconv.FormatFloat(x, 'f', -1, 64) + m[3]
		}
	}
	return cell
}
