package survey

// This file parses and counts the cells of a column while the rows are read.

import (
	"bytes"
	"math"
	"unicode/utf8"

	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// columnAccumulator accumulates the cells of a column. Its statistics are computed from the count of each distinct
// value, plus a summary of the cells that arrived after the value counter was full.
type columnAccumulator struct {
	name           string
	schemaType     cell.Reading // the type in the schema of a typed file
	isString       bool         // that type is a string, so the cells are read as in csv
	scale          float64      // as in Survey
	missing        int64
	counter        valueCounter
	rising         bool    // the numbers, in order of first occurrence, ascend
	first          float64 // the first and the last new number
	last           float64
	overflow       cellStats       // the cells that did not fit into counter
	profile        coltype.Profile // of the overflow, until decide adds the counted values
	reading        cell.Reading
	spelledMissing int64      // cells in overflow such as NA
	infinite       int64      // cells in overflow such as inf
	summarizes     bool       // further numbers only count towards the range and the type: see wide.go
	wide           *wideTable // nil unless the column is an input of a wide table
	isLabel        bool
	marked         bool             // as in Column
	measured       bool             // its integers are a quantity, even if they look like ids
	lateMarkers    map[string]int64 // the markers in overflow, up to one more than a column may have
}

func newColumnAccumulator(name string, room *memoryBudget) *columnAccumulator {
	c := &columnAccumulator{name: name, counter: valueCounter{room: room}, rising: true, last: math.Inf(-1)}
	c.overflow.sketch.Relative = true
	c.overflow.sketch.Coarsen(sketchDroppedBits)
	return c
}

// addCells adds the cells of the rows that are not to be skipped. hashes is the result of cellHashes.
func (c *columnAccumulator) addCells(cells *table.Column, hashes []uint64, skip []bool) {
	if !c.summarizes {
		c.counter.prefetch(hashes)
	}
	for i, s := range skip {
		c.counter.cells++
		switch {
		case s:
		case cells.IsMissing(i):
			c.missing++
		case c.summarizes && c.collectNumber(cells, i, c.wide):
		case cells.Kind != table.Number && cells.Zone != "":
			c.add(cell.LocalTime(cells.Cell(i), cells.Zone))
		case c.counter.count(hashes[i]):
		case cells.Kind == table.Number:
			c.addNew(hashes[i], cells.AppendText(nil, i))
		default:
			c.addNew(hashes[i], cells.Cell(i))
		}
	}
	if c.summarizes {
		c.summarize(c.wide, cells.Kind == table.Number)
	}
}

func (c *columnAccumulator) add(cell []byte) {
	if hash := hashOf(cell); !c.counter.count(hash) {
		c.addNew(hash, cell)
	}
}

// addNew adds a cell whose value the counter does not have.
func (c *columnAccumulator) addNew(hash uint64, cell []byte) {
	a := parseCell(cell)
	if a.is&isNumber != 0 {
		if math.IsInf(c.last, -1) {
			c.first = a.number
		}
		c.rising = c.rising && a.number > c.last
		c.last = a.number
	}
	if !c.counter.insert(hash, cell, a) {
		c.overflow.add(&a, 1)
		c.addToProfile(cell, &a, 1)
		c.countLateMarker(cell, &a)
	} else if c.wide != nil && len(c.counter.entries) == leastEntries {
		c.summarizes = c.isQuantity(c.wide)
	}
}

// countLateMarker counts a cell that did not fit into the counter, if it may be a marker.
func (c *columnAccumulator) countLateMarker(text []byte, a *cellInfo) {
	if a.is&isNumber != 0 || len(c.lateMarkers) > coltype.MostMarkers || !coltype.IsMarker(text) {
		return
	}
	if c.lateMarkers == nil {
		c.lateMarkers = map[string]int64{}
	}
	c.lateMarkers[string(text)]++
}

// addToProfile adds a value to the profile for type inference.
func (c *columnAccumulator) addToProfile(cell []byte, a *cellInfo, rows int64) {
	if a.is&isNumber != 0 {
		c.profile.AddNumber(cell, a.number, rows)
	} else {
		c.profile.Add(cell, rows)
	}
}

// cellInfo holds the parsed forms and the length of a cell.
type cellInfo struct {
	number     float64 // the number, or else the seconds of a datetime
	bytes      uint32
	words      uint32
	characters uint32
	is         cellFlags
}

// cellFlags says as which types a cell can be parsed.
type cellFlags uint8

const (
	isNumber cellFlags = 1 << iota
	isInteger
	isTime
	isBoolean
)

// parseCell parses a cell as each type that it may have.
func parseCell(text []byte) cellInfo {
	a := cellInfo{bytes: uint32(min(len(text), math.MaxUint32))}
	if x, ok := decimal.Float64(text); ok {
		a.number, a.is = x, isNumber
		if x == math.Trunc(x) && !bytes.ContainsAny(text, ".eE") {
			a.is |= isInteger
		}
	}
	if len(text) >= 10 && text[0]-'0' <= 9 && text[3]-'0' <= 9 { // a quick test that most other texts fail
		if seconds, ok := cell.AsTime.Time(text); ok {
			a.is |= isTime
			if a.is&isNumber == 0 {
				a.number = float64(seconds)
			}
		}
	}
	if len(text) <= 5 {
		switch string(bytes.ToLower(text)) {
		case "true", "false", "yes", "no", "t", "f", "y", "n":
			a.is |= isBoolean
		}
	}
	a.words, a.characters = uint32(coltype.Words(text)), uint32(min(utf8.RuneCount(text), math.MaxUint32))
	return a
}

// read parses a value as a number or datetime in the notation r.
func (a *cellInfo) read(text []byte, r cell.Reading) {
	a.is &^= isNumber | isInteger | isTime
	if r.IsTime() {
		if seconds, ok := r.Time(text); ok {
			a.number = float64(seconds)
			a.is |= isTime
		}
		return
	}
	if x, ok := r.Number(text); ok {
		a.number = x
		a.is |= isNumber
		if x == math.Trunc(x) {
			a.is |= isInteger
		}
	}
}
