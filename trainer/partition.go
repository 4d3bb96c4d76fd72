package trainer

import (
	"sort"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
)

// Partitioner splits lists of columns by the ranges of a job. Workers share it.
type Partitioner struct {
	list []plan.Range
	all  []func() []uint32 // by range: the offsets of all columns
}

// NewPartitioner returns a Partitioner for the given ranges.
func NewPartitioner(list []plan.Range) *Partitioner {
	r := &Partitioner{list: list, all: make([]func() []uint32, len(list))}
	for i, x := range list {
		r.all[i] = sync.OnceValue(func() []uint32 { return buffer.Sequence[uint32](int(x.Columns())) })
	}
	return r
}

// ColumnPartition is a list of columns split by range. It is immutable.
type ColumnPartition struct {
	at      []int      // keys at[i] to at[i+1]-1 of the list belong to range i
	offsets [][]uint32 // by range, shared by requests: never changed
}

// All is the partition of all columns of ranges that are dense.
func (r *Partitioner) All() *ColumnPartition { return r.Partition(nil) }

// Partition splits ascending columns by range. A dense range always gets all of its columns.
func (r *Partitioner) Partition(columns []uint32) *ColumnPartition {
	c := r.None()
	for i, x := range r.list {
		if x.Dense {
			c.offsets[i] = r.all[i]()
		} else {
			lo := uint32(x.Lo / param.Key(x.Width))
			n := countBelow(columns, x.Hi/param.Key(x.Width))
			c.offsets[i] = make([]uint32, n)
			for j, k := range columns[:n] {
				c.offsets[i][j] = k - lo
			}
			columns = columns[n:]
		}
		c.at[i+1] = c.at[i] + len(c.offsets[i])*x.Width
	}
	return c
}

// listed returns the partition with the given offsets in each range. A dense range always gets all of its columns.
func (r *Partitioner) listed(offsets [][]uint32) *ColumnPartition {
	c := r.None()
	for i, x := range r.list {
		c.offsets[i] = offsets[i]
		if x.Dense {
			c.offsets[i] = r.all[i]()
		}
		c.at[i+1] = c.at[i] + len(c.offsets[i])*x.Width
	}
	return c
}

// Keys is like Partition, but for the ranges of full-batch methods, which address single keys instead of columns. It
// expands each of the ascending columns to its width keys.
func (r *Partitioner) Keys(columns []uint32, width int) *ColumnPartition {
	c, w := r.None(), param.Key(width)
	for i, x := range r.list {
		columns = columns[countBelow(columns, x.Lo/w):]
		some := columns[:countBelow(columns, (x.Hi+w-1)/w)]
		offsets := make([]uint32, 0, len(some)*width)
		for _, column := range some {
			first := param.Key(column) * w
			for key := max(first, x.Lo); key < min(first+w, x.Hi); key++ {
				offsets = append(offsets, uint32(key-x.Lo))
			}
		}
		c.offsets[i], c.at[i+1] = offsets, c.at[i]+len(offsets)
	}
	return c
}

func countBelow(columns []uint32, end param.Key) int {
	return sort.Search(len(columns), func(j int) bool { return param.Key(columns[j]) >= end })
}

// None is the partition of a round that needs no parameters.
func (r *Partitioner) None() *ColumnPartition { return emptyPartition(len(r.list)) }

func emptyPartition(ranges int) *ColumnPartition {
	return &ColumnPartition{at: make([]int, ranges+1), offsets: make([][]uint32, ranges)}
}

func (c *ColumnPartition) keys() int { return c.at[len(c.at)-1] }

// parts divides a slot-major contribution among the ranges, and appends scalars to each part. It uses memory for the
// parts, unless that is nil.
func (c *ColumnPartition) parts(memory, change []float32, scalars []float64) [][]float32 {
	parts, n := make([][]float32, len(c.offsets)), c.keys()
	pushed := len(change) / max(1, n)
	for i := range parts {
		lo, hi := c.at[i], c.at[i+1]
		var part []float32
		if size := (hi-lo)*pushed + 2*len(scalars); memory == nil {
			part = make([]float32, 0, size)
		} else {
			part, memory = memory[:0:size], memory[size:]
		}
		for s := range pushed {
			part = append(part, change[s*n+lo:s*n+hi]...)
		}
		parts[i] = linalg.AppendWords(part, scalars)
	}
	return parts
}
