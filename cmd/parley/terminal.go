package main

import (
	"cmp"
	"io"
	"os"
	"strings"
	"unicode"

	"golang.org/x/term"
	"golang.org/x/text/width"

	"parley/internal/report/display"
)

// terminalWidth returns the columns of standard output, or 0 if it is not a terminal.
func terminalWidth() int { return widthOf(os.Stdout) }

func widthOf(f *os.File) int {
	columns, _, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0
	}
	return cmp.Or(columns, 80)
}

// escapedOnTerminal returns the writer of data for a file. Only a terminal gets control characters escaped: programs
// need the values as they are.
func escapedOnTerminal(f *os.File, isJSON bool) io.Writer {
	if widthOf(f) == 0 {
		return f
	}
	return &display.Writer{To: f, JSON: isJSON}
}

// textWidth returns the number of columns that a text takes on a terminal.
func textWidth(text string) (columns int) {
	for _, r := range text {
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.Is(unicode.Mn, r):
		case kind == width.EastAsianWide, kind == width.EastAsianFullwidth:
			columns += 2
		default:
			columns++
		}
	}
	return columns
}

// fitWidth cuts a text to a number of columns, and marks the cut.
func fitWidth(text string, columns int) string {
	if textWidth(text) <= columns {
		return text
	}
	for i, r := range text {
		columns -= textWidth(string(r))
		if columns < 1 {
			return text[:i] + "…"
		}
	}
	return text
}

// showTable aligns cells to the left, and cuts the lines to a number of columns. It modifies rows. Unlike newTable,
// it knows that Chinese characters are wide.
func showTable(out io.Writer, columns int, rows [][]string) {
	widths := map[int]int{}
	for _, row := range rows {
		for i, cell := range row {
			row[i] = display.Escape(strings.Join(strings.Fields(cell), " "))
			widths[i] = max(widths[i], textWidth(row[i]))
		}
	}
	for _, row := range rows {
		for i, cell := range row {
			row[i] += strings.Repeat(" ", widths[i]-textWidth(cell))
		}
		display.Fprintln(out, display.Raw(fitWidth(strings.TrimRight(strings.Join(row, "  "), " "), columns)))
	}
}
