package alstrain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"parley/internal/exchange"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/trainer"
)

// cache has the groups of a trainer, for its rounds and then for its evaluation. It is the host's trainer.WorkerModel.
type cache struct {
	settings
	exports sync.Map // *export by param.Worker

	mu       sync.Mutex // held while groups are loaded or used
	groups   map[param.Worker]*group
	chunking *chunking
}

// loadLocked reads the groups that are missing, in one pass over the data.
func (c *cache) loadLocked(ctx context.Context, config *trainer.Config, workers []param.Worker) error {
	missing := slices.Compact(slices.Sorted(slices.Values(workers)))
	missing = slices.DeleteFunc(missing, func(w param.Worker) bool { return c.groups[w] != nil })
	if len(missing) == 0 {
		return nil
	}
	r := newGroupReader(config, config.Plan.Job.Run.Workers, missing)
	if err := eachRun(ctx, config.Train, config.Plan.Train, r.add); err != nil {
		return err
	}
	if c.chunking == nil {
		c.chunking = newChunking(r.events, c.width())
	}
	groups := make([]*group, len(missing))
	err := inParallel(ctx, len(missing), func(_ context.Context, i int) (err error) {
		if groups[i], err = r.group(missing[i]); err != nil {
			return err
		}
		return groups[i].prepare(config, c.settings, c.chunking)
	})
	if err != nil {
		return err
	}
	for _, g := range groups {
		c.groups[g.worker] = g
	}
	return nil
}

// itemsIn returns the first item of a range, and the one after its last.
func (o settings) itemsIn(r plan.Range) (lo, hi int) { return int(r.Lo) / o.Rank, int(r.Hi) / o.Rank }

// fetchStart joins the results of all ranges. Its epoch is -1 unless they agree.
func (o settings) fetchStart(ctx context.Context, config *trainer.Config) (*epochStart, error) {
	items, width := int(config.Plan.Train.Columns), o.width()
	all := &epochStart{vectors: make([]float32, items*width), popularity: make([]float32, items)}
	for id, r := range config.Plan.Ranges {
		lo, hi := o.itemsIn(r)
		part := epochStart{vectors: all.vectors[lo*width : hi*width], popularity: all.popularity[lo:hi]}
		words, err := config.Servers.Result(ctx, param.RangeID(id))
		if err == nil {
			err = part.fields().Decode(words)
		}
		if err != nil {
			return nil, fmt.Errorf("read the items of range %d: %w", id, err)
		}
		if id > 0 && part.epoch != all.epoch {
			part.epoch = -1
		}
		all.epoch = part.epoch
	}
	return all, nil
}

// workers is the worker half of the method on one trainer. It implements trainer.FullBatch and trainer.TeamContributor.
type workers struct {
	trainer.DenseWorkers
	*cache
	progress
	host    *trainer.Host
	pulled  []float32
	items   *whitenedItems // of the epoch; nil after its first round, until a new group needs them
	buffers trainer.BufferPool[float32]
}

func newWorkers(h *trainer.Host) *workers {
	c := h.Model().(*cache)
	return &workers{DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, cache: c, host: h, progress: progress{userBasis: make(square, c.Rank*c.Rank)}}
}

// RoundBytes implements trainer.MemoryEstimator: the responses, their copies by range and whole, and a contribution.
func (w *workers) RoundBytes(_, _ int) int64 { return 4 * 4 * w.Plan.Train.Columns * int64(w.width()) }

// Resume implements trainer.TeamContributor. Groups are rebuilt when they contribute.
func (w *workers) Resume(trainer.Assignment) error { return nil }

// Read implements trainer.FullBatch.
func (w *workers) Read(front *trainer.Worker) (done bool, err error) {
	if w.pulled == nil {
		w.pulled = make([]float32, int(w.Plan.Train.Columns)*w.width())
	}
	for id, r := range w.Plan.Ranges {
		lo, hi := w.itemsIn(r)
		if err := front.DecodeAttachment(param.RangeID(id), w.pulled[lo*w.width():hi*w.width()], w.progress.fields()); err != nil {
			return false, err
		}
	}
	w.items = nil
	if w.Round%roundsPerEpoch == 0 && !w.done {
		w.items = whiten(w.settings, w.pulled)
	}
	return w.done, nil
}

// Contribute implements trainer.FullBatch.
func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	return w.ContributeTeam([]trainer.Assignment{a})
}

// ContributeTeam implements trainer.TeamContributor.
func (w *workers) ContributeTeam(members []trainer.Assignment) (c *trainer.Contribution, err error) {
	members[0].Compute(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		var team []*group
		team, err = w.teamLocked(members)
		switch {
		case err != nil:
		case w.Round%roundsPerEpoch == 0:
			c = w.gradients(team)
		default:
			c, err = w.products(members[0].Context(), team)
		}
	})
	return c, err
}

// teamLocked returns the groups of some workers. It brings the cache up to date for all workers of the host at once.
func (w *workers) teamLocked(members []trainer.Assignment) (team []*group, err error) {
	var hosted []param.Worker
	for _, a := range members {
		hosted = append(hosted, a.Worker())
	}
	for _, s := range w.host.Status() {
		hosted = append(hosted, s.Worker)
	}
	maps.DeleteFunc(w.groups, func(id param.Worker, _ *group) bool { return !slices.Contains(hosted, id) })
	err = w.loadLocked(members[0].Context(), w.host.Config(), hosted)
	for _, a := range members {
		team = append(team, w.groups[a.Worker()])
	}
	return team, err
}

func (w *workers) epoch() int { return int(w.Round / roundsPerEpoch) }

func (w *workers) solve(g *group) *sums {
	g.solved, g.rotated = w.epoch()+1, false
	return w.items.solveUsers(g, trainingTolerance)
}

// gradients returns the contribution to the first round of an epoch.
func (w *workers) gradients(team []*group) *trainer.Contribution {
	total := sumOver(team, w.solve, (*sums).add)
	c := w.contribution(team, 1)
	c.Loss = total.loss
	if w.Round == 0 {
		c.Loss -= float64(w.L2 * total.items.trace()) // the length of the random vectors is arbitrary
		counts := sumOver(team, func(g *group) []float32 { return g.popularity(int(w.Plan.Train.Columns)) },
			func(left, right []float32) []float32 {
				linalg.AddTo(left, right)
				return left
			})
		for id, r := range w.Plan.Ranges {
			lo, hi := w.itemsIn(r)
			c.Parts[id] = append(c.Parts[id], counts[lo:hi]...)
		}
	}
	c.Append(total.fields().Append(nil), nil)
	for _, g := range team {
		c.Rows += g.rows
	}
	return c
}

// products returns the contribution to a later round. A group that has missed the first one solves its users now.
func (w *workers) products(ctx context.Context, team []*group) (*trainer.Contribution, error) {
	for _, g := range team {
		missed := g.solved != w.epoch()+1
		if missed && w.items == nil {
			start, err := w.fetchStart(ctx, w.host.Config())
			if err != nil {
				return nil, err
			}
			if start.epoch != w.epoch() {
				return nil, param.Errorf(param.Stale, "the servers have left the epoch of round %d", w.Round)
			}
			w.items = whiten(w.settings, start.vectors)
		}
		if missed {
			w.solve(g)
		}
		if !g.rotated {
			transform(g.vectors, w.userBasis)
			g.rotated = true
		}
	}
	return w.contribution(team, 0), nil
}

// contribution returns the sumProducts of the pulled vectors, divided among the ranges.
func (w *workers) contribution(team []*group, target float32) *trainer.Contribution {
	c, width := new(trainer.Contribution), w.width()
	var firsts []int
	for _, r := range w.Plan.Ranges {
		lo, hi := w.itemsIn(r)
		c.Parts, firsts = append(c.Parts, w.buffers.Get((hi-lo)*width)), append(firsts, lo)
	}
	c.Refs = exchange.NewRefs(len(c.Parts), func() {
		for _, part := range c.Parts {
			w.buffers.Put(part)
		}
	})
	w.chunking.sumProducts(func(item int) []float32 {
		next, _ := slices.BinarySearch(firsts, item+1)
		return row(c.Parts[next-1], item-firsts[next-1], width)
	}, team, w.pulled, target)
	return c
}
