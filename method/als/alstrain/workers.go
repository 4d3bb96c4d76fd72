package alstrain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/net/exchange"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/trainer"
)

// cache holds the groups of a trainer's workers during training and evaluation. It implements trainer.WorkerModel.
type cache struct {
	settings
	exports sync.Map // maps each evaluated param.Worker to its *export

	mu       sync.Mutex // held while groups are loaded or used
	groups   map[param.Worker]*group
	chunking *chunking
}

// loadLocked loads the groups of those workers that are not cached yet, in a single pass over the data.
func (c *cache) loadLocked(ctx context.Context, config *trainer.Config, workers []param.Worker) error {
	missing := slices.Compact(slices.Sorted(slices.Values(workers)))
	missing = slices.DeleteFunc(missing, func(w param.Worker) bool { return c.groups[w] != nil })
	if len(missing) == 0 {
		return nil
	}
	r := newGroupReader(config, config.Plan.Job.Run.Workers, missing)
	if err := r.read(ctx); err != nil {
		return err
	}
	if c.chunking == nil {
		c.chunking = newChunking(r.events, c.width())
	}
	groups := make([]*group, len(missing))
	err := parallel.Try(ctx, len(missing), func(_ context.Context, i int) (err error) {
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

// fetchStart fetches the epochStart of every range, and concatenates them. The result's epoch is -1 if the ranges are
// in different epochs.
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

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch
// and trainer.TeamContributor.
type workers struct {
	trainer.DenseWorkers
	*cache
	progress
	host   *trainer.Host
	pulled []float32
	// items are this epoch's whitened items. They are nil after its first round, unless a worker that has moved here
	// needs them.
	items   *whitenedItems
	buffers trainer.BufferPool[float32]
}

func newWorkers(h *trainer.Host) *workers {
	c := h.Model().(*cache)
	return &workers{DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, cache: c, host: h, progress: progress{userBasis: make(square, c.Rank*c.Rank)}}
}

// RoundBytes implements trainer.MemoryEstimator. A round needs four float32 matrices of all items: the responses to the
// pull, their copies for each range, the joined copy, and the contribution.
func (w *workers) RoundBytes(_, _ int) int64 { return 4 * 4 * w.Plan.Train.Columns * int64(w.width()) }

// Resume implements trainer.TeamContributor. It has nothing to do, since a group is rebuilt when it first contributes.
func (w *workers) Resume(trainer.Assignment) error { return nil }

// Read implements trainer.FullBatch.
func (w *workers) Read(front *trainer.Worker) (done bool, err error) {
	if w.pulled == nil {
		w.pulled = make([]float32, int(w.Plan.Train.Columns)*w.width())
	}
	errs := make([]error, len(w.Plan.Ranges))
	parallel.Do(len(errs), len(w.pulled), func(id int) {
		state := &w.progress
		if id > 0 { // all ranges send the same
			state = &progress{userBasis: make(square, len(w.userBasis))}
		}
		lo, hi := w.itemsIn(w.Plan.Ranges[id])
		errs[id] = front.DecodeAttachment(param.RangeID(id), w.pulled[lo*w.width():hi*w.width()], state.fields())
	})
	if err := cmp.Or(errs...); err != nil {
		return false, err
	}
	w.items = nil
	if w.Round%roundsPerEpoch == 0 && !w.done {
		w.items = whiten(w.settings, w.pulled, w.pulled)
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

// teamLocked returns the groups of a team's members. It also drops the groups of workers that have left this trainer,
// and loads those of all that have arrived, so that one pass over the data serves them all.
func (w *workers) teamLocked(members []trainer.Assignment) (team []*group, err error) {
	hosted := buffer.Map(members, func(a trainer.Assignment) param.Worker { return a.Worker() })
	for _, s := range w.host.Status() {
		hosted = append(hosted, s.Worker)
	}
	maps.DeleteFunc(w.groups, func(id param.Worker, _ *group) bool { return !slices.Contains(hosted, id) })
	err = w.loadLocked(members[0].Context(), w.host.Config(), hosted)
	team = buffer.Map(members, func(a trainer.Assignment) *group { return w.groups[a.Worker()] })
	return team, err
}

func (w *workers) epoch() int { return int(w.Round / roundsPerEpoch) }

func (w *workers) solve(g *group) *sums {
	g.solved, g.rotated = w.epoch()+1, false
	return w.items.solveUsers(g, trainingTolerance)
}

// gradients solves the team's users, and returns the contribution to an epoch's first round: the events' part of the
// items' gradients, the Gram matrices and the loss.
func (w *workers) gradients(team []*group) *trainer.Contribution {
	total := sumOver(team, w.solve, (*sums).add)
	c := w.contribution(team, 1)
	c.Loss = total.loss
	if w.Round == 0 {
		// Omit the penalty of the initial vectors, whose length is arbitrary.
		c.Loss -= float64(w.L2 * total.items.trace())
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
	c.Append(total.fields().Append(nil))
	for _, g := range team {
		c.Rows += g.rows
	}
	return c
}

// products returns the Hessian-vector products for a later round of an epoch. A group that was not on this trainer in
// the epoch's first round solves its users now, from the item vectors of the epoch's start.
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
			w.items = whiten(w.settings, start.vectors, start.vectors)
		}
		if missed {
			w.solve(g)
		}
		if !g.rotated {
			transform(g.vectors, g.vectors, w.userBasis)
			g.rotated = true
		}
	}
	return w.contribution(team, 0), nil
}

// contribution runs sumProducts on the pulled vectors, and returns the result as one part for each range.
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
