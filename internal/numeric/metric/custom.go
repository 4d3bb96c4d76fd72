package metric

import "parley/internal/linalg"

// Custom has the weighted sums of a custom loss, which a Summary holds beside the statistics of its Kind.
type Custom struct {
	// Rows is 0 for a model without a custom loss. Undefined counts the rows whose loss is not finite, which the sums lack.
	Rows, Undefined int64
	Loss            float64
	// Excess and NullExcess are the losses of the model and of the null model, less that of perfect predictions. They are
	// known only during training.
	Excess, NullExcess float64
}

func (c *Custom) add(o Custom) {
	*c = Custom{c.Rows + o.Rows, c.Undefined + o.Undefined, c.Loss + o.Loss, c.Excess + o.Excess, c.NullExcess + o.NullExcess}
}

// addRow adds the unweighted values of one row.
func (c *Custom) addRow(weight, loss, excess, null float64) {
	row := Custom{Rows: 1}
	switch {
	case linalg.FiniteScalar(loss + excess + null):
		row.Loss, row.Excess, row.NullExcess = float64(weight*loss), float64(weight*excess), float64(weight*null)
	case linalg.FiniteScalar(loss):
		row.Loss = float64(weight * loss)
	case weight > 0:
		row.Undefined = 1
	}
	c.add(row)
}

// AddCustom adds the custom losses of the rows that were just added. The summary then has the metric loss too.
func (s *Summary) AddCustom(losses, excess, nullExcess []float64, weights []float32) {
	for i, loss := range losses {
		if s.Recorded == nil {
			s.Custom.addRow(weigh(1, weights, i), loss, excess[i], nullExcess[i])
			continue
		}
		o := &(*s.Recorded)[len(*s.Recorded)-len(losses)+i]
		o.HasCustom, o.CustomLoss = true, loss
	}
}

// ExcessLoss returns the summed loss above that of perfect predictions, so that ratios of it are meaningful.
func (s *Summary) ExcessLoss() float64 {
	switch {
	case s.Custom.Rows > 0:
		return s.Custom.Excess
	case s.Kind == Counts:
		return s.Deviance / 2
	}
	return s.Loss
}
