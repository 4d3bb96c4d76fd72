package gam

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// The steps of a fit depend on each other, so the search divides the rows of each step among the cores. A span is a run
// of consecutive rows that one core takes. Sums are taken within each span and then added in the order of the spans,
// whose size does not depend on the number of cores. So the result does not either.
const (
	spanRows = 8192
	// rowWork is about the nanoseconds that a step takes for a row.
	rowWork = 3
)

// eachSpan calls do with the bounds of each span of the given number of rows, on all cores.
func eachSpan(rows int, do func(lo, hi int)) { parallel.Spans(rows, spanRows, rowWork*rows, do) }

// mapSpans returns the results of do for the spans of the given size, in their order. It runs on all cores.
func mapSpans[T any](rows, size int, do func(lo, hi int) T) []T {
	results := make([]T, (rows+size-1)/size)
	parallel.Spans(rows, size, rowWork*rows, func(lo, hi int) { results[lo/size] = do(lo, hi) })
	return results
}

// sumSpans returns the sum of the results of do for all spans.
func sumSpans(rows int, do func(lo, hi int) float64) float64 {
	return linalg.Sum(mapSpans(rows, spanRows, do))
}

// sumCells returns a table of n cells of the given size, which is valid until the next call. add adds the rows from
// first on to a table, given their gradients under the quadratic approximation of the loss.
// Each span needs a table of its own, so a large table gets longer spans, which keeps the cost of adding them small.
func (s *solver) sumCells(n, size int, add func(sums []float64, first int, gradients []float64)) []float64 {
	const rowsPerCell = 16
	span, stride := max(spanRows, rowsPerCell*n), n*size+batchRows
	s.tables = buffer.Resize(s.tables, (s.rows()+span-1)/span*stride)
	tables := mapSpans(s.rows(), span, func(lo, hi int) []float64 {
		own := s.tables[lo/span*stride:]
		sums := buffer.Zeros(own, n*size)
		for ; lo < hi; lo += batchRows {
			now := own[len(sums):][:min(batchRows, hi-lo)]
			gradients, hessians, change := s.gradients[lo:][:len(now)], s.hessians[lo:][:len(now)], s.change[lo:][:len(now)]
			for i := range now {
				now[i] = gradients[i] + float64(hessians[i]*change[i])
			}
			add(sums, lo, now)
		}
		return sums
	})
	for _, table := range tables[1:] {
		linalg.AddScaled(tables[0], table, 1)
	}
	return tables[0]
}
