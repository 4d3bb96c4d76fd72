package optim

import (
	"math"

	"parley/internal/param"
)

// Progress is how far a full-batch method has come, for display.
type Progress struct {
	// Objective is that of the accepted point, in the method's own units. It changes when a point is accepted.
	Objective float64
	// Fold is the fold that the current pass holds out, from 1, and Weight the sample weight of the other rows.
	Fold   int
	Weight float64
	// Auxiliary says that the current pass is not over a trial point, but a Hessian product or a validation.
	Auxiliary bool
	// The method converges when Measure has fallen to Threshold, which is 0 if it has no such rule. A Measure
	// of 0 stands for the last decrease of Objective.
	Measure, Threshold float64
	// Done is the completed share of a method with a fixed amount of work, otherwise 0.
	Done float64
}

func auxiliary(task param.FullBatchTask) bool {
	return task == param.Product || task == param.ValidationLoss
}

func (l *lbfgs) Progress() Progress {
	return Progress{Objective: l.objective, Measure: math.Sqrt(l.gradientNorm), Threshold: l.tolerance * math.Sqrt(l.firstNorm)}
}

func (m *newton) Progress() Progress {
	return Progress{Objective: m.objective, Weight: m.weight, Auxiliary: auxiliary(m.Task())}
}

func (s *legacyL2Search) Progress() Progress {
	p := s.newton.Progress()
	p.Fold = s.Part()
	return p
}

func (g *glmNewton) Progress() Progress {
	p := g.newton.Progress()
	p.Fold = g.fold()
	if p.Fold > 0 || g.Smoothing > 0 { // more models or stages follow
		return p
	}
	g.dispersion = g.residualDispersion()
	p.Threshold = g.threshold()
	if g.Exact {
		p.Measure = -g.predicted
	}
	return p
}

func (m *stagewiseFM) Progress() Progress {
	return Progress{Objective: m.objective + m.linear.objective, Fold: m.Part(), Weight: m.weight,
		Auxiliary: auxiliary(m.Task())}
}

// Progress implements [FullBatchOptimizer]. Every draw is accepted, so their count stands for the objective.
func (m *gibbsSampler) Progress() Progress {
	sweeps := float64(burnInSweeps + meanSweeps + 1)
	if m.refits {
		sweeps += refitSweeps
	}
	return Progress{Objective: float64(m.passes), Done: min(1, float64(m.sweeps)/sweeps)}
}
