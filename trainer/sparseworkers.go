package trainer

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// SparseWorkers is the common part of the worker halves whose passes pull and push only the columns of the host's rows, and
// whose other rounds relay sums between the ranges (ps.SparseSolver). A FullBatch embeds it.
type SparseWorkers struct {
	Plan      *plan.Plan
	Model     Model
	rows      *hostRowCache
	all, none *ColumnPartition
	sums      BufferPool[float64] // of zeros
	parts     BufferPool[float32]
}

// NewSparseWorkers returns the SparseWorkers of a host. Unless exact is set, it lists all columns where few are unused.
func NewSparseWorkers(h *Host, exact bool) *SparseWorkers {
	return &SparseWorkers{Plan: h.config.Plan, Model: h.config.Model, rows: newHostRowCache(h, exact), none: h.ranges.None()}
}

// Prepare implements FullBatch.
func (w *SparseWorkers) Prepare(a Assignment) error { return w.rows.read(a) }

// Partition returns the keys of a round, which is a pass or has none.
func (w *SparseWorkers) Partition(pass bool) *ColumnPartition {
	if !pass {
		return w.none
	}
	if all, changed := w.rows.partition(); changed {
		w.all = all
	}
	return w.all
}

// Place returns the number that a column has in the rows of EachShard, if any row has it.
func (w *SparseWorkers) Place(column uint32) (place int, used bool) {
	if w.rows.places == nil {
		return int(column), true
	}
	return slices.BinarySearch(w.rows.columns, column)
}

// EachShard is a pass over a worker's rows.
func (w *SparseWorkers) EachShard(a Assignment, add func(rows *batch.CSR)) error {
	own := w.rows.of(a.Worker())
	for i := range own.shards {
		rows, err := own.load(a, i)
		if err != nil {
			return err
		}
		a.Compute(func() { add(rows) })
	}
	return nil
}

// Relay returns the contribution that carries totals to every range. All workers know them, so only the first pushes them.
func (w *SparseWorkers) Relay(a Assignment, totals []float64) *Contribution {
	if a.Worker() != 0 {
		totals = nil
	}
	return &Contribution{Parts: w.none.parts(nil, nil, totals), Scalars: len(totals)}
}

// Sums returns n zeros for the slot-major sums of a pass.
func (w *SparseWorkers) Sums(n int) []float64 { return w.sums.Get(n) }

const (
	// OverflowLoss is reported as the loss at a point where the sums overflow, so that the solver rejects the
	// point. It is small enough to be summed over all workers.
	OverflowLoss = math.MaxFloat64 / (1 << 20)
	// maxGradientNorm bounds a range's part of a gradient for the same reason.
	maxGradientNorm = math.MaxFloat32 / (1 << 20)
)

// Round sets the parts and the loss of a contribution from the Sums of a pass, and reports whether these are small
// enough. Otherwise the parts are zeros, and the ranges should get OverflowLoss.
func (w *SparseWorkers) Round(c *Contribution, sums []float64, loss float64) (finite bool) {
	defer w.sums.Put(sums) // roundedPart has cleared it
	keys := cmp.Or(c.partition, w.all)
	c.Pool = &w.parts
	finite = math.Abs(loss) < OverflowLoss
	for i := range keys.offsets {
		part := keys.roundedPart(i, sums, w.parts.Get)
		finite = finite && linalg.SumSquares(part) < maxGradientNorm*maxGradientNorm
		c.Parts = append(c.Parts, part)
	}
	if !finite {
		loss = OverflowLoss
		for _, part := range c.Parts {
			clear(part)
		}
	}
	c.Loss = min(OverflowLoss, w.Plan.Scaling.RawLoss(loss))
	return finite
}
