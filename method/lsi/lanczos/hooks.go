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

// This file has what the rest of Parley asks of model.kind lsi outside its rounds: the check of a plan, the report and
// the warnings of a finished job, and the cost of an epoch. Callers find these hooks through method.HooksOf.
//
// lsi is a truncated singular value decomposition of the data. A topic is a singular vector, and a term is a column of
// the data, such as a word. An epoch is one pass of block Lanczos: workers multiply the data with a panel of
// Model.Panel vectors, each with an element for every term, and the servers add the product to an orthonormal basis.

// Hooks are the kind.Hooks of lsi.
type Hooks struct {
	// Hooks has what all topic models share.
	topic.Hooks
}

// Check rejects more topics than the data matrix has singular values. An update of the model in model.init is exempt,
// since the earlier model supplies enough.
func (Hooks) Check(p *plan.Plan) error {
	topics := p.Job.Model.Topics
	most := min(p.TrainRows, p.Train.Columns)
	if int64(topics) > most && p.Job.Model.Init == "" {
		return fmt.Errorf("model.topics %d: a matrix of %d rows and %d columns has no more than %d singular values: "+
			"set it to that or less",
			topics, p.TrainRows, p.Train.Columns, most)
	}
	return nil
}

// Report lists the topics in the report of a job. Where other topic models give each topic's share, it gives the
// singular value σ and the residual ‖Aᵀu - σv‖/σ₁, which is 0 for a topic that has converged exactly. Here A is the
// data, v the topic's vector, u = A·v/σ, and σ₁ the largest singular value. measured has the singular values of all
// topics, followed by their residuals. terms has the encoded top terms of the topics.
func (h Hooks) Report(r *artifact.Report, measured []float64, terms []byte) {
	values, residuals := measured[:len(measured)/2], measured[len(measured)/2:]
	h.Hooks.Report(r, values, terms)
	for i, t := range r.Topics {
		triplet := &artifact.Triplet{SingularValue: values[i], Residual: residuals[i]}
		r.Topics[i] = artifact.Topic{Triplet: triplet, Terms: t.Terms}
	}
}

// Warnings returns the warning not_converged if the last passes have found that (see rangeState.Outcome).
// r.NotConverged is the explanation that the method has given at its end, or is empty.
func (Hooks) Warnings(r *selfcheck.Result) []param.Warning {
	if r.NotConverged == "" {
		return nil
	}
	return []param.Warning{param.Warningf("not_converged", "%s", r.NotConverged)}
}

// EpochCost implements choice.CostEstimator. A pass pulls and pushes a panel with all terms, and the servers
// orthogonalize it against a basis of about twice the topics. The estimate decides whether the job runs on several
// nodes. The bytes are those of two float32 panels.
func (Hooks) EpochCost(p *plan.Plan, _ int64) choice.EpochCost {
	// These are rough times in nanoseconds, for each column of the panel.
	const (
		valueNanos = 0.5 // for a nonzero of the data
		basisNanos = 0.3 // for an element of the basis
	)
	m := &p.Job.Model
	terms := float64(p.Train.Columns)
	// Panel is model.block, rounded up to a multiple of 16. A full basis has two vectors for each topic and three to
	// four panels more, and each vector has an element for every term.
	panel := float64(m.Panel())
	basis := terms * float64(2*m.Topics+3*m.Panel())
	return choice.EpochCost{
		// choice.Values estimates the nonzeros of the training rows, plus a fixed cost for each row in the same unit.
		Nanos: panel * (float64(choice.Values(p)*valueNanos) + float64(basis*basisNanos)),
		Bytes: 2 * 4 * panel * terms,
	}
}
