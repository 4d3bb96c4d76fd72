package feature

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A column counts as numeric or datetime if at most one in strayShare of its values is something else.
const strayShare = 20

// A mostly numeric column is categorical if at least fewStrays non-numeric values recur, as with the diagnosis codes
// 250 and V57.
const fewStrays = 4

// CategoryStats describes the values of a column as categories.
type CategoryStats struct {
	Recurring int64 // distinct non-numeric values that occur more than once
	Distinct  int64 // 0: not known
	Words     int64 // of all cells
	Bytes     int64
	Counts    bool // the column numbers the rows, from 0 or 1
	Key       bool // see IsIDName
	Code      bool // see IsCodeName
}

// fewNames is the number of values that it takes to tell ids from categories.
const fewNames = 20

// nearly reports whether some is nearly all. Even a short column may have one exception.
func nearly(some, all int64) bool {
	strays := all - some
	return some > 0 && (strays*strayShare <= all || strays == 1 && all >= 8)
}

// Decide infers the type and notation of a column. kind is its type in the file's schema, or Undecided for text
// formats.
func (l *ColumnProfile) Decide(kind Reading, names CategoryStats) Reading {
	values := l.Values()
	switch {
	case kind.whyUnsupported() != "":
		return AsIgnored
	case values == 0:
		return AsIgnored
	case kind == AsCategory && !l.legacy:
		return l.ofStrings()
	case kind != AsTime && l.hasCodes(names):
		return AsCategory
	case kind != Undecided:
		return kind
	}
	if r := l.numberFormat(); r != Undecided {
		return r
	}
	strays := values - l.Numbers
	switch {
	case l.Padded > 0 && l.Padded*1000 >= values && l.Parts == 0:
		return AsCategory
	case strays == 0 && names.Key && l.Parts == 0 && !names.Counts && values >= fewNames:
		return AsCategory
	case strays == 0:
		return AsNumber
	case nearly(l.Times, values):
		return AsTime
	case nearly(max(l.DayFirst, l.MonthFirst)+l.Times, values):
		return l.dateOrder()
	case nearly(l.Numbers, values) && names.Recurring < fewStrays:
		return AsNumber
	}
	return AsCategory
}

// hasCodes reports whether a column is named like a code, and has mostly integers.
func (l *ColumnProfile) hasCodes(names CategoryStats) bool {
	return names.Code && !names.Counts && l.Parts == 0 && l.Numbers >= fewNames && l.Numbers > l.Others
}

// numberFormat returns the format of a column's numbers, or Undecided if they are plain digits.
func (l *ColumnProfile) numberFormat() Reading {
	values, best, comma := l.Values(), max(l.Point, l.Comma), l.Comma > l.Point
	if best == 0 || !nearly(l.Numbers+best, values) {
		return Undecided
	}
	percents, currencies := l.Signs[percent], 0
	for _, rows := range l.Signs[firstCurrency:] {
		if rows > 0 {
			currencies++
		}
	}
	switch {
	case currencies > 1 || currencies > 0 && percents > 0 || percents > 0 && !nearly(percents, l.Numbers+best):
		return AsNumber // the units are inconsistent, so the formatted cells become bad rows
	case l.Point == l.Comma && l.Either > 0 && l.Numbers == 0 && currencies > 0 && !l.legacy:
		return l.ofAmounts()
	case l.Point == l.Comma && l.Either > 0 && l.Numbers == 0 && !l.Commas:
		return AsNumber // 1,234 is ambiguous
	case comma && (l.Thirds > best || (l.Parts-l.Thirds)*strayShare > values):
		return AsNumber // most values have a decimal point
	case comma && percents > 0:
		return CommaPercent
	case comma:
		return CommaNumber
	case percents > 0:
		return PointPercent
	}
	return PointNumber
}

// dateOrder returns DayFirst or MonthFirst, or AsIgnored if both fit equally well.
func (l *ColumnProfile) dateOrder() Reading {
	switch {
	case l.DayFirst > l.MonthFirst:
		return DayFirst
	case l.MonthFirst > l.DayFirst:
		return MonthFirst
	}
	return AsIgnored
}

// Decision records how a column is interpreted, and why, if that is not obvious. It is an entry of
// decisions in report.json.
type Decision struct {
	Column  string   `json:"column"`
	As      Reading  `json:"as"`
	Missing int64    `json:"missing"` // rows without a value
	Rows    int64    `json:"rows"`
	Spelled []string `json:"spelled,omitempty"` // how missing values are written
	Why     string   `json:"why"`

	// Doubt says that some cells do not match the inferred type, which the job may want to override.
	Doubt bool `json:"-"`
}

// Decision explains why a column is read as r. It is nil for ordinary categories, and for complete plain numbers.
func (l *ColumnProfile) Decision(column string, kind, r Reading, names CategoryStats) *Decision {
	d := Decision{Column: column, As: r, Missing: l.Missing, Rows: l.Missing + l.Lost() + l.Values()}
	if r != AsCategory && kind.whyUnsupported() == "" {
		for i, rows := range l.Spelled {
			if d.Missing += rows; rows > 0 {
				d.Spelled = append(d.Spelled, usualMissing[i])
			}
		}
		slices.Sort(d.Spelled)
	}
	d.Why = l.why(column, kind, r, names)
	if d.Why == "" && (d.Missing == 0 || r == AsCategory) {
		return nil
	}
	if d.Why == "" {
		d.Why = plainWhy
	}
	switch {
	case r.isFormattedNumber():
		d.As = AsNumber
	case r.IsTime():
		d.As = AsTime
	}
	return &d
}

// why gives the reason of a reading that is not obvious.
func (l *ColumnProfile) why(column string, kind, r Reading, names CategoryStats) string {
	values, set := l.Values(), func(r Reading) string { return fmt.Sprintf("data.read={%s: %s}", column, r) }
	switch {
	case r == AsIgnored && kind.whyUnsupported() != "":
		return kind.whyUnsupported()
	case r == AsIgnored && values == 0:
		return "all values are missing, so it is ignored"
	case r == AsIgnored && l.DayFirst+l.MonthFirst > 0:
		return fmt.Sprintf("its dates are ambiguous between day first and month first: set %s or %s", set(DayFirst), set(MonthFirst))
	case r == AsIgnored:
		return "data.read says so"
	case r.isFormattedNumber():
		return fmt.Sprintf("its numbers are written as in %s", r.Example())
	case r == DayFirst || r == MonthFirst:
		return fmt.Sprintf("its dates are written as %s", r)
	case r == AsTime:
		return "its values are datetimes: hour, weekday, month and a trend are features, as far as their range allows"
	case r == AsNumber && 2*l.Numbers < values:
		return fmt.Sprintf("its number format is inconsistent or ambiguous: set %s or %s", set(PointNumber), set(CommaNumber))
	case r == AsNumber && values > l.Numbers:
		n := values - l.Numbers
		return fmt.Sprintf("nearly all values are numbers, but %d %s not: if it is categorical, set %s", n, inflect(n, "is", "are"), set(AsCategory))
	case r == AsNumber && names.Counts && values >= fewNames:
		return fmt.Sprintf("it is a row number, which does not generalize: exclude it with {ignore: %s}", column)
	case r == AsNumber:
		return cmp.Or(l.WhyOutliers(column), l.WhyCode(), l.whySerial(column))
	case values == 0:
		return ""
	case values >= fewNames && 10*names.Distinct > 9*values && !IsText(names, values):
		return fmt.Sprintf("nearly all values are unique, which does not generalize: exclude it with {ignore: %s}", column)
	case kind == AsCategory && l.Numbers == values:
		return fmt.Sprintf("its type in the file is string or categorical, although all values are numbers: if it is numeric, set %s", set(AsNumber))
	case names.Key && l.Numbers == values && l.Padded == 0:
		return fmt.Sprintf("its name suggests an id, so its numbers are categories: if it is numeric, set %s", set(AsNumber))
	case l.hasCodes(names) && l.Padded == 0:
		return fmt.Sprintf("its name suggests a code, so its numbers are categories: if it is numeric, set %s", set(AsNumber))
	case l.Padded > 0 && l.Numbers == values:
		return fmt.Sprintf("numbers with leading zeros are treated as codes: if it is numeric, set %s", set(AsNumber))
	case IsText(names, values):
		return fmt.Sprintf("its values are text documents, and nearly all are distinct: for text features, set data.text={field: %s}", column)
	case !l.legacy && 2*l.Numbers <= values && 2*(l.Numbers+max(l.Point, l.Comma)) > values:
		return fmt.Sprintf("most values are numbers with separators or a currency, but in mixed formats: if it is numeric, set %s or %s", set(PointNumber), set(CommaNumber))
	case 2*l.Numbers > values:
		return fmt.Sprintf("%d of %d values are not numbers: to treat them as bad rows, set %s", values-l.Numbers, values, set(AsNumber))
	}
	return ""
}

func inflect(n int64, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

// IsText reports whether a column's values are documents: they have several words, and are long or mostly distinct.
func IsText(n CategoryStats, values int64) bool {
	return n.Words >= 4*values && (2*n.Distinct > values || n.Bytes >= 80*values)
}

// String formats the decision as one line.
func (d *Decision) String() string {
	text := fmt.Sprintf("%s: %s", d.Column, d.As)
	if d.Missing > 0 {
		text += fmt.Sprintf(", %d of %d missing", d.Missing, d.Rows)
		if len(d.Spelled) > 0 {
			quoted := slices.Clone(d.Spelled)
			if quoted[0] == "" {
				quoted[0] = `""`
			}
			text += " (" + strings.Join(quoted, ", ") + ")"
		}
	}
	if d.Why != "" && d.Why != plainWhy {
		text += ": " + d.Why
	}
	return text
}

// Plain reports whether the decision only notes empty cells in a numeric column.
func (d *Decision) Plain() bool { return d.Why == plainWhy && len(d.Spelled) == 0 }

// plainWhy is the reason given for a numeric column with nothing unusual but missing values.
const plainWhy = "all other cells are numbers"
