package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"text/tabwriter"
	"time"

	"parley/internal/param"
	"parley/internal/report/display"
)

// printJSON writes a value as indented JSON.
func printJSON(out io.Writer, value any) error {
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(value); err != nil {
		return err
	}
	_, err := display.Fprintf(out, "%s", display.JSON(text.Bytes()))
	return err
}

// orEmpty returns a copy of a list that is never nil, so that its JSON is an array instead of null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }

// newNumberTable aligns tab-separated cells to the right. It needs a Flush.
func newNumberTable(out io.Writer, padding int) *tabwriter.Writer {
	return tabwriter.NewWriter(out, 0, 0, padding, ' ', tabwriter.AlignRight)
}

// printMessage writes a message after its prefix to standard error.
func printMessage(prefix, text string) {
	if columns := widthOf(os.Stderr); columns > 0 {
		display.Fprintf(os.Stderr, "\r\x1b[K%s\n", prose(prefix, text, columns)) // over a progress bar
		return
	}
	display.Fprintf(os.Stderr, "%s%s\n", prefix, text)
}

// printNote writes a notice about the command itself or its cluster. What concerns a job, a model or data is a warning.
func printNote(text string) { printMessage("parley: ", text) }

func notef(format string, args ...any) { printNote(fmt.Sprintf(format, args...)) }

// printWarnings writes warnings with their codes, in the form that the Python package parses.
func printWarnings(all ...param.Warning) {
	for _, w := range all {
		printMessage("parley: warning ("+w.Code+"): ", w.Message)
	}
}

// warnf writes a warning. Its code needs a row in docs/reference/warnings.md.
func warnf(code, format string, args ...any) { printWarnings(param.Warningf(code, format, args...)) }

// warner returns the callback for a package whose warnings all have one code.
func warner(code string) func(string) {
	return func(text string) { warnf(code, "%s", text) }
}

// dateOf formats a time, or returns none for the zero time.
func dateOf(t time.Time, none string) string {
	if t.IsZero() {
		return none
	}
	return t.Local().Format("2006-01-02 15:04")
}

// formatCount formats a count with about three digits and an SI suffix.
func formatCount(n float64) string {
	switch {
	case n >= 1e9:
		return fmt.Sprintf("%.2fG", n/1e9)
	case n >= 1e6:
		return fmt.Sprintf("%.2fM", n/1e6)
	case n >= 1e3:
		return fmt.Sprintf("%.1fk", n/1e3)
	}
	return fmt.Sprintf("%.0f", n)
}

// digits formats a number that may be undefined.
func digits(x *float64, n int) string {
	if x == nil {
		return "-"
	}
	return strconv.FormatFloat(*x, 'g', n, 64)
}
