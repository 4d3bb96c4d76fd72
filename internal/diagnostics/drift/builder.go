package drift

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"
	"unicode/utf8"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/numeric/radix"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// OfFit returns the histograms of the categorical columns that a fit has counted in all rows. A sample would miss
// categories where the data is sorted by them. frequencies is fitting.Fit.Frequencies for the fit and its
// Transform. It is passed in because prediction links this package, and must not link the fitting.
func OfFit(frequencies func(top, longest int) []feature.Frequencies) *Baseline {
	b := new(Baseline)
	for _, found := range frequencies(maxValues, maxValueBytes) {
		c := categoryColumn(found)
		c.Complete = c.Counts[len(c.Values)] == 0
		b.Columns = append(b.Columns, c)
	}
	return b
}

func categoryColumn(f feature.Frequencies) Column {
	c, others := Column{Name: f.Name, Type: "category", Missing: f.Missing}, f.Rows-f.Missing
	for i, value := range f.Values {
		if utf8.ValidString(value) { // JSON has no other
			c.Values = append(c.Values, value)
			c.Counts = append(c.Counts, f.Counts[i])
			others = others - f.Counts[i]
		}
	}
	c.Counts = append(c.Counts, others)
	return c
}

// Builder makes a Baseline of a sample of the training rows, which it keeps in memory.
type Builder struct {
	counted map[string]Column // by OfFit
	columns []sampledColumn
	sparse  map[uint32]*sparseColumn
	recent  [1024]*sparseColumn // by the low bits of the column; it saves most lookups in sparse
	rows    int64               // sparse ones
}

// sparseColumn holds the nonzeros of a column of sparse rows. Most are 1, and these are only counted.
type sparseColumn struct {
	column uint32
	ones   int
	others []float64
}

func (c *sparseColumn) len() int { return c.ones + len(c.others) }

type sampledColumn struct {
	name, vector, kind string
	numbers            []float64
	seconds            []int64 // of a time
	values             stats.TextCounter
	long               int64 // categories beyond maxValueBytes
	missing            int64
}

// NewBuilder returns a Builder that takes the histograms of categorical columns from counted, which OfFit has made from
// all rows. It makes those of the other columns from a sample.
func NewBuilder(counted *Baseline) *Builder {
	b := &Builder{counted: map[string]Column{}, sparse: map[uint32]*sparseColumn{}}
	for _, c := range counted.Columns {
		b.counted[c.Name] = c
	}
	return b
}

// HasCounted reports whether the histogram of a column is known already, so that Add does not need its values.
func (b *Builder) HasCounted(name string) bool {
	_, has := b.counted[name]
	return has
}

// Add adds some rows of a batch.
func (b *Builder) Add(inputs []feature.InputValues, rows []int) {
	for i := range inputs {
		in := &inputs[i]
		if i == len(b.columns) {
			b.columns = append(b.columns, sampledColumn{name: in.Name, kind: in.Type, vector: in.Vector})
		}
		if !b.HasCounted(in.Name) {
			b.columns[i].add(in, rows)
		}
	}
}

func (c *sampledColumn) add(in *feature.InputValues, rows []int) {
	if c.kind == "category" {
		c.values.Keys.Prefetch(0, len(rows), func(i int) []byte { return in.Category(rows[i]) })
	}
	for _, row := range rows {
		switch state := in.States[row]; {
		case state == feature.IgnoredValue:
		case state == feature.MissingValue:
			c.missing++
		case c.kind != "category":
			c.numbers = appendDoubling(c.numbers, in.Numbers[row])
			if in.Seconds != nil {
				c.seconds = append(c.seconds, in.Seconds[row])
			}
		case len(in.Category(row)) > maxValueBytes:
			c.long++
		default:
			c.values.Add(in.Category(row), 1)
		}
	}
}

// AddSparse adds some rows of sparse input.
func (b *Builder) AddSparse(all *batch.CSR, rows []int) {
	for _, row := range rows {
		for at := all.Offsets[row]; at < all.Offsets[row+1]; at++ {
			column := all.Columns[at]
			c := b.recent[column%uint32(len(b.recent))]
			if c == nil || c.column != column {
				c = b.sparseColumn(column)
			}
			if x := all.Values[at]; x == 1 {
				c.ones++
			} else {
				c.others = appendDoubling(c.others, float64(x))
			}
		}
	}
	b.rows += int64(len(rows))
}

func (b *Builder) sparseColumn(column uint32) *sparseColumn {
	c := b.sparse[column]
	if c == nil {
		c = &sparseColumn{column: column}
		b.sparse[column] = c
	}
	b.recent[column%uint32(len(b.recent))] = c
	return c
}

// Baseline returns the histograms. whole says that the sample has all rows, and name names a column of sparse rows.
func (b *Builder) Baseline(whole bool, name func(column uint32) string) *Baseline {
	out := new(Baseline)
	sorter := new(radix.NumberSorter)
	for i := range b.columns {
		c, done := b.counted[b.columns[i].name]
		if !done {
			c = b.columns[i].histogram(whole, sorter)
		}
		out.Columns = append(out.Columns, c)
	}
	features := slices.SortedFunc(maps.Values(b.sparse), func(x, y *sparseColumn) int {
		return cmp.Or(y.len()-x.len(), cmp.Compare(x.column, y.column))
	})
	features = features[:min(len(features), maxFeatures)]
	slices.SortFunc(features, func(x, y *sparseColumn) int { return cmp.Compare(x.column, y.column) })
	var numbers []float64
	for _, f := range features {
		numbers = append(numbers[:0], f.others...)
		for range f.ones {
			numbers = append(numbers, 1)
		}
		column := f.column
		c := numberColumn(sorter.Sorted(numbers), b.rows-int64(len(numbers)))
		c.Name, c.Feature = name(column), &column
		out.Columns = append(out.Columns, c)
	}
	return out
}

func (s *sampledColumn) histogram(whole bool, sorter *radix.NumberSorter) (c Column) {
	switch s.kind {
	case "category":
		return s.categories(whole)
	case "time":
		for hour := periodHours; hour < 7*24; hour += periodHours {
			c.Edges = append(c.Edges, float64(hour-1))
		}
		slices.Sort(s.numbers)
		c.count(s.numbers, 0)
		if slices.Sort(s.seconds); len(s.seconds) > 0 {
			c.Median = new(s.seconds[len(s.seconds)/2])
		}
	default:
		c = numberColumn(sorter.Sorted(s.numbers), 0)
	}
	c.Name, c.Vector, c.Type, c.Missing = s.name, s.vector, s.kind, s.missing
	return c
}

// periodHours is the width of the bins of a time. The date itself is not compared: new rows are always later.
const periodHours = 6

func (s *sampledColumn) categories(whole bool) Column {
	counts, keys := s.values.Counts, &s.values.Keys
	f := feature.Frequencies{Name: s.name, Rows: s.missing + s.long + linalg.Sum(counts), Missing: s.missing}
	for _, id := range stats.MostFrequent(len(counts), maxValues, func(id int) int64 { return counts[id] }, keys.Key) {
		f.Values, f.Counts = append(f.Values, string(keys.Key(id))), append(f.Counts, counts[id])
	}
	c := categoryColumn(f)
	// If every category occurs more than rare times, the sample most likely contains all categories (Good, 1953).
	const rare = 5
	c.Complete = c.Counts[len(c.Values)] == 0 && (whole || len(counts) > 0 && slices.Min(counts) > rare)
	return c
}

// numberColumn bins sorted numbers, together with a count of implicit zeros, at their deciles. A decile that is a frequent
// value gets a bin of its own, so that a shift to either side of it shows.
func numberColumn(numbers []float64, zeros int64) Column {
	c, n := Column{Type: "number"}, int64(len(numbers))+zeros
	negative, _ := slices.BinarySearch(numbers, 0)
	at := func(rank int64) float64 {
		switch {
		case rank < int64(negative):
			return numbers[rank]
		case rank < int64(negative)+zeros:
			return 0
		}
		return numbers[rank-zeros]
	}
	for k := int64(1); k < numericBins && n > 0; k++ {
		rank, span := (k*n-1)/numericBins, max(1, n/(4*numericBins))
		x := at(rank)
		if rank >= span && at(rank-span) == x || rank+span < n && at(rank+span) == x {
			c.Edges = append(c.Edges, math.Nextafter(x, -math.MaxFloat64))
		}
		c.Edges = append(c.Edges, x)
	}
	slices.Sort(c.Edges)
	c.Edges = slices.Compact(c.Edges)
	c.count(numbers, zeros)
	return c
}

func (c *Column) count(sorted []float64, zeros int64) {
	c.Counts = make([]int64, len(c.Edges)+1)
	c.Counts[c.binOf(0)] = zeros
	for bin, edge := range c.Edges {
		n := sort.Search(len(sorted), func(i int) bool { return sorted[i] > edge })
		c.Counts[bin] += int64(n)
		sorted = sorted[n:]
	}
	c.Counts[len(c.Edges)] += int64(len(sorted))
}

// binOf returns the bin of a number. The few edges are all compared, which needs no branch.
func (c *Column) binOf(x float64) (bin int) {
	for _, edge := range c.Edges {
		above := 0
		if x > edge {
			above = 1
		}
		bin += above
	}
	return bin
}

// appendDoubling is append, which grows a long slice by only a quarter, and so would allocate five times its size.
func appendDoubling(numbers []float64, x float64) []float64 {
	if len(numbers) == cap(numbers) {
		numbers = slices.Grow(numbers, len(numbers))
	}
	return append(numbers, x)
}
