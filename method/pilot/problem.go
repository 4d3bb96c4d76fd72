package pilot

import (
	"math"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/method/models"
	"parley/trainer"
)

// validationGroups is the number of groups into which the rows of a fold are divided, to estimate standard errors.
const validationGroups = 40

// problem is a subsample as the completed job of a plan trains on it. It has only the columns that the rows use, so its
// parameters are few: Width for each of these columns, and then as many for the biases.
type problem struct {
	*subsample
	plan         *plan.Plan
	standardized *batch.CSR // its columns are indices into columns
	columns      []uint32
	keys         int
	parts        []fold
	gradient     trainer.Learner // returns the gradient, and the loss at the given parameters
	builder      batch.Builder
	pulled       []float32 // the memory of pull
}

// fold has the rows of one fit.
type fold struct {
	train      []batch.Row
	whole      func() *batch.Block // returns that of all rows of train, which only some fits need
	validation []*batch.Block
}

// fit has a model for each validated fold of a problem.
type fit struct {
	problem    *problem
	rateFactor float64     // its learning rate over that of the job
	weights    [][]float32 // by fold
	losses     losses
}

func newProblem(p *plan.Plan, rows *subsample) *problem {
	standardized := *p.Scaling.Rows().Apply(rows.rows)
	index := batch.NewColumnIndexFor(p.Train.Columns, int64(len(standardized.Columns)))
	index.Mark(standardized.Columns)
	x := &problem{subsample: rows, plan: p, standardized: &standardized, columns: index.Number()}
	standardized.Columns = index.Of(nil, standardized.Columns)
	x.weighClasses()
	x.keys, x.gradient = (len(x.columns)+1)*p.Width, x.learner(nil)
	for k := range rows.folds {
		train, validation := rows.split(k)
		f := fold{train: train}
		f.whole = sync.OnceValue(func() *batch.Block { return x.block(new(batch.Block), train) })
		for group := range slices.Chunk(validation, (len(validation)+validationGroups-1)/validationGroups) {
			f.validation = append(f.validation, x.block(new(batch.Block), group))
		}
		x.parts = append(x.parts, f)
	}
	return x
}

// weighClasses multiplies the weights of the rows by those of model.class_weight.
func (x *problem) weighClasses() {
	byClass := x.plan.ClassWeights()
	labels := x.plan.Train.LabelValues()
	rows := x.standardized
	if byClass == nil {
		return
	}
	weights := make([]float32, rows.Rows())
	for i, label := range rows.Labels {
		class, _ := slices.BinarySearch(labels, label)
		weights[i] = float32(batch.Weight(rows.Weights, i)) * byClass[class]
	}
	rows.Weights = weights
}

// learner returns the job's model, which takes local steps with the rule if that is a local one.
func (x *problem) learner(rule models.Rule) trainer.Learner {
	p := x.plan
	model := panics.Must(models.New(models.Settings{Model: p.Job.Model, Labels: p.Train.LabelValues(), Rule: rule,
		Units: p.Scaling.LossUnits(p.Train.Statistics), MaxGradient: p.Scaling.MaxGradient(p.Train.Statistics),
	})) // only labels that do not suit the loss are an error, and Run has checked them
	return model.(trainer.Learner)
}

// block builds the block of some rows in dst, and returns it.
func (x *problem) block(dst *batch.Block, rows []batch.Row) *batch.Block {
	x.builder.Build(dst, []*batch.CSR{x.standardized}, rows, uint32(len(x.columns)))
	return dst
}

// pull returns the first slots of the state for the columns of a block, as a worker gets them. The result is valid
// until the next call.
func (x *problem) pull(b *batch.Block, state []float32, slots int) []float32 {
	width, n := x.plan.Width, len(b.Columns)*x.plan.Width
	x.pulled = slices.Grow(x.pulled[:0], slots*n)[:slots*n]
	for slot := range slots {
		from, to := state[slot*x.keys:], x.pulled[slot*n:]
		for i, column := range b.Columns {
			for k := range width {
				to[i*width+k] = from[int(column)*width+k]
			}
		}
	}
	x.plan.Scaling.AddOffsets(x.pulled[:n])
	return x.pulled
}

// push adds the contribution of a block to the sums, which have the same slots for all keys.
func (x *problem) push(sums []float32, b *batch.Block, contribution []float32) {
	width, n := x.plan.Width, len(b.Columns)*x.plan.Width
	for slot := range len(contribution) / n {
		from, to := contribution[slot*n:], sums[slot*x.keys:]
		for i, column := range b.Columns {
			for k := range width {
				to[int(column)*width+k] += from[i*width+k]
			}
		}
	}
}

// meanLoss returns that of a block in the label's units. It is infinite if the weights have diverged.
func (x *problem) meanLoss(b *batch.Block, weights []float32) float64 {
	_, loss := x.gradient.Learn(b, x.pull(b, weights, 1))
	if !linalg.FiniteScalar(loss) {
		return math.Inf(1)
	}
	return x.plan.Scaling.RawLoss(loss / float64(b.Rows()))
}

// validate returns the fit that has the given weights for each fold.
func (x *problem) validate(weights [][]float32) *fit {
	f := &fit{problem: x, weights: weights}
	for k, part := range x.parts {
		for _, b := range part.validation {
			f.losses = append(f.losses, x.meanLoss(b, weights[k]))
		}
	}
	return f
}

// nullLosses returns the validation losses of the null model, whose standardized parameters are 0.
func (x *problem) nullLosses() losses {
	return x.validate(slices.Repeat([][]float32{make([]float32, x.keys)}, x.folds)).losses
}

// trainingLoss returns the mean loss of the first fold's model on its own rows.
func (f *fit) trainingLoss() float64 {
	return f.problem.meanLoss(f.problem.parts[0].whole(), f.weights[0])
}

// penaltyFactors returns the factor of each key, or nil if all are 1.
func (x *problem) penaltyFactors(penalty *scaling.Penalty) (factors []float32) {
	width := x.plan.Width
	firstKeys := buffer.Map(x.columns, func(column uint32) param.Key { return param.Key(column) * param.Key(width) })
	for _, key := range append(firstKeys, x.plan.Bias()) {
		factors = penalty.AppendFactors(factors, key, width)
	}
	return factors
}

// penalizedKeys returns the end of the regularized keys.
func (x *problem) penalizedKeys() int { return x.keys - int(x.plan.Keys-x.plan.Penalized()) }

// losses has the mean loss of each group of validation rows, in the label's units. All fits to a subsample have the
// same groups, so their losses can be compared in pairs. A fit that has diverged has infinite losses.
type losses []float64

func (l losses) mean() float64 { return linalg.Sum(l) / float64(len(l)) }

// standardError returns that of the difference between the two means.
func (l losses) standardError(other losses) float64 {
	mean, squares := other.mean()-l.mean(), 0.0
	for i := range l {
		d := other[i] - l[i] - mean
		squares += float64(d * d)
	}
	return math.Sqrt(squares) / float64(len(l))
}

// below reports whether the mean is lower than the other one by more than so many standard errors. Every mean is below
// an infinite one. A single group that explodes makes a difference of just over one standard error.
func (l losses) below(other losses, errors float64) bool {
	if math.IsInf(other.mean(), 1) {
		return !math.IsInf(l.mean(), 1)
	}
	return other.mean()-l.mean() > errors*l.standardError(other)
}
