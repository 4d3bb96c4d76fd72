package trainer

import (
	"context"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file has the evaluation of models that are partly on the trainers, which Host.Evaluate leaves to the model
// itself. method/als has such a model.
//
// A unit is what the coordinator gives a trainer to evaluate. Here it is the rows that one worker has in one set, such
// as the training rows or the holdout, and a summary has their metrics. A worker's part is not stored on the servers,
// so it is read from the trainer, with ReadPart, when the model is saved.

// WorkerModel is a Model of which some parts are not on the servers, but are computed by each worker from its rows and
// the parameters, such as the vectors of the worker's users in ALS. Each evaluation unit has the number of a worker.
type WorkerModel interface {
	Model
	// EvaluateWorkers computes the given workers' parts of the model, and calls report with each worker's metrics.
	EvaluateWorkers(ctx context.Context, h *Host, workers []param.Worker,
		report func(param.Worker, map[plan.Set]*metric.Summary)) error
	// ReadPart copies bytes of an evaluated worker's part from an offset on, and returns their number, which is 0 at
	// the end.
	ReadPart(dst []byte, w param.Worker, offset int64) (int, error)
}

// evaluateWorkers is Evaluate for a WorkerModel. A worker may have a unit in each set. It is evaluated once, and each
// of its units is reported with the summary of its set.
func (h *Host) evaluateWorkers(ctx context.Context, model WorkerModel, units []plan.Unit) error {
	workers := buffer.Map(units, func(u plan.Unit) param.Worker { return param.Worker(u.Number) })
	slices.Sort(workers)
	report := func(w param.Worker, summaries map[plan.Set]*metric.Summary) {
		for _, u := range units {
			if u.Number == int(w) {
				h.config.Report(Outcome{Unit: &u, Summary: summaries[u.Set]})
			}
		}
	}
	return model.EvaluateWorkers(ctx, h, slices.Compact(workers), report)
}
