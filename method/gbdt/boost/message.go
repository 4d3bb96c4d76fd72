package boost

import (
	"cmp"
	"encoding/binary"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
)

// phase says what a round computes, and so what contribution.integers holds.
type phase int

const (
	idle      phase = iota // nothing: each iteration has a fixed number of rounds, and its trees needed fewer
	totaling               // the exactSums of block.totals, which go to the first range only
	splitting              // a histogram for each request, divided among the ranges by column
	renewing               // a residualHistogram for each leaf (quantile loss), which go to the first range only
	tallying               // nothing: contribution.summaries has the tallies of the features that the range owns
	searching              // the slopes of each leaf (line search), which go to the first range only
	phaseCount
)

// task tells a range what to do with the sums of a round. All trainers send a range the same task.
type task struct {
	phase    phase
	integers int // how many the range sums in this round
	limits   limits
	columns  rangeColumns
	requests []request
	rules    *statisticsRules // in a tallying round, unless the range is to report its tallies themselves
}

// maxIntegers is more than any round sums, and keeps a malformed task from taking all memory.
const maxIntegers = 1 << 27

// histogramWords returns the size in 64-bit words of one node's histogram over the task's columns.
func (t *task) histogramWords() int {
	return binWords(len(t.requests) > 0 && t.requests[0].long) * t.columns.bins
}

// nodeID is a node of one of the trees that are growing.
type nodeID struct{ tree, node int }

// request asks for the best splits of a node and of its sibling. Only the first node's histogram is pushed; the range
// gets the sibling's by subtracting it from the parent's.
type request struct {
	scale
	sample       featureSample
	tree, parent int
	nodes        []leaf // the node and its sibling, or only a root
}

// leaf is a node's number, with the interval to which its value and those of its descendants are clamped.
type leaf struct {
	node   int
	lo, hi float64
}

// report is the result of a round, either from one range or merged over all ranges.
type report struct {
	candidates []candidate // the best split of each requested node, in the order of the requests
	values     []float64   // the sums of a totaling round, or a result for each leaf in a renewing or searching round
	// A tallying round gives one of these for each feature with statistics: its totals, or what follows from them.
	tallies  []tally
	computed []computedStatistics
	// edges has the bin edges of each statistic. They are the tallying round's entry in the log, so that they are chosen
	// only once, while the tallies stay on the ranges that have summed them.
	edges [][]float32
}

// split divides the bins of a feature into two sides. Bins with an index less than below go left, as do those listed in
// bins. The default bin goes left if defaultLeft is set.
type split struct {
	feature     int32
	below       uint16
	defaultLeft bool
	bins        []uint16
	gain        float64 // 0 if there is no split
}

// candidate is the best split of a leaf, with the sums of the two sides, which scale.ofSide decodes.
type candidate struct {
	split
	sides [2]sums
}

// beats reports whether c is a better split than o. Ties go to the lower feature index, so that the winner does not
// depend on how the features are divided among ranges.
func (c *candidate) beats(o *candidate) bool {
	return c.gain > o.gain || c.gain > 0 && c.gain == o.gain && c.feature < o.feature
}

func (t *task) code(c *stats.Codec) {
	stats.CodeInts(c, &t.phase)
	c.Require(t.phase >= 0 && t.phase < phaseCount)
	stats.CodeInts(c, &t.integers)
	c.Require(t.integers >= 0 && t.integers <= maxIntegers)
	if t.phase == tallying {
		codeRules(c, &t.rules)
	}
	if t.phase != splitting {
		return
	}
	t.limits.code(c)
	t.columns.code(c)
	stats.CodeList(c, &t.requests, func(r *request) {
		codeFloats(c, &r.gradientUnit, &r.hessianUnit)
		const longFlag = 64 // a shift is less than 64, so this bit of the same integer is free for r.long
		format := r.shift
		if r.long {
			format += longFlag
		}
		stats.CodeInts(c, &format, &r.sample.seed, &r.sample.cutoff)
		r.shift, r.long = format%longFlag, format >= longFlag
		stats.CodeInts(c, &r.tree, &r.parent)
		stats.CodeList(c, &r.nodes, func(l *leaf) {
			stats.CodeInts(c, &l.node)
			codeFloats(c, &l.lo, &l.hi)
		})
		c.Require((len(r.nodes) == 1 || len(r.nodes) == 2) && r.long == t.requests[0].long)
	})
	c.Require(c.Failed() || t.integers == len(t.requests)*t.histogramWords())
}

func (r *report) code(c *stats.Codec) {
	stats.CodeList(c, &r.values, func(x *float64) { codeFloats(c, x) })
	stats.CodeList(c, &r.candidates, func(x *candidate) {
		if !c.Flag(x.gain > 0) {
			return
		}
		codeFloats(c, &x.gain)
		stats.CodeInts(c, &x.feature)
		stats.CodeInts(c, &x.below)
		codeFlags(c, &x.defaultLeft)
		stats.CodeList(c, &x.bins, func(bin *uint16) { stats.CodeInts(c, bin) })
		stats.CodeInts(c, &x.sides[0].gradient, &x.sides[1].gradient)
		stats.CodeInts(c, &x.sides[0].packed, &x.sides[1].packed)
	})
	if r.features()+len(r.edges) > 0 || c.Decoding() && !c.Complete() { // other reports end here
		stats.CodeList(c, &r.tallies, func(t *tally) { t.code(c) })
		codeEdges(c, &r.edges)
	}
	if len(r.computed) > 0 || c.Decoding() && !c.Complete() {
		stats.CodeList(c, &r.computed, func(x *computedStatistics) { x.code(c) })
	}
}

// features returns the number of features of which the report has a tally or statistics.
func (r *report) features() int { return len(r.tallies) + len(r.computed) }

// encode returns the encoded report. Tallies and statistics can have many megabytes, so it makes room for them first.
func (r *report) encode() []byte {
	const others = 1 << 10 // usually enough for a tally's header, or for the edges of a statistic
	size := 0
	for _, t := range r.tallies {
		size += len(t.data) + others
	}
	for _, x := range r.computed {
		size += x.bytes() + others*(1+len(x.edges))
	}
	c := stats.NewEncoder(make([]byte, 0, size+others*len(r.edges)))
	r.code(c)
	return c.Encoded()
}

// merge keeps, for each node, the better of r's candidate and that in another range's report. It also
// adds that range's tallies and statistics.
func (r *report) merge(o *report) error {
	if len(r.candidates) != len(o.candidates) {
		return errMalformed
	}
	for i := range o.candidates {
		if o.candidates[i].beats(&r.candidates[i]) {
			r.candidates[i] = o.candidates[i]
		}
	}
	r.tallies = append(r.tallies, o.tallies...)
	slices.SortFunc(r.tallies, func(a, b tally) int { return cmp.Compare(a.index, b.index) })
	r.computed = append(r.computed, o.computed...)
	slices.SortFunc(r.computed, func(a, b computedStatistics) int { return cmp.Compare(a.index, b.index) })
	return nil
}

func codeEdges(c *stats.Codec, all *[][]float32) {
	stats.CodeList(c, all, func(edges *[]float32) {
		stats.CodeList(c, edges, func(x *float32) { *x = float32(c.Float(float64(*x))) })
	})
}

func codeFloats(c *stats.Codec, values ...*float64) {
	for _, x := range values {
		*x = c.Float(*x)
	}
}

func codeFlags(c *stats.Codec, values ...*bool) {
	for _, x := range values {
		*x = c.Flag(*x)
	}
}

var errMalformed = param.Errorf(param.Corrupt, "the state of the boosted trees is malformed")

func encode(code func(*stats.Codec)) []byte {
	const usual = 512 // most messages fit, and need not grow
	c := stats.NewEncoder(make([]byte, 0, usual))
	code(c)
	return c.Encoded()
}

func decode(data []byte, code func(*stats.Codec)) error {
	c := stats.NewDecoder(data)
	code(c)
	if !c.Complete() {
		return errMalformed
	}
	return nil
}

// The transport carries []float32, so messages use that type as a container for raw bytes. A message consists of
// sections. A section is a length in bytes as a uint64, followed by the bytes, zero-padded to a multiple of 8.

// sectionWords returns the number of float32 words in a section that holds the given number of bytes.
func sectionWords(bytes int) int { return 2 + (bytes+7)/8*2 }

// appendZeros appends a section of zero bytes.
func appendZeros(words []float32, bytes int) []float32 {
	at := len(words)
	words = append(words, make([]float32, sectionWords(bytes))...)
	buffer.View[uint64](words[at:])[0] = uint64(bytes)
	return words
}

func appendSection(words []float32, data []byte) []float32 {
	at := len(words)
	words = appendZeros(words, len(data))
	copy(buffer.View[byte](words[at+2:]), data)
	return words
}

// cutSection returns the bytes of the first section, without copying them, and the words that follow it.
func cutSection(words []float32) (data []byte, rest []float32, ok bool) {
	all := buffer.View[uint64](words)
	if len(all) == 0 || all[0] > uint64(8*(len(all)-1)) {
		return nil, nil, false
	}
	return buffer.View[byte](all[1:])[:all[0]], words[sectionWords(int(all[0])):], true
}

// contribution is a push to one range. It has a section for each of the first four fields, and then one for each
// packed histogram, in any order.
type contribution struct {
	task []byte
	// integers are summed over the workers. They are empty if they would all be 0. In a splitting round, they have the
	// histograms of the requests, but trainers send these in packed instead.
	integers []int64
	entry    []byte // the entry to append to the log; only the team of worker 0 sends it, to the first range
	// summaries are concatenated in worker order. At the end of an iteration, each team has its validationSums.
	// In a tallying round, it has its tallies.
	summaries []byte
	packed    []float32
}

func parseContribution(words []float32) (c contribution, ok bool) {
	var integers []byte
	c.task, words, _ = cutSection(words)
	integers, words, _ = cutSection(words)
	c.entry, words, _ = cutSection(words)
	c.summaries, c.packed, ok = cutSection(words)
	c.integers = buffer.View[int64](integers)
	return c, ok
}

// appendTo appends the contribution to words, without its packed histograms.
func (c *contribution) appendTo(words []float32) []float32 {
	words = appendSection(appendSection(words, c.task), buffer.View[byte](c.integers))
	return appendSection(appendSection(words, c.entry), c.summaries)
}

// histograms returns the packed histogram of each of the round's requests, or nil for one without rows. The section of
// a histogram begins with the request's index as a uint32. ok is false if the sections are malformed.
func (c *contribution) histograms(requests int) (packed [][]byte, ok bool) {
	packed = make([][]byte, requests)
	for words := c.packed; len(words) > 0; {
		var data []byte
		if data, words, _ = cutSection(words); len(data) <= 4 {
			return nil, false
		}
		i := binary.LittleEndian.Uint32(data)
		if i >= uint32(requests) || packed[i] != nil {
			return nil, false
		}
		packed[i] = data[4:]
	}
	return packed, true
}
