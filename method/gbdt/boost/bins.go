package boost

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/batch"
	"parley/internal/choice"
	"parley/internal/feature"
	"parley/internal/linalg/parallel"
	"parley/internal/radix"
	"parley/method/gbdt"
)

// binning divides the values of a feature into bins. The last bin is the default, unless the feature is a number that is
// never missing. It has the missing numbers, or the categories that are too rare for a bin of their own.
type binning struct {
	gbdt.Feature
	Edges      []float32 `json:",omitempty"` // the greatest number of each bin but the highest
	Categories []uint32  `json:",omitempty"` // that of each bin but the default
	Ordered    bool      `json:",omitempty"` // the categories are in their natural order, like hours
	Monotone   int       `json:",omitempty"`
	// Complete says that a number has a missing indicator, but needs no bin for it, since no row of the job lacks it.
	Complete bool `json:",omitempty"`
}

func (b *binning) hasDefault() bool { return !b.Numeric || b.End > b.First+1 && !b.Complete }

func (b *binning) bins() int {
	switch {
	case !b.Numeric:
		return len(b.Categories) + 1
	case b.hasDefault():
		return len(b.Edges) + 2
	}
	return len(b.Edges) + 1
}

// maxBins bounds the bins of a feature, and byteBins those of a column that takes one byte.
const maxBins, byteBins = 4096, 256

// spansOf returns the features of a sample. Each column of sparse input is a number.
func spansOf(s *choice.Sample) []feature.Span {
	spans := s.Transform.Spans()
	if s.Train.Sparse {
		for column := range uint32(s.Columns) {
			spans = append(spans, feature.Span{First: column, End: column + 1, Numeric: true})
		}
	}
	return spans
}

// binFeatures chooses the bins of each feature.
func binFeatures(s *choice.Sample, spans []feature.Span, bins int, trainRows int64) []binning {
	offsets, _, values := s.Rows.Transposed(int(s.Columns))
	count := func(column uint32) int { return int(offsets[column+1] - offsets[column]) }
	rows := weighing(s.Rows)
	least := minCategoryRows
	if int64(s.Rows.Rows()) < trainRows {
		least = 0 // the sample may lack a category that has enough rows
	}
	features := make([]binning, len(spans))
	parallel.Do(len(spans), 50*len(values), func(i int) {
		span, b := &spans[i], &features[i]
		b.Feature = gbdt.Feature{First: span.First, End: span.End, Numeric: span.Numeric || span.Product}
		b.Monotone = span.Monotone
		b.Complete = span.Complete && s.Job.Run.Stop == nil // the rows of run.stop may have missing numbers
		switch {
		case b.Numeric:
			nonzeros := values[offsets[b.First]:offsets[b.First+1]]
			distinct := countValues(nonzeros, rows)
			if b.hasDefault() {
				distinct = without(distinct, span.Imputed(), count(b.First+1))
			}
			b.Edges = edgesOf(distinct, bins)
		case span.Order != nil && len(span.Order) < maxBins:
			b.Categories, b.Ordered = span.Order, true
		default:
			b.chooseCategories(count, least)
		}
	})
	return features
}

// weighing returns the number of rows whose weight is not 0.
func weighing(rows *batch.CSR) int {
	n := rows.Rows()
	for _, w := range rows.Weights {
		if w == 0 {
			n--
		}
	}
	return n
}

// minCategoryRows is the number of rows in the data from which a category gets a bin.
const minCategoryRows = 3

// chooseCategories gives the most frequent categories a bin each.
func (b *binning) chooseCategories(count func(column uint32) int, least int) {
	for category := range b.End - b.First {
		if b.End-b.First < byteBins || count(b.First+category) >= least {
			b.Categories = append(b.Categories, category)
		}
	}
	slices.SortStableFunc(b.Categories, func(x, y uint32) int { return cmp.Compare(count(b.First+y), count(b.First+x)) })
	b.Categories = b.Categories[:min(len(b.Categories), maxBins-1)]
}

type valueCount struct {
	value float32
	rows  int
}

// countValues returns the distinct values of so many rows, ascending, given those that are not 0.
func countValues(nonzeros []float32, rows int) (distinct []valueCount) {
	keys := make([]uint64, len(nonzeros)+1)
	for i, x := range nonzeros {
		keys[i] = uint64(sortKey(x))
	}
	keys[len(nonzeros)] = uint64(sortKey(0))
	new(radix.Sorter).Sort(keys, 0, 32)
	for i := range keys {
		if key := uint32(keys[i]); i == 0 || keys[i] != keys[i-1] {
			distinct = append(distinct, valueCount{value: math.Float32frombits(key ^ (uint32(int32(^key)>>31) | 1<<31))})
		}
		distinct[len(distinct)-1].rows++
	}
	return without(distinct, 0, len(keys)-rows)
}

// sortKey maps numbers to integers of the same order.
func sortKey(x float32) uint32 {
	bits := math.Float32bits(x + 0) // -0 is 0
	return bits ^ (uint32(int32(bits)>>31) | 1<<31)
}

// without subtracts rows from the count of a value.
func without(distinct []valueCount, value float32, rows int) []valueCount {
	if i := slices.IndexFunc(distinct, func(v valueCount) bool { return v.value == value }); i >= 0 {
		distinct[i].rows -= rows
	}
	return slices.DeleteFunc(distinct, func(v valueCount) bool { return v.rows <= 0 })
}

// edgesOf divides values into at most so many bins of similar size. A value that fills a bin has it to itself.
func edgesOf(distinct []valueCount, bins int) (edges []float32) {
	if len(distinct) == 1 && bins > 2 { // rows outside of the sample may have other values
		x := distinct[0].value
		return []float32{math.Nextafter32(x, -math.MaxFloat32), x}
	}
	size, left := binSize(distinct, bins)
	filled := 0
	for i := 0; i+1 < len(distinct) && len(edges)+1 < bins; i++ {
		v, next, free := distinct[i], distinct[i+1], bins-len(edges)
		filled += min(v.rows, size)
		if filled*free >= left || v.rows >= size || next.rows >= size && 2*filled >= size || len(distinct)-i <= free {
			edges = append(edges, between(v.value, next.value))
			left, filled = left-filled, 0
		}
	}
	return edges
}

// binSize returns the rows of a bin, and those of all bins, if no value counts for more than one bin.
func binSize(distinct []valueCount, bins int) (size, total int) {
	for size = math.MaxInt; ; size = total/bins + 1 {
		total = 0
		for _, v := range distinct {
			total += min(v.rows, size)
		}
		if total/bins+1 >= size {
			return size, total
		}
	}
}

// between returns an edge from lo up to hi, exclusive. It avoids the middle, where a value of new data is likely, and
// its side would depend on the rounding of its unit.
func between(lo, hi float32) float32 {
	const share = 0.50317
	if x := float32(float64(lo) + float64(share*(float64(hi)-float64(lo)))); x < hi {
		return x
	}
	return lo
}
