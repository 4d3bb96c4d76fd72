package holdout

import (
	"context"

	"parley/internal/linalg/parallel"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// Set tells which rows of the training data a job has held out. Rows are numbered as in its manifest.
type Set struct {
	// FirstFile is the first of the files that have held-out rows. After a split by time, these are usually a small
	// part of the data.
	FirstFile int
	EndFile   int   // the file after the last of them
	FirstRow  int64 // the first row of FirstFile

	manifest *plan.Manifest // of the training data
	fraction float64        // data.holdout
	fold     int            // data.fold
	held     [][]uint64     // under data.split, a bit for each row of each shard; nil for a shard without held-out rows
	keys     [][]uint64     // by time, the sort keys of each shard's held-out rows, in their order; otherwise nil

	keep func(row int64) bool // the condition of Where, or nil
}

// Find finds the held-out rows of a dataset. fraction and fold are data.holdout and data.fold. Under data.split it
// calls readKeys concurrently, which returns the sort key of each row of a shard.
func Find(ctx context.Context, m *plan.Manifest, fraction float64, fold int,
	readKeys func(context.Context, plan.Shard) ([]uint64, error)) (*Set, error) {
	h := &Set{EndFile: len(m.Files), manifest: m, fraction: fraction, fold: fold}
	if m.Folds == nil {
		return h, nil
	}
	shards := m.ShardsWithHoldout()
	h.held = make([][]uint64, len(m.Shards))
	if m.Folds.ByTime() {
		h.keys = make([][]uint64, len(m.Shards))
	}
	err := parallel.Try(ctx, len(shards), func(ctx context.Context, i int) error {
		s := shards[i]
		keys, err := readKeys(ctx, s)
		bits := make([]uint64, (len(keys)+63)/64)
		for row, key := range keys {
			if m.Folds.Of(key, s.FirstRow+int64(row)) != plan.FoldHeldOut {
				continue
			}
			bits[row/64] |= 1 << (row % 64)
			if h.keys != nil {
				h.keys[s.ID] = append(h.keys[s.ID], key)
			}
		}
		h.held[s.ID] = bits
		return err
	})
	if err == nil {
		h.narrow()
	}
	return h, err
}

// InAllFiles returns a holdout with the same rows, whose files are all those of the dataset.
func (h *Set) InAllFiles() *Set {
	whole := *h
	whole.FirstRow = 0
	whole.FirstFile, whole.EndFile = 0, len(h.manifest.Files)
	return &whole
}

// Where returns the held-out rows that also meet a condition. h must not be a result of Where itself.
func (h *Set) Where(keep func(row int64) bool) *Set {
	some := *h
	some.keep = keep
	some.narrow()
	return &some
}

// Rows counts the rows that Has accepts.
func (h *Set) Rows() (n int64) {
	for row := range h.manifest.Rows {
		if h.Has(row) {
			n++
		}
	}
	return n
}

// narrow drops the files without held-out rows from both ends.
func (h *Set) narrow() {
	files := h.manifest.Files
	for h.FirstFile < h.EndFile-1 && !h.hasAny(h.FirstRow, files[h.FirstFile].Rows) {
		h.FirstRow += files[h.FirstFile].Rows
		h.FirstFile++
	}
	end := h.FirstRow
	for _, f := range files[h.FirstFile:h.EndFile] {
		end += f.Rows
	}
	for ; h.FirstFile < h.EndFile-1; h.EndFile-- {
		rows := files[h.EndFile-1].Rows
		if end -= rows; h.hasAny(end, rows) {
			return
		}
	}
}

func (h *Set) hasAny(first, rows int64) bool {
	for row := first; row < first+rows; row++ {
		if h.Has(row) {
			return true
		}
	}
	return false
}

// dividesRows reports whether the weights are counts of observations, which are held out one by one.
func (h *Set) dividesRows() bool { return h.manifest.Folds == nil && h.manifest.Expansion != nil }

// Has reports whether a row is held out, or may be in part: see Weight. Bad rows never are, nor those
// that model.init has learned.
func (h *Set) Has(row int64) bool {
	m := h.manifest
	var held bool
	switch {
	case m.Folds != nil:
		size := plan.ShardRows(m.Rows)
		bits := h.held[row/size]
		at := row % size
		held = bits != nil && bits[at/64]>>(at%64)&1 == 1
	case h.dividesRows():
		held = true
	default:
		held = plan.HeldOut(row, h.fraction, h.fold)
	}
	return held && !m.IsBad(row) && !m.Learned.Has(row) && (h.keep == nil || h.keep(row))
}

// Weight returns how much of the weight of a row that Has accepts is held out. That is all of it, unless it is a count.
func (h *Set) Weight(row int64, weight float32) float32 {
	if !h.dividesRows() {
		return weight
	}
	return float32(plan.HeldOutCount(row, batch.Count(float64(weight)), h.manifest.Rows, h.fraction, h.fold))
}
