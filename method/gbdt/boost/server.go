package boost

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"sync"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/ps"
	"parley/trainer"
)

// server is the state of a range. It implements ps.PackedState, ps.ResultState and ps.PriorState.
type server struct {
	job   *job.Job
	keys  int
	first bool

	report, previous []byte             // the encoded reports of the last round and of the one before
	histograms       map[nodeID][]int64 // the histogram of each leaf of the growing trees, over the range's columns
	history          history            // only the first range keeps it

	free      [][]int64
	allocated int64
	buffers   trainer.BufferPool[float32]
}

// Accepts implements ps.State.
func (s *server) Accepts(p *ps.Push) bool {
	c, ok := parseContribution(p.Change)
	var t task
	if !ok || len(p.Offsets) > 0 || decode(c.task, t.code) != nil {
		return false
	}
	size := t.histogramWords()
	for _, r := range t.requests {
		if len(r.nodes) > 1 && len(s.histograms[nodeID{r.tree, r.parent}]) != size {
			return false
		}
	}
	return t.phase != splitting || len(c.integers) == size*len(t.requests)
}

// Join implements ps.PackedState.
func (s *server) Join(left, right *ps.Push) (offsets []uint32, change []float32, done func()) {
	l, _ := parseContribution(left.Change)
	r, _ := parseContribution(right.Change)
	if !bytes.Equal(l.task, r.task) || len(l.integers) != len(r.integers) {
		panic("boost: two trainers have grown different trees")
	}
	change, integers := newContribution(l.task, slices.Concat(l.summaries, r.summaries), len(l.integers), s.buffers.Get)
	add(integers, l.integers, r.integers)
	return nil, change, func() { s.buffers.Put(change) }
}

// Apply implements ps.State.
func (s *server) Apply(sum *ps.Push) {
	defer sum.Release()
	c, _ := parseContribution(sum.Change)
	var t task
	_ = decode(c.task, t.code) // Accepts has already checked that the task decodes
	var r report
	switch t.phase {
	case splitting:
		r.candidates = s.search(&t, c.integers)
	case renewing:
		r.values = quantiles(buffer.View[residualHistogram](c.integers), s.job.Model.Quantile)
	case totaling:
		r.values = s.totals(c)
		s.free = slices.AppendSeq(s.free, maps.Values(s.histograms))
		clear(s.histograms)
	}
	if s.first {
		s.history.log = append(s.history.log, bytes.Clone(t.entry))
		s.allocated += int64(len(t.entry))
	}
	s.previous, s.report = s.report, encode(r.code)
}

var searchers = sync.Pool{New: func() any { return new(searcher) }}

// search stores the histograms of the requested nodes, and returns their best splits.
func (s *server) search(t *task, pushed []int64) []candidate {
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
	parallel.Do(len(t.requests), len(pushed), func(i int) {
		r, built := &t.requests[i], pushed[i*size:][:size]
		search := searchers.Get().(*searcher)
		defer searchers.Put(search)
		for j, l := range r.nodes {
			histogram := s.histograms[nodeID{r.tree, l.node}][:size]
			if j == 0 {
				copy(histogram, built)
			} else {
				subtract(histogram, built)
			}
			search.limits, search.scale, search.leaf = t.limits, r.scale, l
			if r.long {
				candidates[firsts[i]+j] = search.searchLong(t.columns, buffer.View[longBin](histogram), r.sample)
			} else {
				candidates[firsts[i]+j] = search.search(t.columns, buffer.View[sums](histogram), r.sample)
			}
		}
	})
	return candidates
}

func (s *server) allocate(size int) (histogram []int64) {
	if last := len(s.free) - 1; last >= 0 {
		histogram, s.free = s.free[last], s.free[:last]
		return histogram
	}
	s.allocated += 8 * int64(size)
	return make([]int64, size)
}

// totals converts the exact sums of a totaling round to floats. With run.stop, its metric replaces the validation loss
// as the first value.
func (s *server) totals(c contribution) (values []float64) {
	totals := buffer.View[exactSum](c.integers)
	for i := range totals {
		values = append(values, totals[i].value())
	}
	if len(c.summaries) > 0 && len(values) > 0 {
		values[0] = s.stopMetric(c.summaries)
	}
	return values
}

// stopMetric returns the metric of run.stop, negated if it is maximized, or NaN if it is undefined. It is rounded
// to float32, since its last bits depend on how the rows are divided among workers.
func (s *server) stopMetric(summaries []byte) float64 {
	var total *metric.Summary
	for d := json.NewDecoder(bytes.NewReader(summaries)); d.More(); {
		part := new(metric.Summary)
		if d.Decode(part) != nil || total != nil && total.Merge(part) != nil {
			panic("boost: a malformed summary of the validation rows")
		}
		if total == nil {
			total = part
		}
	}
	choice.ApplyThreshold(s.job, map[plan.Set]*metric.Summary{plan.StopSet(s.job): total})
	x, ok := total.Metrics()[s.job.Run.Stop.Metric]
	switch {
	case !ok:
		return math.NaN()
	case s.job.Run.Stop.HigherIsBetter():
		x = -x
	}
	fraction, exponent := math.Frexp(x)
	return math.Ldexp(float64(float32(fraction)), exponent)
}

// Pack implements ps.PackedState.
func (s *server) Pack(_ []uint32, previous bool, allocate func(n int) []float32) []float32 {
	report := s.report
	if previous {
		report = s.previous
	}
	return appendSection(allocate(sectionWords(len(report)))[:0], report)
}
