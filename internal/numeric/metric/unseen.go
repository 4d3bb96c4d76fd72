package metric

// unseenLogLoss is the log loss of a row whose class the model does not have. Its probability is
// 0, which is clipped to 1e-15.
const unseenLogLoss = 34.538776394910684

// unseenHingeLoss is that of a row on the margin of the wrong side.
const unseenHingeLoss = 2

// AddUnseen adds rows whose class is none of the model's so many classes, each as an error. o is
// their summary, measured as if they were of the first class. They are not part of the AUC and
// the calibration.
func (s *Summary) AddUnseen(o *Summary, classes int) {
	if o.Rows == 0 {
		return
	}
	s.become(o.Kind)
	part := Summary{Rows: o.Rows, Weight: o.Weight, Unknown: o.Unknown, Loss: float64(o.Weight * unseenLogLoss), Confusion: Confusion{}}
	part.Mean, part.M2, part.SquaredError, part.AbsoluteError = o.Mean, o.M2, o.SquaredError, o.AbsoluteError // see AddExpected
	switch o.Kind {
	case MarginClassification:
		part.Loss = float64(o.Weight * unseenHingeLoss)
	case Multiclass:
		part.Deviance = 2 * part.Loss
		for key, rows := range o.Confusion {
			predicted := int(key % MaxClasses)
			actual := classes
			if actual == MaxClasses { // no number is left, and any other class makes it an error
				actual = predicted ^ 1
			}
			part.Confusion[pair(actual, predicted)] += rows
		}
	}
	s.add(&part)
	s.mergeConfusion(&part)
	s.FalsePositive, s.FalseNegative = s.FalsePositive+o.FalsePositive, s.FalseNegative+o.TrueNegative
}

// ClassRows returns how many rows each of the model's so many classes has, nil where the rows are
// of no classes. No row may be of an unseen class.
func (s *Summary) ClassRows(classes int) []int64 {
	switch s.Kind {
	case Classification, MarginClassification:
		return []int64{s.TrueNegative + s.FalsePositive, s.TruePositive + s.FalseNegative}
	case Multiclass:
		rows := make([]int64, classes)
		for key, count := range s.Confusion {
			if k := int(key / MaxClasses); k < classes {
				rows[k] += count
			}
		}
		return rows
	}
	return nil
}
