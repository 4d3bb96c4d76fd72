package method

import (
	"parley/internal/param"
	"parley/ps"
	"parley/ps/optim"
	"parley/trainer"
)

// minibatch is the Method of mini-batch training with an update rule such as SGD or AdaGrad. Models take local steps
// with rule, and ranges apply server, which may wrap rule with averaging or momentum.
type minibatch struct{ rule, server optim.Rule }

func newMinibatch(s Settings) (Method, error) {
	if s.Job.Model.About().RunsCode {
		return newSectioned(s)
	}
	settings := s.Optimizer()
	rule, err := optim.New(settings)
	// Streams publish an average of the weights, except with FTRL, whose exact zeros the average would lose.
	if kind := s.Job.Optimizer.Kind; err == nil && s.Job.IsStream() && kind != "ftrl" {
		return minibatch{rule, optim.Endless(rule, kind == "adagrad", s.Job.Model.Init != "")}, nil
	}
	if err == nil && rule.Local() && s.needsServerMomentum() {
		return minibatch{rule, optim.WithServerMomentum(rule, s.Job.Run.Workers, settings.Schedule.Rounds)}, nil
	}
	return minibatch{rule, rule}, err
}

// needsServerMomentum reports whether simply averaging the workers' local steps would cost accuracy, which momentum on
// the server makes up for. With few workers that happens only on large data, which gets few epochs.
func (s Settings) needsServerMomentum() bool {
	const fewWorkers, largeRows = 8, 500_000
	r := &s.Job.Run
	if s.Job.IsStream() || r.Consistency != "bsp" || r.Workers <= optim.PlainMeanWorkers {
		return false
	}
	return r.Workers > fewWorkers || int64(s.PerEpoch)*int64(r.Batch)*int64(r.Workers) >= largeRows
}

func (m minibatch) Pulled() int                            { return m.server.Pulled() }
func (m minibatch) Server(param.Span) ps.Method            { return m.server }
func (m minibatch) Worker(*trainer.Host) trainer.FullBatch { return nil }

// Rule returns the update rule with which models take local steps, or nil if the method has none.
func Rule(m Method) optim.Rule {
	steps, _ := m.(minibatch)
	return steps.rule
}

// OwnState returns a function that extracts the state of Rule from a round's pulled state, which also has the server's
// additions. It returns nil if the two are the same.
func OwnState(m Method) func(pulled []float32) ([]float32, int) {
	steps, ok := m.(minibatch)
	if !ok || steps.rule.Pulled() == steps.server.Pulled() {
		return nil
	}
	return func(pulled []float32) ([]float32, int) {
		return optim.OwnState(pulled, steps.Pulled()), steps.rule.Pulled()
	}
}

// Optimizer returns the settings of the job's update rule.
func (s Settings) Optimizer() optim.Settings {
	j, o, each := s.Job, s.Job.Optimizer, int64(s.PerEpoch)
	schedule := optim.Schedule{Kind: o.Schedule, Warmup: o.Warmup * float64(each), Rounds: each * int64(j.Run.Epochs),
		Every: each * int64(o.StepEvery), Factor: o.StepFactor}
	// With early stopping any epoch may be the last, so cool down in each.
	if o.Schedule == "cooldown" && j.Run.Stop != nil {
		schedule.Every = each
	}
	settings := optim.Settings{Kind: o.Kind, Rate: o.Rate, L2: j.Model.L2, L1: j.Model.L1, Workers: j.Run.Workers, Damping: o.Damping,
		Gradient: j.Model.About().Gradients, Adaptive: j.Model.Adapts(), Decay: j.Model.WeightDecay, Schedule: schedule,
		Momentum: o.Momentum, Nesterov: o.Nesterov, Beta1: o.Beta1, Beta2: o.Beta2, Epsilon: o.Epsilon, Beta: o.Beta,
		Cooled: o.Cooled}
	settings.SparseStream = j.IsStream() && j.Data.HasSparseRows()
	if s.Layers.ClipsSums(j) {
		settings.Clip = o.ClipNorm
	}
	return settings
}
