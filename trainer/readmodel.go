package trainer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// This file reads a model from the servers while no round runs, for an evaluation or to score a stream. It uses these
// terms:
//   - A key is one parameter, and the weights are their values. A column is a feature, and has Plan.Width keys. The
//     tail is the keys after the last column, such as the biases.
//   - The servers' weights become those of the saved model in up to three steps. A Finisher changes their form, as from
//     counts to probabilities. A scaling.Conversion undoes the standardization of the rows. A correction of the bias
//     undoes the downsampling of negative rows. Keeping the share data.negative_rate of them divides the odds of every
//     row by that rate, so the correction adds its logarithm.
//   - A model is read whole, or per shard: then some rows at a time are renumbered to the columns that they use, which
//     their Names list, and only these columns are fetched. Topic models (inParts) decide that by their memory, in
//     topicmodel.go.

// modelReader reads the parameters of a job from its servers, for evaluations and for a Scorer. It converts them to
// those of the saved model, and decides whether to read all at once or only those that some rows use. It is safe for
// concurrent use.
type modelReader struct {
	// config is the host's configuration.
	config *Config
	// ranges splits the columns to be read by range.
	ranges *Partitioner
	// memory is asked before each large allocation.
	memory *memoryBudget
}

// evaluationModel is the model as it would be saved, which is what evaluations measure.
type evaluationModel struct {
	// Model computes the metrics.
	Model
	// weights has the parameters of all keys. It is nil if they are read as rows need them.
	weights []float32
	// corrected returns weights with the biases corrected for data.negative_rate, as those of the saved model are. Test
	// rows need that, since they are not downsampled. It is nil if weights is.
	corrected func() []float32
	// conversion turns parameters for standardized rows into those for the original units. It may be nil.
	conversion *scaling.Conversion
	// finish does the work of a Finisher for parameters that are read as rows need them. It may be nil.
	finish func([]float32)
	// centers subtracts from rows the centers that the saved model does not fold into its biases. It may be nil.
	centers *scaling.RowScaler
}

// maxWholeModelKeys is the largest model without topics that a trainer reads whole if it has the choice. That is 64 MiB
// of weights. Reading it whole takes more memory, but fetches no parameter twice.
const maxWholeModelKeys = 1 << 24

// readBatchNonzeros is the number of nonzeros up to which small shards are collected before their parameters are read.
// That saves round trips, at the price of a copy of these rows.
const readBatchNonzeros = 1 << 16

// partKeys bounds the parameters that an evaluation reads at a time, except those of topics. It does not follow the
// memory, since some metrics are summed part by part. A part has 16 MiB of weights.
const partKeys = 1 << 22

// readModel returns the current model. With perShard it leaves the parameters to be read as rows need them, and reads
// only what depends on all columns: the sums of a topic model, and what the conversion needs. reader is a number that
// differs between trainers, so that they begin with different ranges.
func (r *modelReader) readModel(ctx context.Context, perShard bool, reader int) (e evaluationModel, err error) {
	p := r.config.Plan
	// Evaluator is set if another model than the one that trains computes the metrics.
	e.Model = cmp.Or(r.config.Evaluator, r.config.Model)
	if p.Scaling != nil {
		// Training has seen standardized rows. Kept has the centers that are too large to fold into the biases.
		e.conversion = p.Scaling.ToRaw()
		e.centers = scaling.Centering(p.Scaling.Kept)
	}
	if perShard {
		if err := r.sumColumns(ctx, &e); err != nil {
			return e, err
		}
		return e, r.prepareConversion(ctx, e.conversion)
	}
	if r.config.Assemble != nil {
		err = r.assemble(ctx, &e)
	} else {
		err = r.readWeights(ctx, &e, reader)
	}
	if err != nil {
		return e, err
	}
	e.corrected = sync.OnceValue(func() []float32 {
		weights := e.weights
		// This is the shift of the biases for data.negative_rate, and 0 without downsampling.
		correction := plan.Correction(p.Job)
		if correction != 0 {
			weights = slices.Clone(weights)
		}
		plan.Correct(weights, p.Layout, correction)
		return weights
	})
	return e, nil
}

// evaluationBytes returns the least memory with which the model can be evaluated. readKeyBytes is the memory for
// reading one parameter, 8 bytes, since its float32 is both in a response and in the joined result. PartsOnWorkers
// marks a kind such as als, whose workers hold parts of the model, and User a user's own model.
func (r *modelReader) evaluationBytes() int64 {
	switch {
	case r.config.Plan.Job.Model.About().PartsOnWorkers: // a few copies of one range, since the rest can be on disk
		return 2 * readKeyBytes * int64(r.config.Plan.Ranges[0].Len())
	case r.config.User != nil: // it reads one batch at a time
		return readKeyBytes * int64(r.config.Plan.BatchKeys())
	// A topic model is read whole if it fits, and otherwise in batches of columns.
	case r.inParts():
		return min(r.wholeModelBytes(), r.topicBatchBytes())
	case r.readsPerShard():
		return readKeyBytes * int64(min(r.collectedNonzeros(), r.partColumns())*r.config.Plan.Width)
	}
	return r.wholeModelBytes()
}

// wholeModelBytes returns the memory that it takes to read the whole model.
func (r *modelReader) wholeModelBytes() int64 {
	// Beside the float32 weights, allow for up to 64 MiB in the responses that are being received.
	const keysInTransit = 1 << 24
	return 4 * int64(r.config.Plan.Keys+min(r.config.Plan.Keys, keysInTransit))
}

// readWeights reads all parameters, and converts them to those of the saved model.
func (r *modelReader) readWeights(ctx context.Context, e *evaluationModel, reader int) (err error) {
	err = r.memory.require(r.wholeModelBytes(), "the model that it evaluates", "make the model smaller")
	if err != nil {
		return err
	}
	if e.weights, err = r.config.ReadWeights(ctx, reader); err != nil {
		return err
	}
	// The model may be its own Finisher, as that of lda is. Otherwise the Config may have one, as for an additive
	// model.
	own, _ := r.config.Model.(Finisher)
	if f := cmp.Or(own, r.config.Finisher); f != nil {
		FinishAll(f, e.weights, r.config.Plan.Layout.Tail)
	}
	if e.conversion != nil {
		e.conversion.All(e.weights)
	}
	return nil
}

// ReadWeights returns the weights of all keys at the end of training. It reads a few ranges at a time, which keeps its
// link busy while one server is serving other trainers. All of a large model at once could starve the heartbeats.
//
// reader is any number that differs between the trainers, and selects the range to begin with. If all began with the
// same one, they would wait for one server at a time.
func (c *Config) ReadWeights(ctx context.Context, reader int) ([]float32, error) {
	// The number is a compromise between the two concerns above.
	const rangesAtOnce = 3
	weights := make([]float32, c.Plan.Keys)
	ranges := c.Plan.Ranges
	first := int(linalg.Mix(uint64(reader)) % uint64(len(ranges)))
	atOnce := 1 // a server copies what is read, which would only cost memory in one process
	if c.Networked {
		atOnce = rangesAtOnce
	}
	err := parallel.TryAtOnce(ctx, len(ranges), atOnce, func(ctx context.Context, i int) error {
		id := (first + i) % len(ranges)
		return c.ReadRange(ctx, weights[ranges[id].Lo:ranges[id].Hi], param.RangeID(id))
	})
	if err != nil {
		return nil, fmt.Errorf("read the model: %w", err)
	}
	return weights, nil
}

// ReadRange fills dst with the weights of a range at the end of training.
func (c *Config) ReadRange(ctx context.Context, dst []float32, id param.RangeID) error {
	read := 0
	err := c.Servers.Range(ctx, id, func(piece []float32) error {
		copy(dst[min(read, len(dst)):], piece)
		read += len(piece)
		return nil
	})
	if err == nil && read != len(dst) {
		return param.Errorf(param.Invalid, "range %d of the model has %d parameters, not %d", id, read, len(dst))
	}
	return err
}

// assemble reads a model of variable size, such as boosted trees. Each range holds a result beside its weights.
// Config.Assemble joins these to the model's parameters, and Compile decodes them for prediction.
func (r *modelReader) assemble(ctx context.Context, e *evaluationModel) (err error) {
	result := func(id param.RangeID) ([]float32, error) { return r.config.Servers.Result(ctx, id) }
	if e.weights, _, err = r.config.Assemble(result, len(r.config.Plan.Ranges)); err != nil {
		return err
	}
	e.Model, err = e.Model.(Compiler).Compile(e.weights)
	return err
}

// prepareConversion reads the parameters that c needs in order to convert weights to the original units, and passes
// them to it in batches. Undoing the centering of a column moves a multiple of its weight into the biases, so c must
// see such columns even if no evaluated row has them. c may be nil.
func (r *modelReader) prepareConversion(ctx context.Context, c *scaling.Conversion) error {
	if c == nil {
		return nil
	}
	most := uint32(max(1, min(r.collectedNonzeros(), r.partColumns())))
	for _, span := range c.Needs() {
		for first := span.First; first < span.End; first += min(most, span.End-first) {
			columns := buffer.Consecutive(nil, first, first+min(most, span.End-first))
			weights, err := r.readValues(ctx, columns)
			if err != nil {
				return err
			}
			c.Observe(first, weights[:len(columns)*r.config.Plan.Width])
		}
	}
	c.Finish()
	return nil
}

// readValues returns the parameters of some ascending columns, followed by the tail: the parameters that belong to no
// column, such as the biases. They are as the servers have them, without any conversion.
func (r *modelReader) readValues(ctx context.Context, columns []uint32) ([]float32, error) {
	p := r.config.Plan
	// The column after the last one stands for the tail. The ranges of a full-batch method are addressed by single
	// keys, so all of the tail must be listed. Otherwise a dense range, which is always read whole, has any further
	// keys of the tail.
	columns = append(slices.Clone(columns), uint32(p.Train.Columns))
	var needed *ColumnPartition
	if p.Job.Method().FullBatch() {
		for i := 1; i*p.Width < p.Layout.Tail; i++ { // the tail may be wider than a column
			columns = append(columns, uint32(p.Train.Columns)+uint32(i))
		}
		needed = r.ranges.Keys(columns, p.Width)
	} else {
		needed = r.ranges.Partition(columns)
	}
	const purpose = "the parameters of the rows that it evaluates"
	if err := r.memory.require(readKeyBytes*int64(needed.keyCount()), purpose, "make the model smaller"); err != nil {
		return nil, err
	}
	weights, err := r.config.Servers.Values(ctx, needed.offsets)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the model: %w", err)
	case len(weights) != needed.keyCount():
		return nil, param.Errorf(param.Invalid, "the servers returned %d of %d parameters",
			len(weights), needed.keyCount())
	}
	return weights, nil
}

// readUsedWeights returns the parameters for rows that batch.CSR.Own has renumbered. They are converted to those of the
// saved model.
func (r *modelReader) readUsedWeights(ctx context.Context, rows *batch.CSR, model evaluationModel) ([]float32, error) {
	p := r.config.Plan
	c := model.conversion
	weights, err := r.readValues(ctx, rows.Names)
	if err == nil && model.finish != nil {
		model.finish(weights)
	}
	if err != nil || c == nil {
		return weights, err
	}
	for i, column := range rows.Names {
		c.Columns(column, weights[i*p.Width:(i+1)*p.Width])
	}
	c.Tail(weights[len(rows.Names)*p.Width:])
	return weights, nil
}

// readsPerShard reports whether evaluations read only the parameters that each shard needs. A topic model does so if it
// does not fit. Another model does so if it is large, and if its rows use only some of its parameters.
//
// That excludes one with a Config.Finisher, which is an additive model. Both its conversion and its terms refer to
// columns by their numbers, which the rows lose when they are renumbered for a partial read.
//
// It also excludes trees (Config.Assemble), a job whose rounds each update all parameters (Plan.Whole), and a
// full-batch model unless most of its parameters may have stayed 0 (Plan.MaySaveSparse).
func (r *modelReader) readsPerShard() bool {
	p := r.config.Plan
	if r.inParts() {
		return !r.holdsTopics()
	}
	return p.Keys > maxWholeModelKeys && r.config.Assemble == nil && r.config.Finisher == nil && !p.Whole &&
		(!p.Job.Method().FullBatch() || p.MaySaveSparse())
}

// partColumns returns how many distinct columns an evaluation reads at a time.
func (r *modelReader) partColumns() int {
	if r.inParts() {
		return r.topicBatchColumns()
	}
	return max(1, partKeys/r.config.Plan.Width)
}

// collectedNonzeros returns how many nonzeros an evaluation collects before it reads their parameters. That is fewer if
// a column has many parameters.
func (r *modelReader) collectedNonzeros() int {
	// The collected rows then use at most 128 MiB of weights.
	const mostKeys = 1 << 25
	return max(1, min(readBatchNonzeros, mostKeys/r.config.Plan.Width))
}

// withWeights calls use with rows of a set, and the parameters with which to evaluate them. If the model was not read
// whole, it takes the rows in parts, fetches only the parameters that each uses, and renumbers its columns to match.
func (r *modelReader) withWeights(ctx context.Context, model evaluationModel, set plan.Set, rows *batch.CSR,
	use func(*batch.CSR, []float32)) error {
	p := r.config.Plan
	if model.weights != nil {
		use(rows, model.weightsFor(set))
		return nil
	}
	return rows.OwnParts(p.Train.Columns, r.partColumns(), func(part *batch.CSR) error {
		weights, err := r.readUsedWeights(ctx, part, model)
		if err != nil {
			return err
		}
		if set == plan.SetTest {
			// Test rows are not downsampled, so they need the corrected biases.
			plan.Correct(weights, p.Layout, plan.Correction(p.Job))
		}
		use(part, weights)
		return nil
	})
}

// weightsFor returns the parameters of a model that was read whole, for rows of a set.
func (e *evaluationModel) weightsFor(set plan.Set) []float32 {
	if set == plan.SetTest {
		return e.corrected()
	}
	return e.weights
}
