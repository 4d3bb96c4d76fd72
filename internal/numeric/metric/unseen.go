package metric

// unseenLogLoss is the log loss of a row whose class the model does not have. Its probability is
// 0, which is clipped to 1e-15.
const unseenLogLoss = 34.538776394910684

// unseenHingeLoss is that of a row on the margin of the wrong side.
const unseenHingeLoss = 2

// AddUnseen adds rows whose class the model lacks, each as misclassified. classes is the model's number of classes, and
// o is the summary of these rows, evaluated as if they were of the first class. They do not count in the AUC or the
// calibration.
func (s *Summary) AddUnseen(o *Summary, classes int) {
	if o.Rows == 0 {
		return
	}
	s.become(o.Kind)
	part := Summary{Rows: o.Rows, Weight: o.Weight, Unknown: o.Unknown, Loss: float64(o.Weight * unseenLogLoss), Confusion: Confusion{}}
	part.Mean, part.M2, part.SquaredError, part.AbsoluteError = o.Mean, o.M2, o.SquaredError, o.AbsoluteError // see AddExpected
	part.Spread = spreadOf(o.Spread.Weights, unseenLogLoss)
	switch o.Kind {
	case MarginClassification:
		part.Loss, part.Spread = float64(o.Weight*unseenHingeLoss), spreadOf(o.Spread.Weights, unseenHingeLoss)
	case Multiclass:
		part.Deviance = 2 * part.Loss
		for key, rows := range o.Confusion {
			predicted := int(key % MaxClasses)
			actual := classes
			if actual == MaxClasses { // no class number is left for unseen rows, so use any wrong class
				actual = predicted ^ 1
			}
			part.Confusion[pair(actual, predicted)] += rows
		}
	}
	s.add(&part)
	s.mergeConfusion(&part)
	s.FalsePositive, s.FalseNegative = s.FalsePositive+o.FalsePositive, s.FalseNegative+o.TrueNegative
}

// ClassRows returns the number of rows in each of the model's classes, or nil if s is not of a classifier. No row may
// be of an unseen class.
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
