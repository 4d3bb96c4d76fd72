package trainer

import (
	"math/bits"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
)

// columnSet is a subset of the columns that a host pulls, as a bitmap of their positions in that list. It takes one bit
// for each pulled column, so a host can afford one for each of hundreds of workers. A set never changes once it is made.
type columnSet []uint64

// newColumnSet returns the set of some positions below n.
func newColumnSet(n int, positions []uint32) columnSet {
	s := make(columnSet, (n+63)/64)
	for _, at := range positions {
		s[at/64] |= 1 << (at % 64)
	}
	return s
}

// fullColumnSet returns the set of all positions below n.
func fullColumnSet(n int) columnSet {
	s := slices.Repeat(columnSet{1<<64 - 1}, (n+63)/64)
	if n%64 > 0 {
		s[len(s)-1] = 1<<(n%64) - 1
	}
	return s
}

func (s columnSet) count() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// appendPositions appends the members in ascending order.
func (s columnSet) appendPositions(dst []uint32) []uint32 {
	for i, word := range s {
		for ; word != 0; word &= word - 1 {
			dst = append(dst, uint32(64*i+bits.TrailingZeros64(word)))
		}
	}
	return dst
}

// chunkWords is the number of words of a set that are processed together, so that their lists stay in the CPU cache.
const chunkWords = 32

// gather copies the values of the members from src, which has width values for each pulled column, to dst.
func (s columnSet) gather(dst, src []float32, width int) {
	var memory [64 * chunkWords]uint32
	for first := 0; first < len(s); first += chunkWords {
		positions := s[first:min(len(s), first+chunkWords)].appendPositions(memory[:0])
		if width == 1 {
			for i, at := range positions {
				dst[i] = src[64*first+int(at)]
			}
		} else {
			linalg.Table{Data: src[64*first*width:], Width: width}.Gather(dst[:len(positions)*width], positions)
		}
		dst = dst[len(positions)*width:]
	}
}

// columnValues are float32s for the members of a set: width for each column in each of several slots, slot-major.
type columnValues struct {
	set    columnSet
	width  int
	slots  int
	values []float32
}

// slot returns the values of one slot.
func (v *columnValues) slot(s int) []float32 {
	n := len(v.values) / v.slots
	return v.values[s*n : (s+1)*n]
}

// add adds other values, which may be for other columns. A column that one side lacks counts as 0 there, so the result
// has the bits that dense vectors would give. Memory comes from the pool, and what is no longer needed goes back to it.
func (v *columnValues) add(other *columnValues, pool *sizedPool[float32]) {
	defer pool.Put(other.values)
	if slices.Equal(v.set, other.set) {
		addFloats(v.values, other.values)
		return
	}
	// starts has, for each chunk, the number of columns before it in the two terms and in their union.
	union, starts, before := make(columnSet, len(v.set)), [][3]int(nil), [3]int{}
	for i, word := range v.set {
		if i%chunkWords == 0 {
			starts = append(starts, before)
		}
		union[i] = word | other.set[i]
		for side, members := range [3]uint64{word, other.set[i], union[i]} {
			before[side] += bits.OnesCount64(members)
		}
	}
	starts = append(starts, before)
	slots := max(v.slots, other.slots) // an operand without columns may have slots == 0
	sum := columnValues{union, v.width, slots, pool.Get(before[2] * v.width * slots)}
	const chunksPerTask = 16
	parallel.Spans(len(starts)-1, chunksPerTask, len(sum.values), func(lo, hi int) {
		var places [2][64*chunkWords + 1]uint32
		for chunk := lo; chunk < hi; chunk++ {
			first, end := chunk*chunkWords, min(len(union), (chunk+1)*chunkWords)
			placesInUnion(&places, v.set[first:end], other.set[first:end])
			from, to := starts[chunk], starts[chunk+1]
			for s := range slots {
				dst := sum.slot(s)[from[2]*v.width : to[2]*v.width]
				clear(dst)
				for side, term := range [2]*columnValues{v, other} {
					scatterAdd(dst, places[side][:to[side]-from[side]], term.slot(s)[from[side]*v.width:to[side]*v.width], v.width)
				}
			}
		}
	})
	pool.Put(v.values)
	*v = sum
}

// placesInUnion lists, for the members of each of two chunks, their ranks in the union of both. It has no branch that
// depends on which side has a column, since the processor could not predict that: it always writes to both lists, and
// advances only where the column is a member.
func placesInUnion(places *[2][64*chunkWords + 1]uint32, left, right columnSet) {
	var a, b uint64
	rank := uint32(0)
	for i, l := range left {
		r := right[i]
		for rest := l | r; rest != 0; rest &= rest - 1 {
			bit := bits.TrailingZeros64(rest) & 63
			places[0][a], places[1][b] = rank, rank
			a, b, rank = a+l>>bit&1, b+r>>bit&1, rank+1
		}
	}
}

// scatterAdd adds rows of a width to the given rows of dst.
func scatterAdd(dst []float32, places []uint32, rows []float32, width int) {
	if width == 1 {
		linalg.ScatterAdd(dst, places, rows)
	} else {
		linalg.Table{Data: dst, Width: width}.Add(places, rows)
	}
}

// addFloats adds x to dst, on several cores if they are long.
func addFloats(dst, x []float32) {
	const span, floatsPerNanosecond = 1 << 16, 4
	parallel.Spans(len(x), span, len(x)/floatsPerNanosecond, func(lo, hi int) { linalg.AddTo(dst[lo:hi], x[lo:hi]) })
}
