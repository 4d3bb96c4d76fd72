package feature

import (
	"fmt"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// With Spec.Tolerant, a feature takes a cell that is not the number or the datetime of its column for a missing value.
// Without it, only the columns of Spec.Marked do (see fitting/markers.go).
// A Transform does so by itself only in the columns whose training rows had such cells, of which the job has warned. So
// a server or an export, which cannot warn, still rejects them elsewhere. A caller that reports them uses Tolerate.

// CellPosition is the position of a cell in a batch.
type CellPosition struct{ Column, Row int }

// tolerates reports whether an unreadable cell is a missing value, and records it if so.
func (in *Parser) tolerates(column, row int) bool {
	if !in.Tolerant && !slices.Contains(in.Binding.Unreadable, in.Binding.Names[column]) {
		return false
	}
	if in.Unreadable == nil {
		in.Unreadable = map[CellPosition]bool{}
	}
	in.Unreadable[CellPosition{column, row}] = true
	return true
}

// Tolerate says whether the features of all columns take unreadable cells for missing values.
func (a *Applier) Tolerate(all bool) { a.in.Tolerant = all }

// UnreadableCells counts, by column, the unreadable cells that were taken for missing values.
type UnreadableCells map[string]int64

// CountUnreadable adds the unreadable cells of the last batch to dst.
func (a *Applier) CountUnreadable(dst UnreadableCells) {
	for c := range a.in.Unreadable {
		dst[a.binding.Names[c.Column]]++
	}
}

// Warnings returns the warning about the cells, if there are any.
func (u UnreadableCells) Warnings() []param.Warning {
	if len(u) == 0 {
		return nil
	}
	counts := buffer.Map(sortedKeys(u), func(name string) string { return fmt.Sprint(u[name], " of ", name) })
	return []param.Warning{param.Warningf("unreadable_cells", "cells that are not the number or the time of their "+
		"column count as missing values: %s: correct them, or train with their spellings in data.missing", ListOf(counts))}
}

// Check returns an Invalid error if over a tenth of some new rows are unreadable in a column other than the expected
// ones. Such a column is more likely written in another way than dirty, so its other cells may be misread too.
func (u UnreadableCells) Check(rows int64, expected []string) error {
	for _, name := range sortedKeys(u) {
		if u[name] > max(1, rows/10) && !slices.Contains(expected, name) {
			return param.Errorf(param.Invalid, "column %s is not a number or a time as in the training data, in at least "+
				"%d of %d rows: write it as there, or leave these cells empty", name, u[name], rows)
		}
	}
	return nil
}
