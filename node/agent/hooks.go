package agent

import (
	"context"
	"io"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/method"
	"parley/method/models"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// The hooks of a model kind that a node calls (kind.Hooks), in the order of a job's life cycle.
type (
	preparer interface {
		// Prepare analyzes the sample of a supervised job, and adds its results to found, which the coordinator stores
		// in the manifest.
		Prepare(ctx context.Context, sample *choice.Sample, found *plan.SampleStatistics) error
	}
	tuner interface {
		// Tune runs in place of the usual sampling step, for a kind with kind.Kind.Tunes. It reads what the trials need,
		// and returns the function that runs them. Their last round finds the job's Manifest.Prepared. config gives
		// access to the rows, but has no plan yet.
		Tune(ctx context.Context, j *job.Job, train *plan.Manifest, config *trainer.Config) (plan.TuningFunc, error)
	}
	initializer interface {
		// Init returns a function that sets the initial parameters from the key lo on, or nil for zeros.
		// Each depends only on the job and its key. layers and penalized are those of the plan.
		Init(j *job.Job, layers plan.Layers, penalized param.Key) func(values []float32, lo param.Key)
	}
	priorReader interface {
		// Prior returns what a ps.PriorState needs of the model of a warm start.
		Prior(earlier *artifact.Model) ([]float32, error)
	}
	selfStarter interface {
		// StartsItself reports whether the ranges of a warm start get the earlier model's parameters in a plan.Seed.
		StartsItself(*job.Job) bool
	}
	learnerMaker interface {
		// Learner returns the model that workers train with, given the one that predicts.
		Learner(*plan.Plan, trainer.Model) trainer.Model
	}
	workerModeler interface {
		// WorkerModel returns the model of a trainer, for a kind that does not predict rows.
		WorkerModel(*plan.Plan) trainer.WorkerModel
		// Gather adds files to a model before it is written, and returns one more that is made from the workers' parts.
		// These are buffered. files may lack the model's other files, which can have been written already.
		Gather(files map[string][]byte, j *job.Job, parts []io.Reader) (artifact.TensorStream, error)
	}
	converter interface {
		// Conversion returns what converts the servers' parameters to the saved ones, for a kind where the two differ.
		Conversion(*job.Job) trainer.Finisher
	}
	linearEmbedder interface {
		// FromLinear returns parameters with which a model of this kind computes the given linear model. It is used
		// when the hyperparameter search has found the linear model to be best.
		FromLinear(j *job.Job, layers plan.Layers, linear []float32) []float32
	}
	columnEmbedder interface {
		linearEmbedder
		// EmbedsByColumn marks a FromLinear that takes any run of columns, so that the model need not be in memory.
		EmbedsByColumn()
	}
	assembler interface {
		// Assemble returns the tail of a model of variable size, from what its ranges hold (ps.ResultState).
		// measured is as that of Measure.
		Assemble(result func(param.RangeID) ([]float32, error), ranges int) (tail []float32, measured []float64, err error)
	}
	finisher interface {
		// Finish adds files to a model before it is written. result fetches what a range holds beside its parameters.
		Finish(files map[string][]byte, j *job.Job, m artifact.ModelDescription, result func(param.RangeID) ([]float32, error)) error
	}
	measurer interface {
		// Measure reads from the saved model what the kind's Report and Warnings need on the coordinator.
		Measure(*artifact.Model) (measured []float64, text []byte, err error)
	}
)

// randomInitializer implements ps.Initializer.
type randomInitializer struct {
	draw   func(values []float32, lo param.Key)
	layers []uint64 // from which a server that receives the range makes the same initializer
}

func (r randomInitializer) Draw(values []float32, lo param.Key) { r.draw(values, lo) }

// initializerOf returns the initializer of an order's model, or nil if its parameters start at 0.
func initializerOf(j *job.Job, m *parleyv1.Create) ps.Initializer {
	if h, ok := method.HooksOf(j).(initializer); ok {
		if draw := h.Init(j, layersOf(m), m.GetPenalized()); draw != nil {
			return randomInitializer{draw, m.GetLayers()}
		}
	}
	return nil
}

// modelOf returns the model that learns and evaluates. rule is nil for a full-batch method.
func modelOf(p *plan.Plan, rule optim.Rule) (trainer.Model, error) {
	if h, ok := method.HooksOf(p.Job).(workerModeler); ok {
		return h.WorkerModel(p), nil
	}
	model, err := models.ForPlan(p, rule)
	if h, ok := method.HooksOf(p.Job).(learnerMaker); ok && err == nil {
		model = h.Learner(p, model)
	}
	return model, err
}

// conversionOf returns nil if a job's model is saved with the parameters that the servers have.
func conversionOf(j *job.Job) trainer.Finisher {
	if h, ok := method.HooksOf(j).(converter); ok {
		return h.Conversion(j)
	}
	return nil
}
