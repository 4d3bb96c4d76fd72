// Package batch holds the sparse rows that models learn from. A CSR has the rows of a shard, as
// datashard loads them. A Block is a minibatch: it has a sorted list of the columns that its rows use,
// and each nonzero has an index into that list, so a worker pulls and pushes each parameter once per
// batch. A Builder makes Blocks from CSRs.
//
// event.go says how an event of a recommender, with its user, item and weight, is stored as a row.
//
// A CSR and a Block are not modified once built, so goroutines may share them. A Builder is not safe
// for concurrent use.
package batch

import (
	"runtime"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
)

// CSR has some rows with labels, in compressed sparse row form. Row i has the label
// Labels[i]. Its nonzeros are Offsets[i] to Offsets[i+1] of Columns and Values, with
// ascending columns.
type CSR struct {
	FirstRow int64     // position of row 0 in the dataset's logical order
	Labels   []float32 // one a row, as written in the data
	Weights  []float32 // one a row, or nil: all 1
	Exposure []float32 // one a row, or nil: all 1
	Offsets  []uint32  // rows + 1 of them, from 0
	Columns  []uint32
	Values   []float32
	// Names, unless nil, lists the actual columns in ascending order, and Columns holds indices into it.
	Names []uint32
	// Folds has the fold of each row under data.split, as package plan numbers them, or is nil. Only the
	// training data of a trainer has it.
	Folds []uint8
	// Groups has a hash of each row's value of data.group. Caches do not keep it, so only rows that bypass them have it.
	Groups []uint64
}

// Reset removes all rows and keeps the memory.
func (c *CSR) Reset() {
	*c = CSR{Labels: c.Labels[:0], Offsets: c.Offsets[:0], Columns: c.Columns[:0], Values: c.Values[:0]}
}

// RowBuffer is reusable memory for rows.
type RowBuffer struct {
	Rows   CSR
	Scaled CSR // what standardization changes of the rows
	memory []uint32
}

// Room returns an uninitialized buffer of n words, valid until the next call, for reading all rows at once.
func (s *RowBuffer) Room(n int) []uint32 {
	if have := cap(s.memory); have < n {
		s.memory = make([]uint32, n, n+min(n, have)/8) // with some slack if the buffer is being reused
	}
	return s.memory[:n]
}

// Copy copies rows to the memory, which may be nil, and returns the copy.
func (s *RowBuffer) Copy(c *CSR) *CSR {
	if s == nil {
		s = new(RowBuffer)
	}
	dst := &s.Rows
	dst.Reset()
	dst.FirstRow, dst.Names = c.FirstRow, c.Names
	dst.Weights, dst.Exposure, dst.Groups = slices.Clone(c.Weights), slices.Clone(c.Exposure), slices.Clone(c.Groups)
	dst.Labels, dst.Offsets = append(dst.Labels, c.Labels...), append(dst.Offsets, c.Offsets...)
	dst.Columns, dst.Values = append(dst.Columns, c.Columns...), append(dst.Values, c.Values...)
	return dst
}

// Rows returns the number of rows.
func (c *CSR) Rows() int { return len(c.Labels) }

// LastValue returns the value of row i in the given column, or 0 if it has none. It looks only at the row's last
// nonzero, so column must be the highest one, such as that of data.offset.
func (c *CSR) LastValue(i int, column uint32) float32 {
	end := c.Offsets[i+1]
	if end == c.Offsets[i] {
		return 0
	}
	last := c.Columns[end-1]
	if int(last) < len(c.Names) {
		last = c.Names[last]
	}
	if last != column {
		return 0
	}
	return c.Values[end-1]
}

// FirstNegative returns the first negative value, with its row and column. The row is -1 if there is none.
func (c *CSR) FirstNegative() (row int, column uint32, value float32) {
	at := slices.IndexFunc(c.Values, func(x float32) bool { return x < 0 })
	if at < 0 {
		return -1, 0, 0
	}
	behind, _ := slices.BinarySearch(c.Offsets, uint32(at)+1)
	return behind - 1, c.Columns[at], c.Values[at]
}

// Bytes returns the memory that the rows take, for caches that are bounded.
func (c *CSR) Bytes() int64 {
	return 4 * int64(len(c.Labels)+len(c.Weights)+len(c.Exposure)+len(c.Offsets)+len(c.Columns)+len(c.Values))
}

// Known returns the nonzeros of row i whose columns are among the first d, and the
// number of the others, which are its last ones.
func (c *CSR) Known(i, d int) (columns []uint32, values []float32, unknown int) {
	lo, hi := c.Offsets[i], c.Offsets[i+1]
	for hi > lo && int64(c.Columns[hi-1]) >= int64(d) {
		hi--
		unknown++
	}
	return c.Columns[lo:hi], c.Values[lo:hi], unknown
}

// FullRows returns how many of the rows from first to end-1 have just the columns from 0 to d-1, up to the first that
// does not, and their values. These are a dense matrix, which kernels take without its Columns.
func (c *CSR) FullRows(first, end, d int) (n int, matrix []float32) {
	start := int(c.Offsets[first])
	at := start
	for _, next := range c.Offsets[first+1 : end+1] {
		if int(next) != at+d || d == 0 || int(c.Columns[next-1]) != d-1 {
			break
		}
		at += d
		n++
	}
	return n, c.Values[start:at]
}

// Add appends all rows of rows to c, but leaves out the nonzeros of those for which keep is false. The first call sets
// c.FirstRow.
func (c *CSR) Add(rows *CSR, keep func(i int) bool) {
	if len(c.Offsets) == 0 {
		c.FirstRow, c.Offsets = rows.FirstRow, append(c.Offsets, 0)
	}
	c.Weights = join(c.Weights, c.Rows(), rows.Weights, rows.Rows())
	c.Exposure = join(c.Exposure, c.Rows(), rows.Exposure, rows.Rows())
	c.Labels, c.Folds = append(c.Labels, rows.Labels...), append(c.Folds, rows.Folds...)
	// The nonzeros of consecutive kept rows, from lo to hi, are copied at once.
	var lo, hi uint32
	copyKept := func() {
		c.Columns = append(c.Columns, rows.Columns[lo:hi]...)
		c.Values = append(c.Values, rows.Values[lo:hi]...)
	}
	for i := range rows.Rows() {
		if !keep(i) {
			copyKept()
			lo = rows.Offsets[i+1]
		}
		hi = rows.Offsets[i+1]
		c.Offsets = append(c.Offsets, uint32(len(c.Columns))+hi-lo)
	}
	copyKept()
}

// join appends m factors to n of them; either may be nil: all 1.
func join(a []float32, n int, b []float32, m int) []float32 {
	if a == nil && b == nil {
		return nil
	}
	if a == nil {
		a = slices.Repeat([]float32{1}, n)
	}
	if b == nil {
		b = slices.Repeat([]float32{1}, m)
	}
	return append(a, b...)
}

// Own renumbers the columns as indices into Names, the used columns below d. Other columns get the index len(Names).
func (c *CSR) Own(d int64) {
	beyond := uint32(d)
	for i, column := range c.Columns {
		c.Columns[i] = min(column, beyond)
	}
	var b Builder
	c.Names = b.number(nil, c.Columns, beyond)
	if n := len(c.Names); n > 0 && c.Names[n-1] == beyond {
		c.Names = c.Names[:n-1]
	}
}

// Weight returns the weight of row i, of a CSR's or a Block's weights.
func Weight(weights []float32, i int) float64 {
	if weights == nil {
		return 1
	}
	return float64(weights[i])
}

// Row names one row of one of several CSRs.
type Row struct {
	Part uint32 // which CSR
	Row  uint32 // which of its rows
}

// AddRow appends row i of other rows, with the given nonzeros in place of its own. c must have its first offset.
func (c *CSR) AddRow(rows *CSR, i int, columns []uint32, values []float32) {
	if rows.Weights != nil || c.Weights != nil { // in vw data only some shards may have weights
		c.Weights = join(c.Weights, c.Rows(), []float32{float32(Weight(rows.Weights, i))}, 1)
	}
	if rows.Exposure != nil {
		c.Exposure = append(c.Exposure, rows.Exposure[i])
	}
	if rows.Folds != nil {
		c.Folds = append(c.Folds, rows.Folds[i])
	}
	c.Labels = append(c.Labels, rows.Labels[i])
	c.Columns, c.Values = append(c.Columns, columns...), append(c.Values, values...)
	c.Offsets = append(c.Offsets, uint32(len(c.Columns)))
}

// Reserve makes room for more rows and nonzeros, and adds the first offset if it is missing.
func (c *CSR) Reserve(rows, nonzeros int) {
	if len(c.Offsets) == 0 {
		c.Offsets = append(growExactly(c.Offsets, rows+1), 0)
	}
	c.Labels, c.Offsets = growExactly(c.Labels, rows), growExactly(c.Offsets, rows)
	c.Columns, c.Values = growExactly(c.Columns, nonzeros), growExactly(c.Values, nonzeros)
}

// growExactly is slices.Grow without rounding up, since caches do not count spare capacity.
func growExactly[T any](s []T, n int) []T {
	if cap(s)-len(s) >= n {
		return s
	}
	return append(make([]T, 0, len(s)+n), s...)
}

// AppendDense appends the nonzeros of a row that has a value for each column, and its offset, but no label. c must have
// its first offset.
func (c *CSR) AppendDense(row []float32) {
	first, room := len(c.Values), linalg.Padded(len(row))
	c.Columns = slices.Grow(c.Columns, room)
	c.Values = slices.Grow(c.Values, room)
	end := first + linalg.Nonzeros(c.Columns[first:][:room], c.Values[first:][:room], row)
	c.Columns = c.Columns[:end]
	c.Values = c.Values[:end]
	c.Offsets = append(c.Offsets, uint32(end))
}

// OwnParts calls use with copies of consecutive runs of the rows, each renumbered as by Own(d), and stops at its first
// error. A copy is valid during the call. It has at most the given number of distinct columns, or twice those of its
// longest row if that is more: dense rows all have the same columns, so dividing them further would gain nothing.
func (c *CSR) OwnParts(d int64, most int, use func(part *CSR) error) error {
	var part CSR
	for first, n := 0, c.Rows(); first < c.Rows(); {
		part.Reset()
		part.Reserve(0, 0)
		allowed := most
		for i := first; i < min(first+n, c.Rows()); i++ {
			lo, hi := c.Offsets[i], c.Offsets[i+1]
			part.AddRow(c, i, c.Columns[lo:hi], c.Values[lo:hi])
			allowed = max(allowed, 2*int(hi-lo))
		}
		part.Own(d)
		if len(part.Names) > allowed {
			n = (part.Rows() + 1) / 2
			continue
		}
		if err := use(&part); err != nil {
			return err
		}
		first += n
		if len(part.Names) <= allowed/2 {
			n *= 2
		}
	}
	return nil
}

// Transposed returns the nonzeros by column, of which there are d, and by row within each: those
// of column i are offsets[i] to offsets[i+1].
func (c *CSR) Transposed(d int) (offsets, rows []uint32, values []float32) {
	// Each core takes a span of rows. It needs a counter for each column, so sparse matrices get fewer cores.
	n, nonzeros := len(c.Offsets)-1, len(c.Columns)
	next := make([][]uint32, min(runtime.GOMAXPROCS(0), (nonzeros+d)/(d+1)))
	parallel.Do(len(next), nonzeros, func(span int) {
		counts := make([]uint32, d)
		for _, column := range c.Columns[c.Offsets[n*span/len(next)]:c.Offsets[n*(span+1)/len(next)]] {
			counts[column]++
		}
		next[span] = counts
	})
	offsets = make([]uint32, d+1)
	for column := range d {
		end := offsets[column]
		for _, own := range next {
			own[column], end = end, end+own[column]
		}
		offsets[column+1] = end
	}
	rows, values = make([]uint32, nonzeros), make([]float32, nonzeros)
	parallel.Do(len(next), nonzeros, func(span int) {
		own := next[span]
		for i := n * span / len(next); i < n*(span+1)/len(next); i++ {
			for j := c.Offsets[i]; j < c.Offsets[i+1]; j++ {
				to := &own[c.Columns[j]]
				rows[*to], values[*to] = uint32(i), c.Values[j]
				*to++
			}
		}
	})
	return offsets, rows, values
}
