package alstrain

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/method/als"
	"parley/trainer"
)

func sampleOf(t *testing.T, log *eventLog, overrides ...string) *sample {
	j, _ := Hooks{}.Shape(parseJob(t, "passes: 6", overrides...), log.manifest)
	s, err := readSample(t.Context(), &trainer.Config{Plan: plan.New(j, log.manifest), Train: log})
	check(t, err)
	return s
}

func (h *history) dense(items int) *mat.Dense {
	sums := mat.NewDense(len(h.offsets)-1, items, nil)
	for u := range len(h.offsets) - 1 {
		for j, item := range h.itemsOf(u) {
			sums.Set(u, int(item), float64(h.weightsOf(u)[j]))
		}
	}
	return sums
}

func TestFoldsHoldOutEachTrainingPairOnce(t *testing.T) {
	const users, items = 70, 40
	log := newEventLog(4, users, items, 700)
	s := sampleOf(t, log, "data.holdout=0.2")
	held := mat.NewDense(users, items, nil)
	for _, g := range s.folds {
		held.Add(held, g.held.dense(items))
	}
	want := log.sums(s.config.Plan.Members(plan.SetTrain, 0, nil))
	for u := range users { // the sample numbers the items anew
		if !slices.Equal(slices.Sorted(slices.Values(held.RawRowView(u))), slices.Sorted(slices.Values(want.RawRowView(u)))) {
			t.Fatalf("the folds hold out %v of user %d, want %v in any order", held.RawRowView(u), u, want.RawRowView(u))
		}
	}
	for i, g := range s.folds {
		all := g.train.dense(items)
		all.Add(all, g.held.dense(items))
		if share := float64(len(g.held.items)) / float64(len(g.train.items)); !mat.Equal(all, held) || math.Abs(share-0.25) > 0.1 {
			t.Errorf("fold %d holds out %d pairs, and trains on %d", i, len(g.held.items), len(g.train.items))
		}
	}
	if !slices.IsSortedFunc(s.events, func(a, b int64) int { return int(b - a) }) {
		t.Errorf("the items are not numbered by popularity: %v", s.events)
	}
}

func TestTrialRanksTheHeldOutPairs(t *testing.T) {
	const items = 40
	s := sampleOf(t, newEventLog(4, 40, items, 900))
	s.folds = s.folds[:1]
	o, g := settings{Objective: als.Objective{L2: 2, Alpha: 1, Confidence: als.Linear}, Rank: 4, Epochs: 3}, s.folds[0]
	got, err := s.validate(t.Context(), o)
	check(t, err)
	chunks := newChunking(s.events, o.width())
	check(t, g.prepare(s.config, o, chunks))
	train, y := g.train.dense(items), matrixOf(fit(t.Context(), o, g, chunks).vectors, o.Rank)
	for name, want := range rankingOf(newNaive(o, train).solve(t, y), y, train, g.held.dense(items)) {
		if math.Abs(got.Metrics()[name]-want) > 0.02 { // the users of a trial are solved roughly, which may swap two items
			t.Errorf("%s is %g, want %g", name, got.Metrics()[name], want)
		}
	}
}

// inTurn returns a trialRunner that runs one trial after the other.
func inTurn(run func(*sample, settings) (*metric.Ranking, error)) trialRunner {
	return func(x *search, trials []trial) (results []*metric.Ranking, err error) {
		for _, next := range trials {
			result, err := run(x.sample, next.Settings)
			if err != nil {
				return results, err
			}
			results = append(results, result)
		}
		return results, nil
	}
}

func runTrials(t *testing.T) trialRunner {
	return inTurn(func(s *sample, o settings) (*metric.Ranking, error) { return s.validate(t.Context(), o) })
}

// gridSearch returns the search of a log of 400 users and 100 items, with 1,600 pairs whose weights are 1 and 3.
func gridSearch(given settings) *search {
	g := &group{train: history{offsets: make([]uint32, 401), weights: slices.Repeat([]float32{1, 3}, 800)}}
	config := &trainer.Config{Plan: &plan.Plan{Train: &plan.Manifest{Columns: 100}}}
	return newSearch(&sample{config: config, every: 1, events: make([]int64, 100), folds: []*group{g}}, given)
}

// At the origin the mean confidence is 3. Random pairs would have the singular value √4 + √16, and l2 is that times the
// mean confidence to the power 3/4.
func TestGridOfTheSearch(t *testing.T) {
	for _, c := range []struct {
		given      settings
		at         point
		rank       int
		alpha, l2  float64
		confidence string
	}{
		{settings{}, point{}, 32, 2 / (1.5 * math.Ln2), 6 * math.Pow(3, 0.75), als.Log},
		{settings{}, point{rank: -2, l2: 4, confidence: 1}, 8, 2, 12 * math.Pow(3, 0.75), als.Binary},
		{settings{}, point{rank: 2, alpha: 2, l2: -2, confidence: 2}, 100, 4, 6 * math.Pow(9, 0.75) / math.Sqrt2, als.Linear},
		{settings{Rank: 7, Objective: als.Objective{Alpha: 10}}, point{rank: 1, alpha: 1}, 7, 10, 6 * math.Pow(21, 0.75), als.Linear},
	} {
		o := gridSearch(c.given).at(c.at)
		if o.Rank != c.rank || o.Confidence != c.confidence || math.Abs(o.Alpha/c.alpha-1) > 0.005 || math.Abs(o.L2/c.l2-1) > 0.005 {
			t.Errorf("got %+v, want %+v", o, c)
		}
	}
}

// The scores are given in advance, so no trial is fitted.
func TestMovesNeedAGain(t *testing.T) {
	x := gridSearch(settings{})
	x.trials = map[settings]*metric.Ranking{}
	for l2, ndcg := range []float64{90, 100, 110, 110.4, 110.5, 200} {
		trial := &metric.Ranking{Users: leastCases}
		trial.Model.NDCG = ndcg
		x.trials[x.at(point{l2: l2 - 1})] = trial
	}
	if x.climb(nil, fineL2Axis); x.best != (point{l2: 2}) {
		t.Errorf("the search climbs to %+v", x.best)
	}
}

func TestPeakBetweenTrials(t *testing.T) {
	for peak, want := range map[float64]float64{0: 0, 0.7: 0.7, -0.9: -0.9, 1.5: 0} { // beyond 1, a neighbor is better
		x := gridSearch(settings{})
		x.trials = map[settings]*metric.Ranking{}
		for _, l2 := range []int{-2, 0, 2} {
			x.trials[x.at(point{l2: l2})] = &metric.Ranking{Users: leastCases, Model: metric.RankingSums{NDCG: 100 - math.Pow(float64(l2)-peak, 2)}}
		}
		if got := x.peakAlongL2(); math.Abs(got-want) > 1e-9 {
			t.Errorf("the peak at %g is found at %g, want %g", peak, got, want)
		}
	}
}

// Users 0, 3, 6 and so on have no training pairs, and users 1, 4, 7 and so on no held-out ones.
func TestValidationUsers(t *testing.T) {
	const users = 6 * enoughCases
	g := &group{train: history{offsets: []uint32{0}}, held: history{offsets: []uint32{0}}}
	for u := range users {
		for lacking, h := range []*history{&g.train, &g.held} {
			if u%3 != lacking {
				h.items, h.weights = append(h.items, uint32(u)), append(h.weights, 1)
			}
			h.offsets = append(h.offsets, uint32(len(h.items)))
		}
	}
	some := g.validationUsers()
	for i := range enoughCases {
		if want := []uint32{uint32(6*i + 2)}; some.users() != enoughCases || !slices.Equal(some.train.itemsOf(i), want) || !slices.Equal(some.held.itemsOf(i), want) {
			t.Fatalf("user %d of %d has the items %v and %v, want %v", i, some.users(), some.train.itemsOf(i), some.held.itemsOf(i), want)
		}
	}
}

// Every user has all items, with the user's number as the weight. The last item counts as a rare one.
func TestThinnedSample(t *testing.T) {
	const users, items = 2 * sampleLeastUsers, 2*thinPairs/(2*sampleLeastUsers) + 1
	h := history{offsets: []uint32{0}}
	for u := range users {
		h.items = append(h.items, buffer.Sequence[uint32](items)...)
		h.weights = append(h.weights, slices.Repeat([]float32{float32(u)}, items)...)
		h.offsets = append(h.offsets, uint32(len(h.items)))
	}
	events := slices.Repeat([]int64{2 * thinLeastEvents}, items)
	events[items-1]--
	thin := (&sample{every: 3, events: events, folds: []*group{{train: h, held: h}}}).thinned()
	g := thin.folds[0]
	if thin.every != 6 || g.users() != users/2 || g.train.weightsOf(5)[0] != 10 || g.held.weightsOf(5)[0] != 10 {
		t.Errorf("the sample has %d users, which are one in %d", g.users(), thin.every)
	}
	if want := buffer.Sequence[uint32](items - 1); len(thin.events) != items-1 ||
		!slices.Equal(g.train.itemsOf(5), want) || !slices.Equal(g.held.itemsOf(5), want) {
		t.Errorf("the sample has %d items, and a user has %v", len(thin.events), g.train.itemsOf(5))
	}
}

// Without a second sample to measure it, the best l2 is taken to grow with the fourth root of the number of users.
func TestPenaltyIsExtrapolatedToAllUsers(t *testing.T) {
	s := sampleOf(t, newEventLog(6, 60, 40, 600))
	s.folds = s.folds[:1]
	outcomeOf := func(every int, l2 float64) *outcome {
		s.every = every
		found, err := newSearch(s, settings{Objective: als.Objective{L2: l2, Alpha: 1}, Rank: 3, Epochs: 3}).choose(runTrials(t))
		check(t, err)
		return found
	}
	if all, sampled := outcomeOf(1, 0), outcomeOf(16, 0); math.Abs(sampled.L2/all.L2-2) > 0.02 {
		t.Errorf("l2 is %g, and %g for 16 times the users", all.L2, sampled.L2)
	}
	if all, sampled := outcomeOf(1, 8), outcomeOf(16, 16); all.Metrics[ndcg] != sampled.Metrics[ndcg] {
		t.Errorf("a given l2 is not scaled down to the sample: the scores are %g and %g", all.Metrics[ndcg], sampled.Metrics[ndcg])
	}
}

func TestSearchEndsAtALocalOptimum(t *testing.T) {
	s := sampleOf(t, newEventLog(6, 100, 60, 1200))
	s.folds = s.folds[:1]
	x := newSearch(s, settings{Epochs: 4})
	x.resultsOf = runTrials(t)
	x.use(s)
	x.optimize()
	check(t, x.err)
	best := x.score(x.best)
	if origin := x.score(point{}); best < 1.03*origin {
		t.Errorf("%+v has the score %g, and the origin %g", x.at(x.best), best, origin)
	}
	if x.trials[x.at(x.best.plus(point{rank: 1}))] == nil {
		t.Error("the search has not tried twice the best rank")
	}
	for _, move := range []point{{l2: 1}, {l2: -1}, {l2: 2}, {l2: -2}, {alpha: 2}, {alpha: -2}, {confidence: 1}, {confidence: 2}, {rank: -1}} {
		x.poll(x.best.plus(move))
		if score := x.score(x.best.plus(move)); score > (1+leastGain)*best {
			t.Errorf("the move %+v raises the score from %g to %g", move, best, score)
		}
	}
}
