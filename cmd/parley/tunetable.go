package main

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/report/display"
	"parley/runner/tune"
)

// tuneTable prints a line for each trial as soon as it completes.
type tuneTable struct {
	out     io.Writer
	tuner   *tune.Tuner
	columns int   // of the terminal, or 0
	widths  []int // of the settings; nil before the first line
}

// head prints the names of the columns.
func (t *tuneTable) head() {
	var keys []string
	for _, d := range t.tuner.Dimensions() {
		if t.columns > 0 && len(t.tuner.Dimensions()) > 2 { // the default keys of gbdt would not fit
			d.Key = strings.TrimPrefix(d.Key, "model.")
		}
		keys = append(keys, d.Key)
		width := max(len("0.000123"), utf8.RuneCountInString(d.Key))
		for _, v := range d.Values {
			width = max(width, min(maxCellWidth, utf8.RuneCountInString(v)))
		}
		t.widths = append(t.widths, width)
	}
	t.line("trial", t.tuner.Metric()+"  ", "seconds", keys)
}

func (t *tuneTable) line(trial, value, seconds string, settings []string) {
	if t.columns > 0 {
		value = withoutExponents(value)
	}
	text := fmt.Sprintf("%5s  %*s  %7s", trial, max(10, len(t.tuner.Metric())+2), value, seconds)
	for i, s := range settings {
		if len(settings) == len(t.widths) {
			s = fmt.Sprintf("%-*s", t.widths[i], s)
		}
		text += "  " + s
	}
	t.print(strings.TrimRight(text, " "))
}

// trialIndent is that of errors, and of the rest of a line that is wider than the terminal.
const trialIndent = "       "

func (t *tuneTable) print(line string) {
	display.Fprintln(t.out, display.Raw(wrap(display.Escape(line), trialIndent, cmp.Or(t.columns, math.MaxInt))))
}

// row prints a trial. A + marks one that is better than all before it.
func (t *tuneTable) row(tuner *tune.Tuner, trial *tune.Trial) {
	if t.widths == nil {
		t.tuner = tuner
		t.head()
	}
	value, settings := "failed  ", slices.Clone(trial.Values)
	if trial.Value != nil {
		value = fmt.Sprintf("%.5g  ", *trial.Value)
		if trial == t.tuner.Best() {
			value = fmt.Sprintf("%.5g +", *trial.Value)
		}
	}
	for i, s := range settings {
		settings[i] = cmp.Or(s, "-") // empty if the key has no effect given the other settings
	}
	if settings == nil {
		settings = []string{"the job as it is"}
	}
	t.line(fmt.Sprint(len(t.tuner.Trials())-1), value, fmt.Sprintf("%.1f", trial.Seconds), settings)
	if trial.Error != "" {
		t.print(trialIndent + trial.Error)
	}
}

// end prints how the trials were validated, and the next command.
func (t *tuneTable) end(bestJob, next string) error {
	folds, fraction := t.tuner.Validation()
	method := fmt.Sprintf("on a validation set of %.3g%% of the rows", 100*fraction)
	if folds > 1 {
		method = fmt.Sprintf("by %d-fold cross-validation", folds)
	}
	if split := t.tuner.Job().Data.Split; split != nil {
		method += ", with rows split by " + split.Column()
	}
	display.Fprintln(t.out)
	t.print(t.tuner.Metric() + " is measured " + method + ".")
	if trials := t.tuner.Trials(); len(trials) > 1 && t.tuner.Best() == trials[0] {
		t.print("No trial beat trial 0, the job as it is. Keep it, or search with more --trials or other ranges.")
	}
	_, err := display.Fprintf(t.out, "The best job is in %s\n\nnext: %s\n", bestJob, next)
	return err
}
