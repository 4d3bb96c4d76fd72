package feature

// The nonzeros of a hashed row must be sorted by column. The slots of consecutive rows lie side by side,
// so a sorting network sorts many rows at once with vector instructions, and without a branch.

const (
	tileRows = 32
	// A sort key has the slot in its low bits and the column above them. The key of noColumn has its
	// highest bit set, and comes last.
	slotBits       = 7
	maxSortedSlots = 1 << slotBits
	maxSortedBits  = 31 - slotBits
)

// tileSorter sorts the slots of tileRows rows.
type tileSorter struct {
	comparators [][2]uint32 // byte offsets in keys
	keys        [maxSortedSlots][tileRows]uint32
}

// newTileSorter returns nil if it could not sort such rows, or the processor has no kernel for it.
func newTileSorter(slots, hashBits int) *tileSorter {
	if !hasTileKernels() || slots < 2 || slots > maxSortedSlots || hashBits > maxSortedBits {
		return nil
	}
	s := new(tileSorter)
	mergeExchange(slots, func(i, j int) {
		s.comparators = append(s.comparators, [2]uint32{uint32(4 * tileRows * i), uint32(4 * tileRows * j)})
	})
	return s
}

// mergeExchange lists the comparators of Batcher's sorting network for n inputs (Knuth, The Art of
// Computer Programming 3, algorithm 5.2.2M).
func mergeExchange(n int, compare func(i, j int)) {
	top := 1
	for 2*top < n {
		top *= 2
	}
	for p := top; p > 0; p /= 2 {
		for q, r, d := top, 0, p; d > 0; q, r, d = q/2, p, q-p {
			for i := range max(0, n-d) {
				if i&p == r {
					compare(i, i+d)
				}
			}
		}
	}
}

// copyRow is slotMatrix.copyRow in the order of the columns, for a row of the tile that was sorted last.
// It is false if two nonzeros share a column.
func (s *tileSorter) copyRow(m *slotMatrix, columns []uint32, values []float32, row int) (n int, ok bool) {
	from := m.values[row:]
	stride := uint32(m.stride)
	last := noColumn
	values = values[:len(columns)]
	for n = range columns {
		key := s.keys[n%maxSortedSlots][uint(row)%tileRows]
		if int32(key) < 0 {
			return n, true
		}
		if key>>slotBits == last {
			return 0, false
		}
		last = key >> slotBits
		columns[n], values[n] = last, from[key%maxSortedSlots*stride]
	}
	return len(columns), true
}
