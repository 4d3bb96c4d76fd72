package feature

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/murmur3"
	"golang.org/x/text/unicode/norm"

	"parley/internal/linalg"
	"parley/internal/plan"
	"parley/internal/table"
)

// MissingKey is the sort key of rows without a value in the column of data.split. By time they come before
// all others, and by group they are one group.
const MissingKey = math.MaxUint64

// CellKinds counts the cells of the split column by type.
type CellKinds struct {
	Missing, Numbers, Times, Others int64
	// DayFirst and MonthFirst count the dates that need an order of day and month, and are valid in this one.
	DayFirst, MonthFirst int64
}

// SplitKeys computes the sort keys of plan.Folds. It is not safe for concurrent use.
type SplitKeys struct {
	Keys  []uint64 // by row, of the last batch
	Kinds CellKinds

	folds   *plan.Folds
	reading Reading
	markers []string
	codes   []float64
	column  table.Column
	text    []byte
}

// NewSplitKeys returns the keys of a split of data with these settings.
func NewSplitKeys(s *Spec, folds *plan.Folds) *SplitKeys {
	codes := MissingNumbers(s.Missing, Rules)
	return &SplitKeys{folds: folds, reading: Reading(folds.Reading), markers: s.Missing, codes: codes}
}

// Read sets Keys from a column of a batch, and adds to Kinds. It marks the rows whose cell is neither
// missing nor a valid time as bad. Bad rows have MissingKey.
func (k *SplitKeys) Read(b *table.Batch, column int) {
	c := &b.Columns[column]
	if c.Codes != nil { // the batch keeps its encoding
		k.column.Kind, k.column.Codes, k.column.Values = c.Kind, c.Codes, c.Values
		c = &k.column
		c.Expand()
	}
	k.Keys = slices.Grow(k.Keys[:0], b.Rows)[:b.Rows]
	for row := range b.Rows {
		k.Keys[row] = MissingKey
		if b.Bad.Has(row) {
			continue
		}
		var ok bool
		if k.Keys[row], ok = k.key(c, row); !ok {
			k.Keys[row] = MissingKey
			b.Bad.Mark(row, "time", k.invalid(c, row))
		}
	}
}

func (k *SplitKeys) invalid(c *table.Column, row int) string {
	what := "a time"
	if k.reading.IsNumber() {
		what = "a number"
	}
	return fmt.Sprintf("%s %s is not %s, as data.split.time requires: correct it, or add it to data.missing", k.folds.Column, table.Quote(c.AppendText(nil, row)), what)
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
	cell := bytes.TrimSpace(k.text)
	if spelledMissing(cell) >= 0 || slices.Contains(k.markers, string(k.text)) {
		return k.missing()
	}
	reading := k.reading
	if c.Kind == table.Number || c.Plain != nil && c.Plain[row] {
		reading = AsNumber
	}
	x, isNumber := reading.Number(cell)
	switch {
	case isNumber && slices.Contains(k.codes, x):
		return k.missing()
	case isNumber && !k.reading.IsTime() && (k.folds.ByTime() || math.Abs(x) < 1<<53): // longer ids keep all their digits
		return k.ofNumber(x)
	}
	if k.folds.ByTime() {
		cell = extendedISO(cell)
	}
	if at, isTime := k.reading.Instant(cell); isTime {
		return k.ofTime(at)
	}
	return k.ofText(cell)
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

// ofText returns the key of a group. Spellings that a categorical feature may take for one are one group.
func (k *SplitKeys) ofText(cell []byte) (uint64, bool) {
	if !k.folds.ByTime() {
		if !isASCII(cell) {
			cell = norm.NFC.Bytes(cell)
		}
		return murmur3.Sum64(usualName(cell)), true
	}
	dayFirst, monthFirst := dateFits(cell)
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
func FormatTimeKey(key uint64, r Reading) string {
	switch rank := ^key; {
	case key == MissingKey:
		return ""
	case r.IsNumber() && rank>>63 == 1:
		return string(appendNumber(nil, math.Float64frombits(rank&^(1<<63))))
	case r.IsNumber():
		return string(appendNumber(nil, math.Float64frombits(^rank)))
	default:
		return time.UnixMicro(int64(rank ^ 1<<63)).UTC().Format(time.RFC3339Nano)
	}
}

// Instant reads a datetime, or a month such as 2024-01, with its fraction of a second. One without a
// time zone is in UTC.
func (r Reading) Instant(cell []byte) (time.Time, bool) {
	if len(cell) == len("2024-01") && cell[4] == '-' {
		cell = append(cell[:7:7], "-01"...)
	}
	m, ok := readTime(cell, r)
	if !ok || IsBasicISO(cell) { // 20240131 may just as well be a code
		return time.Time{}, false
	}
	var nanos int64
	if _, clock, found := bytes.Cut(cell, []byte(":")); found && len(clock) > 6 && (clock[5] == '.' || clock[5] == ',') {
		for i, unit := 6, int64(nanoseconds/10); i < len(clock) && clock[i]-'0' <= 9; i, unit = i+1, unit/10 {
			nanos += int64(clock[i]-'0') * unit
		}
	}
	return time.Unix(m.instant(), nanos), true
}

// hiddenCode is the code of the rows that AddOnly leaves out.
const hiddenCode = "hidden"

// AddOnly is Add for the rows for which keep holds. The others are not counted at all.
func (f *Fit) AddOnly(b *table.Batch, first BatchOrigin, keep func(row int) bool) {
	some, bad, hidden := *b, b.Bad, 0
	some.Bad = nil
	for row := range b.Rows {
		isBad := len(bad) > 0 && bad[0].Row == row
		if !keep(row) {
			some.Bad, hidden = append(some.Bad, table.BadRow{Row: row, Code: hiddenCode}), hidden+1
		} else if isBad {
			some.Bad = append(some.Bad, bad[0])
		}
		if isBad {
			bad = bad[1:]
		}
	}
	if hidden == b.Rows {
		return
	}
	f.Add(&some, first)
	f.rows -= int64(hidden)
	delete(f.bad, hiddenCode)
	for _, r := range some.Bad {
		if r.Code != hiddenCode {
			b.Bad.Mark(r.Row, r.Code, r.Reason)
		}
	}
}

// Union returns a new Fit of the rows of f and g, which stay as they are.
func (f *Fit) Union(g *Fit) (*Fit, error) {
	all := f.plan.NewFit()
	for _, part := range []*Fit{f, g} {
		encoded, err := part.MarshalBinary()
		if err != nil {
			return nil, err
		}
		if part, err = f.plan.DecodeFit(encoded); err != nil {
			return nil, err
		}
		if err := all.Merge(part); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// UseLabelsOf makes Finish take the classes from a Fit of more rows, so that held-out rows have a class too.
func (f *Fit) UseLabelsOf(all *Fit) { f.labels, f.exact = all.labels, all.exact }

// SplitColumn returns the position of the column of data.split among those that Want lists, or -1.
func (p *Plan) SplitColumn() int {
	if p.spec.Split == nil {
		return -1
	}
	return p.index.Of(p.spec.Split.Column())
}

// groupColumn returns the column of data.split.group, or "". It is a feature only if the job names it,
// since the values of held-out rows are never trained on.
func (p *Plan) groupColumn() string {
	if p.spec.Split == nil {
		return ""
	}
	return p.spec.Split.Group
}
