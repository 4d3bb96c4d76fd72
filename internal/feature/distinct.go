package feature

import (
	"bytes"
	"math"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/table"
)

// Most columns have far fewer distinct values than rows. So a Fit first counts the values of a batch,
// and updates its statistics, which cost much more, once for each.

// valueCounts summarizes the numericCells of some rows. A value may be listed more than once.
type valueCounts struct {
	values        []stats.ValueCount
	absent, wrong int64
}

const counterBits = 11

// valueCounter is the memory for counting numbers.
type valueCounter struct {
	// slots maps the hash of a value to its likely position in the list of counts. It is never cleared, since each hit
	// is verified.
	slots  []uint32
	chosen []float64
	good   valueCounts
	first  []int32 // see repeats
}

func counterSlot(bits uint64) uint64 {
	return (bits ^ bits>>32) * 0x9E3779B97F4A7C15 >> (64 - counterBits)
}

// count returns the values with their counts, in the memory of dst.
func (c *valueCounter) count(dst []stats.ValueCount, chosen []float64) []stats.ValueCount {
	c.slots = buffer.Resize(c.slots, 1<<counterBits)
	slots, dst, n := (*[1 << counterBits]uint32)(c.slots), buffer.Resize(dst, len(chosen)), 0
	for _, x := range chosen {
		b := math.Float64bits(x)
		slot := &slots[counterSlot(b)]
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
func (in *batchParser) countAll(column int) *valueCounts {
	n, c := &in.numbers[column], &in.counter
	if n.counted {
		return &n.all
	}
	n.counted = true
	if values, rows := in.frequenciesOf(column); rows != nil {
		n.all.setWeighted(values.number(column), rows)
		return &n.all
	}
	in.number(column)
	n.all.absent = int64(bytes.Count(n.states, []byte{absent}))
	n.all.wrong = int64(bytes.Count(n.states, []byte{wrong}))
	chosen := n.values
	if n.all.absent+n.all.wrong > 0 {
		c.chosen = buffer.Resize(c.chosen, len(n.states))
		chosen = choosePresent(c.chosen, n.values, n.states)
	}
	n.all.values = c.count(n.all.values, chosen)
	return &n.all
}

func choosePresent(dst, values []float64, states []cellState) []float64 {
	size := 0
	for row, state := range states[:len(values)] {
		dst[size] = values[row]
		size += int(bit(state == present))
	}
	return dst[:size]
}

// count counts the numbers of a column in the good rows. The result is valid until the next call.
func (in *batchParser) count(column int) *valueCounts {
	if in.allGood() {
		return in.countAll(column)
	}
	n, c := in.number(column), &in.counter
	var states [wrong + 1]int64
	c.chosen = c.chosen[:0]
	for row, state := range n.states {
		if in.bad[row] {
			continue
		}
		states[state]++
		if state == present {
			c.chosen = append(c.chosen, n.values[row])
		}
	}
	c.good = valueCounts{c.count(c.good.values, c.chosen), states[absent], states[wrong]}
	return &c.good
}

// countPrepared is count for the prepared numbers of a feature, of which NaN is missing. It leaves out infinities.
func (in *batchParser) countPrepared(prepared []float64) (values []stats.ValueCount, missing int64) {
	c := &in.counter
	c.chosen = buffer.Resize(c.chosen, len(prepared))
	chosen, size := c.chosen, 0
	for row, x := range prepared {
		good, known := 1-bit(in.bad[row]), bit(x == x)
		chosen[size] = x
		size += int(good & bit(x-x == 0))
		missing += int64(good &^ known)
	}
	c.good.values = c.count(c.good.values, chosen[:size])
	return c.good.values, missing
}

// repeats returns for each row of a Number column an earlier good row with the same number, or the row
// itself, so that a number that is a category is written and looked up once. It is nil for other columns.
func (in *batchParser) repeats(column int) []int32 {
	c, counter := in.column(column), &in.counter
	if c.Kind != table.Number {
		return nil
	}
	counter.slots, counter.first = buffer.Resize(counter.slots, 1<<counterBits), buffer.Resize(counter.first, in.b.Rows)
	for row, x := range c.Numbers[:in.b.Rows] {
		counter.first[row] = int32(row)
		if in.bad[row] || c.IsMissing(row) {
			continue
		}
		slot := &counter.slots[counterSlot(math.Float64bits(x))]
		if other := int(*slot); other < row && c.Numbers[other] == x && !in.bad[other] && !c.IsMissing(other) {
			counter.first[row] = int32(other)
		} else {
			*slot = uint32(row)
		}
	}
	return counter.first
}
