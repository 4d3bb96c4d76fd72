package neural

import (
	"fmt"
	"slices"

	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/plan/choice"
)

// Shape sets the loss and the layer sizes that a job leaves to its data.
func (Hooks) Shape(given *job.Job, train *plan.Manifest) (*job.Job, []choice.Decision) {
	var all []choice.Decision
	if len(train.Statistics.Withheld(&given.Model)) > 0 {
		all = append(all, choice.Decide("trend", "unused", "the trend of a datetime feature hardly correlates with the label, and hidden layers would overfit one-off events with it; make the column a numeric feature to use it anyway"))
	}
	sized := given.Model.Layers != nil
	if given.AutoLoss == "" && sized {
		return given, all
	}
	j := *given
	if j.AutoLoss != "" {
		all = append(all, choice.Loss(&j, train, j.Model.Dim == 0 && sized || j.Model.FM))
	}
	if !sized {
		all = append(all, networkLayers(&j.Model, train))
	}
	return &j, all
}

// networkLayers sets the layers of an mlp. The default hidden layer is narrower where columns are many,
// since each of its units has a weight for every column.
func networkLayers(m *job.Model, train *plan.Manifest) choice.Decision {
	const widest, narrowest, firstWeights = 64, 16, 1 << 18
	outputs := plan.Outputs(m, train)
	hidden, source := m.Hidden, "model.hidden"
	if hidden == nil {
		units := widest
		for units/2 >= max(narrowest, outputs) && train.Columns*int64(units) > firstWeights {
			units /= 2
		}
		hidden, source = []int{units}, "one hidden layer (set model.hidden for others)"
	}
	m.Layers, m.Hidden = slices.Concat([]int{int(train.Columns)}, hidden, []int{outputs}), nil
	return choice.Decide("model.layers", m.Layers, fmt.Sprintf("the columns of the data, %s, and the outputs of the loss", source))
}
