package scaling

import (
	"iter"
	"math"
	"slices"

	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

const (
	// dense is the share of nonzero rows at or above which a column is centered. Below it, the mean is at most three
	// standard deviations from 0, and centering would only cost sparsity.
	dense = 0.9
	// fewValues is the number of nonzeros that a sparse column needs to get a smaller scale than the typical one. With
	// fewer, a value that is small by chance would give the column a huge weight.
	fewValues = 5
)

// measureColumns decides how columns are standardized. Dense ones get the mean 0 and the deviation
// 1. Sparse ones are divided by the root mean square of their nonzeros, which leaves one-hot
// columns as they are. Documents of equal length are scaled as a whole.
func (s *Statistics) measureColumns(sample *Sample) {
	used := sample.Used()
	s.Used, s.Dense = int64(len(used)), sample.Dense
	if !sample.Raw && len(sample.Numbers) == 0 {
		return
	}
	all, total := columnMoments(sample.Rows, sample.Places(), len(used))
	if sample.Raw && s.Nonzeros >= 4 && s.Nonzeros <= 0.1*float64(s.Used) && mostlySparse(all, total) {
		if length := documentLength(sample.Rows); length > 0 {
			s.Rest, s.Documents = length, true
			return
		}
	}
	if sample.Raw {
		s.Rest = typicalScale(all, len(used), total)
	}
	for i, m := range all {
		if column := used[i]; m.Count > 0 && (sample.Raw || slices.Contains(sample.Numbers, column)) {
			if c := s.standardization(column, m, total); c.Center != 0 || c.Scale != s.Rest {
				s.Columns = append(s.Columns, c)
			}
		}
	}
}

// momentColumns bounds the columns whose moments are in memory at a time. A sample of ids can have millions.
const momentColumns = 1 << 20

const constantMomentBytes, varyingMomentBytes = 16, 56

// momentTableSize returns the capacities of a momentTable. A column needs a second nonzero to vary.
func momentTableSize(used, nonzeros int) (columns, varying int) {
	columns = min(used, momentColumns)
	return columns, min(columns, nonzeros-used)
}

// columnMoments iterates over the moments of each column's nonzeros, by the column's position among the used ones. Each
// value is valid until the next. total is the weight of all rows.
func columnMoments(rows *batch.CSR, index []uint32, used int) (all iter.Seq2[int, *stats.Moments], total float64) {
	for i := range rows.Rows() {
		total += batch.Weight(rows.Weights, i)
	}
	columns, varying := momentTableSize(used, len(index))
	table := momentTable{columns: make([]constantMoments, columns), varying: make([]stats.Moments, 0, varying)}
	have := -1
	return func(yield func(int, *stats.Moments) bool) {
		var m stats.Moments
		for first := 0; first < used; first += momentColumns {
			if have != first {
				table.measure(rows, index, uint32(first))
				have = first
			}
			for i := range min(momentColumns, used-first) {
				m = table.of(table.columns[i])
				if !yield(first+i, &m) {
					return
				}
			}
		}
	}, total
}

// momentTable holds the moments of some columns. Most columns of wide data have a single value, and these take
// less than a third of the memory, which saves cache misses.
type momentTable struct {
	columns []constantMoments
	varying []stats.Moments
}

// constantMoments describe a column that has one value, count times. A negative count refers to varying[^count]
// instead.
type constantMoments struct {
	weight float64
	value  float32
	count  int32
}

func (t *momentTable) of(c constantMoments) stats.Moments {
	if c.count < 0 {
		return t.varying[^c.count]
	}
	x := float64(c.value)
	return stats.Moments{Count: int64(c.count), First: x, Weight: c.weight, Min: x, Max: x}
}

// measure fills t for the used columns from position first on. index has the position of each nonzero's column.
func (t *momentTable) measure(rows *batch.CSR, index []uint32, first uint32) {
	columns := t.columns
	for some := range slices.Chunk(columns, 1<<14) { // clear cannot be preempted, and would hold up heartbeats
		clear(some)
	}
	t.varying = t.varying[:0]
	for i := range rows.Rows() {
		w, lo, hi := batch.Weight(rows.Weights, i), rows.Offsets[i], rows.Offsets[i+1]
		for j, x := range rows.Values[lo:hi] {
			at := index[lo:hi][j] - first
			if at >= uint32(len(columns)) || x == 0 {
				continue
			}
			c := &columns[at]
			if c.count == 0 || c.count > 0 && c.value == x {
				c.weight += w
				c.value = x
				c.count++
				continue
			}
			if c.count > 0 {
				t.varying = append(t.varying, t.of(*c))
				c.count = ^int32(len(t.varying) - 1)
			}
			t.varying[^c.count].Add(float64(x), w)
		}
	}
}

// typicalScale returns the median scale of the sparse columns, which is used for columns that the sample lacks.
func typicalScale(all iter.Seq2[int, *stats.Moments], columns int, total float64) float64 {
	scales := make([]float64, 0, columns)
	for _, m := range all {
		if m.Count > 0 && m.Weight < dense*total {
			scales = append(scales, m.RootMeanSquare())
		}
	}
	if len(scales) == 0 {
		return 1
	}
	slices.Sort(scales)
	return scales[len(scales)/2]
}

func (s *Statistics) standardization(column uint32, m *stats.Moments, total float64) Column {
	c := Column{Column: column, Scale: m.RootMeanSquare()}
	zeros := total - m.Weight
	switch {
	case m.Weight < dense*total:
		if m.Count < fewValues && c.Scale != 1 {
			c.Scale = max(c.Scale, s.Rest)
		}
		return c
	case m.Min == m.Max && zeros > 0: // an indicator
		return c
	case zeros > 0:
		m.Add(0, zeros)
	}
	mean, deviation := m.MeanDeviation()
	c.Center = float64(float32(mean))
	size := float32(max(-m.Min, m.Max))
	resolution := float64(size) - float64(math.Nextafter32(size, 0))
	exact := size <= 1<<24 && m.Min == math.Trunc(m.Min) && m.Max == math.Trunc(m.Max)
	if !exact && deviation < 4*resolution && (deviation > 0 || size > 1<<24) {
		s.Imprecise = append(s.Imprecise, column)
	}
	if m.Max-m.Min > resolution || exact && deviation > 0 { // else it is constant but for rounding
		c.Scale = deviation
	}
	return c
}

// mostlySparse reports whether sparse columns make most of the rows' squared norms.
func mostlySparse(all iter.Seq2[int, *stats.Moments], total float64) bool {
	balance := 0.0
	for _, m := range all {
		if m.Count > 0 {
			size := m.RootMeanSquare()
			balance += math.Copysign(float64(size*size)*m.Weight, float64(dense*total)-m.Weight)
		}
	}
	return balance > 0
}

// documentLength returns the L2 norm of sparse rows that look like normalized documents: all have
// the same norm, and unlike one-hot rows they have different values. Otherwise it is 0. Scaling
// their columns one by one would undo the idf.
func documentLength(rows *batch.CSR) float64 {
	var lengths stats.Moments
	repeats, before := int64(0), 0.0
	for i := range rows.Rows() {
		squares, largest := 0.0, 0.0
		for _, x := range rows.Values[rows.Offsets[i]:rows.Offsets[i+1]] {
			square := float64(float64(x) * float64(x))
			squares += square
			largest = max(largest, square)
		}
		if squares == 0 {
			continue
		}
		lengths.Add(math.Sqrt(squares), 1)
		if largest == before {
			repeats++
		}
		before = largest
	}
	if 4*repeats >= lengths.Count {
		return 0
	}
	mean, deviation := lengths.MeanDeviation()
	switch {
	case deviation > 0.02*mean:
		return 0
	case math.Abs(mean-1) < 1e-3:
		return 1
	}
	return mean
}
