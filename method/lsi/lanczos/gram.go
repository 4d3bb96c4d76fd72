package lanczos

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// This file computes a worker's product AᵀA·P, where A has the worker's rows and P is the panel. That is the only step
// of the method that reads the data. hostWorkers.multiply calls gramMultiplier.begin for each stripe of the panel's
// columns, and then halfProduct.finish for each range.
//
// The panel is the few vectors that a pass multiplies, as the columns of a matrix. P and the product thus have a row
// for each column of the data, and each range gets some consecutive rows of the product. A stripe is some adjacent
// columns of the panel. A wide panel is multiplied stripe by stripe, which bounds the memory of the sums.
//
// With model.center, A stands for the rows minus their mean μ, which would be dense. So each row of Y = A·P starts from
// center.shift = -μᵀP, center.total collects minus the sum of Y's rows, and finish adds μ times that total.

// gramMultiplier multiplies panels by the Gram matrix AᵀA of a worker's rows A. It caches as many of the last shards as
// fit in memory, both by row and by column. For those it can sum each row of the product in place, whereas the other
// shards must scatter their additions over the whole product.
type gramMultiplier struct {
	// plan says which rows are trained on.
	plan *plan.Plan
	// shards are the worker's shards that are not cached, which each pass loads again.
	shards []param.ShardID
	// rows has the training rows of the cached shards.
	rows linalg.Rows
	// columns is the transpose of rows. It is the zero value if there are none.
	columns linalg.Rows
	// weights has the sample weight of each of these rows.
	weights []float32
	// rowProducts is the memory of halfProduct.rowProducts, for all stripes of a panel.
	rowProducts []float32
	// matrix is AᵀA itself, once beginNarrow has formed it.
	matrix *gramMatrix
}

// cachedRowBytes is the memory for cached rows that a trainer spends for each core, unless hostWorkers.cacheLimit has a
// reason for another amount. Their transpose takes as much again. More would speed up the passes of larger data, at the
// price of memory.
const cachedRowBytes = 32 << 20

// maxCachedColumns is the number of columns above which a worker caches all of its rows or none. A few rows would not
// repay the sweep over so many columns of their transpose.
const maxCachedColumns = 1 << 16

// newGramMultiplier reads and caches shards, up to most bytes.
func newGramMultiplier(p *plan.Plan, a trainer.Assignment, most int64) (*gramMultiplier, error) {
	g := &gramMultiplier{plan: p, shards: p.Pass(a.Worker())}
	var last []*batch.CSR // the cached shards, in reverse order
	for n := len(g.shards); n > 0 && most > 0; n-- {
		rows, err := a.Load(g.shards[n-1], nil)
		if err != nil {
			return nil, err
		}
		most -= rows.Bytes()
		if most < 0 {
			break
		}
		last = append(last, rows)
		g.shards = g.shards[:n-1]
	}
	rows := 0
	nonzeros := 0
	for _, some := range last {
		rows = rows + some.Rows()
		nonzeros = nonzeros + len(some.Columns)
	}
	all := batch.CSR{
		Offsets: make([]uint32, 1, rows+1),
		Columns: make([]uint32, 0, nonzeros),
		Values:  make([]float32, 0, nonzeros),
	}
	for _, rows := range slices.Backward(last) {
		g.add(&all, rows)
	}
	g.rows = linalg.NewRows(all.Offsets, all.Columns, all.Values)
	if g.rows.Len() > 0 { // an empty transpose would still take 4 bytes for each column
		g.columns = linalg.NewRows(all.Transposed(int(p.Train.Columns)))
	}
	return g, nil
}

// add appends those of the rows that belong to the training set.
func (g *gramMultiplier) add(to, rows *batch.CSR) {
	// trains(i) reports whether row i is trained on, and not held out. That follows from the row's number, or from its
	// fold under data.split.
	trains := g.plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
	for i := range rows.Rows() {
		if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; trains(i) {
			to.Columns = append(to.Columns, rows.Columns[lo:hi]...)
			to.Values = append(to.Values, rows.Values[lo:hi]...)
			g.weights = append(g.weights, float32(rowWeight(g.plan, rows, i)))
			// lsi has no labels, but a CSR has one for each row.
			to.Labels = append(to.Labels, 0)
			to.Offsets = append(to.Offsets, uint32(len(to.Columns)))
		}
	}
}

// rowWeight returns the sample weight of a row. The row counts that many times in AᵀA and in the mean. Jobs from older
// releases, for which WeightsSVD is false, ignore the weights.
func rowWeight(p *plan.Plan, rows *batch.CSR, i int) float64 {
	if !p.Job.Run.WeightsSVD() {
		return 1
	}
	return batch.Weight(rows.Weights, i)
}

// stripe is the destination of a product: a range's part of a contribution, of which a stripe of the panel fills some
// columns.
type stripe struct {
	// part is the row-major matrix with the range's rows of the product.
	part []float32
	// width is its number of columns, which is that of the whole panel.
	width int
	// words is the size of an element: 1 for float32, and 2 for float64.
	words int
}

// store sets n columns of some rows, starting at row first and column from.
func (s stripe) store(first, from, n int, sums []float64) {
	if n == s.width { // the rows are contiguous
		n = len(sums)
	}
	for row := range slices.Chunk(sums, n) {
		// Round converts the sums to float32, whereas AppendWords stores each float64 exactly, in two float32 words.
		if to := s.part[(first*s.width+from)*s.words:]; s.words == 1 {
			linalg.Round(to[:n], row)
		} else {
			linalg.AppendWords(to[:0], row)
		}
		first++
	}
}

// halfProduct is a product AᵀA·P in which the cached rows have yet to be multiplied by Aᵀ. P is a stripe of the panel.
// Stopping halfway lets a trainer finish and send the product range by range. A·P is rounded to float32, and sums are
// in float64.
type halfProduct struct {
	// gramMultiplier has the rows A.
	*gramMultiplier
	// from is the first column of P in the panel.
	from int
	// n is the number of columns of P.
	n int
	// center has the corrections for model.center.
	center centering
	// trainingRows is the number of rows in the product, cached or not.
	trainingRows int64
	// rowProducts is A·P of the cached rows, with each row times its weight.
	rowProducts []float32
	// sum is AᵀA·P of the other rows, or nil if there are none.
	sum []float64
}

// begin returns the halfProduct for n columns of a panel. The stripes of a panel must come in order, and are valid
// until the next panel begins. A is centered unless mean is empty. The buffers in sums must be zeros. panel has only
// those n columns, row by row, and from is the place of the first in the whole panel.
func (g *gramMultiplier) begin(a trainer.Assignment, mean []float64, panel []float32, from, n int,
	sums *trainer.BufferPool[float64]) (*halfProduct, error) {
	x := &halfProduct{
		gramMultiplier: g,
		from:           from,
		n:              n,
		center:         newCentering(mean, panel, n),
		trainingRows:   int64(g.rows.Len()),
	}
	if len(g.shards) > 0 {
		x.sum = sums.Get(len(panel))
		if err := x.scatter(a, panel); err != nil {
			return nil, err
		}
	}
	if from == 0 || x.sum != nil { // a product with other rows is finished before the next stripe begins
		g.rowProducts = g.rowProducts[:0]
	}
	at := len(g.rowProducts)
	size := g.rows.Len() * n
	g.rowProducts = slices.Grow(g.rowProducts, size)[:at+size]
	x.rowProducts = g.rowProducts[at:]
	// Compute runs the function at once, and marks the trainer as busy meanwhile, so that it is not taken for stalled.
	a.Compute(func() { x.multiplyCached(panel) })
	return x, nil
}

// beginNarrow is begin by way of the Gram matrix, which its first call forms. No rows may be cached.
func (g *gramMultiplier) beginNarrow(a trainer.Assignment, mean []float64, panel []float32, from, n int,
	sums *trainer.BufferPool[float64]) (_ *halfProduct, err error) {
	if g.matrix == nil {
		if g.matrix, err = newGramMatrix(g.plan, a, mean); err != nil {
			return nil, err
		}
	}
	x := &halfProduct{gramMultiplier: g, from: from, n: n, trainingRows: g.matrix.rows, sum: sums.Get(len(panel))}
	g.matrix.addProduct(x.sum, panel, n)
	return x, nil
}

// scatter adds AᵀA·P of the shards that are not cached to x.sum.
func (x *halfProduct) scatter(a trainer.Assignment, panel []float32) error {
	var spare batch.RowBuffer
	y := make([]float64, x.n)
	for _, id := range x.shards {
		rows, err := a.Load(id, &spare)
		if err != nil {
			return err
		}
		a.Compute(func() {
			matrix := linalg.NewRows(rows.Offsets, rows.Columns, rows.Values)
			trains := x.plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
			for i := range rows.Rows() {
				if trains(i) {
					clear(y)
					copy(y, x.center.shift)
					// For the row a, this sets y to weight·(y + a·P), which is its row of Y, and adds aᵀ·y to x.sum.
					// Without centering, shift and total are empty.
					matrix.AddGramRow(x.sum, y, i, panel, float32(rowWeight(x.plan, rows, i)))
					linalg.AddScaled(x.center.total, y[:len(x.center.total)], -1)
					x.trainingRows++
				}
			}
		})
	}
	return nil
}

// sumBuffer holds the float64 sums of a few rows, which stay in the CPU cache until they are rounded. It has 8 KiB.
type sumBuffer [1 << 10]float64

// rows returns zeroed sums for as many rows of n columns as fit in the buffer: those from lo up to hi, with hi ≤ end.
func (b *sumBuffer) rows(n, lo, end int) (sums []float64, hi int) {
	hi = min(end, lo+max(1, len(b)/n))
	sums = buffer.Zeros(b[:], (hi-lo)*n)
	return sums, hi
}

// multiplyCached sets x.rowProducts to A·P for the cached rows, with each row times its weight.
func (x *halfProduct) multiplyCached(panel []float32) {
	n := x.n
	parallelRows(x.rows.Len(), func(lo, end int) {
		var memory sumBuffer
		for lo < end {
			sums, hi := memory.rows(n, lo, end)
			for i := 0; i < len(sums) && x.center.shift != nil; i += n {
				copy(sums[i:], x.center.shift)
			}
			x.rows.AddProduct(sums, lo, hi, panel, n)
			linalg.Round(x.rowProducts[lo*n:hi*n], sums)
			lo = hi
		}
	})
	for i, weight := range x.weights {
		if weight != 1 {
			linalg.Scale(x.rowProducts[i*n:][:n], weight)
		}
	}
	// This subtracts these rows of Y from center.total.
	x.center.observe(x.rowProducts)
}

// finish stores the rows of Aᵀ·rowProducts + sum from first on, as many as into has. It clears those of x.sum, a few at
// a time while they are in the CPU cache.
func (x *halfProduct) finish(into stripe, first int) {
	n := x.n
	parallelRows(len(into.part)/into.width/into.words, func(lo, end int) {
		var memory sumBuffer
		for lo, end = first+lo, first+end; lo < end; {
			hi := min(end, lo+max(1, len(memory)/n))
			var sums []float64
			if x.sum != nil {
				sums = x.sum[lo*n : hi*n]
			} else {
				sums, _ = memory.rows(n, lo, hi)
			}
			// The rows after the data's columns, where the model saves its singular values, stay 0.
			if last := min(hi, int(x.plan.Train.Columns)); lo < last {
				if x.rows.Len() > 0 {
					x.columns.AddProduct(sums[:(last-lo)*n], lo, last, x.rowProducts, n)
				}
				if x.center.mean != nil {
					// This adds the outer product of the means μ and center.total.
					linalg.AddMul(sums[:(last-lo)*n], x.center.mean[lo:last], 1, 1, x.center.total, n)
				}
			}
			into.store(lo-first, x.from, n, sums)
			if x.sum != nil {
				clear(sums)
			}
			lo = hi
		}
	})
}

// parallelRows divides rows into spans, and calls f with each, on all cores. A span has 1,024 rows, and a row is taken
// to cost 100 operations, which only decides how many cores are used.
func parallelRows(rows int, f func(lo, end int)) { parallel.Spans(rows, 1024, rows*100, f) }
