package lanczos

import (
	"slices"
	"sort"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// gramMultiplier multiplies panels by the Gram matrix AᵀA of a worker's rows A. It caches as many of the last shards as
// fit in memory, both by row and by column. For those it can sum each row of the product in place, whereas the other
// shards must scatter their additions over the whole product.
type gramMultiplier struct {
	plan    *plan.Plan
	shards  []param.ShardID // the shards that are not cached
	rows    linalg.Rows     // the training rows of the cached shards
	columns linalg.Rows     // the same, transposed
	weights []float32       // the sample weights of those rows
	found   []float32       // A·P of the cached shards
	center  centering       // of the current product
}

// cachedRowBytes is the unit of memory for cached rows (see cacheLimit). Their transpose takes as much again.
const cachedRowBytes = 32 << 20

// With more than maxCachedColumns columns a worker caches all of its rows or none. A few rows would not repay the sweep
// over the columns of their transpose.
const maxCachedColumns = 1 << 16

// newGramMultiplier reads and caches shards, up to most bytes.
func newGramMultiplier(p *plan.Plan, a trainer.Assignment, most int64) (*gramMultiplier, error) {
	g := &gramMultiplier{plan: p, shards: p.Pass(a.Worker())}
	var last []*batch.CSR // the cached shards, in reverse order
	for n := len(g.shards); n > 0; n-- {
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
	rows, nonzeros := 0, 0
	for _, some := range last {
		rows, nonzeros = rows+some.Rows(), nonzeros+len(some.Columns)
	}
	all := batch.CSR{Offsets: make([]uint32, 1, rows+1), Columns: make([]uint32, 0, nonzeros), Values: make([]float32, 0, nonzeros)}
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
	trains := g.plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
	for i := range rows.Rows() {
		if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; trains(i) {
			to.Columns, to.Values = append(to.Columns, rows.Columns[lo:hi]...), append(to.Values, rows.Values[lo:hi]...)
			g.weights = append(g.weights, float32(rowWeight(g.plan, rows, i)))
			to.Labels, to.Offsets = append(to.Labels, 0), append(to.Offsets, uint32(len(to.Columns)))
		}
	}
}

// rowWeight returns the sample weight of a row. The row counts that many times in AᵀA and in the mean.
func rowWeight(p *plan.Plan, rows *batch.CSR, i int) float64 {
	if !p.Job.WeightsSVD() {
		return 1
	}
	return batch.Weight(rows.Weights, i)
}

// stripe is where a product is stored: in n of the width columns of the parts, starting at column from.
type stripe struct {
	parts          [][]float32 // one for each range
	from, n, width int
	words          int // 1 for float32 elements, and 2 for float64
}

// rows returns the number of rows of a part.
func (s stripe) rows(part int) int { return len(s.parts[part]) / s.width / s.words }

// store sets some rows of a part, starting at row first.
func (s stripe) store(part, first int, sums []float64) {
	n := s.n
	if n == s.width { // the rows are contiguous
		n = len(sums)
	}
	for row := range slices.Chunk(sums, n) {
		if to := s.parts[part][(first*s.width+s.from)*s.words:]; s.words == 1 {
			linalg.Round(to[:n], row)
		} else {
			linalg.AppendWords(to[:0], row)
		}
		first++
	}
}

// multiply computes AᵀA·P for a panel P, and stores it in a stripe of as many columns. A·P is rounded to float32, and
// sums are in float64. A is centered unless mean is empty. The buffers in sums must be zeros, and are again afterwards.
// It returns the number of training rows.
func (g *gramMultiplier) multiply(a trainer.Assignment, mean []float64, panel []float32, into stripe,
	sums *trainer.BufferPool[float64]) (rows int64, err error) {
	n := into.n
	g.center = newCentering(mean, panel, n)
	var sum []float64 // the product of the shards that are not cached
	if len(g.shards) > 0 {
		sum = sums.Get(len(panel))
		if rows, err = g.scatter(a, panel, n, sum); err != nil {
			return 0, err
		}
		defer sums.Put(sum) // gather clears it
	}
	a.Compute(func() {
		g.found = g.appendProduct(g.found[:0], g.rows, panel, n)
		g.gather(into, sum)
	})
	return rows + int64(g.rows.Len()), nil
}

// scatter adds AᵀA·P of the shards that are not cached to sum.
func (g *gramMultiplier) scatter(a trainer.Assignment, panel []float32, n int, sum []float64) (learned int64, err error) {
	var spare batch.RowBuffer
	y := make([]float64, n)
	for _, id := range g.shards {
		rows, err := a.Load(id, &spare)
		if err != nil {
			return 0, err
		}
		a.Compute(func() {
			matrix := linalg.NewRows(rows.Offsets, rows.Columns, rows.Values)
			trains := g.plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
			for i := range rows.Rows() {
				if trains(i) {
					clear(y)
					copy(y, g.center.shift)
					matrix.AddGramRow(sum, y, i, panel, float32(rowWeight(g.plan, rows, i)))
					linalg.AddScaled(g.center.total, y[:len(g.center.total)], -1)
					learned++
				}
			}
		})
	}
	return learned, nil
}

// sumBuffer holds the float64 sums of a few rows, which stay in the CPU cache until they are rounded.
type sumBuffer [1 << 10]float64

// rows returns zeroed sums for as many rows of n columns as fit in the buffer: those from lo up to hi, with hi ≤ end.
func (b *sumBuffer) rows(n, lo, end int) (sums []float64, hi int) {
	hi = min(end, lo+max(1, len(b)/n))
	sums = buffer.Zeros(b[:], (hi-lo)*n)
	return sums, hi
}

// appendProduct appends A·P for the cached rows and a panel of n columns, with each row times its weight.
func (g *gramMultiplier) appendProduct(dst []float32, rows linalg.Rows, panel []float32, n int) []float32 {
	at := len(dst)
	dst = slices.Grow(dst, rows.Len()*n)[:at+rows.Len()*n]
	parallelRows(rows.Len(), func(lo, end int) {
		var memory sumBuffer
		for lo < end {
			sums, hi := memory.rows(n, lo, end)
			for i := 0; i < len(sums) && g.center.shift != nil; i += n {
				copy(sums[i:], g.center.shift)
			}
			rows.AddProduct(sums, lo, hi, panel, n)
			linalg.Round(dst[at+lo*n:at+hi*n], sums)
			lo = hi
		}
	})
	for i, weight := range g.weights {
		if weight != 1 {
			linalg.Scale(dst[at+i*n:][:n], weight)
		}
	}
	g.center.observe(dst[at:])
	return dst
}

// gather stores Aᵀ·found + sum. It clears sum, a few rows at a time while they are in the CPU cache.
func (g *gramMultiplier) gather(into stripe, sum []float64) {
	ends, rows, n := make([]int, len(into.parts)), 0, into.n
	for i := range ends {
		rows += into.rows(i)
		ends[i] = rows
	}
	parallelRows(rows, func(lo, end int) {
		var memory sumBuffer
		for lo < end {
			i := sort.SearchInts(ends, lo+1)
			first := ends[i] - into.rows(i)
			hi := min(end, ends[i], lo+max(1, len(memory)/n))
			var sums []float64
			if sum != nil {
				sums = sum[lo*n : hi*n]
			} else {
				sums, _ = memory.rows(n, lo, hi)
			}
			if last := min(hi, int(g.plan.Train.Columns)); lo < last {
				if g.rows.Len() > 0 {
					g.columns.AddProduct(sums[:(last-lo)*n], lo, last, g.found, n)
				}
				if g.center.mean != nil {
					linalg.AddMul(sums[:(last-lo)*n], g.center.mean[lo:last], 1, 1, g.center.total, n)
				}
			}
			into.store(i, lo-first, sums)
			clear(sums)
			lo = hi
		}
	})
}

// parallelRows divides rows into spans, and calls f with each, on all cores.
func parallelRows(rows int, f func(lo, end int)) { parallel.Spans(rows, 1024, rows*100, f) }
