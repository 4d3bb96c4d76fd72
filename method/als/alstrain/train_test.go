package alstrain

import (
	"bytes"
	"context"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"gonum.org/v1/gonum/mat"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/als"
	"parley/ps"
	"parley/trainer"
)

// eventLog has events whose users and items fall into four tastes. It implements eventLoader.
type eventLog struct {
	trainer.ShardLoader
	manifest *plan.Manifest
	events   []event
}

func newEventLog(seed uint64, users, items, events int) *eventLog {
	const shardRows = 40 // so that a log has several runs
	r := rand.New(rand.NewPCG(seed, 1))
	l := &eventLog{manifest: &plan.Manifest{Rows: int64(events), Users: int64(users), Columns: int64(items)}}
	for i := range events {
		user, item := r.IntN(users), int(r.Float64()*r.Float64()*float64(items))
		if r.IntN(5) > 0 {
			item = item/4*4 + user%4
		}
		l.events = append(l.events, event{uint32(user), uint32(item), float32(r.IntN(8)) / 2})
		if i%shardRows == 0 {
			shard := plan.Shard{ID: param.ShardID(i / shardRows), FirstRow: int64(i), Rows: int64(min(shardRows, events-i))}
			l.manifest.Shards = append(l.manifest.Shards, shard)
		}
	}
	return l
}

// EachRun selects the events of every other shard, as if only some holders responded.
func (l *eventLog) EachRun(_ context.Context, wanted batch.KeySet, add func(batch.Selection)) error {
	for i, s := range slices.Backward(l.manifest.Shards) {
		rows := batch.Selection{CSR: &batch.CSR{FirstRow: s.FirstRow}}
		for _, e := range l.events[s.FirstRow:][:s.Rows] {
			rows.AppendEvent(int(e.user), int(e.item), e.weight)
		}
		if i%2 == 0 {
			rows = rows.Select(wanted)
		}
		add(rows)
	}
	return nil
}

// sums returns the summed weights of some events, by user and item.
func (l *eventLog) sums(keep func(row int) bool) *mat.Dense {
	sums := mat.NewDense(int(l.manifest.Users), int(l.manifest.Columns), nil)
	for row, e := range l.events {
		if keep(row) {
			sums.RawRowView(int(e.user))[e.item] += float64(e.weight)
		}
	}
	return sums
}

func everyRow(int) bool { return true }

// cluster steps the workers of one trainer and the real ranges of a job.
type cluster struct {
	trainer.ServerClient
	t       *testing.T
	workers *workers
	ranges  []*ps.Range
	loaded  atomic.Int64 // the rows that all trainers have counted
}

func parseJob(t *testing.T, model string, overrides ...string) *job.Job {
	text := "{data: {train: a.csv, user: u, item: i}, model: {kind: als, " + model + "}, run: {workers: 3, ranges: 2}, output: out}"
	j, err := job.Parse("job.yaml", []byte(text), overrides)
	check(t, err)
	return j
}

// newCluster starts a job. test is its data.test, or nil.
func newCluster(t *testing.T, j *job.Job, train, test *eventLog) *cluster {
	j, _ = Hooks{}.Shape(j, train.manifest)
	config := trainer.Config{Plan: plan.New(j, train.manifest), Train: train}
	if test != nil {
		config.Test, config.Held = test, test.manifest
	}
	return startCluster(t, config)
}

func (c *cluster) newTrainer(config trainer.Config) *workers {
	config.Servers, config.Model = c, Hooks{}.WorkerModel(config.Plan)
	return newWorkers(trainer.NewHost(config))
}

func startCluster(t *testing.T, config trainer.Config) *cluster {
	c, p, j := &cluster{t: t}, config.Plan, config.Plan.Job
	c.workers = c.newTrainer(config)
	for id, r := range p.Ranges {
		spec := ps.Spec{ID: param.RangeID(id), Span: r.Span, Width: r.Width, Workers: j.Run.Workers, PerTally: p.PerEpoch, Method: Method{Job: j}}
		check(t, spec.Validate())
		c.ranges = append(c.ranges, ps.NewRange(spec))
	}
	return c
}

func (c *cluster) Result(_ context.Context, id param.RangeID) ([]float32, error) {
	return c.ranges[id].Result(), nil
}

func (c *cluster) Range(_ context.Context, id param.RangeID, piece func([]float32) error) error {
	return piece(c.ranges[id].Weights(nil))
}

func (c *cluster) items() *mat.Dense {
	var weights []float32
	for _, r := range c.ranges {
		weights = r.Weights(weights)
	}
	return mat.NewDense(len(weights)/c.workers.Rank, c.workers.Rank, linalg.Doubles(weights))
}

// users returns those of the epoch in the basis of the model, after the epoch's first round.
func (c *cluster) users() *mat.Dense {
	w, workers := c.workers, c.workers.Plan.Job.Run.Workers
	users := mat.NewDense(int(w.Plan.Train.Users), w.Rank, nil)
	for id, g := range w.groups {
		own := product(matrixOf(g.vectors, w.Rank), mat.NewDense(w.Rank, w.Rank, w.items.basis).T())
		for u := range g.users() {
			users.SetRow(u*workers+int(id), own.RawRowView(u))
		}
	}
	return users
}

// contribute returns a team's push to each range, or nil if the fit has ended.
func (c *cluster) contribute(w *workers, round param.Round, ids ...int) (pushes []ps.Push) {
	pull := func(id param.RangeID, offsets []uint32) []float32 {
		response := c.ranges[id].Pull(ps.Pull{Term: 1, Round: round, Offsets: offsets}, 0)[0]
		check(c.t, response.Err)
		return response.Values
	}
	front := trainer.NewWorker(0, 1, round, trainer.NewPartitioner(w.Plan.Ranges), 1)
	for _, request := range front.Pull(w.Keys(round)) {
		front.Pulled(request.Range, round, pull(request.Range, request.Offsets))
	}
	done, err := w.Read(front)
	check(c.t, err)
	if done {
		return nil
	}
	team := buffer.Map(ids, func(id int) trainer.Assignment { return assignment{id: param.Worker(id), loaded: &c.loaded} })
	_, err = w.Select([][]trainer.Assignment{team})
	check(c.t, err)
	chunks, err := w.Chunks(team[0])
	check(c.t, err)
	for _, chunk := range chunks {
		copy(chunk.Dst, pull(chunk.Range, chunk.Offsets))
	}
	sum, err := w.ContributeTeam(team)
	check(c.t, err)
	for id, part := range sum.Parts {
		pushes = append(pushes, ps.Push{Worker: team[0].Worker(), Term: 1, Others: slices.Repeat([]param.Term{1}, len(team)-1), Round: round,
			Offsets: sum.Offsets[id], Change: part, Rows: sum.Rows, Loss: sum.Loss})
	}
	return pushes
}

func (c *cluster) push(pushes []ps.Push) {
	for id, p := range pushes {
		_, err := c.ranges[id].Push(p)
		check(c.t, err)
	}
}

// round runs the next round, unless the fit has ended. It reports whether it has.
func (c *cluster) round() (done bool) {
	pushes := c.contribute(c.workers, param.Round(c.ranges[0].Version()), buffer.Sequence[int](c.workers.Plan.Job.Run.Workers)...)
	c.push(pushes)
	return pushes == nil
}

func (c *cluster) train() *cluster {
	for !c.round() {
	}
	return c
}

// The users of an epoch are close to the exact ones. Given these, the items are those of the naive steps, up to the
// rounding to bfloat16, and up to a rotation, which their products with each other do not show.
func TestEpochsAreThoseOfANaiveTrainer(t *testing.T) {
	const epochs = 4
	log := newEventLog(1, blockRows+50, 32, 1500)
	for _, model := range []string{"rank: 2, l2: 1, alpha: 6, confidence: binary", "rank: 5, l2: 10, alpha: 4, confidence: log", "rank: 18, l2: 0.5, alpha: 2"} {
		c := newCluster(t, parseJob(t, model+", passes: 4", "run.workers=1"), log, nil)
		n := newNaive(c.workers.settings, log.sums(everyRow))
		for epoch := range epochs {
			items, before := c.items(), c.ranges[0].Total()
			c.round()
			users, total := c.users(), c.ranges[0].Total()
			loss, least, reported := n.loss(users, items), n.loss(n.solve(t, items), items), total.Loss-before.Loss
			if epoch == 0 { // which leaves out the penalty of the random items
				reported += n.l2 * math.Pow(items.Norm(2), 2)
			}
			if loss > 1.01*least || math.Abs(reported/loss-1) > 1e-5 || total.Rows != int64((epoch+1)*len(log.events)) {
				t.Fatalf("%s: epoch %d has the loss %g and reports %g, but exact users have %g", model, epoch, loss, reported, least)
			}
			c.round()
			c.round()
			relaxation := 1.7
			if epoch == 0 || epoch == epochs-1 {
				relaxation = 1
			}
			users, items = balanced(t, users, items)
			got, want := c.items(), n.descend(t, users, items, relaxation)
			if miss := distance(product(got, got.T()), product(want, want.T())); !(miss < 5e-3) {
				t.Fatalf("%s: after epoch %d the items differ from the naive ones by %.2g", model, epoch, miss)
			}
		}
		if !c.round() {
			t.Errorf("%s: the fit goes on after its last epoch", model)
		}
	}
}

func TestConvergesLikePlainAlternatingLeastSquares(t *testing.T) {
	log := newEventLog(2, 60, 16, 400)
	c := newCluster(t, parseJob(t, "rank: 4, l2: 2, alpha: 3, passes: 12"), log, nil)
	n, items := newNaive(c.workers.settings, log.sums(everyRow)), c.items()
	for range 50 {
		items = n.transposed().solve(t, n.solve(t, items))
	}
	got := c.train().items()
	if loss, want := n.loss(n.solve(t, got), got), n.loss(n.solve(t, items), items); loss > 1.003*want {
		t.Errorf("12 epochs end with the loss %g, and 50 plain ones with %g", loss, want)
	}
}

func TestToleranceEndsTheFit(t *testing.T) {
	c := newCluster(t, parseJob(t, "rank: 4, l2: 2, alpha: 3, passes: 50, tolerance: 0.002"), newEventLog(2, 60, 16, 400), nil)
	var losses []float64
	before := 0.0
	for _, tally := range c.train().ranges[0].Tallies() {
		losses, before = append(losses, tally.Loss-before), tally.Loss
	}
	for epoch := 3; epoch < max(5, len(losses)); epoch++ {
		expected := expectedGain(losses[epoch-2]-losses[epoch-1], losses[epoch-1]-losses[epoch])
		if small := expected <= 0.002*losses[epoch]; small != (epoch == len(losses)-1) {
			t.Fatalf("the fit has the losses %g", losses)
		}
	}
}

// A job says that it is loading until its trainers have together counted all rows, including those that are held out.
func TestEveryRowIsCountedAsLoadedOnce(t *testing.T) {
	const rows = 400
	j := parseJob(t, "rank: 4, l2: 2, alpha: 3, passes: 2", "run.workers=4", "data.holdout=0.2")
	c := newCluster(t, j, newEventLog(2, 60, 16, rows), nil)
	other := c.newTrainer(*c.workers.host.Config())
	for round := range param.Round(2) {
		left, right := c.contribute(c.workers, round, 0, 1), c.contribute(other, round, 2, 3)
		c.push(left)
		c.push(right)
		if got := c.loaded.Load(); got != rows {
			t.Errorf("after round %d, %d of %d rows count as loaded", round, got, rows)
		}
	}
}

func TestExpectedGain(t *testing.T) {
	for name, c := range map[string]struct{ earlier, latest, want float64 }{
		"shrinking":    {8, 4, 2},
		"collapsing":   {800, 8, 1},
		"growing":      {4, 8, 8},
		"unknown":      {0, 8, 8},
		"after a rise": {-4, 2, 2},
		"rising loss":  {8, -4, 4},
	} {
		if got := expectedGain(c.earlier, c.latest); got != c.want {
			t.Errorf("%s: the gain is %g, want %g", name, got, c.want)
		}
	}
}

// The first epochs start from random items, so their small gains say nothing.
func TestToleranceAppliesFromTheFourthEpoch(t *testing.T) {
	c := newCluster(t, parseJob(t, "rank: 4, l2: 2, alpha: 3, passes: 50, tolerance: 0.5"), newEventLog(2, 60, 16, 400), nil)
	if epochs := len(c.train().ranges[0].Tallies()); epochs != 4 {
		t.Errorf("the fit has %d epochs", epochs)
	}
}

func TestHugeConfidenceIsRejected(t *testing.T) {
	o := settings{Objective: als.Objective{Alpha: 1000, Confidence: als.Linear}}
	if err := o.setExtra(make([]float32, 2), []float32{1, 2e6}); param.KindOf(err) != param.Invalid {
		t.Errorf("a confidence of 2e9 gives the error %v", err)
	}
}

// The search fits in memory, and must judge the same model as a job would train.
func TestSameItemsOnAnyRangesAndInTheSearch(t *testing.T) {
	log := newEventLog(3, 60, 80, 600)
	train := func(overrides ...string) *cluster {
		return newCluster(t, parseJob(t, "rank: 5, l2: 2, alpha: 3, passes: 4", overrides...), log, nil).train()
	}
	one := train("run.workers=1", "run.ranges=1")
	w, want := one.workers, one.items()
	if c := train("run.workers=1", "run.ranges=5"); len(c.ranges) != 5 || !mat.Equal(c.items(), want) {
		t.Errorf("%d ranges give other items", len(c.ranges))
	}
	searched := matrixOf(fit(t.Context(), w.settings, w.groups[0], w.chunking).vectors, w.Rank)
	for name, got := range map[string]*mat.Dense{"the search": searched, "7 workers": train("run.workers=7").items()} {
		if miss := distance(product(got, got.T()), product(want, want.T())); !(miss < 1e-2) {
			t.Errorf("the items of %s differ by %.2g, which is beyond rounding errors", name, miss)
		}
	}
	if mat.EqualApprox(train("run.workers=1", "run.seed=9").items(), want, 1e-3) {
		t.Error("the seed has no effect")
	}
}

// finish evaluates all workers, and returns their summaries and what they add to the saved model.
func (c *cluster) finish() (map[plan.Set]*metric.Summary, *als.Data) {
	w, total := c.workers, map[plan.Set]*metric.Summary{}
	var ids []param.Worker
	for id := range w.Plan.Job.Run.Workers {
		ids = append(ids, param.Worker(id))
	}
	check(c.t, w.EvaluateWorkers(c.t.Context(), w.host, ids, func(_ param.Worker, own map[plan.Set]*metric.Summary) {
		for set, s := range own {
			if total[set] == nil {
				total[set] = s
			} else {
				check(c.t, total[set].Merge(s))
			}
		}
	}))
	var parts []io.Reader
	for _, id := range ids {
		part, piece := new(bytes.Buffer), make([]byte, 100)
		for n := 1; n > 0; part.Write(piece[:n]) {
			var err error
			n, err = w.ReadPart(piece, id, int64(part.Len()))
			check(c.t, err)
		}
		parts = append(parts, part)
	}
	files, items := map[string][]byte{}, linalg.Singles(c.items().RawMatrix().Data)
	users, err := Hooks{}.Gather(files, w.Plan.Job, parts)
	check(c.t, err)
	stored := &artifact.Model{Kind: "als", Job: []byte("{}"), Columns: w.Plan.Train.Columns,
		Tensors: []artifact.Tensor{{Name: "factors", DType: artifact.Float32, Shape: []int64{w.Plan.Train.Columns, int64(w.Rank)}}}}
	stored, err = artifact.Save(c.t.TempDir(), stored, files, func(to *artifact.Writer) error { return to.Float32(items) }, false, users)
	check(c.t, err)
	saved, err := als.Open(stored, 0)
	check(c.t, err)
	return total, &saved.Data
}

// itemsWithEvents returns the columns in which a row is not 0.
func itemsWithEvents(sums *mat.Dense, user int) (items []uint32) {
	for item, weight := range sums.RawRowView(user) {
		if weight > 0 {
			items = append(items, uint32(item))
		}
	}
	return items
}

// rankingOf evaluates exact users on the pairs that have events in held.
func rankingOf(users, items, train, held *mat.Dense) map[string]float64 {
	count, rank := items.Dims()
	popularity, sum := make([]float32, count), new(metric.Ranking)
	var cases []als.Case
	for u := range users.RawMatrix().Rows {
		q := als.Query{Vector: linalg.Singles(users.RawRowView(u)), Seen: itemsWithEvents(train, u)}
		cases = append(cases, als.Case{Query: q, Relevant: itemsWithEvents(held, u)})
		for _, item := range q.Seen {
			popularity[item]++
		}
	}
	als.NewIndex(linalg.Singles(items.RawMatrix().Data), rank, popularity, nil).Evaluate(sum, cases)
	return sum.Metrics()
}

func TestEvaluationAndSavedUsers(t *testing.T) {
	log, test := newEventLog(4, 70, 40, 700), newEventLog(5, 70, 40, 150)
	test.events = slices.DeleteFunc(test.events, func(e event) bool { return e.weight == 0 })
	test.manifest = newEventLog(5, 70, 40, len(test.events)).manifest
	for _, set := range []plan.Set{plan.SetHoldout, plan.SetTest} {
		key, own := "data.holdout=0.2", (*eventLog)(nil)
		if set == plan.SetTest {
			key, own = "data.test=b.csv", test
		}
		c := newCluster(t, parseJob(t, "rank: 5, l2: 2, alpha: 3, confidence: log, passes: 3", key), log, own).train()
		o, p, items := c.workers.settings, c.workers.Plan, c.items()
		train, held := log.sums(p.Members(plan.SetTrain, 0, nil)), test.sums(everyRow)
		if set == plan.SetHoldout {
			held = log.sums(p.Members(set, 0, nil))
		}
		summaries, saved := c.finish()
		n := newNaive(o, train)
		users := n.solve(t, items)
		if got, want := summaries[plan.SetTrain], n.loss(users, items); got.Rows != p.TrainRows || math.Abs(got.Loss/want-1) > 1e-5 {
			t.Errorf("%s: %d training rows have the loss %g, want %g", set, got.Rows, got.Loss, want)
		}
		got, want := summaries[set].Ranking.Metrics(), rankingOf(users, items, train, held)
		if len(want) == 0 || !maps.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-3 }) {
			t.Errorf("%s: the metrics are %v, want %v", set, got, want)
		}
		all := log.sums(everyRow) // the saved users know their held-out events too
		if miss := distance(mat.NewDense(70, o.Rank, linalg.Doubles(saved.UserFactors)), newNaive(o, all).solve(t, items)); miss > 1e-3 {
			t.Errorf("%s: the saved users differ from the exact ones by %.2g", set, miss)
		}
		for u := range 70 {
			if got := saved.Seen[saved.Offsets[u]:saved.Offsets[u+1]]; !slices.Equal(got, itemsWithEvents(all, u)) {
				t.Fatalf("%s: user %d has seen %v", set, u, got)
			}
			for j := saved.Offsets[u]; j < saved.Offsets[u+1]; j++ {
				if got, want := float64(saved.Weights[j]), all.At(u, int(saved.Seen[j])); math.Abs(got/want-1) > 1e-6 {
					t.Fatalf("%s: user %d has the weight %v for item %d, want %v", set, u, got, saved.Seen[j], want)
				}
			}
		}
	}
}

// Only one of the three workers has a weight other than 1, or none has.
func TestWeightsAreSavedIfTheyMatter(t *testing.T) {
	for _, c := range []struct {
		confidence string
		weight     float32
		want       []float32
	}{{"linear", 1, nil}, {"binary", 5, nil}, {"linear", 5, []float32{1, 1, 5, 1, 1, 1}}} {
		log := newEventLog(1, 3, 4, 6)
		log.events = []event{{0, 0, 1}, {0, 1, 1}, {1, 1, c.weight}, {1, 2, 1}, {2, 2, 1}, {2, 3, 1}}
		j := parseJob(t, "rank: 2, l2: 1, alpha: 1, passes: 1, confidence: "+c.confidence)
		_, saved := newCluster(t, j, log, nil).train().finish()
		if !slices.Equal(saved.Weights, c.want) || saved.LacksWeights {
			t.Errorf("%+v: the weights are %v", c, saved.Weights)
		}
	}
}
