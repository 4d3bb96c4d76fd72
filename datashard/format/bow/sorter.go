package bow

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
)

// Spill says where the entries of a large matrix are kept while they are sorted.
type Spill struct {
	// Entries is the length of a run, which is sorted in memory. The result does not depend on it.
	Entries int
	// Store copies a run to temporary storage, and returns a reader of the copy.
	Store func(run []byte) (io.Reader, error)
}

// entry is a value of a matrix. Its position has the row in the high 32 bits, and the column in the low ones.
type entry struct {
	position uint64
	value    float64
}

const entryBytes = 16

func (e entry) row() uint64 { return e.position >> 32 }

// compare orders repeated entries by value, so that the rounding of their sum does not depend on the file's order.
func (e entry) compare(other entry) int {
	if e.position != other.position {
		return cmp.Compare(e.position, other.position)
	}
	return cmp.Compare(e.value, other.value)
}

// sorter is an external merge sort of entries. It holds one run in memory, and a small buffer for each of the others.
type sorter struct {
	spill   Spill
	pending []entry
	encoded []byte
	stored  []io.Reader
}

func (s *sorter) add(e entry) error {
	s.pending = append(s.pending, e)
	if len(s.pending) < s.spill.Entries {
		return nil
	}
	stored, err := s.spill.Store(s.endRun())
	s.stored = append(s.stored, stored)
	return err
}

// endRun removes the pending entries, and returns them sorted and encoded. The result is valid until the next call.
func (s *sorter) endRun() []byte {
	slices.SortFunc(s.pending, entry.compare)
	run := slices.Grow(s.encoded[:0], entryBytes*len(s.pending))
	for _, e := range s.pending {
		run = binary.LittleEndian.AppendUint64(run, e.position)
		run = binary.LittleEndian.AppendUint64(run, math.Float64bits(e.value))
	}
	s.pending, s.encoded = s.pending[:0], run
	return run
}

// merge calls each with the entries in ascending order. Some entries of 0 at the position 0 come first.
func (s *sorter) merge(each func(entry) error) error {
	var runs runHeap // each begins with a zero entry, so they are a heap already
	for _, r := range append(s.stored, bytes.NewReader(s.endRun())) {
		runs = append(runs, &run{rest: bufio.NewReaderSize(r, 16<<10)})
	}
	for len(runs) > 0 {
		least := runs[0]
		if err := each(least.head); err != nil {
			return err
		}
		switch err := least.advance(); err {
		case nil:
			heap.Fix(&runs, 0)
		case io.EOF:
			heap.Pop(&runs)
		default:
			return fmt.Errorf("read sorted entries from a temporary file: %w", err)
		}
	}
	return nil
}

// rowSorter sorts entries that come row by row.
type rowSorter struct {
	each    func(entry) error
	pending []entry // of the current row
}

func (s *rowSorter) add(e entry) (err error) {
	if len(s.pending) > 0 && s.pending[0].row() != e.row() {
		err = s.endRow()
	}
	s.pending = append(s.pending, e)
	return err
}

// endRow passes on the pending entries.
func (s *rowSorter) endRow() error {
	slices.SortFunc(s.pending, entry.compare)
	for _, e := range s.pending {
		if err := s.each(e); err != nil {
			return err
		}
	}
	s.pending = s.pending[:0]
	return nil
}

// run reads a sorted sequence of entries.
type run struct {
	head   entry
	rest   io.Reader
	buffer [entryBytes]byte
}

func (r *run) advance() error {
	_, err := io.ReadFull(r.rest, r.buffer[:])
	r.head.position = binary.LittleEndian.Uint64(r.buffer[:])
	r.head.value = math.Float64frombits(binary.LittleEndian.Uint64(r.buffer[8:]))
	return err
}

// runHeap implements heap.Interface. The run with the least head comes first.
type runHeap []*run

func (h runHeap) Len() int           { return len(h) }
func (h runHeap) Less(i, j int) bool { return h[i].head.compare(h[j].head) < 0 }
func (h runHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(r any)        { *h = append(*h, r.(*run)) }

func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
