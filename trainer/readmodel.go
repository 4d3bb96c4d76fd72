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

// evaluationModel is the model as it would be saved, which is what evaluations measure.
type evaluationModel struct {
	Model
	weights    []float32           // of all keys; nil if they are read as rows need them
	corrected  func() []float32    // weights, corrected for data.negative_rate as those of the saved model are
	conversion *scaling.Conversion // to the original units, for parameters that are read on demand; may be nil
	finish     func([]float32)     // does the work of a Finisher for parameters that are read on demand; may be nil
	centers    *scaling.RowScaler
}

// readModel returns the current model. With perShard it leaves the parameters to be read as rows need them. reader
// is as for Config.ReadWeights.
func (h *Host) readModel(ctx context.Context, perShard bool, reader int) (e evaluationModel, err error) {
	p := h.config.Plan
	e.Model = cmp.Or(h.config.Evaluator, h.config.Model)
	if p.Scaling != nil {
		e.conversion, e.centers = p.Scaling.ToRaw(), scaling.Centering(p.Scaling.Kept)
	}
	if perShard {
		if err := h.sumColumns(ctx, &e); err != nil {
			return e, err
		}
		return e, h.observe(ctx, e.conversion)
	}
	if h.config.Assemble != nil {
		err = h.assemble(ctx, &e)
	} else {
		err = h.readWeights(ctx, &e, reader)
	}
	if err != nil {
		return e, err
	}
	e.corrected = sync.OnceValue(func() []float32 {
		weights, correction := e.weights, plan.Correction(p.Job)
		if correction != 0 {
			weights = slices.Clone(weights)
		}
		plan.Correct(weights, p.Layout, correction)
		return weights
	})
	return e, nil
}

// evaluationBytes returns the least memory with which the model can be evaluated.
func (h *Host) evaluationBytes() int64 {
	switch {
	case h.config.Plan.Job.Model.About().PartsOnWorkers: // a few copies of one range, since the rest can be on disk
		return 2 * readKeyBytes * int64(h.config.Plan.Ranges[0].Len())
	case h.config.User != nil: // it reads one batch at a time
		return readKeyBytes * int64(h.config.Plan.BatchKeys())
	case h.inParts():
		return min(h.wholeModelBytes(), h.topicBatchBytes())
	case h.readsPerShard():
		return readKeyBytes * int64(min(h.readColumns(), h.partColumns())*h.config.Plan.Width)
	}
	return h.wholeModelBytes()
}

// wholeModelBytes returns the memory that it takes to read the whole model.
func (h *Host) wholeModelBytes() int64 {
	const keysInTransit = 1 << 24
	return 4 * int64(h.config.Plan.Keys+min(h.config.Plan.Keys, keysInTransit))
}

// readWeights reads all parameters, and converts them to those of the saved model.
func (h *Host) readWeights(ctx context.Context, e *evaluationModel, reader int) (err error) {
	if err := h.memory.require(h.wholeModelBytes(), "the model that it evaluates", "make the model smaller"); err != nil {
		return err
	}
	if e.weights, err = h.config.ReadWeights(ctx, reader); err != nil {
		return err
	}
	own, _ := h.config.Model.(Finisher)
	if f := cmp.Or(own, h.config.Finisher); f != nil {
		FinishAll(f, e.weights, h.config.Plan.Layout.Tail)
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
	const rangesAtOnce = 3
	weights, ranges := make([]float32, c.Plan.Keys), c.Plan.Ranges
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

// assemble reads a model of variable size.
func (h *Host) assemble(ctx context.Context, e *evaluationModel) (err error) {
	result := func(id param.RangeID) ([]float32, error) { return h.config.Servers.Result(ctx, id) }
	if e.weights, _, err = h.config.Assemble(result, len(h.config.Plan.Ranges)); err != nil {
		return err
	}
	e.Model, err = e.Model.(Compiler).Compile(e.weights)
	return err
}

// observe reads the parameters that c needs in order to convert weights to the original units, and passes them to it in
// batches.
func (h *Host) observe(ctx context.Context, c *scaling.Conversion) error {
	if c == nil {
		return nil
	}
	most := uint32(max(1, min(h.readColumns(), h.partColumns())))
	for _, span := range c.Needs() {
		for first := span.First; first < span.End; first += min(most, span.End-first) {
			columns := buffer.Consecutive(nil, first, first+min(most, span.End-first))
			weights, err := h.values(ctx, columns)
			if err != nil {
				return err
			}
			c.Observe(first, weights[:len(columns)*h.config.Plan.Width])
		}
	}
	c.Finish()
	return nil
}

// values returns the parameters of some columns, followed by the tail: the parameters that belong to no column, such as
// the biases.
func (h *Host) values(ctx context.Context, columns []uint32) ([]float32, error) {
	p := h.config.Plan
	columns = append(slices.Clone(columns), uint32(p.Train.Columns))
	var needed *ColumnPartition
	if p.Job.Method().FullBatch() {
		for i := 1; i*p.Width < p.Layout.Tail; i++ { // the tail may be wider than a column
			columns = append(columns, uint32(p.Train.Columns)+uint32(i))
		}
		needed = h.ranges.Keys(columns, p.Width)
	} else {
		needed = h.ranges.Partition(columns)
	}
	const purpose = "the parameters of the rows that it evaluates"
	if err := h.memory.require(readKeyBytes*int64(needed.keys()), purpose, "make the model smaller"); err != nil {
		return nil, err
	}
	weights, err := h.config.Servers.Values(ctx, needed.offsets)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the model: %w", err)
	case len(weights) != needed.keys():
		return nil, param.Errorf(param.Invalid, "the servers returned %d of %d parameters", len(weights), needed.keys())
	}
	return weights, nil
}

// readUsedWeights returns the parameters for rows that batch.CSR.Own has renumbered.
func (h *Host) readUsedWeights(ctx context.Context, rows *batch.CSR, model evaluationModel) ([]float32, error) {
	p, c := h.config.Plan, model.conversion
	weights, err := h.values(ctx, rows.Names)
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
