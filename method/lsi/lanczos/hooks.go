package lanczos

import (
	"fmt"

	"parley/internal/artifact"
	"parley/internal/diagnostics/selfcheck"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/method/topic"
)

// Hooks are the kind.Hooks of lsi.
type Hooks struct{ topic.Hooks }

// Check rejects more topics than the data matrix has singular values. An update is exempt, since the earlier model
// supplies enough.
func (Hooks) Check(p *plan.Plan) error {
	if topics, most := p.Job.Model.Topics, min(p.TrainRows, p.Train.Columns); int64(topics) > most && p.Job.Model.Init == "" {
		return fmt.Errorf("model.topics %d: a matrix of %d rows and %d columns has no more than %d singular values: set it to that or less",
			topics, p.TrainRows, p.Train.Columns, most)
	}
	return nil
}

// Report lists the topics with their singular values and residuals in place of shares.
func (h Hooks) Report(r *artifact.Report, measured []float64, terms []byte) {
	values, residuals := measured[:len(measured)/2], measured[len(measured)/2:]
	h.Hooks.Report(r, values, terms)
	for i, t := range r.Topics {
		r.Topics[i] = artifact.Topic{Triplet: &artifact.Triplet{SingularValue: values[i], Residual: residuals[i]}, Terms: t.Terms}
	}
}

// Warnings passes on the verdict of the last passes.
func (Hooks) Warnings(r *selfcheck.Result) []param.Warning {
	if r.NotConverged == "" {
		return nil
	}
	return []param.Warning{param.Warningf("not_converged", "%s", r.NotConverged)}
}

// EpochCost implements choice.CostEstimator. A pass pulls and pushes a panel with all terms, and the servers orthogonalize
// it against a basis of about twice the topics.
func (Hooks) EpochCost(p *plan.Plan, _ int64) choice.EpochCost {
	const valueNanos, basisNanos = 0.5, 0.3
	m, terms := &p.Job.Model, float64(p.Train.Columns)
	panel := float64(m.Panel())
	basis := terms * float64(2*m.Topics+3*m.Panel())
	return choice.EpochCost{Nanos: panel * (float64(choice.Values(p)*valueNanos) + float64(basis*basisNanos)), Bytes: 2 * 4 * panel * terms}
}
