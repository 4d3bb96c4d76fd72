package profile

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"unicode/utf8"

	"parley/internal/feature"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

const (
	// MostValues is the largest number of distinct values of a column that are counted exactly.
	MostValues = 100_000
	// KeptBytes is how much is kept of the text of a value.
	KeptBytes = 64
	// mostRuns is the number of runs from which EstimateDistinct takes a value for common.
	mostRuns = 4
)

// Values counts the distinct values of a column in an open-addressing table of their 64-bit hashes. Among 100,000
// values, the probability of a collision is below 1e-9. Once it is full, it counts only the values that it has, and
// estimates the number of the others. The caller sets the exported limits before the first row.
type Values struct {
	// MostNumbers limits the plain numbers and typed datetimes, and Most the other values. Markers may exceed it.
	Most, MostNumbers int
	IsLabel           bool  // its limits stay when memory is short, so that its classes are known
	RunRows           int64 // of a run, if the rows are an excerpt

	Lengths Lengths // of the cells that have a text

	// Each slot has the upper bits of a hash, and 1 + the position in entries; 0 is empty. The length is a power of two.
	slots            []uint64
	entries          []entry
	text             []byte
	numbers, markers int                // how many entries have numbers, and how many markers have exceeded Most
	uncounted        *stats.HyperLogLog // the values that did not fit; nil if all did
	recurs           bool               // some entry has several rows
	hashes           []uint64           // scratch for the cells of a batch
	prefetched       uint64             // keeps the compiler from removing the reads of prefetch
	filter           *hashFilter        // nil until a number did not fit
	lastInsert       int64              // the position of the row with the last entry
}

// Lengths sums the lengths of some cells.
type Lengths struct{ Cells, Bytes, Words, Characters, Longest int64 }

// entry is a distinct value.
type entry struct {
	hash                    uint64
	rows                    int64
	start                   uint32 // of its text
	size, words, characters uint32 // of its whole text
	// In an excerpt, runs counts the runs that have the value, up to mostRuns. at is the row at which it last grew.
	at   uint32
	runs uint8
	form form
}

// form says what an entry holds.
type form uint8

const (
	otherText   form = iota
	numberText       // a plain number or a typed datetime
	typedNumber      // the bits of a number, which is only formatted on demand
)

// positionMask selects the bits of a slot that hold the position in entries. It must exceed twice MostValues.
const positionMask = 1<<20 - 1

// bytes returns the memory of the counts, including the garbage from growing.
func (v *Values) bytes() int { return 96*len(v.entries) + 2*len(v.text) }

// addColumn counts the cells of a column in the good rows. first is the position of row 0 in the dataset.
func (v *Values) addColumn(in *Counter, column int, first int64) {
	at := uint32(first)
	if in.hasTypedDense(column) {
		for _, x := range in.Dense(column).Values {
			v.addNumber(x, 1, at)
		}
		return
	}
	cells, rows := in.Frequencies(column)
	c := cells.Column(column)
	switch c.Kind {
	case table.Time:
		v.addTimes(cells, column, at)
	case table.Number:
		for _, n := range in.Count(column).Values {
			v.addNumber(n.Value, n.Rows, at)
		}
		for _, row := range cells.Numbers(column).Unusual { // these are not finite
			if text, n := cells.Cell(column, int(row)), rows.Of(int(row)); n > 0 {
				v.addText(text, HashText(text), otherText, n, at)
			}
		}
	default:
		v.addTexts(cells, column, rows, at)
	}
}

func (v *Values) addTexts(cells *feature.Parser, column int, rows feature.RowCounts, at uint32) {
	c, states := cells.Column(column), cells.Numbers(column).States
	counts := func(row int) bool { return !cells.Bad[row] && !c.IsMissing(row) && rows.Of(row) > 0 }
	v.hashes = v.hashes[:0]
	for row := range states {
		if counts(row) {
			v.hashes = append(v.hashes, HashText(c.Cell(row)))
		}
	}
	v.prefetch()
	hashes := v.hashes
	for row, state := range states {
		if counts(row) {
			v.addText(c.Cell(row), hashes[0], numberText*form(bit(state == feature.CellPresent)), rows.Of(row), at)
			hashes = hashes[1:]
		}
	}
}

func (v *Values) addNumber(x float64, rows int64, at uint32) {
	hash := hashNumber(x)
	if v.lacks(hash) {
		v.uncounted.Add(hash)
		return
	}
	e := entry{hash: hash, rows: rows, at: at, runs: 1, form: typedNumber, size: 8}
	if v.count(&e) == nil && v.admits(&e, nil) {
		var raw [8]byte
		binary.LittleEndian.PutUint64(raw[:], math.Float64bits(x+0))
		v.insert(e, raw[:])
	}
}

func (v *Values) addTimes(cells *feature.Parser, column int, at uint32) {
	c := cells.Column(column)
	for row, bad := range cells.Bad {
		if bad || c.IsMissing(row) {
			continue
		}
		e := entry{hash: HashCell(c, row), rows: 1, at: at, runs: 1, form: numberText}
		if v.count(&e) == nil && v.admits(&e, nil) {
			text := cell.LocalTime(cells.Cell(column, row), c.Zone)
			e.size = uint32(len(text))
			v.insert(e, text)
		}
	}
}

func (v *Values) addText(text []byte, hash uint64, f form, rows int64, at uint32) {
	if size := int64(len(text)); f == numberText && v.lacks(hash) {
		v.uncounted.Add(hash)
		v.Lengths.add(Lengths{rows, rows * size, rows, rows * size, size})
		return
	}
	fresh := entry{hash: hash, rows: rows, at: at, runs: 1, form: f}
	e := v.count(&fresh)
	if e == nil {
		e = &fresh
		e.size = uint32(len(text))
		e.words, e.characters = 1, e.size
		if f == otherText {
			e.words, e.characters = uint32(coltype.Words(text)), uint32(utf8.RuneCount(text))
		}
		if v.admits(e, text) {
			v.insert(fresh, text)
		}
	}
	size := int64(e.size)
	v.Lengths.add(Lengths{rows, rows * size, rows * int64(e.words), rows * int64(e.characters), size})
}

func (l *Lengths) add(m Lengths) {
	l.Cells += m.Cells
	l.Bytes += m.Bytes
	l.Words += m.Words
	l.Characters += m.Characters
	l.Longest = max(l.Longest, m.Longest)
}

// merge adds the values of later rows.
func (v *Values) merge(w *Values) {
	const prefetched = 512
	for some := range slices.Chunk(w.entries, prefetched) {
		v.hashes = v.hashes[:0]
		for i := range some {
			v.hashes = append(v.hashes, some[i].hash)
		}
		v.prefetch()
		for i := range some {
			if e := &some[i]; v.count(e) == nil && v.admits(e, w.textOf(e)) {
				v.insert(*e, w.textOf(e))
			}
		}
	}
	if w.uncounted != nil {
		v.uncounted = cmp.Or(v.uncounted, new(stats.HyperLogLog))
		v.uncounted.Merge(w.uncounted)
	}
	v.Lengths.add(w.Lengths)
}

// Value is a distinct value of a column.
type Value struct {
	Text     string // its first KeptBytes bytes
	Size     int64  // its whole length in bytes
	Rows     int64
	IsNumber bool // it is a plain number, or a typed datetime
}

// List returns the counted values, in the order of their first rows.
func (v *Values) List() []Value {
	all := make([]Value, len(v.entries))
	var digits []byte
	for i := range v.entries {
		e := &v.entries[i]
		text, size := v.textOf(e), int64(e.size)
		if e.form == typedNumber {
			digits = table.AppendNumber(digits[:0], math.Float64frombits(binary.LittleEndian.Uint64(text)))
			text, size = digits, int64(len(digits))
		}
		all[i] = Value{string(text), size, e.rows, e.form != otherText}
	}
	return all
}

// Distinct returns the number of distinct values, and whether that and their counts are estimates.
func (v *Values) Distinct() (n int64, about bool) {
	if v.uncounted == nil {
		return int64(len(v.entries)), false
	}
	all := *v.uncounted
	for i := range v.entries {
		all.Add(v.entries[i].hash)
	}
	return max(int64(len(v.entries)), all.Estimate()), true
}
