package feature

import (
	"parley/internal/job"
	"parley/internal/table"
)

// Rules is the current version of data.rules. Package compat lists the differences between versions.
const Rules = job.Rules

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
	// The unit of percents is one percent: 12.5% is 12.5.
	PointPercent Reading = "point%"
	CommaPercent Reading = "comma%"
	DayFirst     Reading = "d/m/y"
	MonthFirst   Reading = "m/d/y"
)

// IsNumber reports whether the cells are numbers, however written.
func (r Reading) IsNumber() bool { return r == AsNumber || r.isFormattedNumber() }

// isFormattedNumber reports whether the cells are numbers with thousands separators or units.
func (r Reading) isFormattedNumber() bool {
	return r == PointNumber || r == CommaNumber || r == PointPercent || r == CommaPercent
}

// IsTime reports whether the cells are times, however written.
func (r Reading) IsTime() bool { return r == AsTime || r == DayFirst || r == MonthFirst }

// hasFormat reports whether the reading includes a number or date format, without which the cells
// cannot be parsed.
func (r Reading) hasFormat() bool {
	return r.isFormattedNumber() || r == DayFirst || r == MonthFirst
}

// Example returns a number in the notation of r, for messages.
func (r Reading) Example() string {
	return map[Reading]string{PointNumber: "1,234.5", CommaNumber: "1.234,5", PointPercent: "12.5%", CommaPercent: "12,5%"}[r]
}

// formatsOf returns the readings of the given columns that include a notation. A Transform needs no others.
func formatsOf(all map[string]Reading, columns []string) map[string]Reading {
	var out map[string]Reading
	wanted := table.NewIndex(columns)
	for name, r := range all {
		if r.hasFormat() && wanted.Has(name) {
			out = with(out, name, r)
		}
	}
	return out
}
