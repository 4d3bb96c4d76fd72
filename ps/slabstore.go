package ps

import (
	"math"
	"runtime"
	"slices"
	"sync/atomic"

	"parley/internal/linalg/buffer"
	"parley/internal/process/offheap"
)

// This file has the store in which a large range keeps the columns that training has written. A column is the width
// neighbouring parameters of one feature, and an offset is its index in the range. Each parameter has several floats
// (slots): its weight, and then the optimizer's accumulators. A row is all floats of one column. The arguments of read
// and write are slot-major: slot 0 of all their columns comes first, then slot 1, and so on.
//
// The range reads for each pull, writes in each round, and drops columns that expire. For a checkpoint it calls
// freeze, and another goroutine calls save and then thaw on the result.

// slabStore is a sparse row store for columns of several parameters, such as embeddings. A keyStore, which is a sparse
// array of floats, maps each written column to a row number, and rows of equal size are allocated from slabs. So a
// column costs its row and its entry in that index, and writes never move other rows. A row has its slots one after
// the other.
//
// It implements rowStore and frozenRows, where its methods are described, for large ranges whose update rule changes
// only the columns that a round touches. Slabs are unmapped when they are collected, so methods that use rows end with
// runtime.KeepAlive.
type slabStore struct {
	columnLayout
	slots   int                                    // the number of floats for each parameter
	stride  int                                    // the number of floats in a row: width times slots
	draw    func(weights []float32, offset uint32) // sets initial weights; nil if they are zero
	index   keyStore                               // by column, its row number as the bits of a float; 0 for none
	rowBits int                                    // log2 of the number of rows in a slab
	slabs   []*rowSlab                             // row r is in slabs[r>>rowBits]
	rows    uint32                                 // the number of rows allocated so far; row 0 is all zeros
	free    []uint32                               // the numbers of the rows that can be reused

	// A frozen copy, from which a checkpoint is written, shares the slabs. A write to a row that it refers to allocates
	// a new row instead.
	frozenCount *atomic.Int32 // the number of live frozen copies, which share this counter
	shared      []uint64      // a bit for each row, set if they may refer to it
	retired     []uint32      // shared rows that the store no longer uses; they are freed after the last copy

	// These are scratch buffers for one batch of columns.
	numbers    []float32 // their row numbers, as in index
	renumbered []uint32  // the columns that get another row
	newNumbers []float32 // the numbers of those rows
}

// slabFloats bounds the size of a slab, at 16 MiB. Large slabs mean few mappings, and their pages take no memory until
// they are written.
const slabFloats = 1 << 22

// smallFloats is the number of floats at the start of the first slab that do not use huge pages, so that a range with
// few rows takes little memory. It is the size of one huge page, 2 MiB.
const smallFloats = 1 << 19

// rowSlab is a block of rows outside the Go heap, where it does not raise the garbage collector's target. Its
// memory is unmapped when the slab is collected.
type rowSlab struct{ floats []float32 }

// newSlab returns a slab of n floats, with huge pages from index large on. These save TLB misses on random reads.
func newSlab(n, large int) *rowSlab {
	s := new(rowSlab)
	s.floats = offheap.Make[float32](s, n)
	AdviseHugePages(s.floats[large:])
	return s
}

func newSlabStore(l columnLayout, slots int, draw func(weights []float32, offset uint32), index keyStore) *slabStore {
	t := &slabStore{
		columnLayout: l,
		slots:        slots,
		stride:       l.width * slots,
		draw:         draw,
		index:        index,
		frozenCount:  new(atomic.Int32),
	}
	for t.stride<<(t.rowBits+1) <= slabFloats {
		t.rowBits++
	}
	t.allocRow() // row 0, which is never written
	return t
}

// allocRow returns the number of an uninitialized row.
func (t *slabStore) allocRow() uint32 {
	if n := len(t.free); n > 0 {
		r := t.free[n-1]
		t.free = t.free[:n-1]
		return r
	}
	if int(t.rows)>>t.rowBits == len(t.slabs) {
		large := 0
		if t.rows == 0 {
			large = smallFloats
		}
		t.slabs = append(t.slabs, newSlab(t.stride<<t.rowBits, large))
	}
	t.rows++
	return t.rows - 1
}

// row returns the values of a row by its number, as it is in the index. They are valid
// as long as the slabs are.
func (t *slabStore) row(number float32) []float32 {
	r := int(math.Float32bits(number))
	at := (r & (1<<t.rowBits - 1)) * t.stride
	return t.slabs[r>>t.rowBits].floats[at : at+t.stride : at+t.stride]
}

// find sets t.numbers to the row numbers of some columns, and prefetches the rows.
func (t *slabStore) find(offsets []uint32) {
	t.numbers = resize(t.numbers, len(offsets))
	t.index.read(t.numbers, offsets)
	var sum float32
	for _, n := range t.numbers {
		row := t.row(n)
		for at := 0; at < len(row); at += 16 { // one load for each cache line
			sum += row[at]
		}
	}
	runtime.KeepAlive(sum) // the compiler keeps the loads
}

// batchColumns returns the number of columns that are looked up at once. Their rows have about 1,024 floats, so they
// stay in the cache between the prefetch and their use. readKeys is 512.
func (t *slabStore) batchColumns() int { return max(1, readKeys*2/t.stride) }

// read fills dst with as many leading slots of some columns as fit. A column without a row reads row 0, and so has
// zeros, apart from its initial weights.
func (t *slabStore) read(dst []float32, offsets []uint32) {
	w := t.width
	m := len(offsets) * t.width
	some := t.batchColumns()
	for at := 0; at < len(offsets); at += some {
		part := offsets[at:min(at+some, len(offsets))]
		t.find(part)
		for i, number := range t.numbers {
			row := t.row(number)
			to := (at + i) * w
			for s := 0; s*m < len(dst); s++ {
				copy(dst[s*m+to:s*m+to+w], row[s*w:])
			}
			// draw computes the initial weights from their first parameter's index in the range, so they need not be
			// stored.
			if number == 0 && t.draw != nil {
				t.draw(dst[to:to+w], part[i]*uint32(w))
			}
		}
	}
	runtime.KeepAlive(t)
}

// write stores all slots of some columns.
func (t *slabStore) write(offsets []uint32, src []float32) {
	t.reclaim()
	w := t.width
	m := len(offsets) * t.width
	some := t.batchColumns()
	for at := 0; at < len(offsets); at += some {
		part := offsets[at:min(at+some, len(offsets))]
		t.find(part)
		t.renumber(part)
		for i, number := range t.numbers {
			row := t.row(number)
			from := (at + i) * w
			for s := range t.slots {
				copy(row[s*w:(s+1)*w], src[s*m+from:])
			}
		}
	}
	runtime.KeepAlive(t)
}

// renumber allocates rows for the columns whose row is missing or shared.
func (t *slabStore) renumber(offsets []uint32) {
	t.renumbered = t.renumbered[:0]
	t.newNumbers = t.newNumbers[:0]
	for i, number := range t.numbers {
		r := math.Float32bits(number)
		switch {
		case r == 0: // the column has no row yet
		case t.isShared(r):
			t.retired = append(t.retired, r)
		default: // its row can be overwritten
			continue
		}
		t.numbers[i] = math.Float32frombits(t.allocRow())
		t.renumbered = append(t.renumbered, offsets[i])
		t.newNumbers = append(t.newNumbers, t.numbers[i])
	}
	if len(t.renumbered) > 0 {
		t.index.write(t.renumbered, t.newNumbers)
	}
}

// drop forgets some columns, which then read as if they had never been written.
func (t *slabStore) drop(offsets []uint32) {
	t.reclaim()
	t.find(offsets)
	for _, number := range t.numbers {
		switch r := math.Float32bits(number); {
		case r == 0:
		case t.isShared(r):
			t.retired = append(t.retired, r)
		default:
			t.free = append(t.free, r)
		}
	}
	t.index.drop(offsets)
}

func (t *slabStore) isShared(r uint32) bool {
	return int(r>>6) < len(t.shared) && t.shared[r>>6]&(1<<(r&63)) != 0
}

// reclaim frees the retired rows once no frozen copy is left.
func (t *slabStore) reclaim() {
	if len(t.shared) > 0 && t.frozenCount.Load() == 0 {
		t.free = append(t.free, t.retired...)
		t.retired = nil
		t.shared = nil
	}
}

// each calls visit with batches of the stored columns and their row numbers.
func (t *slabStore) each(visit func(offsets []uint32, numbers []float32)) {
	var numbers []float32
	t.index.eachColumn(func(offsets []uint32) {
		numbers = resize(numbers, len(offsets))
		t.index.read(numbers, offsets)
		visit(offsets, numbers)
	})
}

func (t *slabStore) eachColumn(visit func(offsets []uint32)) { t.index.eachColumn(visit) }

func (t *slabStore) bytes() int64 { return t.index.bytes() + 4*int64(t.rows)*int64(t.stride) }

// freezeBytes returns the memory that freeze allocates. That is only for the index, since the rows are shared.
func (t *slabStore) freezeBytes() int64 { return t.index.freezeBytes() }

// weights appends slot 0 of all t.n parameters of the range, with the initial weights for columns without a row.
func (t *slabStore) weights(dst []float32) []float32 {
	n := len(dst)
	w := t.width
	dst = append(dst, make([]float32, t.n)...)
	if t.draw != nil {
		t.draw(dst[n:], 0)
	}
	t.each(func(offsets []uint32, numbers []float32) {
		for i, o := range offsets {
			copy(dst[n+int(o)*w:][:w], t.row(numbers[i]))
		}
	})
	runtime.KeepAlive(t)
	return dst
}

func (t *slabStore) setWeights(w []float32) { t.load(&Snapshot{State: w}) }

// freeze returns a copy-on-write view.
func (t *slabStore) freeze() frozenRows {
	t.reclaim()
	t.frozenCount.Add(1)
	// All rows that are in use become shared.
	t.shared = resize(t.shared, int(t.rows+63)/64)
	buffer.Fill(t.shared, ^uint64(0))
	t.shared[len(t.shared)-1] >>= 63 & -t.rows // clear the bits beyond the last row
	for _, r := range t.free {                 // not in the copy
		t.shared[r>>6] &^= 1 << (r & 63)
	}
	return &slabStore{
		columnLayout: t.columnLayout,
		slots:        t.slots,
		stride:       t.stride,
		index:        t.index.frozen(),
		rowBits:      t.rowBits,
		slabs:        slices.Clone(t.slabs),
		frozenCount:  t.frozenCount,
	}
}

// size returns the number of values that save copies: an offset and a row for each stored column.
func (t *slabStore) size() int { return t.index.count() * (1 + t.stride) }

// thaw is called on a frozen copy, possibly by another goroutine than the store's.
func (t *slabStore) thaw() { t.frozenCount.Add(-1) }

// save copies the stored columns to a snapshot, slot-major. Its Offsets must not be nil, which would mean all columns.
func (t *slabStore) save(s *Snapshot) {
	if s.Offsets == nil {
		s.Offsets = []uint32{}
	}
	w := t.width
	m := t.index.count() * t.width
	s.Offsets = resize(s.Offsets, t.index.count())[:0]
	s.State = resize(s.State, m*t.slots)
	t.each(func(offsets []uint32, numbers []float32) {
		at := len(s.Offsets)
		s.Offsets = append(s.Offsets, offsets...)
		for i, number := range numbers {
			row := t.row(number)
			for j := range t.slots {
				copy(s.State[j*m+(at+i)*w:][:w], row[j*w:])
			}
		}
	})
	runtime.KeepAlive(t)
}

// load writes the columns of a snapshot. Of one that has all columns, it skips those that still have their initial
// values, so that they take no row.
func (t *slabStore) load(s *Snapshot) { loadSparse(t, s, t.columnLayout, t.slots, t.draw) }
