package survey

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/internal/diagnostics/related"
	"parley/internal/feature/profile"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/coltype"
)

// testLimit bounds what is read of test data. A few rows show whether its dates are later, or its groups new.
var testLimit = excerpt.Limit{Rows: 100_000, Cells: 2_000_000, Bytes: 64 << 20}

// comparesTest reports whether a draft looks at the test data, as it does for a table with a given label.
func (s *Survey) comparesTest() bool {
	return s.Sparse == nil && s.Format != job.Documents && s.hasGivenLabel()
}

// CheckTestLabel returns an Invalid error if the test data of a table lacks the label.
func (s *Survey) CheckTestLabel(ctx context.Context, test datashard.Source, options datashard.Options) error {
	if !s.comparesTest() {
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
				test.Path, quoted(label))
		}
	}
	return nil
}

// ProfileTest surveys as much of some test data as CompareTest needs.
func ProfileTest(ctx context.Context, test datashard.Source, options datashard.Options) (*Survey, error) {
	return Profiler{Limit: testLimit}.Profile(ctx, test, options)
}

// CompareTest lets drafts learn from the features of the test data whether the model is for later rows or new groups.
// The labels of the test data decide nothing. profile returns the result of ProfileTest. It is called at most once, and
// only if the training rows have dates, groups or copies, which a later draft may be the first to find.
func (s *Survey) CompareTest(profile func() (*Survey, error)) error {
	if !s.comparesTest() {
		return nil
	}
	s.profileTest = sync.OnceValues(profile)
	if !slices.ContainsFunc(s.Columns, func(c Column) bool { return c.datesRows() }) {
		return nil
	}
	if _, err := s.profileTest(); err != nil {
		return fmt.Errorf("data.test: %w; its dates decide how the model is validated, unless you set data.split", err)
	}
	return nil
}

// test returns the survey of the test data, or nil if its values may not choose the split or cannot be read here.
func (s *Survey) test() *Survey {
	if s.profileTest == nil {
		return nil
	}
	test, _ := s.profileTest() // the nodes of a cluster may still see the data, and otherwise the job reports the error
	return test
}

// predictsLater reports whether the model is for rows that are later than the training rows, by a column that dates
// them. That is assumed unless there is test data.
func (d *jobDraft) predictsLater(c *Column) bool {
	if d.survey.test() == nil {
		return true
	}
	test := d.survey.test().column(c.Name)
	if test == nil { // the job reports that, unless it has no other use for the column
		return d.unused[c.Name] == ""
	}
	// A few test rows may not show the order of day and month, so they are read like the training rows if possible.
	times := profile.ReadCells(test.sample.Texts, c.reading)
	if 2*len(times.Present()) < len(times.Texts) {
		times = test.sample
	}
	return times.Numbers == nil || coltype.AreLater(quantilesOf(times), quantilesOf(c.sample))
}

// testRepeats reports whether the test rows have values of some columns that training rows have too, at least half as
// often as other training rows do. sure is false if there is no test data, or if the samples may have missed that.
func (s *Survey) testRepeats(columns ...*Column) (repeats, sure bool) {
	test := s.test()
	if test == nil || slices.ContainsFunc(columns, func(c *Column) bool { return test.column(c.Name) == nil }) {
		return false, false
	}
	all := related.GroupBy(append(s.rowKeys(columns...), test.rowKeys(columns...)...))
	// The runs of an excerpt have whole groups, and lack most others.
	return all.Recur(len(s.sampled)), !s.IsSample()
}

// quantilesOf returns the quantile function of the sampled numbers, which is 0 if there are none.
func quantilesOf(s profile.Cells) func(share float64) float64 {
	numbers := slices.Sorted(slices.Values(pick(s.Numbers, s.Present())))
	return func(share float64) float64 {
		if len(numbers) == 0 {
			return 0
		}
		return numbers[int(share*float64(len(numbers)))]
	}
}
