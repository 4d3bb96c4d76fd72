package trainer

import (
	"math/bits"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// This file has the sparse vectors of SparseWorkers, which serves full-batch methods whose rows use only some columns
// (features) of the model. The host, which runs a job's workers on one trainer, pulls the columns that any of them
// uses. A columnSet says which of these a worker has, or a team of workers whose contributions have been added.
// columnValues holds their sums. Most of the code adds two such vectors over the union of their columns, which the host
// does for every worker in every pass.
//
// A word is one uint64 of a set, and covers 64 columns. The width is the number of parameters of a column. The simd
// functions do as many of the first words as they can, and return that number, which is 0 without a kernel.

// columnSet is a subset of the columns that a host pulls, as a bitmap of their positions in that list. It takes one bit
// for each pulled column, so a host can afford one for each of hundreds of workers. A set never changes once it is
// made.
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

// addRun adds the positions from first up to end to a set that is being made.
func (s columnSet) addRun(first, end int) {
	for at := first; at < end; at++ {
		s[at/64] |= 1 << (at % 64)
	}
}

// count returns the number of members.
func (s columnSet) count() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// appendPositions appends the members in ascending order.
func (s columnSet) appendPositions(dst []uint32) []uint32 { return buffer.AppendSetBits(dst, s, 0) }

// chunkWords is the number of words of a set that are processed together, so that their lists stay in the CPU cache.
// They cover 2,048 columns, so a list of positions takes 8 KiB.
const chunkWords = 32

// gather copies the values of the members from src, which has width values for each pulled column, to dst. dst must
// have exactly the length for all members. The SIMD kernel takes the first words if it can, and the loop takes the
// rest.
func (s columnSet) gather(dst, src []float32, width int) {
	var memory [64 * chunkWords]uint32
	first := 0
	members := 0
	if width == 1 {
		first, members = s.simdGather(dst, src)
	}
	for dst = dst[members:]; first < len(s); first += chunkWords {
		// first counts words, and the positions are relative to the start of that word.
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

// columnValues are float32s for the members of a set. They form one or more vectors, called slots, which lie one after
// another. Each has width values for each member, in ascending order of the members.
type columnValues struct {
	// set has the columns.
	set columnSet
	// width is the number of values of a column in each slot.
	width int
	// slots is the number of vectors, such as 2 for a gradient and the diagonal of a Hessian.
	slots int
	// values has slots × members × width elements, in memory from a buffer.SizedPool.
	values []float32
}

// slot returns the values of one slot.
func (v *columnValues) slot(s int) []float32 {
	n := len(v.values) / v.slots
	return v.values[s*n : (s+1)*n]
}

// add adds other values, which may be for other columns. A column that one side lacks counts as 0 there, so the result
// has the bits that dense vectors would give. Memory comes from the pool, and what is no longer needed goes back to it.
func (v *columnValues) add(other *columnValues, pool *buffer.SizedPool[float32]) {
	defer pool.Put(other.values)
	if slices.Equal(v.set, other.set) {
		addFloats(v.values, other.values)
		return
	}
	// A task of the parallel sum covers 32,768 columns. Smaller tasks would balance better, but cost more to hand out.
	const taskWords = 16 * chunkWords
	// starts has, for each task, the number of columns before it in v, in other and in their union.
	union := make(columnSet, len(v.set))
	starts := [][3]int{{}}
	for first := 0; first < len(union); first += taskWords {
		end := min(len(union), first+taskWords)
		before := starts[len(starts)-1]
		a, b, both := unite(union[first:end], v.set[first:end], other.set[first:end])
		starts = append(starts, [3]int{before[0] + a, before[1] + b, before[2] + both})
	}
	slots := max(v.slots, other.slots) // an operand without columns may have slots == 0
	sum := columnValues{union, v.width, slots, pool.Get(starts[len(starts)-1][2] * v.width * slots)}
	parallel.Do(len(starts)-1, len(sum.values), func(task int) {
		first, end := task*taskWords, min(len(union), (task+1)*taskWords)
		for s := range slots {
			// part returns this task's values of slot s. side selects the counts in starts: 0 for v, 1 for other, 2 for
			// the sum.
			part := func(of *columnValues, side int) []float32 {
				return of.slot(s)[starts[task][side]*v.width : starts[task+1][side]*v.width]
			}
			addUnion(part(&sum, 2), part(v, 0), part(other, 1), v.set[first:end], other.set[first:end], v.width)
		}
	})
	pool.Put(v.values)
	*v = sum
}

// unite sets dst to the union of two sets, and returns the numbers of members of all three.
func unite(dst, left, right columnSet) (a, b, both int) {
	dst, right = dst[:len(left)], right[:len(left)]
	for i, l := range left {
		dst[i] = l | right[i]
		a = a + bits.OnesCount64(l)
		b = b + bits.OnesCount64(right[i])
		both = both + bits.OnesCount64(l|right[i])
	}
	return a, b, both
}

// addUnion sets dst, which is for the union of two sets, to the sum of their values a and b.
func addUnion(dst, a, b []float32, left, right columnSet, width int) {
	done := 0
	if width == 1 {
		done = simdAddUnion(dst, a, b, left, right)
	}
	// The words that the SIMD kernel has left are taken from the end, where the positions of their values are known.
	// Each list has one spare element, since placesInUnion also writes behind its last member.
	var places [2][64*chunkWords + 1]uint32
	for end := len(left); end > done; end -= chunkWords {
		first := max(done, end-chunkWords)
		inLeft, inRight, inUnion := placesInUnion(&places, left[first:end], right[first:end])
		sums := cutLast(&dst, inUnion*width)
		clear(sums)
		scatterAdd(sums, places[0][:inLeft], cutLast(&a, inLeft*width), width)
		scatterAdd(sums, places[1][:inRight], cutLast(&b, inRight*width), width)
	}
}

// cutLast removes and returns the last n elements of a slice.
func cutLast(s *[]float32, n int) (last []float32) {
	*s, last = (*s)[:len(*s)-n], (*s)[len(*s)-n:]
	return last
}

// placesInUnion lists, for the members of each of two chunks, their ranks in the union of both. It has no branch that
// depends on which side has a column, since the processor could not predict that: it always writes to both lists, and
// advances only where the column is a member.
func placesInUnion(places *[2][64*chunkWords + 1]uint32, left, right columnSet) (inLeft, inRight, inUnion int) {
	var a, b uint64
	rank := uint32(0)
	for i, l := range left {
		r := right[i]
		for rest := l | r; rest != 0; rest &= rest - 1 {
			bit := bits.TrailingZeros64(rest) & 63
			places[0][a], places[1][b] = rank, rank
			a = a + l>>bit&1
			b = b + r>>bit&1
			rank = rank + 1
		}
	}
	return int(a), int(b), int(rank)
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
	const (
		// span is the number of floats in one task, 256 KiB, which is long enough to repay handing it out.
		span = 1 << 16
		// floatsPerNanosecond is a rough speed, from which parallel.Spans decides whether more cores would help.
		floatsPerNanosecond = 4
	)
	parallel.Spans(len(x), span, len(x)/floatsPerNanosecond, func(lo, hi int) { linalg.AddTo(dst[lo:hi], x[lo:hi]) })
}
