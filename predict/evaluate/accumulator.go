package evaluate

import (
	"bytes"
	"encoding/gob"

	"parley/internal/drift"
	"parley/internal/param"
	"parley/internal/table"
	"parley/predict/offline"
)

// maxSegments bounds the distinct values of a column of Options.By.
const maxSegments = 10_000

// Accumulator has what an Evaluator has found in some consecutive rows. Its size is bounded, whatever their number.
// The zero value has no rows.
type Accumulator struct {
	All      Partition   // one group, named ""
	Segments []Partition // one for each column of Options.By; see segmentKey
	// Folds divide the rows at random, for the model and for the one that it is compared with.
	Folds         [2]Partition
	Notes         [2]offline.Notes // likewise
	Drift         drift.Counts
	UnseenClasses int64 // rows
}

// Encode returns the accumulator as bytes, for another process of the same version of Parley.
func (a *Accumulator) Encode() ([]byte, error) {
	var out bytes.Buffer
	err := gob.NewEncoder(&out).Encode(a)
	return out.Bytes(), err
}

// Decode reads the result of Encode.
func Decode(data []byte) (*Accumulator, error) {
	a := new(Accumulator)
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(a); err != nil {
		return nil, param.Errorf(param.Corrupt, "evaluation statistics: %w", err)
	}
	return a, nil
}

func (a *Accumulator) partitions() []*Partition {
	all := []*Partition{&a.All, &a.Folds[0], &a.Folds[1]}
	for i := range a.Segments {
		all = append(all, &a.Segments[i])
	}
	return all
}

func (a *Accumulator) compact() {
	s := new(sorter)
	for _, p := range a.partitions() {
		p.compact(s)
	}
}

// Merge adds the rows that follow those of dst. Sums depend on how rows are grouped, so results have the same bits if the
// same units are merged in the same order. The error is param.Invalid for too many bad rows or segments.
func (e *Evaluator) Merge(dst, next *Accumulator) error {
	if dst.Segments == nil {
		dst.Segments = make([]Partition, len(e.options.By))
	}
	if len(next.Segments) != len(dst.Segments) {
		return param.Errorf(param.Corrupt, "evaluation statistics: %d segment columns instead of %d", len(next.Segments), len(dst.Segments))
	}
	for i, m := range e.models {
		if err := m.data.Merge(&dst.Notes[i], next.Notes[i]); err != nil {
			return err
		}
	}
	from, s := next.partitions(), new(sorter)
	for i, p := range dst.partitions() {
		if err := p.merge(from[i], s); err != nil {
			return err
		}
	}
	dst.UnseenClasses += next.UnseenClasses
	if err := e.checkSegments(dst); err != nil {
		return err
	}
	return e.drift.Merge(&dst.Drift, &next.Drift)
}

func (e *Evaluator) checkSegments(a *Accumulator) error {
	for i := range a.Segments {
		if len(a.Segments[i].Groups) > maxSegments {
			return param.Errorf(param.Invalid, "--by: the column %s has more than %d distinct values: choose one with fewer, or bin it first", table.Quote(e.options.By[i]), maxSegments)
		}
	}
	return nil
}

// segmentKey appends the group of a cell: nothing if it is missing, and else = and its text.
func segmentKey(dst []byte, c *table.Column, row int) []byte {
	if c.IsMissing(row) {
		return dst
	}
	return c.AppendText(append(dst, '='), row)
}
