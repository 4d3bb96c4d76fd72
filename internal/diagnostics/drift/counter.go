package drift

import (
	"errors"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
	"parley/internal/rows/batch"
)

// Counter counts new rows into the bins of a Baseline.
type Counter struct {
	// ByCount says that the weights of a table's rows are counts.
	ByCount bool

	baseline *Baseline
	byName   map[string]int
	features []int32          // the position in the baseline of each column of sparse rows, or -1
	far      map[uint32]int32 // the same for columns from maxTabled on
	bins     []map[string]int // of the categories of each column
}

// maxTabled bounds the table of features: ids have up to 32 bits.
const maxTabled = 1 << 20

// NewCounter returns a Counter for a model with the given number of columns.
func NewCounter(b *Baseline, columns int64) *Counter {
	c := &Counter{baseline: b, byName: map[string]int{}, far: map[uint32]int32{}, bins: make([]map[string]int, len(b.Columns))}
	for i, column := range b.Columns {
		if f := column.Feature; f != nil && int64(*f) < columns && *f >= maxTabled {
			c.far[*f] = int32(i)
			continue
		} else if f != nil && int64(*f) < columns {
			c.features = append(c.features, slices.Repeat([]int32{-1}, max(0, int(*f)+1-len(c.features)))...)
			c.features[*f] = int32(i)
			continue
		}
		c.byName[column.Name], c.bins[i] = i, make(map[string]int, len(column.Values))
		for bin, value := range column.Values {
			c.bins[i][value] = bin
		}
	}
	return c
}

// Counts are the histograms of some new rows. The zero value has no rows. They can be encoded as JSON or gob.
type Counts struct {
	Rows    int64
	Columns []ColumnCounts // as in the baseline
}

// ColumnCounts is the histogram of one column. That of sparse rows lacks the implicit zeros.
type ColumnCounts struct {
	Bins            []int64
	Missing, Unseen int64
	// Unlisted says that some categories may be unseen, but neither the model nor the baseline lists all known ones.
	Unlisted bool
	// Hours counts the rows of a time by their hour since 1970, modulo ringHours. It shows how long a time they span.
	Hours []int64 `json:",omitempty"`
}

func (c *Counter) prepare(dst *Counts) {
	for _, column := range c.baseline.Columns[len(dst.Columns):] {
		dst.Columns = append(dst.Columns, ColumnCounts{Bins: make([]int64, len(column.Counts))})
	}
}

// Add counts the rows of a batch for which skip is false. inputs is empty for sparse rows.
func (c *Counter) Add(dst *Counts, rows *batch.CSR, inputs []feature.InputValues, skip []bool) {
	c.prepare(dst)
	skipsAny := slices.Contains(skip, true)
	for row := 0; row < len(skip); row++ {
		if skip[row] {
			continue
		}
		n := 0
		if !skipsAny && len(c.features) > 0 && len(c.far) == 0 {
			n = c.addFullRows(dst, rows, row)
		}
		if n == 0 && len(c.features)+len(c.far) > 0 {
			c.addSparse(dst, rows, row)
		}
		n = max(n, 1)
		dst.Rows += int64(n)
		row += n - 1
	}
	for i := range inputs {
		if at, ok := c.byName[inputs[i].Name]; ok && c.baseline.Columns[at].Type == inputs[i].Type {
			c.addColumn(&dst.Columns[at], at, &inputs[i], skip, rows)
		}
	}
}

// addFullRows is addSparse for the full rows from first on, column by column. It returns their number, or 0 if they are
// too few for that.
func (c *Counter) addFullRows(dst *Counts, rows *batch.CSR, first int) int {
	const fewest, most, columnsAtOnce = 32, 512, 8
	width := int(rows.Offsets[first+1] - rows.Offsets[first])
	n, matrix := rows.FullRows(first, min(first+most, rows.Rows()), width)
	if n < fewest {
		return 0
	}
	singles, numbers := make([]float32, columnsAtOnce*n), make([]float64, n)
	for j, at := range c.features[:min(width, len(c.features))] {
		if j%columnsAtOnce == 0 {
			gemm.Transpose(singles, n, matrix[j:], width, n, min(columnsAtOnce, width-j))
		}
		if at >= 0 {
			numbers = linalg.AppendDoubles(numbers[:0], singles[j%columnsAtOnce*n:][:n])
			c.baseline.Columns[at].addToBins(dst.Columns[at].Bins, numbers)
		}
	}
	return n
}

// addToBins counts each number in its bin.
func (c *Column) addToBins(bins []int64, numbers []float64) {
	left := int64(len(numbers))
	for bin, edge := range c.Edges {
		above := linalg.CountAbove(numbers, edge)
		bins[bin] += left - above
		left = above
	}
	bins[len(c.Edges)] += left
}

func (c *Counter) addSparse(dst *Counts, rows *batch.CSR, row int) {
	for i := rows.Offsets[row]; i < rows.Offsets[row+1]; i++ {
		at, column := int32(-1), rows.Columns[i]
		if int(column) < len(c.features) {
			at = c.features[column]
		} else if far, ok := c.far[column]; ok {
			at = far
		}
		if at >= 0 {
			dst.Columns[at].Bins[c.baseline.Columns[at].binOf(float64(rows.Values[i]))]++
		}
	}
}

func (c *Counter) addColumn(dst *ColumnCounts, at int, in *feature.InputValues, skip []bool, rows *batch.CSR) {
	column, categorical := &c.baseline.Columns[at], in.Type == "category"
	dst.Unlisted = categorical && !in.Dictionary && !column.Complete
	if !categorical && !c.ByCount && len(in.Seconds) == 0 && !slices.Contains(skip, true) && !in.HasMissing() {
		column.addToBins(dst.Bins, in.Numbers[:len(in.States)])
		return
	}
	for row, state := range in.States {
		n := int64(1)
		if c.ByCount {
			n = batch.Count(batch.Weight(rows.Weights, row))
		}
		switch {
		case skip[row]:
		case state == feature.MissingValue:
			dst.Missing += n
		case !categorical:
			dst.Bins[column.binOf(in.Numbers[row])] += n
			if row < len(in.Seconds) {
				dst.addHour(in.Seconds[row], n)
			}
		default:
			bin, listed := c.bins[at][string(in.Category(row))]
			if !listed {
				bin = len(column.Values)
				if state == feature.UnknownValue {
					dst.Unseen += n
				}
			}
			dst.Bins[bin] += n
		}
	}
}

// Merge adds the rows of src to dst. The error says that src is not of this baseline.
func (c *Counter) Merge(dst, src *Counts) error {
	if len(src.Columns) == 0 {
		return nil
	}
	c.prepare(dst)
	if !slices.EqualFunc(dst.Columns, src.Columns, func(a, b ColumnCounts) bool { return len(a.Bins) == len(b.Bins) }) {
		return errors.New("the drift counts are of another model")
	}
	dst.Rows += src.Rows
	for i, from := range src.Columns {
		to := &dst.Columns[i]
		to.Missing += from.Missing
		to.Unseen += from.Unseen
		to.Unlisted = to.Unlisted || from.Unlisted
		for bin, n := range from.Bins {
			to.Bins[bin] += n
		}
		for hour, n := range from.Hours {
			to.addHour(int64(hour)*3600, n)
		}
	}
	return nil
}
