package predict

import (
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/objective"
	"parley/internal/rows/batch"
	"parley/method/custom"
)

// Target is an output of a user's own model that model.targets names.
type Target = custom.Target

// Targets returns a Scorer for each of model.targets. It passes for a model of the target's kind, so that it is measured
// like one, but has only Outcomes and no predictions. It shares the processes of s.
func (s *Scorer) Targets() []*Scorer {
	return buffer.Map(s.targets, func(t *Target) *Scorer {
		stored := *s.Stored
		for class := range t.Classes {
			stored.Labels = append(stored.Labels, float32(class))
		}
		view := &Scorer{Stored: &stored, Job: job.ForTarget(s.Job, t.Name), Classes: stored.Classes(), Target: t,
			whole: s}
		view.quoted = quoteAll(view.Classes)
		if t.Loss().Labels == objective.Classes {
			view.Output = Class
		}
		return view
	})
}

// observeTarget is the Evaluate of a model, for a Scorer with a Target.
func (s *Scorer) observeTarget(rows *batch.CSR, into *metric.Summary) error {
	var scores Scores
	if err := s.whole.Score(&scores, rows, false); err != nil {
		return err
	}
	s.Target.Observe(into, rows.Labels, scores.Named[s.Target.Output])
	return nil
}
