package scaling

import (
	"iter"
	"math"
	"slices"

	"parley/internal/batch"
)

const (
	// dense is the share of rows from which on a column is centered. Below it, the mean is at most
	// three deviations from 0, and centering would only cost sparsity.
	dense = 0.9
	// fewValues is how many nonzeros a sparse column needs for a scale below the typical one. One
	// value that is small by chance would give the column a huge weight.
	fewValues = 5
)

// measureColumns decides how columns are standardized. Dense ones get the mean 0 and the deviation
// 1. Sparse ones are divided by the root mean square of their nonzeros, which leaves one-hot
// columns as they are. Documents of equal length are scaled as a whole.
func (s *Statistics) measureColumns(sample *Sample) {
	used := sample.Used()
	s.Used = int64(len(used))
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
		if column := used[i]; m.count > 0 && (sample.Raw || slices.Contains(sample.Numbers, column)) {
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

// columnMoments returns those of the nonzeros of each column by its place, and the weight of all rows. The
// moments of a column are valid until the next ones.
func columnMoments(rows *batch.CSR, index []uint32, used int) (all iter.Seq2[int, *moments], total float64) {
	for i := range rows.Rows() {
		total += batch.Weight(rows.Weights, i)
	}
	columns, varying := momentTableSize(used, len(index))
	table, have := momentTable{columns: make([]constantMoments, columns), varying: make([]moments, 0, varying)}, -1
	return func(yield func(int, *moments) bool) {
		var m moments
		for first := 0; first < used; first += momentColumns {
			if have != first {
				table.measure(rows, index, uint32(first))
				have = first
			}
			for i := range min(momentColumns, used-first) {
				if m = table.of(table.columns[i]); !yield(first+i, &m) {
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
	varying []moments
}

// constantMoments are those of count times one value. If count is negative, they are varying[^count].
type constantMoments struct {
	weight float64
	value  float32
	count  int32
}

func (t *momentTable) of(c constantMoments) moments {
	if c.count < 0 {
		return t.varying[^c.count]
	}
	x := float64(c.value)
	return moments{count: int64(c.count), first: x, weight: c.weight, least: x, greatest: x}
}

// measure sets t to the moments of the columns from a place on. index has the places of the rows' nonzeros.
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
				c.weight, c.value, c.count = c.weight+w, x, c.count+1
				continue
			}
			if c.count > 0 {
				t.varying = append(t.varying, t.of(*c))
				c.count = ^int32(len(t.varying) - 1)
			}
			t.varying[^c.count].add(float64(x), w)
		}
	}
}

// typicalScale is the median scale of the sparse columns. Those that the sample lacks get it.
func typicalScale(all iter.Seq2[int, *moments], columns int, total float64) float64 {
	scales := make([]float64, 0, columns)
	for _, m := range all {
		if m.count > 0 && m.weight < dense*total {
			scales = append(scales, m.rootMeanSquare())
		}
	}
	if len(scales) == 0 {
		return 1
	}
	slices.Sort(scales)
	return scales[len(scales)/2]
}

func (s *Statistics) standardization(column uint32, m *moments, total float64) Column {
	c := Column{Column: column, Scale: m.rootMeanSquare()}
	zeros := total - m.weight
	switch {
	case m.weight < dense*total:
		if m.count < fewValues && c.Scale != 1 {
			c.Scale = max(c.Scale, s.Rest)
		}
		return c
	case m.least == m.greatest && zeros > 0: // an indicator
		return c
	case zeros > 0:
		m.add(0, zeros)
	}
	mean, deviation := m.meanAndDeviation()
	c.Center = float64(float32(mean))
	size := float32(max(-m.least, m.greatest))
	resolution := float64(size) - float64(math.Nextafter32(size, 0))
	exact := size <= 1<<24 && m.least == math.Trunc(m.least) && m.greatest == math.Trunc(m.greatest)
	if !exact && deviation < 4*resolution && (deviation > 0 || size > 1<<24) {
		s.Imprecise = append(s.Imprecise, column)
	}
	if m.greatest-m.least > resolution || exact && deviation > 0 { // else it is constant but for rounding
		c.Scale = deviation
	}
	return c
}

// mostlySparse reports whether sparse columns make most of the rows' squared norms.
func mostlySparse(all iter.Seq2[int, *moments], total float64) bool {
	balance := 0.0
	for _, m := range all {
		if m.count > 0 {
			size := m.rootMeanSquare()
			balance += math.Copysign(float64(size*size)*m.weight, float64(dense*total)-m.weight)
		}
	}
	return balance > 0
}

// documentLength returns the L2 norm of sparse rows that look like normalized documents: all have
// the same norm, and unlike one-hot rows they have different values. Otherwise it is 0. Scaling
// their columns one by one would undo the idf.
func documentLength(rows *batch.CSR) float64 {
	var lengths moments
	repeats, before := int64(0), 0.0
	for i := range rows.Rows() {
		squares, largest := 0.0, 0.0
		for _, x := range rows.Values[rows.Offsets[i]:rows.Offsets[i+1]] {
			square := float64(float64(x) * float64(x))
			squares, largest = squares+square, max(largest, square)
		}
		if squares == 0 {
			continue
		}
		if lengths.add(math.Sqrt(squares), 1); largest == before {
			repeats++
		}
		before = largest
	}
	if 4*repeats >= lengths.count {
		return 0
	}
	mean, deviation := lengths.meanAndDeviation()
	switch {
	case deviation > 0.02*mean:
		return 0
	case math.Abs(mean-1) < 1e-3:
		return 1
	}
	return mean
}
