package neural

import (
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// A network is preferred to the linear model if it wins by a log-likelihood ratio of clearRatio on the validation rows,
// or has at most clearShare of its loss. The second test is for a few dozen rows, which never reach that ratio.
const clearRatio, clearShare = 10, 0.5

// againstBaseline runs a trial of the linear model, and returns its job unless the best network is clearly better. On
// large data it does so only if the linear model can use the exact Hessian, since it would take too many passes
// otherwise.
func (s *networkSearch) againstBaseline(p *plan.Plan, best candidate) (*job.Job, []choice.Decision) {
	if !s.open.Baseline || s.keys > choice.MaxEmbeddedKeys || choice.LinearKind(p.Job.Model.Loss) == "" {
		return nil, nil
	}
	j, decisions := choice.Baseline(p, nil)
	if s.rows > mostPenalizedRows && (j.Run.Solver == nil || !j.Run.Solver.Exact) {
		return nil, nil
	}
	loss := s.score("a linear model", func(v *job.TrialFold) *job.Job {
		trial, _ := choice.Baseline(p, v)
		return trial
	})
	if math.IsInf(loss, 1) || best.loss <= clearShare*loss || s.likelihoodRatio(choice.NewProblem(p), best.loss, loss) >= clearRatio {
		return nil, nil
	}
	why := fmt.Sprintf("no network is clearly better on a validation split, so the saved network computes the linear model; set %s to train the hidden layers anyway", hiddenKey(&p.Job.Model))
	return j, append([]choice.Decision{choice.Decide("model", "linear", why)}, decisions...)
}

func hiddenKey(m *job.Model) string {
	if m.Dim > 0 {
		return "model.layers"
	}
	return "model.hidden"
}

// likelihoodRatio returns the log-likelihood ratio in favor of the model with the validation loss loss, against the one
// with other. It does not depend on the units of labels and weights.
func (s *networkSearch) likelihoodRatio(x *choice.Problem, loss, other float64) float64 {
	labels := s.job.Model.RowLoss().Labels
	if x.Null != nil { // a custom loss is compared in the units of its reference loss
		loss, other = loss/x.Null.Curvature, other/x.Null.Curvature
	}
	// Scale the null model's dispersion by the share of the deviance that is left.
	if labels == objective.Counts && x.Deviance > 0 {
		left := loss / float64(x.MeanWeight*s.validationRows()) / x.Deviance
		return float64((other-loss)/x.MeanWeight) * x.Effective / float64(x.Dispersion*min(1, left))
	}
	if labels != objective.Numbers {
		return float64((other-loss)/x.MeanWeight) * x.Effective
	}
	return float64(s.validationRows()*x.Effective) / 2 * linalg.Log(other/loss)
}

// SavedAs returns the job that describes a linear model once FromLinear has converted it to the plan's network. An mlp
// needs two hidden units for each output to represent it.
func (Hooks) SavedAs(network *plan.Plan, linear *job.Job) *job.Job {
	j := *network.Job
	j.Search, j.AutoRounds, j.Data, j.Model.L2 = nil, false, linear.Data, linear.Model.L2
	if l := j.Model.Layers; j.Model.Dim == 0 {
		j.Model.Layers = []int{l[0], max(l[1], 2*l[2]), l[2]}
	}
	return &j
}
