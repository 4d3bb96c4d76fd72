package neural

import (
	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// Offer implements warmstart.Offerer. A network takes no parameters, since it has no optimum to converge to: starting
// each day where the last one has ended would train it for ever longer.
func (Hooks) Offer(earlier *warmstart.EarlierJob, j *job.Job) (o warmstart.Offer) {
	o.Searched.L2 = earlier.ChosenL2()
	if o.Searched.Linear = warmstart.Chosen[string](earlier, "model") == "linear"; !o.Searched.Linear {
		o.Searched.Epochs = warmstart.Chosen[int](earlier, "run.epochs")
	}
	was, is := &earlier.Model, &j.Model
	o.Same("model.activation", was.Activation, is.Activation)
	o.Same("model.dropout", was.Dropout, is.Dropout)
	o.Same("model.dim", was.Dim, is.Dim)
	o.Same("model.fm", was.FM, is.FM)
	o.Same("model.weight_decay", was.WeightDecay, is.WeightDecay)
	o.Same("optimizer.kind", earlier.Optimizer.Kind, j.Optimizer.Kind)
	o.SameIfGiven("model.l2", was.L2, is.L2)
	o.SameIfGiven("model.layers", was.Layers, is.Layers)
	if n := len(was.Layers); n > 2 {
		o.SameIfGiven("model.hidden", was.Layers[1:n-1], is.Hidden)
	}
	if j.Search != nil && !j.Search.Rate {
		o.Same("optimizer.rate", earlier.Optimizer.Rate, j.Optimizer.Rate)
	}
	if j.Search != nil && !j.Search.Batch {
		o.Same("run.batch", earlier.Run.Batch, j.Run.Batch)
	}
	return o
}

// reuse returns the final job if an earlier search has found all that this one would, and otherwise nil. decisions are
// those of setSteps.
func (s *networkSearch) reuse(p *plan.Plan, decisions []choice.Decision) (*job.Job, []choice.Decision) {
	searched := p.Reuse().Searched()
	switch {
	case searched == nil:
		return nil, nil
	case searched.Linear && s.open.Baseline && s.keys <= choice.MaxEmbeddedKeys:
		j, ofLinear := choice.Baseline(p, nil)
		return j, append([]choice.Decision{choice.Reuse("model", "linear", searched)}, ofLinear...)
	case searched.Epochs == 0 || s.open.L2 && searched.L2 == 0:
		return nil, nil
	}
	j := s.with(candidate{epochs: searched.Epochs})
	decisions = append(decisions, choice.Reuse("run.epochs", searched.Epochs, searched))
	if s.open.L2 {
		j.Model.L2 = choice.ScaledL2(searched, p)
		decisions = append(decisions, choice.Reuse("model.l2", j.Model.L2, searched))
	}
	return j, decisions
}
