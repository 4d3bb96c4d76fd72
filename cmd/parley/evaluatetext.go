package main

import (
	"bufio"
	"io"
	"text/tabwriter"

	"parley/internal/display"
	"parley/predict/evaluate"
)

// shownRows is the most rows of a table that the terminal gets.
const shownRows = 64

// printEvaluation writes the tables of a result.
func printEvaluation(out io.Writer, r *evaluate.Result) error {
	w := bufio.NewWriter(out)
	for i, t := range r.Tables() {
		if i > 0 {
			display.Fprintln(w)
		}
		display.Fprintln(w, t.Title)
		columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		printCells(columns, t.Header)
		for _, row := range t.Rows[:min(len(t.Rows), shownRows)] {
			printCells(columns, row)
		}
		columns.Flush() // w keeps the error
		if more := len(t.Rows) - shownRows; more > 0 {
			display.Fprintf(w, "  and %d more: see --json\n", more)
		}
	}
	return w.Flush()
}

func printCells(w io.Writer, cells []string) {
	for _, cell := range cells {
		display.Fprintf(w, "\t%s", cell)
	}
	if len(cells) > 0 {
		display.Fprintln(w)
	}
}
