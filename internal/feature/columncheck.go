package feature

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/internal/rows/table"
)

// ColumnChecker looks up columns among those of the data, and collects faults, so that one error can name all of them.
// Transform.Bind checks a dataset with it, and package fitting checks a job.
type ColumnChecker struct {
	Columns []string    // the names of the data's columns, in its order
	Index   table.Index // of columns

	twice      map[string]bool // the names that several columns have
	lacking    int             // how often a column was not found
	faults     []string        // each begins with its key path
	misspelled []string        // the names that were not found, but resemble those of columns; each has one fault
}

// NewColumnChecker returns a checker without faults for the columns of some data.
func NewColumnChecker(columns []string) ColumnChecker {
	c := ColumnChecker{Columns: columns, Index: table.NewIndex(columns), twice: map[string]bool{}}
	for i, name := range columns {
		if c.Index.Of(name) != i {
			c.twice[name] = true
		}
	}
	return c
}

// Failed reports whether a fault has been recorded.
func (c *ColumnChecker) Failed() bool { return len(c.faults) > 0 }

// mostLacking limits the unknown columns that are reported one by one: each suggestion scans all columns.
const mostLacking = 20

// Fault records a fault of the key at a path, such as data.label.
func (c *ColumnChecker) Fault(path, format string, args ...any) {
	c.faults = append(c.faults, path+": "+fmt.Sprintf(format, args...))
}

// Has reports whether the data has exactly one column of this name, and records a fault otherwise.
func (c *ColumnChecker) Has(path, name string) bool {
	switch {
	case !c.Index.Has(name):
		c.lacking++
		if c.lacking <= mostLacking {
			c.Fault(path, "no column %q; %s", name, Suggest(name, c.Columns))
			if len(name) > 1 && closestColumn(name, c.Columns) != "" { // any two letters resemble each other
				c.misspelled = append(c.misspelled, name)
			}
		}
	case c.twice[name]:
		c.Fault(path, "the data has more than one column %q: rename the others", name)
	default:
		return true
	}
	return false
}

// needs records a fault if the data lacks an input column of a feature.
func (c *ColumnChecker) needs(feature, column string) {
	if column != "" {
		c.Has("feature "+feature, column)
	}
}

// needsExposure records a fault if the data lacks the column of data.exposure, which is empty if there is none.
func (c *ColumnChecker) needsExposure(column string) {
	if column != "" && !c.Index.Has(column) {
		c.Fault("data.exposure", "no column %q, to which the predictions are proportional: add it (%s); %s",
			column, RatesHint, Suggest(column, c.Columns))
	}
}

// checkInputs records a fault for each input of a fitted model that the data lacks. checkVectors covers the vectors.
func (c *ColumnChecker) checkInputs(r *Config) {
	for _, in := range r.Inputs {
		if !in.skipped && !in.IsVector() {
			c.Has("the model's argument "+in.Name, in.Name)
		}
	}
}

// checkVectors returns an error if the data lacks one of a model's whole vectors, or has it with another length.
// It may lack the elements that are no features.
func (c *ColumnChecker) checkVectors(r *Config) error {
	for _, name := range sortedKeys(r.Vectors) {
		switch v, length := r.Vectors[name], len(c.Index.Elements(name)); {
		case !v.Whole, length <= v.Length && !slices.Contains(r.Needs(), table.Element(name, length)):
		case length > 0:
			c.Fault("feature "+name, "%s", table.WhyBadLength(name, length, v.Length))
		default:
			c.Fault("feature "+name, "no vector %q of %d numbers; the columns are %s", name, v.Length, ListOf(c.Columns))
		}
	}
	return c.Err()
}

// Find returns the positions and the names of some columns, in the data's order.
func (c *ColumnChecker) Find(names []string) (positions []int, found []string) {
	wanted := table.NewIndex(names)
	for i, name := range c.Columns {
		if name != "" && wanted.Has(name) && c.Index.Of(name) == i {
			positions, found = append(positions, i), append(found, name)
		}
	}
	return positions, found
}

// Err returns the faults, one per line, or nil.
func (c *ColumnChecker) Err() error {
	if len(c.faults) == 0 {
		return nil
	}
	faults := c.faults
	if c.lacking > mostLacking {
		faults = append(faults, fmt.Sprintf("and %d more columns are not found", c.lacking-mostLacking))
	}
	err := param.Errorf(param.Invalid, "%s", display.Join(faults))
	if len(c.misspelled) == len(faults) {
		return &MisspellingError{Names: c.misspelled, err: err}
	}
	return err
}

// MisspellingError is the error of a ColumnChecker whose faults are all names that resemble those of columns. It
// suggests these columns, so callers need not add other possible causes.
type MisspellingError struct {
	Names []string // the names that were not found
	err   error    // the faults; its kind is Invalid
}

// Error implements error.
func (e *MisspellingError) Error() string { return e.err.Error() }

// Unwrap returns the error with the kind.
func (e *MisspellingError) Unwrap() error { return e.err }

// Suggest returns the end of a message about an unknown column: the closest name, and the available ones.
func Suggest(name string, columns []string) string {
	if len(columns) == 0 {
		return "the data has no named columns"
	}
	if len(columns) == 1 && strings.Contains(columns[0], "::") {
		return `the only column is ` + columns[0] + `: the separator "::" needs the format csv, and as many cells in each line`
	}
	if len(columns) == 1 && slices.Contains(strings.Fields(columns[0]), name) {
		return "the only column is " + columns[0] + ": if spaces separate the cells, use the format spaces"
	}
	best := closestColumn(name, columns)
	if best != "" {
		best = "did you mean " + best + "? "
	}
	return best + "the columns are " + ListOf(columns)
}

// closestColumn returns the column that a name may be a misspelling of, or "".
func closestColumn(name string, columns []string) string {
	const longest = 64 // the edit distance takes quadratic time
	best, least := "", max(1, min(3, len(name)/3))+1
	for _, column := range columns {
		if max(len(name), len(column)) > longest {
			continue
		}
		if d := job.Distance(name, column); d < least {
			best, least = column, d
		}
	}
	return best
}
