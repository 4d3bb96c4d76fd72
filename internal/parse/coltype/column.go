package coltype

import (
	"fmt"

	"parley/internal/parse/cell"
)

// Column is all that the type of a column depends on. Jobs, drafts and parley data profile call its method Infer, so the
// same cells get the same type from each of them, and in every format.
type Column struct {
	*Profile
	Name     string
	Position int          // among the columns of its table, of which the label does not count
	Kind     cell.Reading // the type in the schema of a typed file, or Undecided
	// Texts describes the cells that are neither empty nor plain numbers. It is zero if they were not counted, as under
	// hashing.
	Texts CategoryStats
	// Scale is the number of rows that each profiled one stands for, if only an excerpt was read. Distinct then estimates
	// how many different values there are for each Scale rows. Otherwise both are 0.
	Scale    float64
	Distinct int64

	IsLabel bool
	// IsQuantity says that its numbers are neither ids nor dates, whatever they look like, as in a vector.
	IsQuantity bool
	// IsTerm says that its name may be a word that it counts, even one such as "user".
	IsTerm bool
}

// Type is what Infer finds.
type Type struct {
	Reading cell.Reading
	Marked  bool // its markers, such as #DIV/0!, count as missing values
	Content Content
}

// Content says what a column holds, if that keeps it from being an ordinary feature.
type Content uint8

// The contents of columns.
const (
	Ordinary      Content = iota
	Documents             // long texts
	IDs                   // categories of which nearly each has a single row
	RowNumbers            // integers that count the rows
	OldRowNumbers         // those of an earlier table, whose rows were sampled or copied
)

// Infer returns the type of the column.
func (c *Column) Infer() Type {
	kind, names := c.kind(), c.names()
	r := c.Decide(kind, names)
	if r == cell.AsCategory && kind != cell.OfLevels {
		if measure := c.LikelyMeasure(names); measure != cell.Undecided {
			_, unit := measure.CutUnit()
			return Type{Reading: measure, Marked: c.strayMeasures(unit) > 0}
		}
	}
	var t Type
	// A label has no label to tell codes from quantities, and a classifier would not have so many classes.
	t.Reading, t.Marked = c.WithMarkers(r, kind, names, c.IsLabel || c.IsQuantity)
	if c.IsQuantity {
		return t
	}
	if times := c.integerTimes(); times != cell.Undecided && kind != cell.AsTime {
		return Type{Reading: times}
	}
	values := c.Values() + c.SpelledMissing()
	switch isCategory := t.Reading == cell.AsCategory; {
	case t.Reading == cell.AsNumber && names.RowNumbers && c.Numbers >= MinValues:
		t.Content = RowNumbers
	case t.Reading == cell.AsNumber && c.hasOldRowNumbers():
		t.Content = OldRowNumbers
	case isCategory && kind != cell.OfLevels && IsText(names, values):
		t.Content = Documents
	case isCategory && values >= MinValues && names.Distinct >= values && (c.Others > 0 || names.IDName),
		isCategory && values >= 5*MinValues && HardlyRecur(names.Distinct, values):
		t.Content = IDs
	}
	return t
}

// HardlyRecur reports whether so many of a column's values are distinct that they are of no use as categories.
func HardlyRecur(distinct, values int64) bool { return 10*distinct > 9*values }

// kind returns what counts of the file's type. Strings and numbers say no more than the same cells in csv.
func (c *Column) kind() cell.Reading {
	if c.Kind == cell.AsCategory || c.Kind == cell.AsNumber && IsIDName(c.Name) && !c.IsQuantity {
		return cell.Undecided
	}
	return c.Kind
}

// names describes all values as categories, and adds what the name says.
func (c *Column) names() CategoryStats {
	n := c.Texts
	if c.Distinct > 0 {
		n.Distinct = c.Distinct
	} else if n.Distinct > 0 || c.Others == 0 {
		n.Distinct += c.integers.distinct.Estimate()
	}
	n.RowNumbers = !c.IsQuantity && c.countsRows()
	return c.WithName(n)
}

// WithName adds what the name of the column says to a description of its values.
func (c *Column) WithName(n CategoryStats) CategoryStats {
	if !c.IsQuantity {
		n.IDName = !c.IsTerm && IsIDName(c.Name) || !c.IsLabel && c.hasLongIDs(c.Name)
		n.CodeName = !c.IsTerm && IsCodeName(c.Name)
	}
	n.RatioName = c.Clocks > 0 && IsRatioName(c.Name)
	n.DurationName = c.Durations > 0 && IsDurationName(c.Name)
	return n
}

// Explain returns the decision about a column of the type t, or nil if that is obvious.
func (c *Column) Explain(t Type) *Decision {
	names := c.names()
	names.RowNumbers = false // WhyUnused is about them
	return c.Decision(c.Name, c.kind(), t.Reading, names)
}

// WhyUnused says why a column of the type t is no feature unless the job asks for it, or returns "".
func (c *Column) WhyUnused(t Type) string {
	// Whether an id is missing may predict the label.
	isComplete := c.Missing <= max(1, c.Values()/1000)
	switch {
	case t.Content == RowNumbers:
		return "it numbers the rows, so it does not generalize to other rows"
	case t.Content == OldRowNumbers:
		return "it looks like the row numbers of an earlier table, which may have been sorted by the label"
	case t.Content == IDs && isComplete:
		return "nearly every value is unique, like an id, so it does not generalize to other rows"
	case c.Scale <= 1 && !c.IsQuantity && c.isConstant(t.Reading):
		return WhyConstant
	}
	return ""
}

// WhyConstant is the result of WhyUnused for a column with a single value.
const WhyConstant = "it has the same value in all rows"

// isConstant reports whether all rows have the same number or category.
func (c *Column) isConstant(r cell.Reading) bool {
	switch {
	case c.Missing > 0:
		return false
	case c.Numbers == 0, c.LongIntegers > 0:
		return r == cell.AsCategory && c.names().Distinct == 1
	}
	least, most := c.Bounds()
	return least == most && c.NonNumeric() == 0 && (c.Padded == 0 || c.Padded == c.Numbers) && !r.IsTime()
}

// AsQuantity returns the type under which a column of ids, codes or row numbers would be a quantity. Its Reading is
// cell.Undecided if it cannot be one. Only the label can show which of the two types is right.
func (c *Column) AsQuantity(t Type) Type {
	suspect := t.Reading == cell.AsCategory && t.Content != Documents || t.Content == RowNumbers ||
		t.Content == OldRowNumbers
	switch {
	case !suspect || c.Kind == cell.OfLevels:
		return Type{}
	case t.Reading == cell.AsNumber, c.Others == 0 && c.names().Distinct >= MinValues:
		return Type{Reading: cell.AsNumber}
	case c.Others == 0:
		return Type{}
	}
	r, _ := c.BesideMarkers(c.kind(), c.names())
	return Type{Reading: r, Marked: true}
}

// NamesRows reports whether a column of the type t is a row counter by its values and its name, or by a name that leaves
// no doubt.
func (c *Column) NamesRows(t Type) bool {
	named := IsIDName(c.Name) || mayBeRowName(c.Name) || IsSerialName(c.Name)
	return t.Content == RowNumbers && named || isRowName(c.Name) || c.Name == ""
}

// MayCountPeriods reports whether a column of the type t may number the months of a single series, or the like.
func (c *Column) MayCountPeriods(t Type) bool {
	return t.Content == RowNumbers && !IsIDName(c.Name) && !isRowName(c.Name)
}

// UseAdvice tells how to make a feature of a column that is not used by default.
func UseAdvice(column string, r cell.Reading) string {
	if r.IsTime() { // its notation is inferred
		r = cell.AsTime
	}
	return fmt.Sprintf("to use it, set data.read={%s: %s}", column, r)
}
