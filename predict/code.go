package predict

import (
	"context"
	"errors"
	"time"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/method/custom"
)

// ErrExecNotAllowed is wrapped by the error of every use of a model that would run its code without AllowExec.
var ErrExecNotAllowed = errors.New("the model contains code, which would run with your permissions: " +
	"add --allow-exec if you trust its author")

// openProgram prepares a model that is the user's own program. It runs none of its code.
func (s *Scorer) openProgram() (err error) {
	if s.program, err = custom.Open(s.Stored, s.Job, s.print); err != nil {
		return err
	}
	s.Output = Named
	s.Outputs = s.Job.Model.Module.Outputs
	if len(s.Outputs) == 0 {
		s.Close()
		return param.Errorf(param.Corrupt, "%s: the model describes no outputs: copy the model again", s.Stored.Dir())
	}
	if s.targets, err = custom.Targets(s.Job, s.Outputs); err != nil {
		s.Close()
		return err
	}
	s.quotedOutputs = quoteAll(buffer.Map(s.Outputs, func(o usermodel.Output) string { return o.Name }))
	return nil
}

func (s *Scorer) print(line string) {
	if s.OnPrint != nil {
		s.OnPrint(line)
	}
}

// AllowExec gives consent to running the code that the model contains. It does nothing for a model without code. It must
// be called before the Scorer is shared, and the caller must then call Close.
func (s *Scorer) AllowExec() { s.allowsExec = true }

// UseDevice has a PyTorch module compute on job.CPU, which "" stands for too, or on job.CUDA. That need not be the device
// that it was trained on. It must be called before the first prediction. The error is param.Invalid.
func (s *Scorer) UseDevice(device string) error {
	switch {
	case device == "" || device == job.CPU:
	case device != job.CUDA:
		return param.Errorf(param.Invalid, "--device must be cpu or cuda, not %q", device)
	case s.program == nil || s.Job.Model.Torch == "":
		return param.Errorf(param.Invalid, "--device cuda is only for a PyTorch module, and %s has another model: remove it", s.Stored.Dir())
	default:
		s.program.UseGPU()
	}
	return nil
}

// CheckExec returns a param.Invalid error that wraps ErrExecNotAllowed if the model contains code, and AllowExec has not
// been called.
func (s *Scorer) CheckExec() error {
	if s.Output != Named || s.allowsExec {
		return nil
	}
	return param.Errorf(param.Invalid, "%s: %w", s.Stored.Dir(), ErrExecNotAllowed)
}

// Start starts the first process of a model that contains code, so that a fault such as a missing interpreter shows
// before the first prediction. Calling it is optional. It does nothing for other models.
func (s *Scorer) Start(ctx context.Context) error { return s.start(ctx, s.program.Start) }

// StartServing is Start for a model whose rows will go to ScoreRequest. See custom.Saved.StartServing.
func (s *Scorer) StartServing(ctx context.Context, now func() time.Time) error {
	return s.start(ctx, func(ctx context.Context) error { return s.program.StartServing(ctx, now) })
}

func (s *Scorer) start(ctx context.Context, start func(context.Context) error) error {
	if err := s.CheckExec(); err != nil || s.program == nil {
		return err
	}
	if err := start(ctx); err != nil {
		return StartError{err}
	}
	return nil
}

// StartError is the error of a model whose code does not start. Its message may quote that code.
type StartError struct{ Err error }

// Error returns the message of the cause.
func (e StartError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e StartError) Unwrap() error { return e.Err }

// BatchLoss is the mean loss of a batch, with the further numbers that the model reports.
type BatchLoss = custom.BatchLoss

// Loss returns the loss of one batch of good rows, as the model's own code computes it in eval mode. seed seeds the
// random numbers that the code may draw. Output must be Named.
func (s *Scorer) Loss(ctx context.Context, rows *batch.CSR, seed uint64) (BatchLoss, error) {
	if s.program == nil {
		return BatchLoss{}, param.Errorf(param.Invalid, "a %s model has no loss function of its own", s.Stored.Kind)
	}
	if err := s.CheckExec(); err != nil {
		return BatchLoss{}, err
	}
	return s.program.Loss(ctx, rows, seed)
}

// Close ends the processes of a model that contains code, and removes its temporary files. Predictions fail from then
// on. It does nothing for other models, or if s is nil, and may be called more than once.
func (s *Scorer) Close() {
	if s != nil && s.program != nil {
		s.program.Close()
	}
}

// ScoreRequest is ScoreContext for a request to a server of a model whose Output is Named. The last digits may differ:
// see custom.Saved.Serve.
func (s *Scorer) ScoreRequest(ctx context.Context, dst *Scores, rows *batch.CSR) (err error) {
	s.reset(dst, rows)
	if err := s.CheckExec(); err != nil {
		return err
	}
	dst.Named, err = s.program.Serve(ctx, s.Method, rows)
	return err
}

// scoreNamed sets dst.Named.
func (s *Scorer) scoreNamed(ctx context.Context, dst *Scores, rows *batch.CSR) (err error) {
	if err := s.CheckExec(); err != nil {
		return err
	}
	dst.Named, err = s.program.Call(ctx, s.Method, rows)
	return err
}
