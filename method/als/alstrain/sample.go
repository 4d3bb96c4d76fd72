package alstrain

import (
	"context"
	"runtime"
	"slices"
	"sort"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/process/panics"
	"parley/method/als"
	"parley/trainer"
)

// These limit the sample on which hyperparameters are compared. Larger samples choose better, but take longer.
const (
	sampleEvents     = 1 << 21 // the target number of events; a sample can have up to twice as many
	thinPairs        = 1 << 18 // the target number of pairs in a thinned sample, with the same margin
	sampleLeastUsers = 2000
	sampleItems      = 1 << 14 // only this many of the most popular items, which get nearly all recommendations
	// A thinned sample keeps only the items that have about thinLeastEvents events in it, or more. The others are hardly
	// ever recommended, but at a high rank an item takes as long as dozens of events.
	thinLeastEvents = 10
	// Validation folds are added until they have enoughCases users or enoughPairs training pairs in total.
	enoughCases, enoughPairs = 8000, 200_000
)

// sample has the events on which settings are compared.
type sample struct {
	config *trainer.Config
	every  int      // the sample has one user in this many
	events []int64  // the number of events of each sampled item; items are renumbered by popularity
	folds  []*group // each fold has the same users, but holds out different pairs
}

// readSample reads a sample of the users, and makes its validation folds. If the data is split by time, a single fold
// holds out the latest events. Otherwise each fold holds out random pairs, with all their events.
func readSample(ctx context.Context, config *trainer.Config) (*sample, error) {
	p := config.Plan
	s := &sample{config: config, every: int(max(1, min(p.TrainRows/sampleEvents, p.Train.Users/sampleLeastUsers)))}
	r := newGroupReader(config, s.every, []param.Worker{0})
	r.searches = true
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	all, err := r.group(0)
	if err != nil {
		return nil, err
	}
	defer runtime.KeepAlive(all)
	numbers := slices.Repeat([]int32{-1}, len(r.events))
	for i, item := range byFrequency(r.events)[:min(len(r.events), sampleItems)] {
		numbers[item], s.events = int32(i), append(s.events, r.events[item])
	}
	if len(all.held.items) > 0 {
		everything := func(int, uint32) bool { return true }
		s.folds = []*group{{train: all.train.subset(numbers, everything), held: all.held.subset(numbers, everything)}}
		return s, nil
	}
	seed := linalg.Mix(p.Job.Run.Seed)
	for fold := 0; fold < param.Parts && fold*all.users() < enoughCases && fold*len(all.train.items) < enoughPairs; fold++ {
		held := func(user int, item uint32) bool {
			return linalg.Mix(seed+uint64(user)<<32+uint64(item))%param.Parts == uint64(fold)
		}
		trains := func(user int, item uint32) bool { return !held(user, item) }
		s.folds = append(s.folds, &group{train: all.train.subset(numbers, trains), held: all.train.subset(numbers, held)})
	}
	return s, nil
}

// thinned returns a sample of about thinPairs pairs from the first fold, or s itself if it is not much larger.
func (s *sample) thinned() *sample {
	g := s.folds[0]
	stride := min(len(g.train.items)/thinPairs, g.users()/sampleLeastUsers)
	if stride < 2 {
		return s
	}
	var users []int
	for u := 0; u < g.users(); u += stride {
		users = append(users, u)
	}
	kept := sort.Search(len(s.events), func(item int) bool { return s.events[item] < int64(stride)*thinLeastEvents })
	same := buffer.Sequence[int32](len(s.events))
	isKept := func(_ int, item uint32) bool { return int(item) < kept }
	g = g.ofUsers(users)
	fold := &group{train: g.train.subset(same, isKept), held: g.held.subset(same, isKept)}
	return &sample{s.config, s.every * stride, s.events[:kept], []*group{fold}}
}

// ofUsers returns a fold with copies of the pairs of some users.
func (g *group) ofUsers(users []int) *group {
	return &group{train: g.train.ofUsers(users), held: g.held.ofUsers(users)}
}

func (h *history) ofUsers(users []int) history {
	some := history{offsets: []uint32{0}}
	for _, u := range users {
		some.items, some.weights = append(some.items, h.itemsOf(u)...), append(some.weights, h.weightsOf(u)...)
		some.offsets = append(some.offsets, uint32(len(some.items)))
	}
	return some
}

// subset returns the pairs for which keep is true, with each item renumbered to numbers[item]. Items with a negative
// number are dropped.
func (h *history) subset(numbers []int32, keep func(user int, item uint32) bool) history {
	some := history{offsets: []uint32{0}}
	some.appendUsers(len(h.offsets)-1, func(keys []uint64, u int) []uint64 {
		for j, item := range h.itemsOf(u) {
			if numbers[item] >= 0 && keep(u, item) {
				keys = append(keys, eventKey(uint32(numbers[item]), h.weightsOf(u)[j]))
			}
		}
		return keys
	})
	return some
}

// validate trains a model on each fold, and returns the ranking metrics of the held-out items over all folds.
func (s *sample) validate(ctx context.Context, o settings) (*metric.Ranking, error) {
	total, chunks := new(metric.Ranking), newChunking(s.events, o.width())
	for _, fold := range s.folds {
		g := &group{train: fold.train, held: fold.held} // other trials may use the fold at the same time
		if err := g.prepare(s.config, o, chunks); err != nil {
			return nil, err
		}
		items := fit(ctx, o, g, chunks)
		var index *als.Index
		var indexing panics.WaitGroup // indexing runs on one core, so the others solve the users meanwhile
		weights := items.Weights()
		indexing.Go(func() { index = als.NewIndex(weights, o.Rank, items.start.popularity, nil) })
		judged := fold.validationUsers()
		err := judged.prepare(s.config, o, chunks)
		if err == nil {
			spare := items.residuals // the fit has ended, whereas the index still reads the vectors
			items.whitened(spare).finishUsers(judged, trainingTolerance/10)
		}
		indexing.Wait()
		if err != nil {
			return nil, err
		}
		total.Merge(rank(ctx, index, o.heldCases(judged)))
		runtime.KeepAlive(g)
		runtime.KeepAlive(judged)
	}
	return total, context.Cause(ctx)
}

// validationUsers returns up to enoughCases of a fold's users, evenly spaced. Ranking all items for them takes about as
// long as a trial's fit. Users without training events are left out, since they get the popular items under any settings.
func (g *group) validationUsers() *group {
	var users []int
	for u := range g.users() {
		if len(g.train.itemsOf(u)) > 0 && len(g.held.itemsOf(u)) > 0 {
			users = append(users, u)
		}
	}
	some := make([]int, min(len(users), enoughCases))
	for i := range some {
		some[i] = users[i*len(users)/len(some)]
	}
	return g.ofUsers(some)
}

func everyItem(items int) *itemSet {
	return newItemSet(items, &group{itemBits: itemBits(items, buffer.Sequence[uint32](items))})
}

// whitened whitens the vectors of a solver that has all items, and keeps them in dst.
func (s *itemSolver) whitened(dst []float32) *whitenedItems {
	return whiten(s.settings, s.subtreeGram(s.vectors).mirror(), everyItem(len(s.start.popularity)), dst, s.vectors)
}

// fit trains a model in memory, by the same rounds as a job with one worker and one range, but without its rounding.
func fit(ctx context.Context, o settings, g *group, chunks *chunking) *itemSolver {
	items := newItemSolver(o, 0, len(chunks.places))
	pulled, pushed := make([]float32, len(items.vectors)), make([]float32, len(items.vectors))
	all, dst := everyItem(len(chunks.places)), func(item uint32) []float32 { return row(pushed, int(item), o.width()) }
	items.start.popularity = g.popularity(all)
	for round := param.Round(0); !items.done && ctx.Err() == nil; round++ {
		if items.step == 1 {
			transform(g.vectors, g.vectors, items.userBasis)
		}
		rows := items.directions
		if items.step == 0 {
			items.sums = items.whitened(pulled).trainUsers(g)
			rows = pulled
		}
		chunks.sumProducts(dst, []*group{g}, all, rows, o.exactTask(round))
		items.Step(round, pushed)
	}
	return items
}
