package metric

import (
	"math/big"
	"math/bits"
	"slices"

	"parley/internal/numeric/radix"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Histogram counts the rows of each class by score. A score is stored as its image: an integer that is derived from its
// float32 bits and has the same order as the scores (see OrderedBits).
type Histogram struct {
	Images    []uint32 `json:"images,omitempty"` // ascending, each once
	Positives []int64  `json:"positives,omitempty"`
	Negatives []int64  `json:"negatives,omitempty"`
}

// OrderedBits maps a score to an integer of the given number of bits, in order.
func OrderedBits(score float64, keep int) uint32 {
	return radix.Key(score) >> (32 - keep)
}

// newHistogram radix-sorts keys that have the score in the high bits, and the class in the lowest.
func newHistogram(scores []float64, positive []bool, keep int) Histogram {
	rows := make([]uint64, len(scores))
	for i, s := range scores {
		rows[i] = uint64(OrderedBits(s, keep)) << 1
		if positive[i] {
			rows[i]++
		}
	}
	new(radix.Sorter).Sort(rows, 0, keep+1)
	h := Histogram{make([]uint32, 0, len(rows)), make([]int64, 0, len(rows)), make([]int64, 0, len(rows))}
	for _, r := range rows {
		h.add(uint32(r>>1), int64(r&1), 1-int64(r&1))
	}
	return h
}

// recount makes each row of a new histogram count as often as its weight says.
func (h *Histogram) recount(scores []float64, positive []bool, weights []float32, keep int) {
	for i, w := range weights {
		rows := h.Negatives
		if positive[i] {
			rows = h.Positives
		}
		at, _ := slices.BinarySearch(h.Images, OrderedBits(scores[i], keep))
		rows[at] += batch.Count(float64(w)) - 1
	}
}

// add counts rows whose image is not below the last one.
func (h *Histogram) add(image uint32, positives, negatives int64) {
	last := len(h.Images) - 1
	if last < 0 || h.Images[last] != image {
		h.Images = append(h.Images, image)
		h.Positives = append(h.Positives, positives)
		h.Negatives = append(h.Negatives, negatives)
		return
	}
	h.Positives[last] += positives
	h.Negatives[last] += negatives
}

// merge adds the rows of o to h. It does not write to the slices of either, which may be shared.
func (h *Histogram) merge(o *Histogram) {
	if len(h.Images) == 0 {
		*h = *o
		return
	}
	if len(o.Images) == 0 {
		return
	}
	most := len(h.Images) + len(o.Images)
	sum := Histogram{make([]uint32, most), make([]int64, most), make([]int64, most)}
	i, j, n := 0, 0, 0
	for ; i < len(h.Images) && j < len(o.Images); n++ {
		// The comparison is unpredictable, so this is branch-free.
		mine, theirs := 0, 0
		if h.Images[i] <= o.Images[j] {
			mine = 1
		}
		if h.Images[i] >= o.Images[j] {
			theirs = 1
		}
		sum.Images[n] = min(h.Images[i], o.Images[j])
		sum.Positives[n] = h.Positives[i]&-int64(mine) + o.Positives[j]&-int64(theirs)
		sum.Negatives[n] = h.Negatives[i]&-int64(mine) + o.Negatives[j]&-int64(theirs)
		i, j = i+mine, j+theirs
	}
	rest := h
	if i == len(h.Images) {
		rest, i = o, j
	}
	end := n + copy(sum.Images[n:], rest.Images[i:])
	copy(sum.Positives[n:], rest.Positives[i:])
	copy(sum.Negatives[n:], rest.Negatives[i:])
	*h = Histogram{sum.Images[:end], sum.Positives[:end], sum.Negatives[:end]}
}

// Union returns a histogram of the rows of all parts, whose memory it may share. It sorts all their entries at once, which
// takes a fraction of the time and memory of merging many parts pairwise.
func Union(parts []Histogram) (sum Histogram) {
	if len(parts) <= 2 {
		for i := range parts {
			sum.merge(&parts[i])
		}
		return sum
	}
	n, allBits := 0, uint32(0)
	for _, h := range parts {
		n += len(h.Images)
	}
	entries := make([]uint64, 0, n) // the upper half is an image, and the lower half the number of its part
	for part, h := range parts {
		for _, image := range h.Images {
			entries, allBits = append(entries, uint64(image)<<32|uint64(part)), allBits|image
		}
	}
	new(radix.Sorter).Sort(entries, 32, max(1, bits.Len32(allBits)))
	for i := 1; i < len(entries); i++ {
		if entries[i]>>32 == entries[i-1]>>32 {
			n--
		}
	}
	sum = Histogram{make([]uint32, 0, n), make([]int64, 0, n), make([]int64, 0, n)}
	next := make([]int, len(parts)) // each part's entries come in their own order
	for _, e := range entries {
		part := uint32(e)
		sum.add(uint32(e>>32), parts[part].Positives[next[part]], parts[part].Negatives[next[part]])
		next[part]++
	}
	return sum
}

// HistogramSum adds up any number of histograms in bounded memory. The zero value is empty.
type HistogramSum struct {
	parts   []Histogram
	pending int // the entries that were added since the parts were last combined
}

// Add adds a histogram, which must not be changed afterwards.
func (s *HistogramSum) Add(h Histogram) {
	s.parts, s.pending = append(s.parts, h), s.pending+len(h.Images)
	if s.pending > exactRows { // a sum has at most so many entries, so at least half of the work is for new ones
		*s = HistogramSum{parts: []Histogram{s.Total()}}
	}
}

// Total returns the sum.
func (s *HistogramSum) Total() Histogram { return Union(s.parts) }

// check validates a histogram from another node.
func (h *Histogram) check() error {
	n := len(h.Images)
	if len(h.Positives) != n || len(h.Negatives) != n {
		return param.Errorf(param.Invalid, "score histogram: %d scores with %d and %d counts", n, len(h.Positives), len(h.Negatives))
	}
	for i := range n {
		if i > 0 && h.Images[i-1] >= h.Images[i] || h.Positives[i] < 0 || h.Negatives[i] < 0 {
			return param.Errorf(param.Invalid, "score histogram: entry %d is out of order or negative", i)
		}
	}
	return nil
}

// AUC returns the probability that a positive row scores above a negative one,
// ties counting half (Mann and Whitney's U over the number of pairs). It is the
// exact ratio of integers, rounded once; not ok when a class has no rows.
func (h *Histogram) AUC() (auc float64, ok bool) {
	var high, low uint64 // twice the pairs in the right order
	var positives, negatives uint64
	for i := range h.Images {
		p, n := uint64(h.Positives[i]), uint64(h.Negatives[i])
		above, below := bits.Mul64(p, 2*negatives+n)
		var carry uint64
		low, carry = bits.Add64(low, below, 0)
		high, _ = bits.Add64(high, above, carry)
		positives += p
		negatives += n
	}
	if positives == 0 || negatives == 0 {
		return 0, false
	}
	right := new(big.Int).SetUint64(high)
	right.Lsh(right, 64).Add(right, new(big.Int).SetUint64(low))
	pairs := new(big.Int).SetUint64(positives)
	pairs.Mul(pairs, new(big.Int).SetUint64(negatives)).Lsh(pairs, 1)
	auc, _ = new(big.Rat).SetFrac(right, pairs).Float64()
	return auc, true
}
