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

func (l lbfgs) Progress(memory []float64) Progress {
	return Progress{Objective: memory[memValue], Measure: math.Sqrt(memory[memNorm]), Threshold: l.tolerance * math.Sqrt(memory[memFirst])}
}

func (m newton) Progress(memory []float64) Progress {
	return Progress{Objective: memory[newtonValue], Weight: memory[newtonWeight], Auxiliary: auxiliary(m.Task(memory))}
}

func (s legacyL2Search) Progress(memory []float64) Progress {
	p := s.newton.Progress(memory)
	p.Fold = s.Part(memory)
	return p
}

func (g glmNewton) Progress(memory []float64) Progress {
	p := g.newton.Progress(memory)
	if p.Fold = g.Part(memory); p.Fold > 0 || g.Smoothing > 0 { // more models or stages follow
		return p
	}
	if g.Deviance > 0 {
		g.Dispersion = dispersionLeft(&g.NewtonSettings, memory)
	}
	if p.Threshold = g.threshold(memory); g.Exact {
		p.Measure = -memory[newtonModel]
	}
	return p
}

func (m stagewiseFM) Progress(memory []float64) Progress {
	return Progress{Objective: memory[stagedValue] + memory[stagedMemory+newtonValue], Fold: m.Part(memory), Weight: memory[stagedWeight],
		Auxiliary: auxiliary(m.Task(memory))}
}

// Progress implements [FullBatchOptimizer]. Every draw is accepted, so their count stands for the objective.
func (m gibbsSampler) Progress(memory []float64) Progress {
	sweeps := float64(firstSweeps + meanSweeps + 1)
	if m.refits {
		sweeps += refitSweeps
	}
	return Progress{Objective: memory[gibbsRounds], Done: min(1, memory[gibbsSweeps]/sweeps)}
}
