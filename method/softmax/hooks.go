package softmax

import (
	"context"

	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// Hooks are the kind.Hooks of softmax regression.
type Hooks struct{}

// Prepare chooses the learning rate of a large model by pilot fits to the sample.
func (Hooks) Prepare(_ context.Context, s *choice.Sample, found *plan.SampleStatistics) error {
	found.Prepared = s.ClassPilot(found.Statistics)
	return nil
}
