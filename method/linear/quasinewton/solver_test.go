package quasinewton

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/method/models"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

const denseColumns, categories, groups = 12, 2100, 30
const allColumns = denseColumns + groups + categories

// generate returns rows with strongly correlated numbers, and a category that is nested in a group. The weights of the
// categories are normal with the given standard deviation.
func generate(n, classes int, deviation float64) *batch.CSR {
	r, rows := rand.New(rand.NewPCG(1, 2)), &batch.CSR{Offsets: []uint32{0}}
	truth := make([]float32, allColumns*classes)
	for i := range truth {
		if i%classes > 0 {
			truth[i] = float32(deviation * r.NormFloat64())
		}
	}
	for range n {
		first, x := len(rows.Columns), r.NormFloat64()
		for column := range uint32(denseColumns) {
			x = 0.99*x + 0.14*r.NormFloat64()
			rows.Columns, rows.Values = append(rows.Columns, column), append(rows.Values, float32(x))
		}
		category := uint32(r.Float64() * r.Float64() * categories)
		rows.Columns = append(rows.Columns, denseColumns+category%groups, denseColumns+groups+category)
		rows.Values = append(rows.Values, 1, 1)
		utilities := make([]float64, classes)
		for k := range utilities {
			utilities[k] = -math.Log(r.ExpFloat64())
		}
		linalg.AddRows(utilities, rows.Columns[first:], rows.Values[first:], truth)
		rows.Labels = append(rows.Labels, float32(linalg.Largest(utilities)))
		rows.Offsets = append(rows.Offsets, uint32(len(rows.Columns)))
	}
	return rows
}

// fit steps the ranges of a job, with one worker that has all rows.
type fit struct {
	workers
	t       *testing.T
	rows    *batch.CSR
	solvers []*solver
	stall   bool // all steps are far too short
	restore bool // each round has new solvers, with the memory of the earlier ones
}

func newFit(t *testing.T, rows *batch.CSR, overrides ...string) *fit {
	j, err := job.Parse("job.yaml", []byte("{data: a.svm, model: {kind: logistic}, output: out}"), overrides)
	if err != nil {
		t.Fatal(err)
	}
	n := int64(rows.Rows())
	train := &plan.Manifest{Rows: n, Columns: allColumns, Shards: plan.Shards{{Rows: n}}}
	for k := range 1 + int(slices.Max(rows.Labels)) {
		train.Labels = append(train.Labels, plan.Label{Value: float32(k)})
	}
	sample := &scaling.Sample{Rows: rows, Columns: allColumns, Labels: train.LabelValues()}
	train.Statistics = scaling.Measure(sample)
	train.Statistics.Frequent = sample.Frequent(sample.Counts())
	j, _ = choice.Of(nil, plan.New(j, train))
	if !j.Run.FollowsPath() || j.Method().Rounds != rounds {
		t.Fatalf("the job has the method %+v", j.Method())
	}
	p := plan.New(j, train)
	learner, err := models.ForPlan(p, nil)
	if err != nil {
		t.Fatal(err)
	}
	f := &fit{t: t, rows: rows, workers: workers{SparseWorkers: &trainer.SparseWorkers{Plan: p}, method: New(j), model: learner.(model)}}
	f.start()
	return f
}

// start makes new solvers, for the current settings of the method.
func (f *fit) start() {
	p := f.Plan
	f.solvers = nil
	for _, r := range p.Ranges {
		s := newSolver(f.method, r.Span)
		s.Begin(optim.Vectors{State: make([]float32, r.Len()*s.Slots()), Keys: r.Len(), Penalized: int(min(r.Hi, p.Penalized()) - r.Lo),
			Key: func(i int) uint32 { return uint32(r.Lo) + uint32(i) }})
		f.solvers = append(f.solvers, s)
	}
}

// step runs a round, unless the solver has ended. It reports whether it has.
func (f *fit) step(round param.Round) (over bool) {
	check(f.t, f.readMessages(func(id param.RangeID) []float32 { return f.solvers[id].Attachment(param.Version(round)) }))
	switch {
	case round%rounds != roundPass:
		for _, s := range f.solvers {
			s.Step(round, nil, append(linalg.AppendWords(nil, f.totals), f.gram[:2*s.awaitedGram()]...))
		}
	case f.task.over:
		return true
	default:
		f.pass(round)
	}
	return false
}

// run returns the model and the number of passes.
func (f *fit) run() (weights []float32, passes int) {
	for round := range param.Round(300 * rounds) {
		if f.step(round) {
			return f.gather(slotPoint), int(round / rounds)
		}
		for _, s := range f.solvers {
			if f.stall && s.path.passes > 1 {
				s.line.Reach = 1e-12
			}
		}
		if f.restore {
			f.restoreSolvers()
		}
	}
	if !f.stall {
		f.t.Fatal("no convergence")
	}
	return nil, 0
}

func (f *fit) gather(slot int) (weights []float32) {
	for _, s := range f.solvers {
		weights = append(weights, s.between(0, s.Keys).Slot(slot)...)
	}
	f.Plan.Scaling.AddOffsets(weights)
	return weights
}

// everyColumn is trainer.SparsePass.Places for a worker that has all columns.
func everyColumn(columns []uint32) (places []int) {
	for _, column := range columns {
		places = append(places, int(column))
	}
	return places
}

func (f *fit) pass(round param.Round) {
	f.weights = f.gather(slotTrial)
	p := f.newPass(0, f.weights, everyColumn)
	p.add(&coded.Block{CSR: *f.rows})
	p.complete()
	for _, s := range f.solvers {
		var sums []float32
		for slot := range slices.Chunk(p.sums, len(f.weights)) {
			sums = append(sums, linalg.Singles(slot[s.span.Lo:s.span.Hi])...)
		}
		from, to := trainer.ExtraPart(len(p.sampler.gram), s.span, f.Plan.Keys)
		s.Step(round, sums, linalg.AppendWords(p.fields().Append(nil), p.sampler.gram[from:to]))
	}
}

func (f *fit) restoreSolvers() {
	for i, old := range f.solvers {
		f.solvers[i] = newSolver(f.method, old.span)
		if err := f.solvers[i].Memory().Decode(old.Memory().Append(nil)); err != nil {
			f.t.Fatal(err)
		}
		*f.solvers[i].Forwarded() = *old.Forwarded()
		f.solvers[i].Begin(old.Vectors)
	}
}

// suboptimality bounds how far the objective at a model is above its minimum, by the gradient and the strong convexity l2.
func (f *fit) suboptimality(weights []float32, l2 float64) (bound float64) {
	gradient := make([]float64, len(weights))
	n, _ := f.model.(trainer.GradientAccumulator).Accumulate(f.rows, func(int) bool { return true }, weights, gradient, nil, nil)
	for i, w := range weights[:f.Plan.Bias()] {
		g := gradient[i]/float64(n) + l2*float64(w)
		bound += g * g / (2 * l2)
	}
	return bound
}

func TestConvergesInFewPasses(t *testing.T) {
	for kind, classes := range map[string]int{"logistic": 2, "softmax": 5, "linear": 2, "poisson": 3} {
		f := newFit(t, generate(8000, classes, 0.7), "model.kind="+kind, "model.l2=3e-4")
		weights, passes := f.run()
		gap := f.suboptimality(weights, 3e-4)
		if passes > 14 || !(gap < 2e-3) {
			t.Errorf("%s: %d passes leave up to %.2g of the objective", kind, passes, gap)
		}
	}
}

// The labels depend on the small differences between nearly equal columns, as they can with an embedding.
func TestCollinearDenseColumns(t *testing.T) {
	const classes, l2 = 6, 1e-7
	rows, r := generate(5000, classes, 0), rand.New(rand.NewPCG(2, 2))
	for i := range rows.Labels {
		x, shared, utilities := rows.Values[rows.Offsets[i]:rows.Offsets[i+1]], r.NormFloat64(), make([]float64, classes)
		clear(x)
		for j := range denseColumns {
			z := r.NormFloat64()
			x[j] = float32(shared + z*math.Pow(0.01, float64(j+1)/denseColumns))
			utilities[j%classes] += z + r.NormFloat64()
		}
		rows.Labels[i] = float32(linalg.Largest(utilities))
	}
	train := func(dense bool, headAfter int, restores bool) (objective float64, passes int) {
		f := newFit(t, rows, "model.kind=softmax", "optimizer.kind=quasi_newton", fmt.Sprint("model.l2=", l2))
		f.method.Dense, f.method.HeadAfter, f.restore = dense, headAfter, restores
		_, passes = f.run()
		return f.solvers[0].path.objective, passes
	}
	objective, passes := train(true, 0, false)
	if damped, more := train(false, 0, false); objective > damped+1e-4 || 2*passes > more {
		t.Errorf("%d passes reach %.5f, and with damped correlations %d reach %.5f", passes, objective, more, damped)
	}
	const wait = 25
	late, more := train(true, wait, false)
	if late > objective+1e-4 || more <= wait || more > wait+2*passes {
		t.Errorf("%d passes reach %.5f, and with a postponed head %d reach %.5f", passes, objective, more, late)
	}
	if restored, _ := train(true, wait, true); restored != late {
		t.Errorf("with a postponed head, restoring the solvers changes the objective from %v to %v", late, restored)
	}
}

func TestConvergesWithExtremeValuesAndRareClasses(t *testing.T) {
	for _, kind := range []string{"softmax", "poisson"} {
		rows := generate(4000, 3, 0.7)
		for i := range 12 {
			rows.Labels[i] = float32(3 + i/2)
			rows.Values[int(rows.Offsets[20+i])+i] = 300
		}
		f := newFit(t, rows, "model.kind="+kind, "model.l2=1e-3")
		weights, passes := f.run()
		if gap := f.suboptimality(weights, 1e-3); !(gap < 0.01) {
			t.Errorf("%s: %d passes leave up to %.2g of the objective", kind, passes, gap)
		}
	}
}

func TestStallIsNotConvergence(t *testing.T) {
	f := newFit(t, generate(600, 2, 1), "model.l2=3e-4")
	f.stall = true
	if weights, passes := f.run(); weights != nil {
		t.Errorf("it ends after %d passes, with up to %.2g of the objective left", passes, f.suboptimality(weights, 3e-4))
	}
}

func TestSearchFindsThePriorOfTheWeights(t *testing.T) {
	const n = 64_000
	for _, deviation := range []float64{0, 0.25, 1.5} {
		f := newFit(t, generate(n, 2, deviation))
		_, passes := f.run()
		found := 1 / math.Sqrt(f.solvers[0].Penalty()*n)
		if passes > 20 || math.Abs(found-deviation) > max(0.05, 0.4*deviation) {
			t.Errorf("%d passes find a standard deviation of %.3g, want %g", passes, found, deviation)
		}
	}
}

func TestSameBitsWithOtherRangesAndRestoresInEveryRound(t *testing.T) {
	for kind, classes := range map[string]int{"logistic": 2, "softmax": 3, "poisson": 3} {
		rows := generate(600, classes, 1)
		want, _ := newFit(t, rows, "model.kind="+kind, "run.ranges=1").run()
		f := newFit(t, rows, "model.kind="+kind, "run.ranges=7")
		f.restore = true
		if got, _ := f.run(); len(f.solvers) != 7 || !slices.Equal(got, want) {
			t.Errorf("%s: %d ranges give another model", kind, len(f.solvers))
		}
	}
}

func TestMalformedSharesAreRejected(t *testing.T) {
	words := rangeMessage{terms: 2, partialSums: []float64{0, 0, 1, 2}, entries: []float64{3}}.encode()
	for _, n := range []int{0, 5, 12, 14, len(words) - 1} {
		if _, err := decodeMessage(words[:n]); err == nil {
			t.Errorf("%d of %d words are accepted", n, len(words))
		}
	}
}

// A range that is saved or moves right after a pass still forwards its part of the Gram matrix.
func TestGramSurvivesSnapshots(t *testing.T) {
	f := newFit(t, generate(2000, 2, 1), "run.ranges=3")
	f.step(0)
	var gram []float32
	for _, s := range f.solvers {
		spec, snapshot := ps.Spec{Span: s.span, Width: 1, Method: f.method}, &ps.Snapshot{Version: 1}
		ps.NewSparseState(spec, s, true).Save(snapshot)
		restored := f.method.NewState(spec)
		snapshot.Offsets = nil // all keys
		check(t, restored.Load(snapshot))
		got, err := decodeMessage(restored.Attachment(0, false)[0])
		check(t, err)
		gram = append(gram, got.gram...)
	}
	f.step(1)
	want := f.solvers[len(f.solvers)-1].head.gram
	if len(f.solvers) < 2 || linalg.Sum(want) == 0 || !slices.Equal(linalg.FromWords(nil, gram), want) {
		t.Errorf("%d ranges forward %d words, for a matrix of %d elements", len(f.solvers), len(gram), len(want))
	}
}
