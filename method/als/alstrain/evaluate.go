package alstrain

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/als"
	"parley/trainer"
)

// evaluation has the final item vectors, and the other state that the evaluations of all workers share.
type evaluation struct {
	*whitenedItems
	config    *trainer.Config
	memory    *arena                    // of the vectors and the index
	index     *als.Index                // nil unless the job has data.holdout or data.test (it never has both)
	testPairs map[param.Worker][]uint64 // each pair is the user's position in its group << 32 | the item
}

// Evaluate implements trainer.Model. Hosts call EvaluateWorkers in its place.
func (*cache) Evaluate(*batch.CSR, func(int) bool, []float32, *metric.Summary) {
	panic("alstrain: rows cannot be evaluated without the other events of their users")
}

// EvaluateWorkers implements trainer.WorkerModel. It removes the workers' groups from the cache, and keeps their users
// for ReadPart.
func (c *cache) EvaluateWorkers(ctx context.Context, h *trainer.Host, workers []param.Worker, report func(param.Worker, map[plan.Set]*metric.Summary)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.loadLocked(ctx, h.Config(), workers, nil); err != nil {
		return err
	}
	e, err := c.newEvaluationLocked(ctx, h.Config(), workers)
	if err != nil {
		return err
	}
	defer runtime.KeepAlive(e.memory)
	for _, w := range workers {
		g := c.groups[w]
		delete(c.groups, w)
		summaries, x, err := e.evaluate(ctx, h, g)
		runtime.KeepAlive(g)
		if err != nil {
			return err
		}
		c.exports.Store(w, x)
		report(w, summaries)
	}
	return nil
}

// newEvaluationLocked reads the final items, one range at a time. It keeps the vectors of the workers' items, and an
// index of all items if there are events to rank. The index is on disk if memory is short.
func (c *cache) newEvaluationLocked(ctx context.Context, config *trainer.Config, workers []param.Worker) (e *evaluation, err error) {
	p, set := config.Plan, c.itemsOf(buffer.Map(workers, func(w param.Worker) *group { return c.groups[w] }))
	e = &evaluation{config: config, memory: &arena{config: config}}
	vectors := allocate[float32](e.memory, set.size*c.width())
	if e.memory.err != nil {
		return nil, e.memory.err
	}
	ranks := p.HeldOut > 0 || config.Held != nil
	index := als.IndexBuilder{Rank: c.Rank, Keep: func(panels []byte) []byte {
		kept := allocate[float32](e.memory, len(panels)/4)
		return append(buffer.View[byte](kept)[:0], panels...)
	}}
	var factors []float32
	e.whitenedItems, err = c.scanItems(vectors, p, workers[0], set, func(id param.RangeID) ([]float32, error) {
		factors = slices.Grow(factors[:0], p.Ranges[id].Len())[:p.Ranges[id].Len()]
		if err := config.ReadRange(ctx, factors, id); err != nil {
			return nil, err
		}
		if ranks {
			start, err := c.fetchStart(ctx, config, id)
			if err != nil {
				return nil, err
			}
			first, _ := c.itemsIn(p.Ranges[id])
			index.Add(uint32(first), start.popularity, nil, func(i uint32) []float32 { return row(factors, int(i), c.Rank) })
		}
		return restride(factors, c.Rank, c.width()), e.memory.err
	})
	if err != nil || !ranks {
		return e, err
	}
	e.index = index.Finish()
	if config.Held != nil {
		err = e.readTest(ctx, workers)
	}
	return e, err
}

// readTest collects the pairs of data.test for the wanted workers. Users that training has not seen are assigned to
// workers by the same rule, and get positions beyond the end of the group.
func (e *evaluation) readTest(ctx context.Context, wanted []param.Worker) error {
	e.testPairs = map[param.Worker][]uint64{}
	workers := uint32(e.config.Plan.Job.Run.Workers)
	var adding sync.Mutex
	return e.config.Test.(eventLoader).EachRun(ctx, batch.AllKeys, func(rows batch.Selection) {
		adding.Lock()
		defer adding.Unlock()
		for i := range rows.Rows() {
			if !rows.IsEvent(i) {
				continue
			}
			user, item := rows.EventCodes(i)
			if w := param.Worker(user % workers); slices.Contains(wanted, w) {
				e.testPairs[w] = append(e.testPairs[w], uint64(user/workers)<<32|uint64(item))
			}
		}
	})
}

// evaluate solves a group's users, and measures how well the model ranks their held-out or test items. For the saved
// model, it then solves them again with the held-out events included.
func (e *evaluation) evaluate(ctx context.Context, h *trainer.Host, g *group) (map[plan.Set]*metric.Summary, *export, error) {
	train := h.NewSummary(plan.SetTrain)
	train.Rows, train.Weight, train.Loss = g.rows, float64(g.rows), e.finishUsers(g, finalTolerance)
	if len(g.extra) > 0 {
		train.Largest = 1 + float64(slices.Max(g.extra))
	}
	summaries := map[plan.Set]*metric.Summary{plan.SetTrain: train}
	if e.index != nil {
		set, cases := plan.SetHoldout, e.heldCases
		if e.config.Held != nil {
			set, cases = plan.SetTest, e.testCases
		}
		summaries[set] = h.NewSummary(set)
		summaries[set].Ranking = rank(ctx, e.index, cases(g))
	}
	if len(g.held.items) > 0 {
		if err := e.trainOnHeld(g); err != nil {
			return nil, nil, err
		}
		e.finishUsers(g, finalTolerance)
	}
	x, err := newExport(g, e.Confidence)
	return summaries, x, cmp.Or(err, context.Cause(ctx))
}

// trainOnHeld merges a group's held-out events into its training events.
func (e *evaluation) trainOnHeld(g *group) error {
	all, err := newHistory(e.config, len(g.train.items)+len(g.held.items))
	if err != nil {
		return err
	}
	var keys []uint64
	for u := range g.users() {
		keys = keys[:0]
		for _, h := range []*history{&g.train, &g.held} {
			for j, item := range h.itemsOf(u) {
				keys = append(keys, eventKey(item, h.weightsOf(u)[j]))
			}
		}
		all.appendUser(keys)
	}
	g.train = all
	g.extra = allocate[float32](all.memory, len(all.weights))
	if all.memory.err != nil {
		return all.memory.err
	}
	return e.setExtra(g.extra, all.weights)
}

func (o settings) queryOf(g *group, user int) als.Query {
	if user >= g.users() {
		return als.Query{}
	}
	return als.Query{Vector: row(g.vectors, user, o.width())[:o.Rank], Seen: g.train.itemsOf(user)}
}

func (o settings) heldCases(g *group) (cases []als.Case) {
	for u := range g.users() {
		if held := g.held.itemsOf(u); len(held) > 0 {
			cases = append(cases, als.Case{Query: o.queryOf(g, u), Relevant: held})
		}
	}
	return cases
}

func (e *evaluation) testCases(g *group) (cases []als.Case) {
	pairs := e.testPairs[g.worker]
	slices.Sort(pairs)
	for j, pair := range slices.Compact(pairs) {
		if j == 0 || pair>>32 != pairs[j-1]>>32 {
			cases = append(cases, als.Case{Query: e.queryOf(g, int(pair>>32))})
		}
		last := &cases[len(cases)-1]
		last.Relevant = append(last.Relevant, uint32(pair))
	}
	return cases
}

// rank computes the ranking metrics of the cases in parallel. The result is incomplete if ctx is canceled.
func rank(ctx context.Context, index *als.Index, cases []als.Case) *metric.Ranking {
	const size = 512
	total, parts := new(metric.Ranking), make([]metric.Ranking, (len(cases)+size-1)/size)
	parallel.Spans(len(cases), size, 1000*len(cases), func(lo, hi int) {
		if ctx.Err() == nil {
			index.Evaluate(&parts[lo/size], cases[lo:hi])
		}
	})
	for i := range parts {
		total.Merge(&parts[i])
	}
	return total
}
