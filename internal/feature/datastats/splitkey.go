package datastats

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/murmur3"
	"golang.org/x/text/unicode/norm"

	"parley/internal/feature/fitting"
	"parley/internal/linalg"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// MissingKey is the sort key of rows without a value in the column of data.split. By time they come before
// all others, and by group they are one group.
const MissingKey = math.MaxUint64

// CellKinds counts the cells of the split column by type.
type CellKinds struct {
	Missing, Numbers, Times, Others int64
	// DayFirst and MonthFirst count the dates such as 01/02/2024 that are valid when read in that order. An ambiguous
	// date counts in both.
	DayFirst, MonthFirst int64
}

// SplitKeys computes the sort keys of plan.Folds. It is not safe for concurrent use.
type SplitKeys struct {
	Keys  []uint64 // by row, of the last batch
	Kinds CellKinds

	folds    *plan.Folds
	reading  cell.Reading
	tolerant bool
	markers  []string
	codes    []float64
	column   table.Column
	text     []byte
}

// NewSplitKeys returns the keys of a split of data with these settings.
func NewSplitKeys(s *fitting.Spec, folds *plan.Folds) *SplitKeys {
	codes := cell.MissingNumbers(s.Missing)
	return &SplitKeys{folds: folds, reading: cell.Reading(folds.Reading), markers: s.Missing, codes: codes, tolerant: s.Tolerant}
}

// Read sets Keys from the split's columns, and adds to Kinds. Without their positions, these are all columns of the
// batch. It marks the rows whose cell is neither missing nor a valid time as bad, unless fitting.Spec.Tolerant makes it
// missing. Bad rows have MissingKey.
func (k *SplitKeys) Read(b *table.Batch, positions ...int) {
	k.Keys = slices.Grow(k.Keys[:0], b.Rows)[:b.Rows]
	for i := range cmp.Or(len(positions), len(b.Columns)) {
		c := &b.Columns[i]
		if positions != nil {
			c = &b.Columns[positions[i]]
		}
		if k.read(b, c, i > 0); i > 0 {
			k.Kinds.Missing = 0 // rows that lack one of several cells are not one group
		}
	}
}

// read sets Keys from one column, or with further combines them with it.
func (k *SplitKeys) read(b *table.Batch, c *table.Column, further bool) {
	if c.Codes != nil { // the batch keeps its encoding
		k.column.Kind, k.column.Codes, k.column.Values = c.Kind, c.Codes, c.Values
		c = &k.column
		c.Expand()
	}
	for row, before := range k.Keys {
		k.Keys[row] = MissingKey
		if b.Bad.Has(row) {
			continue
		}
		var ok bool
		if k.Keys[row], ok = k.key(c, row); !ok {
			k.Keys[row] = MissingKey
			if !k.tolerant {
				b.Bad.Mark(row, "time", k.invalid(c, row))
			}
		} else if further {
			k.Keys[row] = linalg.Mix(linalg.Mix(before) + k.Keys[row])
		}
	}
}

func (k *SplitKeys) invalid(c *table.Column, row int) string {
	what := "a time"
	if k.reading.IsNumber() {
		what = "a number"
	}
	return fmt.Sprintf("%s %s is not %s, as data.split.time requires: correct it, or add it to data.missing",
		k.folds.Column, table.Quote(c.AppendText(nil, row)), what)
}

// key returns the sort key of a cell. A typed cell has the same key as its text.
func (k *SplitKeys) key(c *table.Column, row int) (key uint64, ok bool) {
	switch {
	case c.IsMissing(row):
		return k.missing()
	case c.Kind == table.Time && len(k.markers) == 0:
		return k.ofTime(time.Unix(0, c.Times[row]))
	case c.Kind == table.Number && len(k.markers) == 0 && math.Abs(c.Numbers[row]) < 1<<53:
		return k.ofNumber(c.Numbers[row])
	}
	k.text = c.AppendText(k.text[:0], row)
	text := bytes.TrimSpace(k.text)
	if cell.MissingSpelling(text) >= 0 || slices.Contains(k.markers, string(k.text)) {
		return k.missing()
	}
	reading := k.reading
	if c.Kind == table.Number || c.Plain != nil && c.Plain[row] {
		reading = cell.AsNumber
	}
	x, isNumber := reading.Number(text)
	switch {
	case isNumber && slices.Contains(k.codes, x):
		return k.missing()
	case isNumber && !k.reading.IsTime() && (k.folds.ByTime() || math.Abs(x) < 1<<53): // longer ids keep all their digits
		return k.ofNumber(x)
	}
	if k.folds.ByTime() {
		text = cell.ExtendedISO(text)
	}
	if at, isTime := k.reading.Instant(text); isTime {
		return k.ofTime(at)
	}
	if first, isPeriod := cell.ParsePeriod(text); isPeriod && k.folds.ByTime() {
		return k.ofTime(time.Unix(first.Unix(), 0))
	}
	return k.ofText(text)
}

func (k *SplitKeys) missing() (uint64, bool) {
	k.Kinds.Missing++
	return MissingKey, true
}

func (k *SplitKeys) ofNumber(x float64) (uint64, bool) {
	k.Kinds.Numbers++
	bits := math.Float64bits(x + 0)
	if bits>>63 == 1 {
		return k.ordered(^bits), !k.reading.IsTime()
	}
	return k.ordered(bits | 1<<63), !k.reading.IsTime()
}

func (k *SplitKeys) ofTime(at time.Time) (uint64, bool) {
	k.Kinds.Times++
	return k.ordered(uint64(at.UnixMicro()) ^ 1<<63), !k.reading.IsNumber()
}

// ordered returns the sort key of a value, given an integer that preserves the order of values.
func (k *SplitKeys) ordered(rank uint64) uint64 {
	if k.folds.ByTime() {
		return ^rank
	}
	return linalg.Mix(rank)
}

// ofText returns the sort key of a cell that was not parsed as a number or datetime. In a split by group it hashes the
// normalized text, so that spellings of one category form one group. In a split by time it only counts the cell in
// Kinds, and returns false.
func (k *SplitKeys) ofText(text []byte) (uint64, bool) {
	if !k.folds.ByTime() {
		if !cell.IsASCII(text) {
			text = norm.NFC.Bytes(text)
		}
		return murmur3.Sum64(cell.Normalize(text)), true
	}
	dayFirst, monthFirst := cell.DateOrders(text)
	if dayFirst {
		k.Kinds.DayFirst++
	}
	if monthFirst {
		k.Kinds.MonthFirst++
	}
	k.Kinds.Others++
	return 0, false
}

// FormatTimeKey returns the value that a key of a split by time stands for, or "" for MissingKey.
func FormatTimeKey(key uint64, r cell.Reading) string {
	switch rank := ^key; {
	case key == MissingKey:
		return ""
	case r.IsNumber() && rank>>63 == 1:
		return string(cell.AppendNumber(nil, math.Float64frombits(rank&^(1<<63))))
	case r.IsNumber():
		return string(cell.AppendNumber(nil, math.Float64frombits(^rank)))
	default:
		return time.UnixMicro(int64(rank ^ 1<<63)).UTC().Format(time.RFC3339Nano)
	}
}
