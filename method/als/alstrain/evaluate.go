package alstrain

import (
	"context"
	"fmt"
	"runtime"
	"slices"

	"parley/internal/batch"
	"parley/internal/linalg/parallel"
	"parley/internal/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method/als"
	"parley/trainer"
)

// evaluation has the final items, and what else the evaluation of each worker needs.
type evaluation struct {
	*whitenedItems
	config    *trainer.Config
	index     *als.Index                // nil without data.holdout and data.test, of which a job has at most one
	testPairs map[param.Worker][]uint64 // the user's position in the group, and the item
}

// Evaluate implements trainer.Model. Hosts call EvaluateWorkers in its place.
func (*cache) Evaluate(*batch.CSR, func(int) bool, []float32, *metric.Summary) {
	panic("alstrain: rows cannot be evaluated without the other events of their users")
}

// EvaluateWorkers implements trainer.WorkerModel. It uses up the groups.
func (c *cache) EvaluateWorkers(ctx context.Context, h *trainer.Host, workers []param.Worker, report func(param.Worker, map[plan.Set]*metric.Summary)) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.loadLocked(ctx, h.Config(), workers); err != nil {
		return err
	}
	e, err := c.newEvaluation(ctx, h.Config(), workers)
	if err != nil {
		return err
	}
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

func (o settings) newEvaluation(ctx context.Context, config *trainer.Config, workers []param.Worker) (*evaluation, error) {
	p := config.Plan
	factors, err := config.Servers.Weights(ctx, make([]float32, 0, p.Keys))
	if err != nil {
		return nil, fmt.Errorf("read the items: %w", err)
	}
	e := &evaluation{whitenedItems: whiten(o, restride(factors, o.Rank, o.width())), config: config}
	if p.HeldOut == 0 && config.Held == nil {
		return e, nil
	}
	start, err := o.fetchStart(ctx, config)
	if err != nil {
		return nil, err
	}
	e.index = als.NewIndex(factors, o.Rank, start.popularity, nil)
	if config.Held != nil {
		err = e.readTest(ctx, workers)
	}
	return e, err
}

// readTest collects the pairs of data.test. Unknown users belong to workers too, behind the users of their groups.
func (e *evaluation) readTest(ctx context.Context, wanted []param.Worker) error {
	e.testPairs = map[param.Worker][]uint64{}
	workers := uint32(e.config.Plan.Job.Run.Workers)
	return eachRun(ctx, e.config.Test, e.config.Held, func(rows *batch.CSR) {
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

// evaluate solves a group's users, and ranks their held-out items. The saved model has solved them from these too.
func (e *evaluation) evaluate(ctx context.Context, h *trainer.Host, g *group) (map[plan.Set]*metric.Summary, *export, error) {
	train := h.NewSummary(plan.SetTrain)
	train.Rows, train.Weight, train.Loss = g.rows, float64(g.rows), e.finishUsers(g, finalTolerance)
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
	return summaries, newExport(g), context.Cause(ctx)
}

// finishUsers solves a group's users in the basis of the model, and returns their loss.
func (y *whitenedItems) finishUsers(g *group, tolerance float64) float64 {
	loss := y.solveUsers(g, tolerance).loss
	transform(g.vectors, y.basis.transposed())
	return loss
}

// trainOnHeld adds a group's held-out events to the others.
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
	g.train, g.extra = all, all.weights // nothing needs the weights any more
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

// rank evaluates cases on all cores. The result is incomplete if ctx has ended.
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
