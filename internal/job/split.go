package job

import (
	"cmp"
	"reflect"
	"strings"
)

// Split says how rows are divided into training and validation rows. Exactly one of its fields is set.
type Split struct {
	Time  string `json:"time,omitempty" jsonschema:"minLength=1" jsonschema_description:"Datetime or numeric column: the latest rows are held out."`
	Group string `json:"group,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column whose rows with the same value stay on one side."`
	// Copies differs from Group in that its columns remain features.
	Copies ColumnNames `json:"copies,omitempty" jsonschema:"minItems=1,minLength=1" jsonschema_description:"Columns in which copies of a row are equal: such rows stay on one side."`
}

// randomSplit is the value of data.split that asks for random rows: see ResolvedData.NoSplit.
const randomSplit = "random"

var splitType = reflect.TypeFor[*Split]()

// Columns returns the columns by which rows are split. s may be nil.
func (s *Split) Columns() []string {
	switch {
	case s == nil:
		return nil
	case len(s.Copies) > 0:
		return s.Copies
	}
	return []string{cmp.Or(s.Time, s.Group)}
}

// Column names these columns for a message.
func (s *Split) Column() string { return strings.Join(s.Columns(), ", ") }

// By returns the key of data.split that is set.
func (s *Split) By() string {
	switch {
	case s.Time != "":
		return "time"
	case len(s.Copies) > 0:
		return "copies"
	}
	return "group"
}

// Key returns the path of the job key that names the column.
func (s *Split) Key() string { return "data.split." + s.By() }

// ByTime reports whether the latest rows are held out. s may be nil.
func (s *Split) ByTime() bool { return s != nil && s.Time != "" }

func (c *checker) split(d *Data) {
	s := d.Split
	switch {
	case s == nil || c.isBad("data.split.time") || c.isBad("data.split.group") || c.isBad("data.split.copies"):
	case min(len(s.Time), 1)+min(len(s.Group), 1)+min(len(s.Copies), 1) != 1:
		c.fault("data.split", "must have either time or group or copies, such as {time: day} or {group: customer}")
	case s.ByTime() && d.Holdout > 0 && d.Fold > 0 && float64(d.Fold+1)*d.Holdout > 1-1e-9:
		c.fault("data.fold", "fold %d of data.holdout %g has the earliest rows, so there are no earlier ones to train on; lower one of them", d.Fold, d.Holdout)
	}
}
