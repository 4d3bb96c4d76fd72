package pilot

import (
	"context"
	"iter"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method"
	"parley/ps/optim"
	"parley/trainer"
)

// A fit to a part of the rows has as many rounds as the job, up to fewRounds. Beyond that it has fewer, by the square root
// of its share of the rows, and at most maxRounds. So the job has both more and larger rounds, and learns no less.
const fewRounds, maxRounds = 300, 600

// initializer is the hook of a kind whose parameters do not start at 0.
type initializer interface {
	Init(j *job.Job, layers plan.Layers, penalized param.Key) func(values []float32, lo param.Key)
}

// train fits each fold by the job's mini-batch optimizer, with the learning rate multiplied by a factor.
func (x *problem) train(ctx context.Context, rateFactor float64) (*fit, error) {
	j := *x.plan.Job
	j.Optimizer.Rate *= rateFactor
	f, err := x.trainJob(ctx, j)
	if err != nil {
		return nil, err
	}
	f.rateFactor = rateFactor
	return f, nil
}

// trainJob fits each fold by a job that differs from that of the plan only in its learning rate or its penalty.
func (x *problem) trainJob(ctx context.Context, variant job.Job) (*fit, error) {
	j, perEpoch := x.scaledJob(variant)
	penalty := x.plan.Scaling.Penalty(x.plan.Keys)
	j.Model.L1 = penalty.L1(j.Model.L1)
	m, err := method.New(method.Settings{Job: j, PerEpoch: param.Round(perEpoch)})
	if err != nil {
		return nil, err
	}
	r := &run{problem: x, job: j, rule: method.Rule(m), perEpoch: perEpoch, factors: x.penaltyFactors(penalty)}
	var weights [][]float32
	for _, part := range x.parts {
		weights = append(weights, r.fitRows(part.train))
	}
	return x.validate(weights), ctx.Err()
}

// singleWorker returns a job in which one worker trains the model of a plan, in epochs of some rounds each.
func singleWorker(p *plan.Plan, optimizer job.Optimizer, epochs, perEpoch int) *job.Job {
	j := *p.Job
	j.Optimizer = optimizer
	j.Run.ResolvedRun = job.ResolvedRun{Rules: j.Run.Rules}
	j.Run.Epochs = epochs
	j.Run.Workers = 1
	j.Run.Tolerance = 0
	j.Run.Batch = int(p.TrainRows)/perEpoch + 1
	return &j
}

// scaledJob returns the job whose steps on the subsample are like those of the real job on all rows, and the number of
// rounds in its epochs.
func (x *problem) scaledJob(j job.Job) (_ *job.Job, perEpoch int) {
	rows := len(x.parts[0].train)
	// A gradient is the same however its rows are divided, and the servers make up for more workers by momentum.
	j.Run.Workers = min(j.Run.Workers, optim.PlainMeanWorkers)
	if !j.TakesLocalSteps() {
		j.Run.Workers = 1
	}
	rounds := float64(x.plan.Rounds)
	rounds = min(rounds, max(fewRounds, min(maxRounds, rounds*math.Sqrt(x.share))))
	perEpoch = max(1, min(int(rounds)/j.Run.Epochs, rows/j.Run.Workers))
	// Beta is relative to the mean gradient of a rare feature, which grows as rounds shrink.
	j.Optimizer.Beta *= float64(perEpoch) / float64(x.plan.PerEpoch) / x.share
	if !j.Model.RawPenalty { // an automatic penalty is in inverse proportion to the rows
		j.Model.L2 /= x.share
	}
	return &j, perEpoch
}

// run does the work of the trainers and the servers of a job, for one fold after the other.
type run struct {
	*problem
	job      *job.Job
	rule     optim.Rule
	perEpoch int
	factors  optim.PenaltyFactors
}

// fitRows trains from the start, and returns the weights. It gives up when the loss is no longer finite.
func (r *run) fitRows(rows []batch.Row) []float32 {
	state := make([]float32, r.keys*r.rule.Slots())
	if h, ok := method.HooksOf(r.job).(initializer); ok {
		h.Init(r.job, nil, param.Key(r.penalizedKeys()))(state[:r.keys], 0)
	}
	model, workers := r.learner(r.rule), r.job.Run.Workers
	if m, ok := model.(inPlaceLearner); ok && workers == 1 && r.rule.Local() && r.rule.Lazy() {
		return r.stepInPlace(m, state, rows)
	}
	sums, touched := make([]float32, r.keys*r.rule.Pushed()), make([]uint32, r.keys)
	var b batch.Block
	for round, some := range r.rounds(rows) {
		clear(sums)
		clear(touched)
		for w := range workers {
			r.block(&b, part(some, w, workers)).Round = int64(round)
			contribution, loss := model.Learn(&b, r.pull(&b, state, r.rule.Pulled()))
			if !linalg.FiniteScalar(loss) {
				return slices.Repeat([]float32{float32(math.NaN())}, r.keys)
			}
			trainer.Clip(contribution, b.Rows(), r.job.Optimizer.ClipNorm)
			r.push(sums, &b, contribution)
			r.touch(touched, &b)
		}
		info := optim.RoundInfo{Number: int64(round), Turn: int64(round), Rows: int64(len(some)),
			Steps: float64(len(some)) / float64(workers), Factors: r.factors}
		r.rule.Combine(state, state, sums, touched, info, r.penalizedKeys())
	}
	return state[:r.keys]
}

// inPlaceLearner is a model that can take its local steps on the state itself.
type inPlaceLearner interface {
	TakeSteps(b *batch.Block, state []float32) (loss float64)
}

// stepInPlace is fitRows where a server would only add the changes of one worker to the state. With many classes,
// moving these changes would take longer than the steps.
func (r *run) stepInPlace(model inPlaceLearner, state []float32, rows []batch.Row) []float32 {
	biases := state[r.keys-r.plan.Width : r.keys]
	r.plan.Scaling.AddOffsets(biases)
	offsets := slices.Clone(biases)
	var b batch.Block
	for round, some := range r.rounds(rows) {
		b.Reset()
		b.Append([]*batch.CSR{r.standardized}, some, uint32(len(r.columns)))
		b.Round = int64(round)
		model.TakeSteps(&b, state)
	}
	linalg.SubFrom(biases, offsets)
	return state[:r.keys]
}

// rounds yields the number and the rows of each round. Each epoch has another order.
func (r *run) rounds(rows []batch.Row) iter.Seq2[int, []batch.Row] {
	return func(yield func(int, []batch.Row) bool) {
		rows := slices.Clone(rows)
		for round := range r.perEpoch * r.job.Run.Epochs {
			if round%r.perEpoch == 0 {
				linalg.Shuffle(rows)
			}
			if !yield(round, part(rows, round%r.perEpoch, r.perEpoch)) {
				return
			}
		}
	}
}

// touch counts a worker for each key of its block.
func (r *run) touch(touched []uint32, b *batch.Block) {
	width := r.plan.Width
	for _, column := range b.Columns {
		for k := range width {
			touched[int(column)*width+k]++
		}
	}
}

// part returns the i-th of n nearly equal parts of the rows.
func part(rows []batch.Row, i, n int) []batch.Row { return rows[i*len(rows)/n : (i+1)*len(rows)/n] }
