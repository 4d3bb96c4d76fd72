package boost

import (
	"parley/internal/param"
	"parley/internal/stats"
)

// phase says what the integers of a contribution are.
type phase int

const (
	idle      phase = iota // none: the trees are complete before their last round
	totaling               // exactSums, for the first range: see block.totals
	splitting              // a histogram for each request
	renewing               // a residualHistogram for each leaf, for the first range
	phaseCount
)

// task tells a range what to do with the sums of a round. All trainers send the same one.
type task struct {
	phase    phase
	entry    []byte // for the log of the first range
	limits   limits
	columns  []column // of the range
	requests []request
}

// histogramWords returns the size of a node's histogram over the columns of a task.
func (t *task) histogramWords() int {
	return binWords(len(t.requests) > 0 && t.requests[0].long) * offsetsOf(t.columns)[len(t.columns)]
}

// nodeID is a node of one of the trees that are growing.
type nodeID struct{ tree, node int }

// request asks for the best splits of a node, whose histogram is in the contribution, and of its sibling.
type request struct {
	scale
	sample       featureSample
	tree, parent int
	nodes        []leaf // a root has no sibling
}

// leaf is a node with the bounds of the values below it.
type leaf struct {
	node   int
	lo, hi float64
}

// report is the result of a round on one range, or on all.
type report struct {
	candidates []candidate // for the nodes of the requests, in order
	values     []float64   // the result of another phase
}

// split divides the bins of a feature. Those that go left are the ones below a bin, or a list, and perhaps the default.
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

// beats orders the candidates of different features, whichever ranges have them.
func (c *candidate) beats(o *candidate) bool {
	return c.gain > o.gain || c.gain > 0 && c.gain == o.gain && c.feature < o.feature
}

func (t *task) code(c *stats.Codec) {
	stats.CodeInts(c, &t.phase)
	c.Require(t.phase >= 0 && t.phase < phaseCount)
	t.entry = c.Bytes(t.entry)
	if t.phase != splitting {
		return
	}
	t.limits.code(c)
	stats.CodeList(c, &t.columns, func(x *column) { x.code(c) })
	stats.CodeList(c, &t.requests, func(r *request) {
		codeFloats(c, &r.gradientUnit, &r.hessianUnit)
		const longFlag = 64 // above any shift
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
		c.Require(len(r.nodes) == 1 || len(r.nodes) == 2)
	})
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
}

// merge adds the report of another range to that of the first.
func (r *report) merge(o *report) error {
	if len(r.candidates) != len(o.candidates) {
		return errMalformed
	}
	for i := range o.candidates {
		if o.candidates[i].beats(&r.candidates[i]) {
			r.candidates[i] = o.candidates[i]
		}
	}
	return nil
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
	c := stats.NewEncoder(nil)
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

// Messages are lists of float32 words, which are only copied. They consist of sections: a length in bytes as a uint64,
// and these bytes with zeros up to a multiple of 8.

// sectionWords returns the size of a section.
func sectionWords(bytes int) int { return 2 + (bytes+7)/8*2 }

func appendSection(words []float32, data []byte) []float32 {
	at := len(words)
	words = append(words, make([]float32, sectionWords(len(data)))...)
	view[uint64](words[at:])[0] = uint64(len(data))
	copy(view[byte](words[at+2:]), data)
	return words
}

// cutSection returns the first section, without copying it.
func cutSection(words []float32) (data []byte, rest []float32, ok bool) {
	all := view[uint64](words)
	if len(all) == 0 || all[0] > uint64(8*(len(all)-1)) {
		return nil, nil, false
	}
	return view[byte](all[1:])[:all[0]], words[sectionWords(int(all[0])):], true
}

// contribution is a push to one range: two sections, and then the integers that are summed over the workers.
type contribution struct {
	task      []byte
	summaries []byte // of the rows of run.stop: a metric.Summary in JSON for each worker, in order
	integers  []int64
}

func parseContribution(words []float32) (c contribution, ok bool) {
	c.task, words, _ = cutSection(words)
	c.summaries, words, ok = cutSection(words)
	c.integers = view[int64](words)
	return c, ok
}

// newContribution returns the words of a contribution, and among them its integers, which are not initialized.
func newContribution(task, summaries []byte, integers int, allocate func(n int) []float32) ([]float32, []int64) {
	head := sectionWords(len(task)) + sectionWords(len(summaries))
	words := allocate(head + 2*integers)
	appendSection(appendSection(words[:0], task), summaries)
	return words, view[int64](words[head:])
}
