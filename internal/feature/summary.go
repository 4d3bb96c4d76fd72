package feature

import (
	"fmt"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

// Summary is what a Fit reports about the data.
type Summary struct {
	Rows          int64         // including bad rows
	Bad           []BadRowCount // by code
	Labels        []Label       // by value; empty if there are too many (param.TooManyLabels)
	MoreLabels    bool
	Least         *Label          // the smallest numeric label, or nil
	Nonzeros      int64           // of sparse rows
	LargestColumn int64           // of sparse rows, or -1
	Largest       *LargestValue   // of sparse rows, or nil
	Columns       []ColumnSummary // those that were read, in the data's order
	Faults        []QualityFault  // the failed checks of data.quality
}

// BadRowCount is the number of bad rows with one code.
type BadRowCount struct {
	Code string `json:"code"`
	Rows int64  `json:"rows"`
}

// Label is one distinct label.
type Label struct {
	Value float32
	Name  string // of a class; empty where labels are numbers
	Rows  int64
	// The first occurrence. Rows and files count from 0, and lines from 1; line 0 is unknown.
	FirstRow int64
	File     int
	Line     int64
}

// ColumnSummary holds the statistics of a column.
type ColumnSummary struct {
	Name    string
	Missing int64
}

// QualityFault is a failed check of data.quality.
type QualityFault struct {
	Key  string `json:"key"` // such as data.quality.unique
	Text string `json:"text"`
}

// Summary reports what is known so far.
func (f *Fit) Summary() Summary {
	s := Summary{Rows: f.rows, Nonzeros: f.nonzeros, LargestColumn: f.largestColumn}
	s.Bad = buffer.Map(sortedKeys(f.bad), func(code string) BadRowCount { return BadRowCount{code, f.bad[code]} })
	s.Labels, s.MoreLabels = f.labelClasses().merge(&f.labels).list()
	s.Least, s.Largest = f.labels.smallest(), f.largestValue.largest()
	for i := range f.columns {
		s.Columns = append(s.Columns, ColumnSummary{f.plan.names[i], f.missing(i)})
	}
	s.Faults = f.faults()
	return s
}

// SpelledLabels returns Summary.Labels with an entry for each spelling of a class.
func (f *Fit) SpelledLabels() []Label {
	labels, _ := f.labels.list()
	return labels
}

// missing counts the missing values of a column. In numeric and datetime columns that includes NA and the like.
func (f *Fit) missing(i int) int64 {
	if f.profileModes[i] == notProfiled {
		return f.columns[i].missing
	}
	if r := f.reading(f.plan.names[i]); r == cell.AsCategory || r == cell.Undecided && i == f.binding.label {
		return f.columns[i].missing
	}
	return f.columns[i].missing + f.profiles[i].SpelledMissing()
}

// counts reports whether a column of integers has the range and the mean of row numbers that begin at 0 or 1.
func (c *columnStats) counts() bool {
	n := float64(c.numbers)
	if c.least != 0 && c.least != 1 || c.most-c.least != n-1 {
		return false
	}
	return c.total.Over(c.numbers) == (c.least+c.most)/2
}

func (f *Fit) faults() []QualityFault {
	var faults []QualityFault
	if good := f.good(); good < f.plan.minRows {
		faults = append(faults, QualityFault{"data.quality.min_rows", fmt.Sprintf("%d rows are usable, but at least %d are required", good, f.plan.minRows)})
	}
	for _, limit := range f.plan.limits {
		missing := f.missing(f.plan.index.Of(limit.Column))
		if share := float64(missing) / float64(max(1, f.rows)); share > limit.Most {
			faults = append(faults, QualityFault{"data.quality.max_missing." + limit.Column,
				fmt.Sprintf("%d of %d rows (%.4g%%) have no %s, but at most %.4g%% are allowed", missing, f.rows, 100*share, limit.Column, 100*limit.Most)})
		}
	}
	if f.plan.unique == "" {
		return faults
	}
	rows, example, times := f.unique.repeats()
	switch {
	case f.unique.overflow:
		faults = append(faults, QualityFault{"data.quality.unique",
			fmt.Sprintf("more than %d rows: too many to check that %s is unique", maxUnique, f.plan.unique)})
	case rows > 0:
		repeat := "1 row repeats"
		if rows > 1 {
			repeat = fmt.Sprintf("%d rows repeat", rows)
		}
		faults = append(faults, QualityFault{"data.quality.unique",
			fmt.Sprintf("%s the %s of another row: %s occurs %d times", repeat, f.plan.unique, textOf(example), times)})
	}
	return faults
}
