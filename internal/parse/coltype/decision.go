package coltype

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
)

// Decision records how a column is interpreted, and why, if that is not obvious. It is an entry of
// decisions in report.json.
type Decision struct {
	Column  string       `json:"column"`
	As      cell.Reading `json:"as"`
	Missing int64        `json:"missing"` // rows without a value
	Rows    int64        `json:"rows"`
	Spelled []string     `json:"spelled,omitempty"` // how missing values are written
	Why     string       `json:"why"`
	// Expected says that Why only repeats the column's type or the job, or that no information is lost.
	Expected bool `json:"expected,omitempty"`

	// Doubt says that some cells do not match the inferred type, which the job may want to override.
	Doubt bool `json:"-"`
}

// Decision explains why a column is read as r. It is nil for ordinary categories, and for complete plain numbers.
func (p *Profile) Decision(column string, kind, r cell.Reading, names CategoryStats) *Decision {
	d := Decision{Column: column, As: r, Missing: p.Missing, Rows: p.Missing + p.SpelledMissing() + p.Values()}
	if r != cell.AsCategory && kind.WhyUnsupported() == "" {
		for i, rows := range p.Spelled {
			d.Missing += rows
			if rows > 0 {
				d.Spelled = append(d.Spelled, cell.MissingSpellings[i])
			}
		}
		slices.Sort(d.Spelled)
	}
	d.Why = p.why(column, kind, r, names)
	if finite := p.finite(); finite != p && r.IsNumber() {
		d.Why = cmp.Or(finite.why(column, kind, r, names), fmt.Sprintf("%d of its numbers are infinite", p.Others-finite.Others))
	}
	if d.Why == "" && (d.Missing == 0 || r == cell.AsCategory) {
		return nil
	}
	d.Why = cmp.Or(d.Why, WhyPlain)
	switch {
	case r.IsFormattedNumber():
		d.As = cell.AsNumber
	case r.IsTime():
		d.As = cell.AsTime
	}
	return &d
}

// why gives the reason of a reading that is not obvious.
func (p *Profile) why(column string, kind, r cell.Reading, names CategoryStats) string {
	values := p.Values()
	set := func(r cell.Reading) string { return fmt.Sprintf("data.read={%s: %s}", column, r) }
	_, limits := r.CutLimits()
	switch {
	case r == cell.AsIgnored && kind.WhyUnsupported() != "":
		return kind.WhyUnsupported()
	case r == cell.AsIgnored && values == 0:
		return "all values are missing, so it is ignored"
	case r == cell.AsIgnored && p.DayFirst+p.MonthFirst > 0:
		return fmt.Sprintf("its dates are ambiguous between day first and month first: set %s or %s", set(cell.DayFirst), set(cell.MonthFirst))
	case r == cell.AsIgnored:
		return "data.read says so"
	case r == cell.Duration:
		return fmt.Sprintf("its values are durations in seconds, and 12:30 is 12.5 minutes: if they are times of day, "+
			"set %s", set(cell.AsTime))
	case limits:
		return "its limits count as their numbers, so that <1 is 1"
	case r.IsFormattedNumber():
		return fmt.Sprintf("its numbers are written as in %s", r.Example())
	case r == cell.DayFirst || r == cell.MonthFirst:
		return fmt.Sprintf("its dates are written as %s", r)
	case r == cell.TimeOfDay:
		why := "its values are times without a date: the time itself and its hour are features, as far as their range allows"
		if p.WithSeconds == 0 && p.Durations == p.Clocks && p.Durations > 0 {
			why += fmt.Sprintf("; if they are minutes and seconds, set %s", set(cell.Duration))
		}
		return why
	case r == cell.Period:
		return "its values are months, quarters or weeks, which count as their first day"
	case r == cell.AsTime:
		return "its values are datetimes: hour, weekday, month and a trend are features, as far as their range allows"
	case r == cell.AsNumber && 2*p.Numbers < values:
		return fmt.Sprintf("its number format is inconsistent or ambiguous: set %s or %s", set(cell.PointNumber), set(cell.CommaNumber))
	case r == cell.AsNumber && values > p.Numbers:
		n := values - p.Numbers
		return fmt.Sprintf("nearly all values are numbers, but %d %s not: if it is categorical, set %s", n, inflect(n, "is", "are"), set(cell.AsCategory))
	case r == cell.AsNumber:
		return cmp.Or(p.WhyOutliers(column), p.WhyCode(), p.whySerial(column))
	case values == 0:
		return ""
	case values >= MinValues && HardlyRecur(names.Distinct, values) && !IsText(names, values):
		return fmt.Sprintf("nearly all values are unique, which does not generalize: exclude it with {ignore: %s}", column)
	case p.hasLongIDs(column) && p.Numbers == values:
		return "its integers have so many digits that they are taken for ids: if it is numeric, set " + set(cell.AsNumber)
	case (kind == cell.AsCategory || kind == cell.OfLevels) && p.Numbers == values:
		return fmt.Sprintf("its type in the file is string or categorical, although all values are numbers: if it is numeric, set %s", set(cell.AsNumber))
	case names.IDName && p.Numbers == values && p.Padded == 0:
		return fmt.Sprintf("its name suggests an id, so its numbers are categories: if it is numeric, set %s", set(cell.AsNumber))
	case p.hasCodes(names) && p.Padded == 0:
		return fmt.Sprintf("its name suggests a code, so its numbers are categories: if it is numeric, set %s", set(cell.AsNumber))
	case p.Padded > 0 && p.Numbers == values:
		return fmt.Sprintf("numbers with leading zeros are treated as codes: if it is numeric, set %s", set(cell.AsNumber))
	case IsText(names, values):
		return fmt.Sprintf("its values are text documents, and nearly all are distinct: for text features, set data.text={field: %s}", column)
	case 2*p.Numbers <= values && 2*(p.Numbers+max(p.Point, p.Comma)) > values:
		return fmt.Sprintf("most values are numbers with separators or a currency, but in mixed formats: if it is numeric, set %s or %s",
			set(cell.PointNumber), set(cell.CommaNumber))
	case 2*p.Numbers > values:
		return fmt.Sprintf("%d of %d values are not numbers: to treat them as bad rows, set %s", values-p.Numbers, values, set(cell.AsNumber))
	}
	return ""
}

func inflect(n int64, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

// String formats the decision as one line.
func (d *Decision) String() string {
	text := fmt.Sprintf("%s: %s", d.Column, d.As)
	if d.Missing > 0 {
		text += ", " + d.DescribeMissing()
	}
	if d.Why != "" && d.Why != WhyPlain {
		text += ": " + d.Why
	}
	return text
}

// DescribeMissing says how many values are missing, and how they are written.
func (d *Decision) DescribeMissing() string {
	text := fmt.Sprintf("%d of %d missing", d.Missing, d.Rows)
	if len(d.Spelled) == 0 {
		return text
	}
	quoted := slices.Clone(d.Spelled)
	quoted[0] = cmp.Or(quoted[0], `""`)
	return text + " (" + strings.Join(quoted, ", ") + ")"
}

// Plain reports whether the decision only notes empty cells in a numeric column.
func (d *Decision) Plain() bool { return d.Why == WhyPlain && len(d.Spelled) == 0 }

// WhyPlain is the reason given for a numeric column with nothing unusual but missing values.
const WhyPlain = "all other cells are numbers"

// MarshalJSON adds "ignored": true to the decision about a column that is not used.
func (d Decision) MarshalJSON() ([]byte, error) {
	type fields Decision
	return json.Marshal(struct {
		fields
		Ignored bool `json:"ignored,omitempty"`
	}{fields(d), d.As == cell.AsIgnored})
}

// NoteRange adds a note to d if datetimes from first to last, in seconds, get months but no trend as features.
func (d *Decision) NoteRange(first, last int64) {
	parts := TimeFeatures(cell.AsTime, first, last, false)
	if slices.Contains(parts, "month") && !slices.Contains(parts, TrendPart) {
		d.Why += fmt.Sprintf("; within one year a trend cannot be separated from the months, so none is learned: {time: %s, parts: [weekday, trend]} learns the trend instead of the months", d.Column)
	}
}

// UnsupportedColumn returns the decision to ignore a column of an unsupported kind, or nil for other kinds.
func UnsupportedColumn(column string, kind cell.Reading, rows int64) *Decision {
	if kind.WhyUnsupported() == "" {
		return nil
	}
	return &Decision{Column: column, As: cell.AsIgnored, Rows: rows, Why: kind.WhyUnsupported()}
}

// Unread warns of JSON fields that are not read because they exceed a limit, naming one field for each reason. path
// names the dataset, and kinds is its plan.Manifest.Kinds.
func Unread(path string, kinds map[string]string) (all []param.Warning) {
	told := map[cell.Reading]bool{}
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		if kind := cell.Reading(kinds[name]); !told[kind] && (kind == cell.OfLongArrays || kind == cell.OfNameless || kind == cell.OfTooMany) {
			told[kind] = true
			all = append(all, param.Warning{Code: "field_not_read", Message: fmt.Sprintf("%s: field %s is not read: %s", path, name, kind.WhyUnsupported())})
		}
	}
	return all
}

// WithoutFields returns the decision which records that the field numbers of libffm rows are ignored.
func WithoutFields(rows int64) Decision {
	return Decision{Column: "field", As: cell.AsIgnored, Rows: rows, Why: "the rows are in libffm format, field:id:value: ids and values are read as in libsvm"}
}
