package trainer

import (
	"context"

	"parley/internal/plan"
)

// This file has the part of modelReader for topic models that a trainer has no room for. During an evaluation, each
// batch of rows then pulls its own columns. That gives the same bits as the whole model, so memory may decide between
// the two. The whole model is faster, since batches pull the frequent columns again and again.
//
// modelReader reads the parameters from the servers. A column is a term of the vocabulary, and has Plan.Width keys, or
// parameters: one for each topic. The tail is the keys after the last column, so Plan.Bias(), its first key, is the
// number of the columns' keys. Even a model that is read in batches needs sums over all columns. A ColumnSummer uses
// them to evaluate rows, and a Finisher to convert the servers' parameters to those of the saved model, as from counts
// to probabilities.

// pulledKeyBytes is the memory for a parameter of a batch. readKeyBytes counts a float32 in the response and one in the
// joined result, and the 4 its offset in the request.
const pulledKeyBytes = readKeyBytes + 4

// inParts reports whether the job's model is of a kind that may be larger than the memory, as topic models are.
func (r *modelReader) inParts() bool { return r.config.Plan.Job.Model.About().InParts }

// topicBatchColumns returns how many distinct columns a batch may have. They take at most a tenth of the memory.
// However much there is, a batch has no more parameters than the largest other model that is read whole.
func (r *modelReader) topicBatchColumns() int {
	// That is 2²⁴ parameters. A memory limit of 0 means that there is none.
	keys := int64(maxWholeModelKeys)
	if r.memory.limit > 0 {
		keys = min(keys, r.memory.limit/10/pulledKeyBytes)
	}
	return int(keys) / r.config.Plan.Width
}

// topicBatchBytes returns the memory of a batch. It may exceed topicBatchColumns in two cases. A batch may always have
// twice the columns of its longest row, for which the mean (RowValues) stands here. And sumColumns reads at least
// ScanAlignment (1,024) columns at a time, since models may round their sums after so many.
func (r *modelReader) topicBatchBytes() int64 {
	p := r.config.Plan
	return pulledKeyBytes * int64(p.Width) * max(int64(r.topicBatchColumns()), 2*p.RowValues(), ScanAlignment)
}

// holdsTopics reports whether an evaluation that begins now reads the whole model. It does if the kernels can address
// the model with their 32 bits (plan.MaxHeldKeys), and if that takes no more memory than a batch or the job can spare
// the memory. The Footprint knows what else the job keeps in this process, and is nil if there is nothing.
func (r *modelReader) holdsTopics() bool {
	bytes := r.wholeModelBytes()
	f := r.config.Footprint
	return r.config.Plan.Bias() <= plan.MaxHeldKeys && (bytes <= r.topicBatchBytes() || f == nil || f.Spares(bytes))
}

// sumColumns gives e what it needs to know of all columns, if anything, by one pass over them.
func (r *modelReader) sumColumns(ctx context.Context, e *evaluationModel) (err error) {
	p := r.config.Plan
	read := func(columns []uint32) ([]float32, error) { return r.readValues(ctx, columns) }
	// scan reads all columns from the servers, a run at a time, when it is called. A ColumnSummer is replaced by a
	// model that knows its sums. For a Finisher, e.finish then converts the parameters of each batch.
	scan := ScanColumns(p.Train.Columns, p.Width, read)
	switch model := e.Model.(type) {
	case ColumnSummer:
		e.Model, err = model.WithSums(scan)
	case Finisher:
		e.finish, err = r.newFinishFunc(ctx, model, scan)
	}
	return err
}

// newFinishFunc scans the columns for f, and returns a function that converts a result of readValues to parameters of
// the saved model, in place. Such a result has the listed columns and then the tail, so without columns it is just the
// tail.
func (r *modelReader) newFinishFunc(ctx context.Context, f Finisher, scan ColumnScan) (func(weights []float32), error) {
	tail, err := r.readValues(ctx, nil)
	if err != nil {
		return nil, err
	}
	convert, err := f.Finish(tail, scan)
	return func(weights []float32) {
		n := len(weights) - len(tail)
		// The first argument is the number of the first column. It does not matter, since all terms of a topic model
		// are converted alike.
		convert(0, weights[:n])
		copy(weights[n:], tail)
	}, err
}
