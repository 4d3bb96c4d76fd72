package batch

import (
	"runtime"
	"slices"
	"unsafe"

	"parley/internal/linalg"
)

// Block is a batch of rows with a list of their columns. Row i has the nonzeros
// Offsets[i] to Offsets[i+1], and nonzero j belongs to column Columns[Index[j]].
//
// So a worker pulls and pushes the parameters of each column once, in the order of the
// columns. The inner loops read from a buffer with len(Columns) entries, which fits into
// the processor's cache.
type Block struct {
	Columns  []uint32 // sorted, unique; nil if Index holds column numbers
	Seed     uint64   // for the model's random draws in this batch
	Round    int64
	Worker   int
	Labels   []float32
	Weights  []float32 // one a row, or nil: all 1
	Exposure []float32 // one a row, or nil: all 1
	Offsets  []uint32  // rows + 1
	Index    []uint32  // into Columns, ascending within a row
	Values   []float32
	Bounds   linalg.MeanBounds // of a stream
	// Ready holds what a model has precomputed for the block. The next block may reuse its memory.
	Ready any
}

// Rows returns the number of rows.
func (b *Block) Rows() int { return len(b.Labels) }

// Margin returns the margin at which the loss of row i is taken: with its exposure, and within the bounds.
func (b *Block) Margin(i int, output float64) float64 {
	return b.Bounds.Clip(linalg.WithExposure(output, b.Exposure, i), b.Labels[i])
}

// Reset empties the block, and keeps its memory.
func (b *Block) Reset() {
	b.Columns, b.Weights, b.Exposure = b.Columns[:0], nil, nil
	b.Labels, b.Offsets = b.Labels[:0], append(b.Offsets[:0], 0)
	b.Index, b.Values = b.Index[:0], b.Values[:0]
}

// Append appends rows of parts to a block whose Index still holds column numbers. Each row gets a 1 in the column bias,
// which must be above all others.
func (b *Block) Append(parts []*CSR, rows []Row, bias uint32) {
	before := b.Rows()
	b.Labels, b.Offsets = slices.Grow(b.Labels, len(rows)), slices.Grow(b.Offsets, len(rows))
	end := len(b.Index)
	for _, r := range rows {
		p := parts[r.Part]
		end += int(p.Offsets[r.Row+1]-p.Offsets[r.Row]) + 1
		b.Labels, b.Offsets = append(b.Labels, p.Labels[r.Row]), append(b.Offsets, uint32(end))
	}
	b.Index, b.Values = extend(b.Index, end), extend(b.Values, end)
	for at := 0; at < len(rows); at += copiedRows {
		first := b.Offsets[before+at]
		copyRows(b.Index[first:end+copyRoom], b.Values[first:end+copyRoom], parts, rows[at:], bias)
	}
	b.Weights = appendFactors(b.Weights, before, parts, rows, weightsOf)
	b.Exposure = appendFactors(b.Exposure, before, parts, rows, exposureOf)
}

const (
	// copyRows copies up to copiedRows rows in one call, and prefetches fetchRows rows ahead.
	copiedRows, fetchRows = 64, 8
	// copyRoom is how many numbers behind the rows copyRows may overwrite.
	copyRoom = 8
)

// extend returns s with length n, and with at least copyRoom spare capacity. It allocates an eighth more than needed,
// since batches differ in size.
func extend[T any](s []T, n int) []T {
	if cap(s) < n+copyRoom {
		s = append(make([]T, 0, n+n/8+copyRoom), s...)
	}
	return s[:n]
}

// rowSpan is the nonzeros of a row, as the kernel reads them.
type rowSpan struct {
	columns *uint32
	values  *float32
	n       int
}

type rowSpans [copiedRows + fetchRows]rowSpan

// copyRows copies up to copiedRows of the first rows, each with the bias behind it.
func copyRows(index []uint32, values []float32, parts []*CSR, rows []Row, bias uint32) {
	var spans rowSpans
	for i, r := range rows[:min(len(rows), len(spans))] {
		p := parts[r.Part]
		lo, hi := p.Offsets[r.Row], p.Offsets[r.Row+1]
		spans[i] = rowSpan{unsafe.SliceData(p.Columns[lo:hi]), unsafe.SliceData(p.Values[lo:hi]), int(hi - lo)}
	}
	n := min(len(rows), copiedRows)
	if simdCopyRows(index, values, &spans, n, bias) {
		return
	}
	fetch(spans[:n])
	for _, s := range spans[:n] {
		copy(index, unsafe.Slice(s.columns, s.n))
		copy(values, unsafe.Slice(s.values, s.n))
		index[s.n], values[s.n] = bias, 1
		index, values = index[s.n+1:], values[s.n+1:]
	}
}

// fetch prefetches rows with independent loads, whose cache misses overlap.
func fetch(spans []rowSpan) {
	const line = 16 // elements per cache line
	sum := float32(0)
	for _, s := range spans {
		columns, values := unsafe.Slice(s.columns, s.n), unsafe.Slice(s.values, s.n)
		for j := 0; j < s.n; j += line {
			sum += values[j] + float32(columns[j])
		}
	}
	runtime.KeepAlive(sum) // the compiler keeps the loads
}

// appendFactors appends the rows' weights or exposures. The result is nil, meaning all 1, while no part has any.
func appendFactors(dst []float32, before int, parts []*CSR, rows []Row, of func(*CSR) []float32) []float32 {
	if dst == nil && !mayHaveFactors(parts, rows, of) {
		return nil
	}
	for len(dst) < before {
		dst = append(dst, 1)
	}
	for _, r := range rows {
		x := float32(1)
		if p := of(parts[r.Part]); p != nil {
			x = p[r.Row]
		}
		dst = append(dst, x)
	}
	return dst
}

// mayHaveFactors reports whether any of the rows may have weights or exposures, as selected by of. It scans the rows or
// the parts, whichever are fewer: a small batch can come from a shuffle window of thousands of parts.
func mayHaveFactors(parts []*CSR, rows []Row, of func(*CSR) []float32) bool {
	if len(rows) < len(parts) {
		return slices.ContainsFunc(rows, func(r Row) bool { return of(parts[r.Part]) != nil })
	}
	return slices.ContainsFunc(parts, func(p *CSR) bool { return of(p) != nil })
}

func weightsOf(p *CSR) []float32 { return p.Weights }

func exposureOf(p *CSR) []float32 { return p.Exposure }
