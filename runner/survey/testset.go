package survey

import (
	"context"
	"fmt"
	"slices"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/internal/diagnostics/related"
	"parley/internal/job"
	"parley/internal/param"
)

// testLimit bounds what is read of test data. A few rows show whether its dates are later, or its groups new.
var testLimit = excerpt.Limit{Rows: 100_000, Cells: 2_000_000, Bytes: 64 << 20}

// CompareTest looks at the test data of a table before a job is drafted. The error is Invalid if it lacks the label.
// With values, the draft learns from its features whether the model is for later rows or new groups. The labels of the
// test data decide nothing.
func (s *Survey) CompareTest(ctx context.Context, test datashard.Source, options datashard.Options, values bool) error {
	if s.Sparse != nil || s.Format == job.Documents || !s.hasGivenLabel() {
		return nil
	}
	label := s.Label.Column
	// If the test data cannot be opened here, the nodes of a cluster may still see it, and otherwise the job says so.
	d, err := open(test, func(s datashard.Source) (*datashard.Scanner, error) {
		// Opening decodes the first split, so the other columns are only read if the label is not found alone.
		s.LocalHash = true
		only := s
		only.Select = []string{label}
		if d, err := datashard.Open(ctx, only, options); err == nil {
			return d, nil
		}
		return datashard.Open(ctx, s, options)
	})
	if err == nil {
		defer d.Close() // it was only read
		if names := d.Schema().Columns(); !d.Schema().Sparse() && !slices.Contains(names, label) {
			return param.Errorf(param.Invalid, "%s: the test data has no column %s, which is the label. If its rows "+
				"have no labels, train without it, and then run: parley predict OUTPUT %[1]s",
				job.Shown(test.Path), quoted(label))
		}
	}
	if !values {
		return nil
	}
	s.test, err = (Profiler{Limit: testLimit}).Profile(ctx, test, options)
	if err != nil && slices.ContainsFunc(s.Columns, func(c Column) bool { return c.datesRows() }) {
		return fmt.Errorf("data.test: %w; its dates decide how the model is validated, unless you set data.split", err)
	}
	return nil
}

// predictsLater reports whether the model is for rows that are later than the training rows, by a column that dates
// them. That is assumed unless there is test data. It holds if most test rows are later than nine tenths of the
// training rows, which allows for series that end on different days.
func (d *jobDraft) predictsLater(c *Column) bool {
	if d.survey.test == nil {
		return true
	}
	test := d.survey.test.column(c.Name)
	if test == nil { // the job reports that, unless it has no other use for the column
		return d.idleKeys[c.Name] == ""
	}
	// A few test rows may not show the order of day and month, so they are read like the training rows if possible.
	times := newSample(test.sample.cells, c.reading)
	if 2*len(times.present()) < len(times.cells) {
		times = test.sample
	}
	return times.numbers == nil || times.quantile(0.5) > c.sample.quantile(0.9)
}

// testRepeats reports whether the test rows have values of some columns that training rows have too, at least half as
// often as other training rows do. sure is false if there is no test data, or if the samples may have missed that.
func (s *Survey) testRepeats(columns ...*Column) (repeats, sure bool) {
	if s.test == nil || slices.ContainsFunc(columns, func(c *Column) bool { return s.test.column(c.Name) == nil }) {
		return false, false
	}
	all := related.GroupBy(append(s.rowKeys(columns...), s.test.rowKeys(columns...)...))
	// The runs of an excerpt have whole groups, and lack most others.
	return all.Recur(len(s.sampled)), !s.IsSample()
}

// quantile returns a quantile of the sampled numbers, or 0 if there are none.
func (s *sampledColumn) quantile(share float64) float64 {
	numbers := pick(s.numbers, s.present())
	if len(numbers) == 0 {
		return 0
	}
	slices.Sort(numbers)
	return numbers[int(share*float64(len(numbers)))]
}
