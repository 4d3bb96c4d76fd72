package metric

import (
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Multiclass is several classes, of which the one with the largest margin is predicted.
const Multiclass Kind = "multiclass"

// MaxClasses bounds the number of classes.
const MaxClasses = 1 << 16

// Confusion counts rows by their class and the one predicted, both counted from 0: the
// key is class·MaxClasses + prediction.
type Confusion map[uint32]int64

// Matrix returns the counts of k classes, a row a class.
func (c Confusion) Matrix(k int) [][]int64 {
	counts := make([][]int64, k)
	for actual := range counts {
		counts[actual] = make([]int64, k)
		for predicted := range k {
			counts[actual][predicted] = c[pair(actual, predicted)]
		}
	}
	return counts
}

func pair(actual, predicted int) uint32 { return uint32(actual)*MaxClasses + uint32(predicted) }

// MulticlassRows are rows of several classes: the objective's losses, the log losses (nil if they are
// the same), the numbers of the actual and the predicted classes, and weights (nil for ones).
type MulticlassRows struct {
	Losses, Logs      []float64
	Actual, Predicted []int
	Weights           []float32
	excess            []float64 // see Summary.ClassExcess
}

// maxExcessClasses bounds Summary.ClassExcess, which the coordinator keeps for every shard.
const maxExcessClasses = 256

// Add appends row i of rows, with the predicted probabilities of all classes.
func (r *MulticlassRows) Add(rows *batch.CSR, i, actual, predicted int, loss float64, probabilities []float64) {
	r.Actual, r.Predicted = append(r.Actual, actual), append(r.Predicted, predicted)
	r.Losses = append(r.Losses, loss)
	if rows.Weights != nil {
		r.Weights = append(r.Weights, rows.Weights[i])
	}
	if len(probabilities) <= maxExcessClasses {
		weight := batch.Weight(rows.Weights, i)
		r.excess = addScaled(r.excess, probabilities, weight)
		r.excess[actual] -= weight
	}
}

// addScaled adds factor·x to sum, which it extends to the length of x.
func addScaled(sum, x []float64, factor float64) []float64 {
	sum = append(sum, make([]float64, max(0, len(x)-len(sum)))...)
	linalg.AddScaled(sum[:len(x)], x, factor)
	return sum
}

// AddClasses adds rows whose classes are below MaxClasses. Losses count by weight;
// the confusion matrix counts rows. It does not keep the slices.
func (s *Summary) AddClasses(rows MulticlassRows) {
	logs := rows.Logs
	if logs == nil {
		logs = rows.Losses
	}
	if s.Recorded != nil {
		for i, loss := range rows.Losses {
			s.record(Outcome{Kind: Multiclass, Weight: weigh(1, rows.Weights, i), Loss: loss, LogLoss: logs[i],
				Actual: int32(rows.Actual[i]), Predicted: int32(rows.Predicted[i])})
		}
		return
	}
	s.become(Multiclass)
	if s.Confusion == nil {
		s.Confusion = Confusion{}
	}
	for i, loss := range rows.Losses {
		s.Loss += weigh(loss, rows.Weights, i)
		s.Deviance += weigh(2*logs[i], rows.Weights, i)
		s.addSpread(batch.Weight(rows.Weights, i), logs[i])
		n := s.times(rows.Weights, i)
		s.Confusion[pair(rows.Actual[i], rows.Predicted[i])] += n
		s.Rows += n
	}
	s.ClassExcess = addScaled(s.ClassExcess, rows.excess, 1)
	s.Weight += sumOf(rows.Weights, len(rows.Losses))
}

// checkConfusion reports a matrix that is not that of the summary's rows.
func (s *Summary) checkConfusion() error {
	if s.Kind != Multiclass && len(s.Confusion) > 0 {
		return param.Errorf(param.Invalid, "a confusion matrix in a summary of %s", s.Kind)
	}
	rows := int64(0)
	for _, count := range s.Confusion {
		rows += count
		if count < 0 || rows < 0 {
			return param.Errorf(param.Invalid, "a confusion matrix with negative counts")
		}
	}
	if s.Kind == Multiclass && rows != s.Rows {
		return param.Errorf(param.Invalid, "a confusion matrix of %d rows in a summary of %d", rows, s.Rows)
	}
	return nil
}

// mergeConfusion adds the counts of o.
func (s *Summary) mergeConfusion(o *Summary) {
	if s.Confusion == nil && len(o.Confusion) > 0 {
		s.Confusion = Confusion{}
	}
	for key, count := range o.Confusion {
		s.Confusion[key] += count
	}
}

// macro returns the number of rows whose class is predicted, and the means over
// classes of precision, recall and f1, as scikit-learn's average='macro' with
// zero_division=0: over the classes that rows have or are predicted as, and a
// division by 0 gives 0.
func (s *Summary) macro() (right int64, precision, recall, f1 float64) {
	classes := uint32(0)
	for key := range s.Confusion {
		classes = max(classes, key/MaxClasses+1, key%MaxClasses+1)
	}
	hits, actual, predicted := make([]int64, classes), make([]int64, classes), make([]int64, classes)
	for key, count := range s.Confusion {
		a, p := key/MaxClasses, key%MaxClasses
		actual[a] += count
		predicted[p] += count
		if a == p {
			hits[a] += count
		}
	}
	present := 0.0
	for c, hit := range hits {
		if actual[c]+predicted[c] == 0 {
			continue
		}
		right += hit
		present++
		precision += share(hit, predicted[c])
		recall += share(hit, actual[c])
		f1 += share(2*hit, actual[c]+predicted[c])
	}
	return right, precision / present, recall / present, f1 / present
}

func share(part, whole int64) float64 {
	if whole == 0 {
		return 0
	}
	return float64(part) / float64(whole)
}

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
