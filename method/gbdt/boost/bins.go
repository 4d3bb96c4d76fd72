package boost

import (
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/radix"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
	"parley/method/gbdt"
)

// binning divides the values of a feature into histogram bins. The last bin is the default bin, which holds missing
// numbers, or the categories that are too rare for a bin of their own. A numeric feature that is never missing has no
// default bin.
type binning struct {
	gbdt.Feature
	Edges      []float32 `json:",omitempty"` // the inclusive upper bound of each numeric bin except the highest
	Categories []uint32  `json:",omitempty"` // the category of each bin except the default bin
	Ordered    bool      `json:",omitempty"` // the categories are in their natural order, like hours
	Monotone   int       `json:",omitempty"`
	// Complete says that a numeric feature has a missing-indicator column, but that no row of the job is missing the
	// value, so that it needs no default bin.
	Complete bool `json:",omitempty"`
	// StatisticBins is not 0 for a statistic of a categorical feature. That is a numeric feature without columns, whose
	// edges are chosen after the first round.
	StatisticBins int `json:",omitempty"`
}

func (b *binning) hasDefault() bool { return !b.Numeric || b.End > b.First+1 && !b.Complete }

func (b *binning) bins() int {
	switch {
	case b.StatisticBins > 0:
		return b.StatisticBins
	case !b.Numeric:
		return len(b.Categories) + 1
	case b.hasDefault():
		return len(b.Edges) + 2
	}
	return len(b.Edges) + 1
}

// maxBins is the most bins that a feature can have. A column with at most byteBins codes takes one byte per row.
const maxBins, byteBins = 4096, 256

// spansOf returns the input columns of each feature. In sparse input, each column is a numeric feature of its own.
func spansOf(s *choice.Sample) []feature.Span {
	spans := s.Transform.Layout().Spans()
	if s.Train.Sparse {
		for column := range uint32(s.Columns) {
			spans = append(spans, feature.Span{First: column, End: column + 1, Numeric: true})
		}
	}
	return spans
}

// binFeatures chooses the bins of each feature.
func binFeatures(s *choice.Sample, spans []feature.Span, bins int, trainRows int64) []binning {
	counts, nonzeros := countColumns(s.Rows, int(s.Columns), spans)
	rows := weighing(s.Rows)
	least, sampled := minCategoryRows, int64(s.Rows.Rows()) < trainRows
	if sampled {
		least = 0 // a category that is rare in the sample may be frequent enough in the full data
	}
	features := make([]binning, len(spans))
	parallel.Do(len(spans), 50*len(s.Rows.Values), func(i int) {
		span, b := &spans[i], &features[i]
		b.Feature = gbdt.Feature{First: span.First, End: span.End, Numeric: span.Numeric || span.Product}
		b.Monotone = span.Monotone
		// The validation rows of run.stop may have missing numbers even if the training rows have none.
		b.Complete = span.Complete && s.Job.Run.Stop == nil
		switch {
		case b.Numeric:
			repeats := int(counts[b.First]) - len(nonzeros[i])
			distinct := countValues(nonzeros[i], rows-repeats)
			if repeats > 0 {
				distinct = without(distinct, nonzeros[i][0], -repeats)
			}
			if b.hasDefault() {
				distinct = without(distinct, span.Imputed(), int(counts[b.First+1]))
			}
			if sampled && len(distinct) > bins && bins >= leastBinsForOutliers {
				b.Edges = withOutlierBins(edgesOf(distinct, bins-2), distinct)
			} else {
				b.Edges = edgesOf(distinct, bins)
			}
		case span.Order != nil && len(span.Order) < maxBins:
			b.Categories, b.Ordered = span.Order, true
		default:
			b.chooseCategories(counts, least)
		}
	})
	return features
}

// countColumns returns the number of nonzeros in each column, and for each numeric span those of its first column. With
// many categories that is much faster than transposing the rows, and all other trainers wait for it. It leaves out
// the repeats of a span's first nonzero, so that a column that mostly has one value leaves little to sort.
func countColumns(rows *batch.CSR, columns int, spans []feature.Span) (counts []uint32, nonzeros [][]float32) {
	counts, nonzeros = make([]uint32, columns), make([][]float32, len(spans))
	for _, column := range rows.Columns {
		counts[column]++
	}
	var spanOf []int32 // by column, up to the last numeric one: the number of its span from 1, or 0
	for i, span := range spans {
		if span.Numeric || span.Product {
			spanOf = append(spanOf, make([]int32, max(0, int(span.First)+1-len(spanOf)))...)
			// Large allocations are aligned to pages. Without a skew, the ends of all lists would share a cache set.
			skew := uint32(i % 64 * cacheLine / 4)
			spanOf[span.First], nonzeros[i] = int32(i+1), make([]float32, skew, skew+counts[span.First])[skew:]
		}
	}
	for at, column := range rows.Columns {
		if int(column) < len(spanOf) && spanOf[column] > 0 {
			own := &nonzeros[spanOf[column]-1]
			if x := rows.Values[at]; len(*own) == 0 || x != (*own)[0] {
				*own = append(*own, x)
			}
		}
	}
	return counts, nonzeros
}

// weighing returns the number of rows with a nonzero weight, which are the only rows that training uses.
func weighing(rows *batch.CSR) int {
	n := rows.Rows()
	for _, w := range rows.Weights {
		if w == 0 {
			n--
		}
	}
	return n
}

// minCategoryRows is the fewest training rows that earn a category its own bin. It applies only to features with too
// many categories for one byte.
const minCategoryRows = 3

// chooseCategories gives the most frequent categories a bin each.
func (b *binning) chooseCategories(counts []uint32, least int) {
	var keys []uint64 // the complement of a category's count, so that the most frequent come first, and then the category
	for category := range b.End - b.First {
		if n := int(counts[b.First+category]); b.End-b.First < byteBins || n >= least {
			keys = append(keys, uint64(^uint32(n))<<32|uint64(category))
		}
	}
	new(radix.Sorter).Sort(keys, 32, 32)
	b.Categories = buffer.Map(keys[:min(len(keys), maxBins-1)], func(key uint64) uint32 { return uint32(key) })
}

type valueCount struct {
	value float32
	rows  int
}

// countValues returns a feature's distinct values in ascending order, with their row counts. nonzeros are the values
// stored in the sparse matrix; the remaining rows, up to the given number, have the value 0.
func countValues(nonzeros []float32, rows int) (distinct []valueCount) {
	keys := make([]uint64, len(nonzeros)+1)
	for i, x := range nonzeros {
		keys[i] = uint64(sortKey(x))
	}
	keys[len(nonzeros)] = uint64(sortKey(0))
	new(radix.Sorter).Sort(keys, 0, 32)
	distinct = make([]valueCount, 0, len(keys))
	for i := range keys {
		if key := uint32(keys[i]); i == 0 || keys[i] != keys[i-1] {
			distinct = append(distinct, valueCount{value: math.Float32frombits(key ^ (uint32(int32(^key)>>31) | 1<<31))})
		}
		distinct[len(distinct)-1].rows++
	}
	return without(distinct, 0, len(keys)-rows)
}

// sortKey maps a float to an unsigned integer that sorts in the same order.
func sortKey(x float32) uint32 { return metric.OrderedBits(float64(x), 32) }

// without subtracts rows from the count of one value, and removes the values that have no rows left.
func without(distinct []valueCount, value float32, rows int) []valueCount {
	if i := slices.IndexFunc(distinct, func(v valueCount) bool { return v.value == value }); i >= 0 {
		distinct[i].rows -= rows
	}
	return slices.DeleteFunc(distinct, func(v valueCount) bool { return v.rows <= 0 })
}

// edgesOf returns the edges of equal-frequency bins, of which there are at most bins. A value that is frequent enough
// to fill a bin gets one to itself.
func edgesOf(distinct []valueCount, bins int) (edges []float32) {
	// The feature is constant in the sample, but other rows may have lower or higher values.
	if len(distinct) == 1 && bins > 2 {
		x := distinct[0].value
		return []float32{math.Nextafter32(x, -math.MaxFloat32), x}
	}
	size, left := binSize(distinct, bins)
	filled := 0
	for i := 0; i+1 < len(distinct) && len(edges)+1 < bins; i++ {
		v, next, free := distinct[i], distinct[i+1], bins-len(edges)
		filled += min(v.rows, size)
		// The bin is closed if it has its share of the remaining rows, if this value fills a bin, if the next value
		// will and this bin is at least half full, or if enough bins are left to give each remaining value its own.
		if filled*free >= left || v.rows >= size || next.rows >= size && 2*filled >= size || len(distinct)-i <= free {
			edges = append(edges, between(v.value, next.value))
			left, filled = left-filled, 0
		}
	}
	return edges
}

// leastBinsForOutliers is the number of bins from which a feature can spare two for its outliers.
const leastBinsForOutliers = 32

// withOutlierBins adds an edge at each end that separates outliers from the other values. In large data a bin has
// thousands of rows, so no tree could otherwise isolate a few rows that lie far out, such as those of a rare class.
func withOutlierBins(edges []float32, distinct []valueCount) []float32 {
	if len(edges) == 0 {
		return edges
	}
	lowest, highest := edges[0], edges[len(edges)-1]
	var below, above []float64 // the distances of the outermost bins' values from their edges
	for _, v := range distinct {
		if v.value <= lowest {
			below = append(below, float64(lowest)-float64(v.value))
		} else if v.value > highest {
			above = append(above, float64(v.value)-float64(highest))
		}
	}
	slices.Reverse(below)
	if x := float32(max(-math.MaxFloat32, float64(lowest)-outlierDistance(below))); x < lowest {
		edges = slices.Insert(edges, 0, x)
	}
	if x := float32(min(math.MaxFloat32, float64(highest)+outlierDistance(above))); x > highest {
		edges = append(edges, x)
	}
	return edges
}

// outlierDistance returns where the outliers among ascending distances begin: in the first gap that is wider than a
// quarter of their range. Without such a gap they begin beyond the last distance, since the sample may have missed them.
func outlierDistance(distances []float64) float64 {
	gap, i := distances[len(distances)-1]/4, 0
	for i+1 < len(distances) && distances[i+1]-distances[i] <= gap {
		i++
	}
	return distances[i] + float64(min(gap, distances[i])/2)
}

// binSize returns the target number of rows per bin, and the total of the values' row counts when each is capped at
// that size. The cap keeps a very frequent value from inflating the other bins. As size and total depend on each other,
// they are found by fixed-point iteration.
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

// between returns a bin edge in [lo, hi), slightly above the midpoint. New data is likely to contain the exact
// midpoint, such as 2 between 1 and 3, and its side would then depend on rounding, and so on the feature's unit.
func between(lo, hi float32) float32 {
	const share = 0.50317
	if x := float32(float64(lo) + float64(share*(float64(hi)-float64(lo)))); x < hi {
		return x
	}
	return lo
}
