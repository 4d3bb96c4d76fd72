package choice

import (
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// maxPilotWork bounds the parameter updates of one pilot fit, and maxPilotKeys its parameters.
const maxPilotWork, maxPilotKeys = 30_000_000, MaxPenalizedKeys

// Pilot chooses the penalty of a job that runs several epochs of adagrad. Such a job has no passes for a search, so
// small models are fitted to the sample instead.
type Pilot struct {
	Rank int     // the factors of a column, 0 for a linear model
	Rate float64 // the learning rate
	// Candidates are values of model.l2 times the number of rows, in standardized units. The default is first.
	Candidates []float64
}

// LinearPilot is the Pilot of logistic and linear regression.
var LinearPilot = Pilot{Rate: 0.3, Candidates: []float64{sparsePrecision, 2, 0.5, 0.125}}

// Precision returns the best candidate. It is 0 if the job needs no pilot, or none is clearly better than the default.
func (c Pilot) Precision(j *job.Job, sample *scaling.Sample, stats *scaling.Statistics) float64 {
	x := Problem{Statistics: stats}
	if j.Auto == nil || !j.Auto.Given || !j.Auto.L2 || j.Method().FullBatch() || j.Model.Init != "" ||
		j.Data.Offset != nil || j.Data.Text != nil || stats.Documents || !x.sparse() {
		return 0
	}
	width := 1 + c.Rank
	epochs := min(j.Run.Epochs, maxPilotWork/max(1, len(sample.Rows.Values)*width))
	if epochs < 2 || stats.Used*int64(width) > maxPilotKeys {
		return 0
	}
	p := newPilot(c, j, sample, stats)
	best, losses := 0.0, p.fit(c.Candidates[0], epochs)
	for _, precision := range c.Candidates[1:] {
		next := p.fit(precision, epochs)
		if !clearlyLower(next, losses) {
			break
		}
		best, losses = precision, next
	}
	return best
}

// clearlyLower reports whether the paired losses a are lower than b by more than a standard error.
func clearlyLower(a, b []float64) bool {
	var sum, squares float64
	for i := range a {
		d := b[i] - a[i]
		sum += d
		squares += float64(d * d)
	}
	return sum > math.Sqrt(squares)
}

// pilot is a factorization machine, possibly of rank 0, that adagrad fits to four fifths of a sample.
type pilot struct {
	rows              *batch.CSR // standardized
	places            []uint32   // for each nonzero, the position of its column among the used columns
	counts            []float64  // the training rows of each column
	train, validation []int
	loss              *objective.Objective
	width             int // the parameters of a column: its weight, then its factors
	rate, initScale   float64
	nullMargin        float64

	// The last parameter is the bias. sums has Σ parameter·value of the current row.
	parameters, accumulators, sums []float64
}

func newPilot(c Pilot, j *job.Job, sample *scaling.Sample, stats *scaling.Statistics) *pilot {
	s := scaling.New(j, stats, scaling.Shape{}, nil)
	p := &pilot{rows: s.Rows().Apply(sample.Rows), width: 1 + c.Rank, rate: c.Rate, initScale: j.Model.InitScale}
	p.loss = j.Model.ObjectiveIn(s.LossUnits(stats), sample.Labels)
	if j.Model.RowLoss().Labels == objective.TwoClasses {
		p.nullMargin = s.Intercept()
	}
	index := batch.NewColumnIndex(sample.Columns)
	index.Mark(p.rows.Columns)
	p.counts = make([]float64, len(index.Number())+1) // one is for columns beyond the model's
	p.places = index.Of(nil, p.rows.Columns)

	order := shuffled(p.rows.Rows())
	p.validation, p.train = order[:len(order)/param.Parts], order[len(order)/param.Parts:]
	for _, i := range p.train {
		for _, place := range p.places[p.rows.Offsets[i]:p.rows.Offsets[i+1]] {
			p.counts[place]++
		}
	}
	return p
}

// fit trains from the start, and returns the loss of each validation row.
func (p *pilot) fit(precision float64, epochs int) []float64 {
	n := len(p.counts) * p.width
	p.parameters, p.accumulators, p.sums = make([]float64, n+1), make([]float64, n+1), make([]float64, p.width)
	for key := range n {
		if key%p.width > 0 {
			p.parameters[key] = math.Copysign(p.initScale, float64(int64(linalg.Mix(uint64(key)))))
		}
	}
	p.parameters[n] = p.nullMargin
	for range epochs {
		for _, i := range p.train {
			p.learn(i, precision)
		}
	}
	losses := make([]float64, len(p.validation))
	for k, i := range p.validation {
		losses[k], _ = p.score(i)
	}
	return losses
}

// score returns the weighted loss of a row and its derivative, and sets p.sums.
func (p *pilot) score(i int) (loss, gradient float64) {
	clear(p.sums)
	pairs := 0.0
	for at := p.rows.Offsets[i]; at < p.rows.Offsets[i+1]; at++ {
		for k, parameter := range p.parameters[int(p.places[at])*p.width:][:p.width] {
			term := float64(parameter * float64(p.rows.Values[at]))
			if k > 0 {
				pairs += float64(term * p.sums[k])
			}
			p.sums[k] += term
		}
	}
	loss, gradient = p.loss.Gradient(p.parameters[len(p.parameters)-1]+p.sums[0]+pairs, p.rows.Labels[i])
	weight := batch.Weight(p.rows.Weights, i)
	return float64(loss * weight), float64(gradient * weight)
}

// learn takes the step of a row. The penalty of a column is spread over its rows.
func (p *pilot) learn(i int, precision float64) {
	_, gradient := p.score(i)
	p.step(len(p.parameters)-1, gradient, 0)
	for at := p.rows.Offsets[i]; at < p.rows.Offsets[i+1]; at++ {
		x, first, l2 := float64(p.rows.Values[at]), int(p.places[at])*p.width, precision/p.counts[p.places[at]]
		byWeight := float64(gradient * x)
		p.step(first, byWeight, l2)
		for k := 1; k < p.width; k++ {
			others := p.sums[k] - float64(p.parameters[first+k]*x)
			p.step(first+k, float64(byWeight*others), l2)
		}
	}
}

// step is one of adagrad, with an implicit step for the penalty.
func (p *pilot) step(key int, gradient, l2 float64) {
	const epsilon = 0.01
	p.accumulators[key] += float64(gradient * gradient)
	root := math.Sqrt(p.accumulators[key] + epsilon)
	p.parameters[key] = (float64(p.parameters[key]*root) - float64(p.rate*gradient)) / (root + float64(p.rate*l2))
}
