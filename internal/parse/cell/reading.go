// Package cell parses the text of single cells: numbers with separators and units, datetimes, the spellings of missing
// values, and those of categories. A [Reading] selects the notation.
//
// Training, prediction, profiling and conversion all use it, so that a cell means the same everywhere. Saved models
// depend on what it accepts, so a new notation needs a behavior in package compat. All functions are pure.
package cell

// Reading is the type of a column together with its number or date format. Jobs set it in data.read;
// manifests have it in Read.
type Reading string

// The readings of columns.
const (
	Undecided   Reading = ""
	AsNumber    Reading = "number"
	AsCategory  Reading = "category"
	AsTime      Reading = "time"
	AsIgnored   Reading = "ignore"
	PointNumber Reading = "point" // 1,234.5, also with a currency
	CommaNumber Reading = "comma" // 1.234,5, also with a currency
	// Percentages are not divided by 100: 12.5% is read as 12.5.
	PointPercent Reading = "point%"
	CommaPercent Reading = "comma%"
	DayFirst     Reading = "d/m/y"
	MonthFirst   Reading = "m/d/y"
	// TimeOfDay is what AsTime becomes for times without a date. They count as times of 1970-01-01.
	TimeOfDay Reading = "h:m:s"
	// Period is what AsTime becomes for months, quarters and weeks. Each counts as its first day.
	Period Reading = "period"
	// AsInteger is for the inputs of a user's model that have exact integers. It is only inferred, and no job sets it.
	AsInteger Reading = "integer"
	// Duration is a number of seconds, which may be written as 59:10 or 1:02:03.
	Duration Reading = "m:s"
)

// IsNumber reports whether the cells are numbers, however written.
func (r Reading) IsNumber() bool { return r == AsNumber || r.IsFormattedNumber() }

// IsFormattedNumber reports whether the cells are numbers with thousands separators, units, limits or colons.
func (r Reading) IsFormattedNumber() bool {
	r, _ = r.CutUnit()
	return r == PointNumber || r == CommaNumber || r == PointPercent || r == CommaPercent || r == Duration
}

// HasDecimalComma reports whether the cells are numbers with a decimal comma.
func (r Reading) HasDecimalComma() bool {
	r, _ = r.CutUnit()
	return r == CommaNumber || r == CommaPercent
}

// IsTime reports whether the cells are times, however written.
func (r Reading) IsTime() bool {
	return r == AsTime || r == DayFirst || r == MonthFirst || r == TimeOfDay || r == Period
}

// OtherOrder returns MonthFirst for DayFirst, DayFirst for MonthFirst, and Undecided for other readings.
func (r Reading) OtherOrder() Reading {
	return map[Reading]Reading{DayFirst: MonthFirst, MonthFirst: DayFirst}[r]
}

// HasFormat reports whether the reading includes a number or date format, without which the cells
// cannot be parsed.
func (r Reading) HasFormat() bool {
	return r.IsFormattedNumber() || r.IsTime() && r != AsTime
}

// Example returns a number or a date in the notation of r, for messages.
func (r Reading) Example() string {
	if notation, found := r.CutLimits(); found {
		return notation.Example() + " or <" + notation.Example()
	}
	if notation, unit := r.CutUnit(); unit != "" {
		return notation.Example() + " " + unit
	}
	return map[Reading]string{PointNumber: "1,234.5", CommaNumber: "1.234,5", PointPercent: "12.5%", CommaPercent: "12,5%",
		Duration: "59:10 or 1:02:03", DayFirst: "31/1/2024", MonthFirst: "1/31/2024"}[r]
}

// OfLevels is the kind of a column that a typed file marks as categorical, as pandas' dtype category does. Other
// strings have the kind AsCategory.
const OfLevels Reading = "levels"

// Kinds of columns in typed files that are not features unless a job names them.
const (
	OfBytes Reading = "bytes"
	OfIndex Reading = "index"
	OfLists Reading = "lists" // and other types that are not read

	OfNumberLists Reading = "number lists"
	OfWideVectors Reading = "wide vectors"
	OfStringLists Reading = "string lists"
)

// Kinds of JSON fields that cannot be columns.
const (
	OfArrays       Reading = "arrays"
	OfUnevenArrays Reading = "uneven arrays"
	OfLongArrays   Reading = "long arrays"
	OfNameless     Reading = "nameless"
	OfTooMany      Reading = "too many" // the first field beyond the limit on columns
)

// IsUnread reports whether the values of a typed file's column of such a kind are not read.
func (r Reading) IsUnread() bool {
	return r == OfLists || r == OfNumberLists || r == OfStringLists || r == OfWideVectors
}

// WhyUnsupported says why a column of such a kind is not a feature, or "" for other kinds.
func (r Reading) WhyUnsupported() string {
	switch r {
	case OfBytes:
		return "its values are binary, not text, so it is ignored"
	case OfIndex:
		return "it is a pandas index, so it is ignored"
	case OfLists:
		return "its type is unsupported, so it is ignored"
	case OfNumberLists:
		return "a vector needs lists of one length, and {numeric: COLUMN} in data.features or data.read.COLUMN=number"
	case OfWideVectors:
		return "vectors of over 4096 numbers must be the only feature, with data.features=[{numeric: COLUMN}]"
	case OfStringLists:
		return "lists of strings are read only with data.text: {field: COLUMN, analyzer: tags}"
	case OfArrays:
		return "its values are non-numeric arrays: write the elements as separate fields, or as one text"
	case OfUnevenArrays:
		return "its arrays differ in length: pad them to the same length, with null for missing values"
	case OfLongArrays:
		return "its arrays have more than 4096 numbers, or more than fit into 10000 columns: write the rows as libsvm"
	case OfNameless:
		return "its key is empty, longer than 1000 bytes, or has a dot where a nested key may be meant: rename it"
	case OfTooMany:
		return "the limit is 10000 fields, so it and all later fields are ignored: write the rows as libsvm or vw"
	}
	return ""
}
