package profile

import (
	"bytes"
	"math"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/table"
)

// Most columns have far fewer distinct values than rows. So the values of a batch are counted first, and the
// statistics, which cost much more, are updated once for each.

// Counts summarizes the NumericCells of some rows. A value may be listed more than once.
type Counts struct {
	Values        []stats.ValueCount
	Absent, Wrong int64
}

// Counter is a Parser that also counts the values of each column, at most once for a batch however
// many statistics use them. It reuses its buffers.
type Counter struct {
	feature.Parser
	columns []countedColumn   // by column of the current batch
	counter numberCounter     // scratch for counting numbers
	IDs     []int32           // scratch for the caller: the ids of keys in a dictionary
	texts   stats.TextCounter // scratch for profileNumbers
}

// countedColumn caches the counts of a column of the current batch.
type countedColumn struct {
	counted bool    // all is valid
	all     Counts  // see countAll
	ofCodes []int64 // the rows of each value of a dictionary-encoded column; empty until they are counted
}

// Start begins a batch with the columns of a binding.
func (in *Counter) Start(b *table.Batch, of *feature.Binding) {
	in.Begin(b, of)
	in.columns = buffer.Resize(in.columns, len(b.Columns))
	for i := range in.columns {
		c := &in.columns[i]
		c.counted = false
		c.ofCodes = c.ofCodes[:0]
	}
}

// numberCounter is the memory for counting numbers.
type numberCounter struct {
	// slots maps the hash of a value to its likely position in the list of counts. It is never cleared, since each hit
	// is verified.
	slots  []uint32
	chosen []float64 // the numbers that are being counted
	good   Counts    // the result of Counter.Count, if it is not that of countAll
}

// count returns the values with their counts, in the memory of dst.
func (c *numberCounter) count(dst []stats.ValueCount, chosen []float64) []stats.ValueCount {
	c.slots = buffer.Resize(c.slots, 1<<feature.RecentBits)
	slots := (*[1 << feature.RecentBits]uint32)(c.slots)
	dst = buffer.Resize(dst, len(chosen))
	n := 0
	for _, x := range chosen {
		b := math.Float64bits(x)
		slot := &slots[feature.RecentSlot(b)]
		// The test i < n comes last because its branch is hard to predict.
		if i := int(*slot); i < len(dst) && math.Float64bits(dst[i].Value) == b && i < n {
			dst[i].Rows++
			continue
		}
		*slot, dst[n] = uint32(n), stats.ValueCount{Value: x, Rows: 1}
		n++
	}
	return dst[:n]
}

// countAll counts the numbers of a column in all rows, also those that became bad after they were parsed.
func (in *Counter) countAll(column int) *Counts {
	n, c := &in.columns[column], &in.counter
	if n.counted {
		return &n.all
	}
	n.counted = true
	if values, rows := in.Frequencies(column); rows != nil {
		n.all.setWeighted(values.Numbers(column), rows)
		return &n.all
	}
	cells := in.Numbers(column)
	n.all.Absent = int64(bytes.Count(cells.States, []byte{feature.CellAbsent}))
	n.all.Wrong = int64(bytes.Count(cells.States, []byte{feature.CellWrong}))
	chosen := cells.Values
	if n.all.Absent+n.all.Wrong > 0 {
		c.chosen = buffer.Resize(c.chosen, len(cells.States))
		chosen = choosePresent(c.chosen, cells.Values, cells.States)
	}
	n.all.Values = c.count(n.all.Values, chosen)
	return &n.all
}

func choosePresent(dst, values []float64, states []feature.CellState) []float64 {
	size := 0
	for row, state := range states[:len(values)] {
		dst[size] = values[row]
		size += int(bit(state == feature.CellPresent))
	}
	return dst[:size]
}

// Count counts the numbers of a column in the good rows. The result is valid until the next call.
func (in *Counter) Count(column int) *Counts {
	if in.AllGood() {
		return in.countAll(column)
	}
	n, c := in.Numbers(column), &in.counter
	var states [feature.CellWrong + 1]int64
	c.chosen = c.chosen[:0]
	for row, state := range n.States {
		if in.Bad[row] {
			continue
		}
		states[state]++
		if state == feature.CellPresent {
			c.chosen = append(c.chosen, n.Values[row])
		}
	}
	c.good = Counts{c.count(c.good.Values, c.chosen), states[feature.CellAbsent], states[feature.CellWrong]}
	return &c.good
}

// countPrepared is Count for the prepared numbers of a feature, of which NaN is missing. It leaves out infinities.
func (in *Counter) countPrepared(prepared []float64) (values []stats.ValueCount, missing int64) {
	c := &in.counter
	c.chosen = buffer.Resize(c.chosen, len(prepared))
	chosen, size := c.chosen, 0
	for row, x := range prepared {
		good, known := 1-bit(in.Bad[row]), bit(x == x)
		chosen[size] = x
		size += int(good & bit(x-x == 0))
		missing += int64(good &^ known)
	}
	c.good.Values = c.count(c.good.Values, chosen[:size])
	return c.good.Values, missing
}

// Frequencies is ValuesOf, but returns how many rows have each value. If some rows are bad or
// hidden, it treats the column as a plain one.
func (in *Counter) Frequencies(column int) (values *feature.Parser, rows feature.RowCounts) {
	values, codes := in.ValuesOf(column)
	if codes == nil || !in.AllGood() || in.Binding.Readings[column].IsTime() {
		return &in.Parser, nil
	}
	c := &in.columns[column]
	if values.Batch.Rows == 1 {
		c.ofCodes = append(c.ofCodes[:0], int64(len(codes)))
	} else if len(c.ofCodes) == 0 {
		counts := buffer.Zeros(c.ofCodes, values.Batch.Rows)
		for _, code := range codes {
			counts[code]++
		}
		c.ofCodes = counts
	}
	return values, c.ofCodes
}

// CountMissing returns how many rows of a column have no value, bad ones included.
func (in *Counter) CountMissing(column int) (n int64) {
	if c := &in.Batch.Columns[column]; c.Codes != nil && c.Values.Missing == nil {
		return 0
	}
	values, rows := in.Frequencies(column)
	if rows == nil {
		return in.Column(column).CountMissing()
	}
	for i, is := range values.Column(column).Missing {
		n += rows[i] * int64(bit(is))
	}
	return n
}

// setWeighted sets c to the counts of numbers that have frequencies.
func (c *Counts) setWeighted(n *feature.NumericCells, rows feature.RowCounts) {
	var states [feature.CellWrong + 1]int64
	c.Values = c.Values[:0]
	for i, state := range n.States {
		states[state] += rows[i]
		if state == feature.CellPresent && rows[i] > 0 {
			c.Values = append(c.Values, stats.ValueCount{Value: n.Values[i], Rows: rows[i]})
		}
	}
	c.Absent, c.Wrong = states[feature.CellAbsent], states[feature.CellWrong]
}

// CountWeighted is Count with each row weighted by in.Counts.
func (in *Counter) CountWeighted(column int) *Counts {
	if in.Counts == nil {
		return in.Count(column)
	}
	in.counter.good.setWeighted(in.Numbers(column), in.goodCounts())
	return &in.counter.good
}

// goodCounts returns the counts, with 0 for bad rows.
func (in *Counter) goodCounts() feature.RowCounts {
	for row, bad := range in.Bad {
		in.Counts[row] *= int64(1 - bit(bad))
	}
	return in.Counts
}

// CountPrepared is countPrepared with each row weighted by in.Counts.
func (in *Counter) CountPrepared(prepared []float64) (values []stats.ValueCount, missing int64) {
	if in.Counts == nil {
		return in.countPrepared(prepared)
	}
	for row, n := range in.goodCounts() {
		if x := prepared[row]; x != x {
			missing += n
		} else if n > 0 && x-x == 0 {
			values = append(values, stats.ValueCount{Value: x, Rows: n})
		}
	}
	return values, missing
}

// bit is 1 for true. It lets a loop count or select without a branch.
func bit(is bool) byte {
	if is {
		return 1
	}
	return 0
}
