package method

import (
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/method/fm/gibbs"
	"parley/method/fm/stagewise"
	"parley/method/linear/newton"
	"parley/method/linear/quasinewton"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// fullBatch is the Method of an optim.FullBatchOptimizer.
type fullBatch struct{ optim.FullBatch }

func (p fullBatch) Server(span param.Span) ps.Method {
	return ps.OptimizerMethod{FullBatch: p.On(int(span.Lo), span.Len())}
}

func (p fullBatch) Worker(h *trainer.Host) trainer.FullBatch {
	return trainer.NewOptimizerWorkers(h, p.Terms())
}

func newNewton(s Settings) (Method, error) {
	p, err := newton.New(s.newton())
	return fullBatch{p}, err
}

func newQuasiNewton(s Settings) (Method, error) {
	if !s.Job.Run.FollowsPath() {
		return nil, param.Errorf(param.Invalid, "optimizer %s lacks the settings that are chosen from the data", s.Job.Optimizer.Kind)
	}
	return quasinewton.New(s.Job), nil
}

func newStagewise(s Settings) (Method, error) {
	m := &s.Job.Model
	width, _ := m.FactorWidth()
	p, err := stagewise.New(stagewise.Settings{Linear: s.newton(), Block: width, Outputs: m.Outputs, Seed: s.Job.Run.Seed,
		Classes: m.RowLoss().Labels != objective.Numbers, Unpaired: m.Unpaired})
	return fullBatch{p}, err
}

func newGibbs(s Settings) (Method, error) {
	m := &s.Job.Model
	width, _ := m.FactorWidth()
	p, err := gibbs.New(gibbs.Settings{Block: width, Seed: s.Job.Run.Seed,
		Classes: m.RowLoss().Labels != objective.Numbers})
	return fullBatch{p}, err
}

func (s Settings) newton() newton.Settings {
	j := s.Job
	return newton.Settings{L2: j.Model.L2, Tolerance: j.Run.Tolerance,
		Parts: j.Run.Parts, Passes: j.Run.Epochs, Solver: j.Run.Solver}
}
