package alstrain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"parley/internal/job"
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

// loadLocked loads the groups of those workers that are not cached yet, in a single pass over the data. onRead is
// that of groupReader.
func (c *cache) loadLocked(ctx context.Context, config *trainer.Config, workers []param.Worker, onRead func(rows int)) error {
	missing := slices.Compact(slices.Sorted(slices.Values(workers)))
	missing = slices.DeleteFunc(missing, func(w param.Worker) bool { return c.groups[w] != nil })
	if len(missing) == 0 {
		return nil
	}
	r := newGroupReader(config, config.Plan.Job.Run.Workers, missing)
	r.onRead = onRead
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

// fetchStart fetches the epochStart of a range.
func (o settings) fetchStart(ctx context.Context, config *trainer.Config, id param.RangeID) (*epochStart, error) {
	lo, hi := o.itemsIn(config.Plan.Ranges[id])
	start := &epochStart{vectors: make([]float32, (hi-lo)*o.width()), popularity: make([]float32, hi-lo)}
	words, err := config.Servers.Result(ctx, id)
	if err != nil {
		return nil, err
	}
	return start, start.fields().Decode(words)
}

// scanItems calls read for the vectors of one range at a time, and returns those of a set, whitened in dst.
func (o settings) scanItems(dst []float32, p *plan.Plan, reader param.Worker, set *itemSet, read func(param.RangeID) ([]float32, error)) (*whitenedItems, error) {
	shares, width := make([][]float32, len(p.Ranges)), o.width()
	for _, id := range p.RangesFor(reader) {
		vectors, err := read(id)
		if err != nil {
			return nil, fmt.Errorf("read the items of range %d: %w", id, err)
		}
		lo, hi := o.itemsIn(p.Ranges[id])
		offsets, first := set.within(lo, hi)
		linalg.Table{Data: vectors, Width: width}.Gather(dst[first*width:][:len(offsets)*width], offsets)
		shares[id] = o.gramShare(lo, vectors)
	}
	gram, err := o.joinShares(p, shares)
	return whiten(o, gram, set, dst, dst), err
}

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch,
// trainer.TeamContributor and trainer.ChunkPuller.
type workers struct {
	trainer.DenseWorkers
	*cache
	progress
	host    *trainer.Host
	present []*group  // the groups of the workers in this round
	set     *itemSet  // their items
	pulled  []float32 // a row for each item of set, in the format of the round's task
	memory  *arena    // of pulled
	// These are only for the first round of an epoch. items is nil until a team has whitened pulled.
	gram    square
	cross   square // nil unless the job aligns its vectors
	items   *whitenedItems
	buffers trainer.BufferPool[float32]
}

func newWorkers(h *trainer.Host) *workers {
	c := h.Model().(*cache)
	return &workers{DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, cache: c, host: h, progress: progress{userBasis: make(square, c.Rank*c.Rank)}}
}

// Resume implements trainer.TeamContributor. It has nothing to do, since a group is rebuilt in its first round.
func (w *workers) Resume(trainer.Assignment) error { return nil }

// Read implements trainer.FullBatch.
func (w *workers) Read(front *trainer.Worker) (done bool, err error) {
	sent := w.sent()
	fields := sent.fieldsAt(int(w.Round % roundsPerEpoch))
	shares := make([][]float32, len(w.Plan.Ranges))
	for id := range shares {
		if shares[id], err = fields.Cut(front.Attachment(param.RangeID(id))); err != nil {
			return false, param.Errorf(param.Invalid, "range %d: %w", id, err)
		}
	}
	w.progress = progress{sent.done, linalg.Doubles(sent.userBasis)}
	w.items = nil
	if w.Round%roundsPerEpoch == 0 && !w.done {
		w.gram, err = w.joinShares(w.Plan, shares)
		if err == nil && w.Plan.Job.AlignsVectors() {
			w.cross, err = w.joinCross(w.Plan, shares)
		}
	}
	return w.done, err
}

// Select implements trainer.ChunkPuller. A round needs a matrix of the trainer's items, and one of each team's.
func (w *workers) Select(teams [][]trainer.Assignment) (bytes int64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	teams[0][0].Compute(func() { err = w.updateLocked(slices.Concat(teams...)) })
	if err != nil {
		return 0, err
	}
	w.present = w.teamLocked(slices.Concat(teams...))
	w.set = w.itemsOf(w.present)
	rows := w.set.size
	for _, team := range teams {
		rows += w.itemsOf(w.teamLocked(team)).size
	}
	// Users on disk are read once for each chunk of items. So the more items there are, the more of the users must fit
	// into the page cache.
	users := 0
	for _, g := range w.present {
		if g.memory.onDisk {
			users += g.users()
		}
	}
	rows += min(users, 2*w.set.size)
	return 4 * int64(rows*w.width()+len(teams)*len(w.Plan.Ranges)*w.sumWords()), nil
}

// pullFloats bounds the size of a response.
const pullFloats = 1 << 18

// Chunks implements trainer.ChunkPuller.
func (w *workers) Chunks(first trainer.Assignment) (chunks []trainer.Chunk, err error) {
	width := w.width()
	if cap(w.pulled) < w.set.size*width {
		w.memory = &arena{config: w.host.Config()}
		w.pulled = allocate[float32](w.memory, w.set.size*width)
		if w.memory.err != nil {
			return nil, w.memory.err
		}
	}
	w.pulled = w.pulled[:w.set.size*width]
	if w.Round%roundsPerEpoch > 0 {
		first.Compute(func() { err = w.catchUp(first) })
	}
	words := w.task(w.Round).pulled.words()
	for _, id := range w.Plan.RangesFor(first.Worker()) {
		offsets, at := w.set.within(w.itemsIn(w.Plan.Ranges[id]))
		for some := range slices.Chunk(offsets, max(1, pullFloats/words)) {
			chunks = append(chunks, trainer.Chunk{Range: id, Offsets: some, Dst: w.pulled[at*words:][:len(some)*words]})
			at += len(some)
		}
	}
	return chunks, err
}

// catchUp solves the users of the groups that were not on this trainer in the epoch's first round, from the item
// vectors of the epoch's start. It overwrites pulled.
func (w *workers) catchUp(first trainer.Assignment) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	missed := slices.DeleteFunc(slices.Clone(w.present), func(g *group) bool { return g.solved == w.epoch()+1 })
	if len(missed) == 0 {
		return nil
	}
	items, err := w.scanItems(w.pulled, w.Plan, first.Worker(), w.set, func(id param.RangeID) ([]float32, error) {
		start, err := w.fetchStart(first.Context(), w.host.Config(), id)
		if err != nil {
			return nil, err
		}
		if start.epoch != w.epoch() {
			return nil, param.Errorf(param.Stale, "the server has left the epoch of round %d", w.Round)
		}
		return start.vectors, nil
	})
	if err != nil {
		return err
	}
	for _, g := range missed {
		w.solve(items, g)
	}
	return nil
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
		team := w.teamLocked(members)
		switch {
		case slices.Contains(team, nil):
			err = param.Errorf(param.Stale, "a worker of round %d has been evaluated meanwhile", w.Round)
		case w.Round%roundsPerEpoch == 0:
			c = w.gradients(team)
		default:
			c = w.products(team)
		}
	})
	return c, err
}

func (c *cache) teamLocked(members []trainer.Assignment) []*group {
	return buffer.Map(members, func(a trainer.Assignment) *group { return c.groups[a.Worker()] })
}

func (c *cache) itemsOf(groups []*group) *itemSet {
	return newItemSet(len(c.chunking.places), groups...)
}

// updateLocked drops the groups of workers that have left this trainer. It loads those of the members, and of all
// other workers that have arrived, so that one pass over the data serves them all.
func (w *workers) updateLocked(members []trainer.Assignment) error {
	hosted := buffer.Map(members, func(a trainer.Assignment) param.Worker { return a.Worker() })
	for _, s := range w.host.Status() {
		hosted = append(hosted, s.Worker)
	}
	maps.DeleteFunc(w.groups, func(id param.Worker, _ *group) bool { return !slices.Contains(hosted, id) })
	return w.loadLocked(members[0].Context(), w.host.Config(), hosted, members[0].CountLoaded)
}

func (w *workers) epoch() int { return int(w.Round / roundsPerEpoch) }

func (w *workers) solve(items *whitenedItems, g *group) *sums {
	g.solved, g.rotated = w.epoch()+1, false
	return items.trainUsers(g)
}

// gradients solves the team's users, and returns the contribution to an epoch's first round: the events' part of the
// items' gradients, the Gram matrices and the loss.
func (w *workers) gradients(team []*group) *trainer.Contribution {
	if w.items == nil {
		w.items = whiten(w.settings, w.gram, w.set, w.pulled, w.pulled)
	}
	total := sumOver(team, func(g *group) *sums { return w.solve(w.items, g) }, (*sums).add)
	c := w.contribution(team)
	c.Loss = total.loss
	if w.Round == 0 {
		if w.Plan.Job.StartingPoint.Use() != job.OnServers { // omit the penalty of random vectors, whose length is arbitrary
			c.Loss -= float64(w.L2 * total.items.trace())
		}
		own := w.itemsOf(team)
		counts := sumOver(team, func(g *group) []float32 { return g.popularity(own) },
			func(left, right []float32) []float32 {
				linalg.AddTo(left, right)
				return left
			})
		for id, offsets := range c.Offsets {
			c.Parts[id], counts = append(c.Parts[id], counts[:len(offsets)]...), counts[len(offsets):]
		}
	}
	total.cross = make(square, len(w.cross))
	if slices.ContainsFunc(team, func(g *group) bool { return g.worker == 0 }) {
		copy(total.cross, w.cross)
	}
	c.Append(total.fields().Append(nil))
	for _, g := range team {
		c.Rows += g.rows
	}
	return c
}

// products returns the Hessian-vector products for a later round of an epoch.
func (w *workers) products(team []*group) *trainer.Contribution {
	for _, g := range team {
		if !g.rotated {
			transform(g.vectors, g.vectors, w.userBasis)
			g.rotated = true
		}
	}
	return w.contribution(team)
}

// contribution runs sumProducts on the pulled vectors, and returns the team's items as one part for each range.
func (w *workers) contribution(team []*group) *trainer.Contribution {
	c, own := new(trainer.Contribution), w.itemsOf(team)
	t := w.task(w.Round)
	words := t.pushed.words()
	var firsts []int
	for _, r := range w.Plan.Ranges {
		offsets, first := own.within(w.itemsIn(r))
		c.Offsets, firsts = append(c.Offsets, offsets), append(firsts, first)
		part := w.buffers.Get(len(offsets)*(w.width()+1) + w.sumWords() + 2*len(w.cross)) // with room for what gradients appends
		c.Parts = append(c.Parts, part[:len(offsets)*words])
	}
	c.Refs = exchange.NewRefs(len(c.Parts), func() {
		for _, part := range slices.Backward(c.Parts) { // so that each range gets its buffer again
			w.buffers.Put(part)
		}
	})
	w.chunking.sumProducts(func(item uint32) []float32 {
		if !own.has(item) {
			return nil
		}
		at := own.row(item)
		next, _ := slices.BinarySearch(firsts, at+1)
		return row(c.Parts[next-1], at-firsts[next-1], words)
	}, team, w.set, w.pulled, t)
	return c
}
