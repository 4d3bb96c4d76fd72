package datastats

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"slices"
	"sort"

	"parley/internal/param"
	"parley/internal/plan"
)

// maxBuckets bounds the size of a histogram of sort keys. Each pass over the rows narrows the range of keys to search
// by a factor of at least maxBuckets/2.
const maxBuckets = 4096

// keyBucket counts rows. Both ends of its range are keys that rows have.
type keyBucket struct {
	plan.KeyRange
	rows int64
}

// keyHistogram has a bucket for each prefix of the keys, ascending. Prefixes are as long as maxBuckets
// allows, so the histogram does not depend on the order in which rows are added.
type keyHistogram struct {
	shift   int // bits of a key that are not in its prefix
	buckets []keyBucket
}

// add merges buckets whose keys differ only in their last shift bits.
func (h *keyHistogram) add(buckets []keyBucket, shift int) {
	h.buckets = append(h.buckets, buckets...)
	slices.SortFunc(h.buckets, func(a, b keyBucket) int { return cmp.Compare(a.Least, b.Least) })
	h.shift = max(h.shift, shift)
	for h.coarsen(); len(h.buckets) > maxBuckets; h.coarsen() {
		h.shift++
	}
}

// coarsen joins the buckets that have the same prefix.
func (h *keyHistogram) coarsen() {
	joined := h.buckets[:0]
	for _, b := range h.buckets {
		if n := len(joined) - 1; n >= 0 && joined[n].Least>>h.shift == b.Least>>h.shift {
			joined[n].Most, joined[n].rows = max(joined[n].Most, b.Most), joined[n].rows+b.rows
		} else {
			joined = append(joined, b)
		}
	}
	h.buckets = joined
}

// KeyCounts is what a pass of a FoldSearch finds in one unit, in its form on the wire.
type KeyCounts struct {
	Kinds      CellKinds
	Histograms [][]byte // one for each pending range: the shift, then Least, Most and rows of each bucket
}

const bucketBytes = 3 * 8

// CountKeys returns the encoded KeyCounts of some rows. It sorts their keys.
func CountKeys(keys []uint64, kinds CellKinds, pending []plan.KeyRange) ([]byte, error) {
	slices.Sort(keys)
	counts := KeyCounts{Kinds: kinds}
	for _, r := range pending {
		from, _ := slices.BinarySearch(keys, r.Least)
		to := sort.Search(len(keys), func(i int) bool { return keys[i] > r.Most })
		var h keyHistogram
		for _, key := range keys[from:max(from, to)] {
			h.buckets = append(h.buckets, keyBucket{plan.KeyRange{Least: key, Most: key}, 1})
		}
		h.add(nil, 0)
		encoded := []byte{byte(h.shift)}
		for _, b := range h.buckets {
			for _, word := range [...]uint64{b.Least, b.Most, uint64(b.rows)} {
				encoded = binary.LittleEndian.AppendUint64(encoded, word)
			}
		}
		counts.Histograms = append(counts.Histograms, encoded)
	}
	return json.Marshal(counts)
}

// Add adds what CountKeys has returned for a unit in the current pass.
func (s *FoldSearch) Add(encoded []byte) error {
	var counts KeyCounts
	malformed := func(h []byte) bool { return len(h)%bucketBytes != 1 }
	if json.Unmarshal(encoded, &counts) != nil || len(counts.Histograms) != len(s.found) || slices.ContainsFunc(counts.Histograms, malformed) {
		return param.Errorf(param.Invalid, "malformed counts of the split column")
	}
	for i, h := range counts.Histograms {
		var buckets []keyBucket
		for b := range slices.Chunk(h[1:], bucketBytes) {
			word := binary.LittleEndian.Uint64
			buckets = append(buckets, keyBucket{plan.KeyRange{Least: word(b), Most: word(b[8:])}, int64(word(b[16:]))})
		}
		s.found[i].add(buckets, int(h[0]))
	}
	k, more := &s.kinds, counts.Kinds
	k.Missing += more.Missing
	k.Numbers += more.Numbers
	k.Times += more.Times
	k.Others += more.Others
	k.DayFirst += more.DayFirst
	k.MonthFirst += more.MonthFirst
	return nil
}
