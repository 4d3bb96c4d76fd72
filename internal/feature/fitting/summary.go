package fitting

import (
	"fmt"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/plan"
)

// Summary is what a Fit reports about the data.
type Summary struct {
	Rows          int64         // including bad rows
	Bad           []BadRowCount // by code
	Labels        []plan.Label  // by value; empty if there are too many (param.TooManyLabels)
	MoreLabels    bool
	Least         *plan.Label        // the smallest numeric label, or nil
	Nonzeros      int64              // of sparse rows
	LargestColumn int64              // of sparse rows, or -1
	Largest       *plan.FeatureValue // of sparse rows, or nil
	Columns       []ColumnSummary    // those that were read, in the data's order
	Faults        []QualityFault     // the failed checks of data.quality
}

// BadRowCount is the number of bad rows with one code.
type BadRowCount struct {
	Code string `json:"code"`
	Rows int64  `json:"rows"`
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
	s.Labels, s.MoreLabels = f.labelClasses().merge(&f.labels.rounded).list()
	s.Least, s.Largest = f.labels.rounded.smallest(), f.largestValue.largest()
	for i := range f.columns.stats {
		s.Columns = append(s.Columns, ColumnSummary{f.plan.names[i], f.missing(i)})
	}
	s.Faults = f.faults()
	return s
}

// missing counts the missing values of a column. In numeric and datetime columns that includes NA and the like.
func (f *Fit) missing(i int) int64 {
	if f.columns.modes[i] == notProfiled {
		return f.columns.stats[i].missing
	}
	if r := f.reading(f.plan.names[i]); r == cell.AsCategory || r == cell.Undecided && i == f.binding.LabelAt {
		return f.columns.stats[i].missing
	}
	return f.columns.stats[i].missing + f.columns.Columns[i].SpelledMissing()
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
	rows, example, times := f.columns.unique.repeats()
	switch {
	case f.columns.unique.overflow:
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
