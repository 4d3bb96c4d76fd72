package trainer

import (
	"slices"
	"sort"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file translates lists of the model's columns into the offsets that pulls and pushes send to each range. Workers
// use it in every round.
//
// A key is the number of one parameter. A column is a feature of the model, and in a model of width w, column c has the
// w keys from c·w on. A range (plan.Range) has the keys from Lo up to Hi, and is Dense if every round updates them all.
// Messages address a range in groups of Range.Width keys, which Range.Columns counts, and an offset is the number of
// such a group within the range. Under a mini-batch method, the groups of a range that is not dense are the model's
// columns. Under a full-batch method they are single keys.

// Partitioner splits lists of columns by the ranges of a job. Workers share it.
type Partitioner struct {
	// ranges are the job's ranges, in the order of their keys.
	ranges []plan.Range
	// all returns, for each range, the offsets of all its columns. They are computed on first use, and shared by all
	// partitions.
	all []func() []uint32
}

// NewPartitioner returns a Partitioner for the given ranges.
func NewPartitioner(list []plan.Range) *Partitioner {
	r := &Partitioner{ranges: list, all: make([]func() []uint32, len(list))}
	for i, x := range list {
		r.all[i] = sync.OnceValue(func() []uint32 { return buffer.Sequence[uint32](int(x.Columns())) })
	}
	return r
}

// ColumnPartition is a list of columns split by range. It is immutable.
type ColumnPartition struct {
	// starts has one element more than there are ranges. Among the keys of the listed columns, those from starts[i] up
	// to starts[i+1] belong to range i.
	starts []int
	// offsets has the columns of each range, relative to its start. Requests share them, so they never change.
	offsets [][]uint32
}

// All returns the partition that has all columns of the dense ranges, and none of the others.
func (r *Partitioner) All() *ColumnPartition { return r.Partition(nil) }

// Partition splits ascending columns by range. A dense range always gets all of its columns.
func (r *Partitioner) Partition(columns []uint32) *ColumnPartition {
	c := r.None()
	for i, x := range r.ranges {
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
		c.starts[i+1] = c.starts[i] + len(c.offsets[i])*x.Width
	}
	return c
}

// listed returns the partition with the given offsets in each range. A dense range always gets all of its columns.
func (r *Partitioner) listed(offsets [][]uint32) *ColumnPartition {
	c := r.None()
	for i, x := range r.ranges {
		c.offsets[i] = offsets[i]
		if x.Dense {
			c.offsets[i] = r.all[i]()
		}
		c.starts[i+1] = c.starts[i] + len(c.offsets[i])*x.Width
	}
	return c
}

// Keys is like Partition, but for the ranges of full-batch methods, which address single keys instead of columns. It
// expands each of the ascending columns to its width keys.
func (r *Partitioner) Keys(columns []uint32, width int) *ColumnPartition {
	c := r.None()
	w := param.Key(width)
	for i, x := range r.ranges {
		columns = columns[countBelow(columns, x.Lo/w):]
		some := columns[:countBelow(columns, (x.Hi+w-1)/w)]
		offsets := make([]uint32, 0, len(some)*width)
		for _, column := range some {
			first := param.Key(column) * w
			for key := max(first, x.Lo); key < min(first+w, x.Hi); key++ {
				offsets = append(offsets, uint32(key-x.Lo))
			}
		}
		c.offsets[i] = offsets
		c.starts[i+1] = c.starts[i] + len(offsets)
	}
	return c
}

// countBelow returns how many of the ascending columns are below end.
func countBelow(columns []uint32, end param.Key) int {
	return sort.Search(len(columns), func(j int) bool { return param.Key(columns[j]) >= end })
}

// None is the partition of a round that needs no parameters.
func (r *Partitioner) None() *ColumnPartition { return emptyPartition(len(r.ranges)) }

// emptyPartition returns a partition without columns, for so many ranges.
func emptyPartition(ranges int) *ColumnPartition {
	return &ColumnPartition{starts: make([]int, ranges+1), offsets: make([][]uint32, ranges)}
}

// keyCount returns the number of keys in all ranges.
func (c *ColumnPartition) keyCount() int { return c.starts[len(c.starts)-1] }

// parts divides a contribution among the ranges, and appends scalars to each part. change has one or more vectors,
// called slots, one after another, each with a value for every listed key. A part has its range's piece of each slot.
// It uses memory for the parts, unless that is nil.
func (c *ColumnPartition) parts(memory, change []float32, scalars []float64) [][]float32 {
	parts := make([][]float32, len(c.offsets))
	n := c.keyCount()
	slots := len(change) / max(1, n)
	for i := range parts {
		lo, hi := c.starts[i], c.starts[i+1]
		var part []float32
		size := (hi-lo)*slots + 2*len(scalars) // a scalar is a float64, and takes two words
		if memory == nil {
			part = make([]float32, 0, size)
		} else {
			part = memory[:0:size]
			memory = memory[size:]
		}
		for s := range slots {
			part = append(part, change[s*n+lo:s*n+hi]...)
		}
		parts[i] = linalg.AppendWords(part, scalars)
	}
	return parts
}

// without returns the columns that are in c, but not in other.
func (r *Partitioner) without(c, other *ColumnPartition) *ColumnPartition {
	rest := r.None()
	parallel.Do(len(r.ranges), c.keyCount(), func(i int) {
		kept := slices.Clone(c.offsets[i])
		const shared = ^uint32(0) // no range has so many columns
		eachSharedRun(c.offsets[i], other.offsets[i], func(at, _, n int) {
			for k := range n {
				kept[at+k] = shared
			}
		})
		rest.offsets[i] = slices.DeleteFunc(kept, func(offset uint32) bool { return offset == shared })
	})
	for i, x := range r.ranges {
		rest.starts[i+1] = rest.starts[i] + len(rest.offsets[i])*x.Width
	}
	return rest
}

// copyShared copies the values of the columns that two partitions share. dst and src are slot-major, with equally many
// slots.
func (r *Partitioner) copyShared(dst []float32, ofDst *ColumnPartition, src []float32, ofSrc *ColumnPartition) {
	slots := len(dst) / max(1, ofDst.keyCount())
	parallel.Do(slots*len(r.ranges), len(src), func(task int) {
		slot, i := task/len(r.ranges), task%len(r.ranges)
		to := dst[slot*ofDst.keyCount()+ofDst.starts[i]:]
		from := src[slot*ofSrc.keyCount()+ofSrc.starts[i]:]
		w := r.ranges[i].Width
		eachSharedRun(ofDst.offsets[i], ofSrc.offsets[i], func(inDst, inSrc, n int) {
			copy(to[inDst*w:][:n*w], from[inSrc*w:])
		})
	})
}

// eachSharedRun visits the runs of elements that two ascending lists have in common: a[i:i+n] equals b[j:j+n].
func eachSharedRun(a, b []uint32, visit func(i, j, n int)) {
	if len(a) > 0 && len(a) == len(b) && &a[0] == &b[0] { // the partitions share the list of a dense range
		visit(0, 0, len(a))
		return
	}
	for i, j := 0, 0; i < len(a) && j < len(b); {
		switch {
		case a[i] < b[j]:
			i++
		case a[i] > b[j]:
			j++
		default:
			n := 1
			for i+n < len(a) && j+n < len(b) && a[i+n] == b[j+n] {
				n++
			}
			visit(i, j, n)
			i += n
			j += n
		}
	}
}
