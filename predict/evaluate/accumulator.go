package evaluate

import (
	"bytes"
	"encoding/gob"

	"parley/internal/diagnostics/drift"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/predict/offline"
)

// maxSegments bounds the distinct values of a column of Options.By.
const maxSegments = 10_000

// Accumulator holds the statistics that an Evaluator has collected from consecutive rows. Its size is bounded, whatever
// the number of rows. The zero value has no rows.
type Accumulator struct {
	All      Partition   // one group, named ""
	Other    Partition   // the same for the model that it is compared with
	Segments []Partition // one for each column of Options.By; see segmentKey
	// Folds divide the rows at random or by time, for the model and for the other one.
	Folds         [2]Partition
	Notes         [2]offline.Notes // for the model and for the other one
	Groups        []groupFolds     // for each model, if they rank
	Drift         drift.Counts
	UnseenClasses int64 // the number of rows whose class the model lacks
	// RowHashes are those of some rows as the other model reads them, to tell whether it was trained on them.
	RowHashes []uint32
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
	all := []*Partition{&a.All, &a.Other, &a.Folds[0], &a.Folds[1]}
	for i := range a.Segments {
		all = append(all, &a.Segments[i])
	}
	return all
}

// compact sorts all rankings, and brings each partition within its limit of levels.
func (a *Accumulator) compact(levels func(*Partition) int) {
	s := new(sorter)
	for _, p := range a.partitions() {
		p.compact(levels(p), s)
	}
}

// Merge adds the next part to dst. Sums depend on their order, so parts must be merged in theirs. The error is
// param.Invalid for too many bad rows or segments.
func (e *Evaluator) Merge(dst, next *Accumulator) error { return e.merge(dst, next, allLevels) }

func allLevels(*Partition) int { return maxLevels }

// partLevels returns how many Levels (distinct scores) a partition may keep for one part of the rows. For a dataset of
// up to maxLevels rows it keeps all, so that rank metrics such as AUC are exact. For larger ones the limit is low,
// since on a cluster the accumulators of all parts pass through the coordinator.
func (e *Evaluator) partLevels(p *Partition) int {
	switch {
	case e.models[0].data.Rows <= maxLevels:
		return maxLevels
	case len(p.Groups) == 1:
		return 1 << 15
	}
	return 1 << 17
}

func (e *Evaluator) merge(dst, next *Accumulator, levels func(*Partition) int) error {
	if next.Groups != nil { // a part of the groups has nothing else
		dst.mergeGroups(next)
		return nil
	}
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
		if err := p.merge(from[i], max(levels(p), levels(from[i])), s); err != nil {
			return err
		}
	}
	dst.UnseenClasses += next.UnseenClasses
	dst.RowHashes = mergeRowHashes(dst.RowHashes, next.RowHashes)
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
