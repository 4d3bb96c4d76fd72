package boost

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"runtime"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/method/gbdt"
	"parley/trainer"
)

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch
// and trainer.TeamContributor.
type workers struct {
	trainer.DenseWorkers
	host    *trainer.Host
	buffers trainer.BufferPool[float32]
	rows    sync.Map // maps each trainer.Assignment to its *workerRows

	starting sync.Mutex // guards loader until it is set
	loader   *loader
	deriver  *deriver

	booster *booster
	columns []rangeColumns // of each range, as the booster's setup divides them
	routes  []routes       // one for each tree of the step that the blocks are working on
}

func newWorkers(h *trainer.Host) *workers {
	model := h.Model().(*gbdt.Model)
	return &workers{DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, host: h, deriver: newDeriver(model.Loss, model.Labels)}
}

// Prepare implements trainer.FullBatch.
func (w *workers) Prepare(a trainer.Assignment) error {
	if err := w.start(a.Context()); err != nil {
		return err
	}
	own, err := w.loader.load(a)
	if err == nil {
		w.rows.Store(a, own)
		context.AfterFunc(a.Context(), func() { w.rows.Delete(a) })
	}
	return err
}

// start creates the loader on its first successful call. In a warm start it fetches the earlier model from the first
// range, to compute the initial margins.
func (w *workers) start(ctx context.Context) error {
	w.starting.Lock()
	defer w.starting.Unlock()
	if w.loader != nil {
		return nil
	}
	s := setupOf(w.Plan.Train)
	if err := w.requireForTrees(s); err != nil {
		return err
	}
	l := &loader{host: w.host, setup: s, null: w.host.Model().(*gbdt.Model), encoder: newEncoder(s, w.Plan.Train.Columns)}
	var h history
	var err error
	if w.Plan.Job.Model.Init != "" {
		if h, _, err = readHistory(w.resumption(ctx), 0); err != nil {
			return err
		}
	}
	if err := l.begin(h.prior); err != nil {
		return fmt.Errorf("model.init: %w", err)
	}
	w.loader = l
	return nil
}

// requireForTrees refuses a job with many classes whose trees exceed the memory, which they might take hours to fill.
func (w *workers) requireForTrees(s *setup) error {
	const splitBytes, usualIterations = 128, 100 // a split is in a tree, in the log and in the model
	memory, iterations := w.host.Config().Memory, s.Trees
	if memory == nil || len(s.Bias) <= param.FewLabels {
		return nil
	}
	if s.Stop.Patience > 0 {
		iterations = min(iterations, usualIterations)
	}
	trees, leaves := int64(iterations*len(s.Bias)*len(s.Folds)), min(int64(s.Leaves), s.Rows/max(1, s.MinRows))
	purpose := fmt.Sprintf("about %d trees of %d classes", trees, len(s.Bias))
	return memory.Require(splitBytes*trees*leaves, purpose, "use model.kind softmax, or lower model.trees or model.leaves")
}

func (w *workers) resumption(ctx context.Context) resultReader {
	return func(id param.RangeID) ([]float32, error) { return w.host.Config().Servers.Resumption(ctx, id) }
}

// Resume implements trainer.TeamContributor. It replays the log unless the booster is in this round or the one before.
func (w *workers) Resume(a trainer.Assignment) (err error) {
	if b := w.booster; b != nil && (b.round == w.Round || b.round+1 == w.Round) {
		return nil
	}
	log := [][]byte{w.Plan.Train.Prepared}
	var tallied report
	if w.Round > 0 {
		var h history
		if h, tallied, err = readTraining(w.resumption(a.Context()), len(w.Plan.Ranges)); err != nil {
			return err
		}
		if param.Round(len(h.log)) <= w.Round {
			return param.Errorf(param.Stale, "the servers have gone back behind round %d", w.Round)
		}
		log = h.log[:w.Round]
	}
	a.Compute(func() { w.booster, err = replay(log, tallied) })
	if err != nil {
		return err
	}
	w.columns = w.loader.encoder.columnsOfRanges(len(w.Plan.Ranges), w.booster.Dealt)
	if w.Round > 0 && !setupOf(w.Plan.Train).continues(w.booster.setup) {
		w.booster = nil
		return param.Errorf(param.Invalid, "the trees so far were trained with other bins or settings: train the job from scratch")
	}
	return nil
}

// Read implements trainer.FullBatch.
func (w *workers) Read(front *trainer.Worker) (done bool, err error) {
	if w.booster.round == w.Round {
		return w.booster.done, nil
	}
	reports := make([]report, len(w.Plan.Ranges))
	for i := range reports {
		data, _, _ := cutSection(front.Attachment(param.RangeID(i)))
		if err = decode(data, reports[i].code); err == nil && i > 0 {
			err = reports[0].merge(&reports[i])
		}
		if err != nil {
			return false, fmt.Errorf("range %d: %w", i, err)
		}
	}
	var entry []byte // that of a tallying round has only the bin edges, which contribution adds
	if w.booster.phase != tallying {
		entry = reports[0].encode()
	}
	for i, t := range reports[0].tallies { // they are slices of the responses, whose memory is reused
		reports[0].tallies[i].data = slices.Clone(t.data)
	}
	err = w.booster.advance(&reports[0], entry)
	return w.booster.done, err
}

// Contribute implements trainer.FullBatch.
func (w *workers) Contribute(a trainer.Assignment) (*trainer.Contribution, error) {
	return w.ContributeTeam([]trainer.Assignment{a})
}

// ContributeTeam implements trainer.TeamContributor.
func (w *workers) ContributeTeam(team []trainer.Assignment) (c *trainer.Contribution, err error) {
	if w.booster.tallied.features() > 0 && w.loader.statistics.Load() == nil {
		team[0].Compute(func() { err = w.loader.learnStatistics(&w.booster.tallied) })
		if err != nil {
			return nil, err
		}
	}
	w.booster.tallied = report{} // the loader has all that training needs of it
	members, err := w.rowsOf(team)
	if err != nil {
		return nil, err
	}
	var all workerRows
	for _, own := range members {
		all.training, all.validation = append(all.training, own.training...), append(all.validation, own.validation...)
		all.counted += own.counted
	}
	defer runtime.KeepAlive(members) // keeps blocks on disk mapped, which are unmapped once they are unreachable
	team[0].Compute(func() {
		var summaries []byte
		if err = w.catchUp(team[0].Context(), &all); err != nil {
			return
		}
		if summaries, err = w.summaries(members); err == nil {
			c = w.contribution(team, &all, summaries)
		}
	})
	return c, err
}

// rowsOf returns the blocks of each worker of a team. It loads the rows again if they are outdated.
func (w *workers) rowsOf(team []trainer.Assignment) ([]*workerRows, error) {
	members := make([]*workerRows, len(team))
	var outdated []trainer.Assignment
	for i, a := range team {
		value, ok := w.rows.Load(a)
		if !ok {
			return nil, context.Cause(a.Context())
		}
		members[i] = value.(*workerRows)
		if members[i].unread {
			if err := w.readGroups(a); err != nil {
				return nil, err
			}
		}
		if slices.ContainsFunc(members[i].training, w.isOutdated) || slices.ContainsFunc(members[i].validation, w.isOutdated) {
			outdated = append(outdated, a)
		}
	}
	if outdated == nil {
		return members, nil
	}
	errs := make([]error, len(outdated))
	parallel.Do(len(outdated), math.MaxInt32, func(i int) { errs[i] = w.Prepare(outdated[i]) })
	if err := cmp.Or(errs...); err != nil {
		return nil, err
	}
	return w.rowsOf(team)
}

// readGroups loads the rows of all unread workers on this trainer, of which a is one.
func (w *workers) readGroups(a trainer.Assignment) (err error) {
	unread := map[param.Worker]*workerRows{}
	for key, value := range w.rows.Range {
		if other, own := key.(trainer.Assignment), value.(*workerRows); own.unread && other.Context().Err() == nil {
			unread[other.Worker()] = own
		}
	}
	a.Compute(func() { err = w.loader.loadGroups(a.Context(), unread, w.booster.phase == tallying) })
	return cmp.Or(err, context.Cause(a.Context()))
}

// isOutdated reports whether a block cannot be brought to the booster's state. After a rollback, its margins may include
// trees that the booster no longer has, or it may have dropped what the tallies need. In a warm start, its margins are
// provisional until the statistics are known.
func (w *workers) isOutdated(k *block) bool {
	if w.booster.phase == tallying {
		return k.pending == nil
	}
	return k.step > len(w.booster.steps) || k.provisional
}

// catchUp updates the blocks' margins and row partitions to the booster's current state. That is normally one round's
// work, but a worker that is new on this trainer must apply all trees so far.
func (w *workers) catchUp(ctx context.Context, rows *workerRows) error {
	b, blocks := w.booster, slices.Concat(rows.training, rows.validation)
	if b.phase == tallying {
		return nil
	}
	step, work := len(b.steps), int(rows.counted)*len(b.growers)
	var pending []*block
	for _, k := range blocks {
		if step = min(step, k.step); k.pending != nil {
			pending = append(pending, k)
		}
	}
	inParallel(len(pending), work*len(b.Features), func(i int, s *scratch) {
		w.loader.encoder.addStatistics(pending[i], w.loader.statistics.Load(), s)
	})
	for ; step < len(b.steps) && ctx.Err() == nil; step++ {
		w.finishStep(blocks, step, work)
	}
	if ctx.Err() != nil || b.phase == idle {
		return context.Cause(ctx)
	}
	w.routes = buffer.Resize(w.routes, len(b.growers))
	for i, g := range b.growers {
		w.routes[i].update(w.loader.encoder.layout, g.tree)
	}
	errs := make([]error, len(rows.training))
	inParallel(len(rows.training), work, func(i int, s *scratch) {
		// Histograms take the blocks in the other direction, so each begins with those that are still in the page cache.
		k := rows.training[len(rows.training)-1-i]
		// A block has no totals before its first tree. Long bins must be emptied regularly, which addSparse does not do.
		for fit := 0; k.totals == nil && !b.Long && fit < len(k.codes); fit++ {
			k.codes[fit].sparse = w.loader.encoder.listUnusual(k, &k.codes[fit])
		}
		if !k.begun {
			errs[i] = k.beginStep(b, w.deriver, s)
		}
		for j := range w.routes {
			k.follow(&k.trees[j], &w.routes[j], s)
		}
	})
	return cmp.Or(errs...)
}

// finishStep adds the trees of a complete step to the margins of the blocks that lack them.
func (w *workers) finishStep(blocks []*block, step, work int) {
	b := w.booster
	w.routes = buffer.Resize(w.routes, len(b.steps[step]))
	leaves := make([][]int, len(w.routes))
	for i, t := range b.steps[step] {
		w.routes[i].update(w.loader.encoder.layout, t)
		leaves[i] = t.leaves()
	}
	inParallel(len(blocks), work, func(i int, s *scratch) {
		k := blocks[i]
		if k.step != step {
			return
		}
		// The later steps of this iteration need the softmax normalizers from before its first trees were added.
		// beginStep computes them, but a block that is catching up has skipped it.
		if !k.begun && step == b.iterations()*b.stepsPerIteration() {
			for fit := range k.logSums {
				for _, shard := range k.shards {
					w.deriver.normalize(k, fit, shard, s)
				}
			}
		}
		k.finishStep(w.routes, leaves, s)
	})
}

// contribution returns what the rows of a team add to the current round. catchUp must have been called for them.
func (w *workers) contribution(team []trainer.Assignment, rows *workerRows, summaries []byte) *trainer.Contribution {
	b, c, message := w.booster, new(trainer.Contribution), contribution{summaries: summaries}
	first := team[0].Worker()
	if first == 0 {
		message.entry = b.entry
		if b.round == 1 && b.Statistics != nil {
			message.entry = (&report{edges: w.loader.statistics.Load().edges}).encode()
		}
	}
	switch b.phase {
	case searching:
		message.integers = buffer.View[int64](b.leafSlopes(w.deriver, rows, first == 0))
	case renewing:
		leaves := b.leaves()
		histograms := make([]residualHistogram, len(leaves))
		inParallel(len(leaves), 4*int(rows.counted), func(i int, _ *scratch) {
			for _, k := range rows.training {
				k.addResiduals(&histograms[i], leaves[i].tree, b.growers[leaves[i].tree], leaves[i].node)
			}
		})
		message.integers = buffer.View[int64](histograms)
	case totaling:
		message.integers = make([]int64, b.totals()*exactWords)
		loss := 0.0
		for _, k := range rows.training {
			add(message.integers, message.integers, buffer.View[int64](k.totals))
			loss += k.loss
		}
		if b.beginsIteration() && len(b.steps) > 0 { // rows and loss are reported once per epoch, in its last round
			c.Rows, c.Loss = rows.counted, loss*b.rawUnit()/w.Plan.Train.Statistics.MeanWeight
		}
	}
	var tallies [][]byte
	if b.phase == tallying {
		tallies = b.tallyBlocks(rows.training, int(rows.counted), len(w.Plan.Ranges))
	}
	c.Parts, c.Pool = w.messages(message, tallies), &w.buffers
	if b.phase == splitting {
		buildHistograms(c.Parts, w.loader.encoder.layout, w.columns, b.requests, rows.training, w.host.SenderAhead(team, c))
	}
	return c
}

// messages returns the round's message for each range, still without histograms. The first range gets the fields of
// message, and the others only their tasks. In a tallying round, each also gets its element of tallies.
func (w *workers) messages(message contribution, tallies [][]byte) [][]float32 {
	b, parts := w.booster, make([][]float32, len(w.Plan.Ranges))
	t := task{phase: b.phase, limits: b.limits, requests: b.requests}
	if b.phase == tallying {
		t.rules = w.loader.rulesForRanges()
	}
	for i := range parts {
		t.columns = w.columns[i]
		t.integers = len(message.integers) + len(b.requests)*t.histogramWords()
		if message.task = encode(t.code); tallies != nil {
			message.summaries = tallies[i]
		}
		parts[i], message = message.appendTo(w.buffers.Get(0)), contribution{}
	}
	return parts
}
