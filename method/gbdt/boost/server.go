package boost

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/ps"
)

// server is the state of a range. It implements ps.PackedState, ps.ResultState, ps.ResumptionState and
// ps.PriorState.
type server struct {
	job   *job.Job
	keys  int
	first bool

	report, previous   []byte             // the encoded reports of the last round and of the one before
	histograms         map[nodeID][]int64 // the histogram of each leaf of the growing trees, over the range's columns
	history            history            // only the first range keeps it
	tallied            []byte             // an encoded report with the tallies of the range's features
	rules              *statisticsRules   // for their statistics, or nil unless the range computes these
	result, resumption []float32          // what Result and Resumption have returned since the last round, or nil
	validation         string             // see Validation

	free      [][]int64
	allocated int64

	// The task of the current round is that of its first contribution. taskBytes is empty until then.
	task      task
	taskBytes []byte
	sum       []float32 // the contribution in which Join sums all others; empty before the round's first Join
}

// Accepts implements ps.State.
func (s *server) Accepts(p *ps.Push) bool {
	c, ok := parseContribution(p.Change)
	if !ok || len(p.Offsets) > 0 || p.Worker > 0 && len(c.entry) > 0 {
		return false
	}
	if len(s.taskBytes) > 0 {
		return bytes.Equal(c.task, s.taskBytes) && s.task.matches(&c)
	}
	t := task{columns: s.task.columns}
	if decode(c.task, t.code) != nil || !s.hasParents(&t) || !t.matches(&c) {
		return false
	}
	s.task, s.taskBytes = t, append(s.taskBytes, c.task...)
	return true
}

// hasParents reports whether the range has the histogram of each node that a task splits, and none of the new nodes.
func (s *server) hasParents(t *task) bool {
	size, seen := t.histogramWords(), map[nodeID]bool{}
	isNew := func(id nodeID) bool {
		defer func() { seen[id] = true }()
		return !seen[id]
	}
	for _, r := range t.requests {
		if parent := (nodeID{r.tree, r.parent}); len(r.nodes) > 1 && (len(s.histograms[parent]) != size || !isNew(parent)) {
			return false
		}
		if slices.ContainsFunc(r.nodes, func(l leaf) bool { return !isNew(nodeID{r.tree, l.node}) }) {
			return false
		}
	}
	return true
}

// matches reports whether a contribution has the integers and histograms that the task asks for.
func (t *task) matches(c *contribution) bool {
	packed, ok := c.histograms(len(t.requests))
	bins := t.columns.bins
	return ok && (len(c.integers) == 0 || len(c.integers) == t.integers) &&
		!slices.ContainsFunc(packed, func(data []byte) bool { return data != nil && !isPacked(data, bins) })
}

// Join implements ps.PackedState. Integer sums are the same in any order, so it adds both contributions to s.sum, which
// is the result of the round's first Join. Each packed histogram is thus read once, and the range needs memory for only
// one sum. The result has no integers unless it is s.sum, so the contributions that the range holds have the right
// total whenever it moves to another server.
func (s *server) Join(left, right *ps.Push) (offsets []uint32, change []float32, done func()) {
	l, _ := parseContribution(left.Change)
	r, _ := parseContribution(right.Change)
	joined := contribution{task: s.taskBytes, entry: slices.Concat(l.entry, r.entry), summaries: slices.Concat(l.summaries, r.summaries)}
	isSum := len(s.sum) == 0
	if isSum {
		s.sum = appendZeros(appendSection(s.sum, s.taskBytes), 8*s.task.integers)
	}
	head := sectionWords(len(s.taskBytes)) + sectionWords(8*s.task.integers)
	integers := buffer.View[int64](s.sum[head-2*s.task.integers : head])
	for _, p := range []*ps.Push{left, right} {
		if &p.Change[0] == &s.sum[0] {
			isSum = true
		} else {
			s.addTo(integers, p)
		}
	}
	if !isSum {
		return nil, joined.appendTo(nil), nil
	}
	s.sum = appendSection(appendSection(s.sum[:head], joined.entry), joined.summaries)
	return nil, s.sum, nil
}

// addTo adds a contribution to the integers of a sum.
func (s *server) addTo(integers []int64, p *ps.Push) {
	c, _ := parseContribution(p.Change)
	add(integers[:len(c.integers)], integers, c.integers)
	packed, _ := c.histograms(len(s.task.requests))
	size := s.task.histogramWords()
	parallel.Do(len(packed), len(c.packed), func(i int) { s.task.requests[i].addPacked(integers[i*size:][:size], packed[i]) })
}

// Apply implements ps.State.
func (s *server) Apply(sum *ps.Push) {
	defer sum.Release()
	c, _ := parseContribution(sum.Change)
	t := &s.task
	s.taskBytes, s.sum = s.taskBytes[:0], s.sum[:0]
	var r report
	switch t.phase {
	case splitting:
		r.candidates = s.search(t, &c)
	case tallying:
		r = s.tally(c.summaries, t.rules)
	case searching:
		r.values = buffer.Map(buffer.View[slopes](c.integers), func(leaf slopes) float64 { return leaf.minimum() })
	case renewing:
		leaves := buffer.View[residualHistogram](c.integers)
		r.values = buffer.Map(leaves, func(leaf residualHistogram) float64 { return leaf.quantile(s.job.Model.Quantile) })
	case totaling:
		r.values = s.totals(c)
		s.free = slices.AppendSeq(s.free, maps.Values(s.histograms))
		clear(s.histograms)
	}
	if s.first {
		s.history.log = append(s.history.log, bytes.Clone(c.entry))
		s.allocated += int64(len(c.entry))
	}
	s.previous = s.report
	s.report = r.encode()
	s.forgetResults()
}

// tally sums and keeps the tallies of the range's features, and returns the report on them. rules may be nil.
func (s *server) tally(encoded []byte, rules *statisticsRules) report {
	r := report{tallies: mergeTallies(encoded)}
	if len(r.tallies) == 0 {
		return r
	}
	s.tallied = r.encode()
	s.allocated += int64(len(s.tallied))
	s.rules = rules
	if rules == nil {
		return r
	}
	return rules.compute(r.tallies, forTraining)
}

var searchers = sync.Pool{New: func() any { return new(searcher) }}

// search stores the histograms of the requested nodes, and returns their best splits.
func (s *server) search(t *task, pushed *contribution) []candidate {
	size, firsts := t.histogramWords(), []int{0}
	for i, r := range t.requests {
		firsts = append(firsts, firsts[i]+len(r.nodes))
		s.histograms[nodeID{r.tree, r.nodes[0].node}] = s.allocate(size)
		if parent := (nodeID{r.tree, r.parent}); len(r.nodes) > 1 {
			s.histograms[nodeID{r.tree, r.nodes[1].node}] = s.histograms[parent]
			delete(s.histograms, parent)
		}
	}
	candidates := make([]candidate, firsts[len(t.requests)])
	if size == 0 {
		return candidates
	}
	packed, _ := pushed.histograms(len(t.requests))
	parallel.Do(len(t.requests), 4*t.integers, func(i int) {
		r := &t.requests[i]
		built := s.histograms[nodeID{r.tree, r.nodes[0].node}]
		if len(pushed.integers) > 0 {
			copy(built, pushed.integers[i*size:])
		} else {
			clear(built)
		}
		r.addPacked(built, packed[i])
		search := searchers.Get().(*searcher)
		defer searchers.Put(search)
		search.random = s.job.Model.RandomSplits
		for j, l := range r.nodes {
			histogram := s.histograms[nodeID{r.tree, l.node}]
			if j > 0 {
				subtract(histogram, built)
			}
			search.limits, search.scale, search.leaf = t.limits, r.scale, l
			if r.long {
				candidates[firsts[i]+j] = search.searchLong(t.columns.list, buffer.View[longBin](histogram), r.sample)
			} else {
				candidates[firsts[i]+j] = search.search(t.columns.list, buffer.View[sums](histogram), r.sample)
			}
		}
	})
	return candidates
}

func (s *server) allocate(size int) (histogram []int64) {
	if last := len(s.free) - 1; last >= 0 && len(s.free[last]) == size {
		histogram, s.free = s.free[last], s.free[:last]
		return histogram
	}
	s.allocated += 8 * int64(size)
	return make([]int64, size)
}

// totals converts the exact sums of a totaling round to floats. With run.stop, its metric replaces the validation loss
// as the first value.
func (s *server) totals(c contribution) (values []float64) {
	values = buffer.Map(buffer.View[exactSum](c.integers), func(total exactSum) float64 { return total.value() })
	s.validation = ""
	if len(c.summaries) > 0 && len(values) > 0 && !s.validate(c.summaries, values) {
		return nil // trainers reject a report without values, which fails the job
	}
	return values
}

// Pack implements ps.PackedState.
func (s *server) Pack(_ []uint32, previous bool, allocate func(n int) []float32) []float32 {
	report := s.report
	if previous {
		report = s.previous
	}
	return appendSection(allocate(sectionWords(len(report)))[:0], report)
}
