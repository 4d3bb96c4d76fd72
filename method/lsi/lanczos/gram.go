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

// gramMultiplier multiplies panels by the Gram matrix AᵀA of a worker's rows A. If the rows are few, it also has them by
// column, and sums each row of the product in place. Otherwise the shards scatter their additions over the whole
// product. The sums have the same order either way.
type gramMultiplier struct {
	// plan says which rows are trained on.
	plan *plan.Plan
	// cached has the first of the worker's shards, or all of them as one if columns is set.
	cached []weightedRows
	// shards are the others, which each pass loads again.
	shards []param.ShardID
	// columns is the transpose of all rows, or nil.
	columns *linalg.Rows
	// rowProducts is the memory of halfProduct.rowProducts, for all stripes of a panel.
	rowProducts []float32
	// matrix is AᵀA itself, once beginNarrow has formed it.
	matrix *gramMatrix
}

// weightedRows are some rows of A.
type weightedRows struct {
	linalg.Rows
	// weights has the sample weight of each row, and 0 for one that is held out.
	weights []float32
	// training is the number of rows that are not held out.
	training int64
}

func newWeightedRows(p *plan.Plan, rows *batch.CSR) weightedRows {
	w := weightedRows{Rows: linalg.NewRows(rows.Offsets, rows.Columns, rows.Values), weights: make([]float32, rows.Rows())}
	trains := p.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
	for i := range w.weights {
		if trains(i) {
			w.weights[i] = float32(rowWeight(p, rows, i))
			w.training++
		}
	}
	return w
}

// cacheLimits are the most bytes of its rows that a worker keeps.
type cacheLimits struct {
	// byRow is the limit for rows alone.
	byRow int64
	// byColumn is the limit for rows with their transpose, which takes as much again.
	byColumn int64
}

// newGramMultiplier reads and caches the worker's shards, unless the first one suggests that they exceed the limits.
// Caching a small part of them would not be worth its memory.
func newGramMultiplier(p *plan.Plan, a trainer.Assignment, most cacheLimits) (*gramMultiplier, error) {
	g := &gramMultiplier{plan: p, shards: p.Pass(a.Worker())}
	room := max(most.byRow, most.byColumn)
	var loaded []*batch.CSR
	var bytes int64
	for len(g.shards) > 0 && room > 0 {
		rows, err := a.Load(g.shards[0], nil)
		if err != nil {
			return nil, err
		}
		bytes += rows.Bytes()
		if bytes > room || loaded == nil && bytes*int64(len(g.shards)) > room {
			break
		}
		loaded = append(loaded, rows)
		g.cached = append(g.cached, newWeightedRows(p, rows))
		g.shards = g.shards[1:]
	}
	if loaded != nil && len(g.shards) == 0 && bytes <= most.byColumn {
		g.transpose(loaded)
	}
	return g, nil
}

// transpose joins the cached shards, and sets g.columns.
func (g *gramMultiplier) transpose(shards []*batch.CSR) {
	nonzeros := 0
	for _, rows := range shards {
		nonzeros += len(rows.Columns)
	}
	all := batch.CSR{Offsets: []uint32{0}, Columns: make([]uint32, 0, nonzeros), Values: make([]float32, 0, nonzeros)}
	var joined weightedRows
	for i, rows := range shards {
		for _, end := range rows.Offsets[1:] {
			all.Offsets = append(all.Offsets, uint32(len(all.Columns))+end)
		}
		all.Columns = append(all.Columns, rows.Columns...)
		all.Values = append(all.Values, rows.Values...)
		joined.weights = append(joined.weights, g.cached[i].weights...)
		joined.training += g.cached[i].training
	}
	joined.Rows = linalg.NewRows(all.Offsets, all.Columns, all.Values)
	g.cached = []weightedRows{joined}
	g.columns = new(linalg.NewRows(all.Transposed(int(g.plan.Train.Columns))))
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

// store sets n columns of some rows, starting at row first and column from. Those beyond the width are padding.
func (s stripe) store(first, from, n int, sums []float64) {
	used := min(n, s.width-from)
	if n == s.width { // the rows are contiguous
		n, used = len(sums), len(sums)
	}
	for row := range slices.Chunk(sums, n) {
		// Round converts the sums to float32, whereas AppendWords stores each float64 exactly, in two float32 words.
		if to := s.part[(first*s.width+from)*s.words:]; s.words == 1 {
			linalg.Round(to[:used], row[:used])
		} else {
			linalg.AppendWords(to[:0], row[:used])
		}
		first++
	}
}

// halfProduct is a product AᵀA·P in which, if the worker has its rows by column, A·P has yet to be multiplied by Aᵀ. P
// is a stripe of the panel. Stopping halfway lets a trainer finish and send the product range by range. A·P is rounded
// to float32, and sums are in float64.
type halfProduct struct {
	// gramMultiplier has the rows A.
	*gramMultiplier
	// from is the first column of P in the panel.
	from int
	// n is the number of columns of P.
	n int
	// center has the corrections for model.center.
	center centering
	// trainingRows is the number of rows in the product.
	trainingRows int64
	// rowProducts is A·P with each row times its weight, if sum is nil.
	rowProducts []float32
	// sum is AᵀA·P, or nil if the worker has its rows by column.
	sum []float64
}

// begin returns the halfProduct for n columns of a panel. The stripes of a panel must come in order, and are valid
// until the next panel begins. A is centered unless mean is empty. The buffers in sums must be zeros. panel has only
// those n columns, row by row, and from is the place of the first in the whole panel.
func (g *gramMultiplier) begin(a trainer.Assignment, mean []float64, panel []float32, from, n int,
	sums *trainer.BufferPool[float64]) (*halfProduct, error) {
	x := &halfProduct{gramMultiplier: g, from: from, n: n, center: newCentering(mean, panel, n)}
	if g.columns == nil {
		x.sum = sums.Get(len(panel))
		return x, x.scatter(a, panel)
	}
	if from == 0 {
		g.rowProducts = g.rowProducts[:0]
	}
	at := len(g.rowProducts)
	size := g.cached[0].Len() * n
	g.rowProducts = slices.Grow(g.rowProducts, size)[:at+size]
	x.rowProducts = g.rowProducts[at:]
	// Compute runs the function at once, and marks the trainer as busy meanwhile, so that it is not taken for stalled.
	a.Compute(func() { x.multiplyRows(x.rowProducts, g.cached[0], panel) })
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

// scatter adds AᵀA·P to x.sum, shard by shard.
func (x *halfProduct) scatter(a trainer.Assignment, panel []float32) error {
	var products []float32
	add := func(rows weightedRows) {
		products = buffer.Resize(products, rows.Len()*x.n)
		x.multiplyRows(products, rows, panel)
		rows.AddTransposedProduct(x.sum, products, x.n)
	}
	for _, rows := range x.cached {
		a.Compute(func() { add(rows) })
	}
	var spare batch.RowBuffer
	for _, id := range x.shards {
		rows, err := a.Load(id, &spare)
		if err != nil {
			return err
		}
		a.Compute(func() { add(newWeightedRows(x.plan, rows)) })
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

// multiplyRows sets dst to A·P for some rows, with each row times its weight, and counts them in x.
func (x *halfProduct) multiplyRows(dst []float32, rows weightedRows, panel []float32) {
	n := x.n
	parallelRows(rows.Len(), func(lo, end int) {
		var memory sumBuffer
		for lo < end {
			sums, hi := memory.rows(n, lo, end)
			for i := 0; i < len(sums) && x.center.shift != nil; i += n {
				copy(sums[i:], x.center.shift)
			}
			rows.AddProduct(sums, lo, hi, panel, n)
			linalg.Round(dst[lo*n:hi*n], sums)
			lo = hi
		}
	})
	for i, weight := range rows.weights {
		switch weight {
		case 0: // the product of a row that is held out may be infinite
			clear(dst[i*n:][:n])
		case 1:
		default:
			linalg.Scale(dst[i*n:][:n], weight)
		}
	}
	x.center.observe(dst)
	x.trainingRows += rows.training
}

// finish stores the rows of Aᵀ·rowProducts or of sum from first on, as many as into has. It clears those of x.sum, a few at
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
				if x.sum == nil {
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
