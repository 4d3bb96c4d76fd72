package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/display"
)

// tuneTable prints a line for each trial as soon as it is over.
type tuneTable struct {
	out    io.Writer
	tuning *tuning
	widths []int // of the settings; nil before the first line
}

// head prints the names of the columns.
func (t *tuneTable) head() {
	for i, key := range t.tuning.keys {
		width := max(len("0.000123"), utf8.RuneCountInString(key))
		for _, v := range t.tuning.spaces[i].Values {
			width = max(width, min(widest, utf8.RuneCountInString(v)))
		}
		t.widths = append(t.widths, width)
	}
	t.line("trial", t.tuning.options.metric+"  ", "seconds", t.tuning.keys)
}

func (t *tuneTable) line(trial, value, seconds string, settings []string) {
	text := fmt.Sprintf("%5s  %*s  %7s", trial, max(10, len(t.tuning.options.metric)+2), value, seconds)
	for i, s := range settings {
		if len(settings) == len(t.widths) {
			s = fmt.Sprintf("%-*s", t.widths[i], s)
		}
		text += "  " + s
	}
	display.Fprintln(t.out, strings.TrimRight(text, " "))
}

// row prints a trial. A + marks one that is better than all before it.
func (t *tuneTable) row(n int, trial *settled, best bool) {
	if t.widths == nil {
		t.head()
	}
	value, settings := "failed  ", slices.Clone(trial.values)
	if trial.Value != nil {
		value = fmt.Sprintf("%.5g  ", *trial.Value)
		if best {
			value = fmt.Sprintf("%.5g +", *trial.Value)
		}
	}
	for i, s := range settings {
		if s == "" { // it does nothing beside the others
			settings[i] = "-"
		}
	}
	if settings == nil {
		settings = []string{"the job as it is"}
	}
	t.line(fmt.Sprint(n), value, fmt.Sprintf("%.1f", trial.Seconds), settings)
	if trial.Error != "" {
		display.Fprintln(t.out, "       "+trial.Error)
	}
}

// end says what was found, and what to type next.
func (t *tuneTable) end() error {
	o := t.tuning.options
	parts := fmt.Sprintf("%.3g%% of the rows", 100*t.tuning.share)
	if t.tuning.folds > 1 {
		parts = fmt.Sprintf("%d folds", t.tuning.folds)
	}
	_, err := display.Fprintf(t.out, "\n%s is measured on %s that the model has not learned from.\nThe best job is in %s\n\nnext: parley train %s\n", o.metric, parts, o.out, quoted(o.out))
	return err
}
