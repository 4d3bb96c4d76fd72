// Package metric computes evaluation metrics. Its main type is Summary, which holds their sufficient
// statistics. Models add the rows of a shard to a Summary, trainers send it, and the coordinator
// merges the summaries in shard order, so the result of Metrics does not depend on which node
// evaluated which shard.
//
// ndcg.go has the metrics of models that rank the rows of a group, and ranking.go those of recommendations.
//
// A Summary is plain data and is not safe for concurrent modification.
package metric

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/conformal"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// Kind is the kind of task whose metrics a Summary holds.
type Kind string

const (
	// Classification is two classes, predicted by a margin (a log-odds).
	Classification Kind = "classification"
	// MarginClassification is two classes, predicted by a margin that is not a log-odds, as with the hinge loss.
	MarginClassification Kind = "separation"
	// Counts is a number of events, predicted by a mean.
	Counts Kind = "counts"
	// Amounts is a number that is not negative, predicted by the mean of a gamma or Tweedie distribution.
	Amounts Kind = "amounts"
	// Quantiles is a number, predicted by a quantile.
	Quantiles Kind = "quantiles"
	// Regression is a number, predicted by a mean.
	Regression Kind = "regression"
	// Grades is the relevance of a row, predicted by a score that ranks the rows of its group.
	Grades Kind = "grades"
	// Projection is a row, reconstructed from its topics.
	Projection Kind = "projection"
	// Completion is some tokens of a document, predicted from the others.
	Completion Kind = "completion"
	// Batches is a loss that a user's own model computes for whole batches.
	Batches Kind = "batches"
)

// Summary holds the sufficient statistics of the metrics of some rows. Kind says which fields are
// used, and is empty if there are no rows. Sums are weighted. They run over the rows of a shard in order,
// and then over the shards in order.
type Summary struct {
	Kind    Kind    `json:"kind,omitempty"`
	Bits    int     `json:"bits"`    // how many leading bits of a score are kept
	Rows    int64   `json:"rows"`    // evaluated
	Unknown int64   `json:"unknown"` // nonzeros in columns that the model does not have
	Weight  float64 `json:"weight"`  // sum of the rows' weights
	Loss    float64 `json:"loss"`    // sum of the objective's row losses, each times its weight
	// Excess is the weighted sum of (predicted mean - label), where the labels of two classes are 0 and 1.
	Excess float64 `json:"excess,omitempty"`
	// Spread gives LossError.
	Spread Spread `json:"spread,omitzero"`
	// Bounds clips the predictions of Counts and Amounts as rows are added, and Bounded counts the clipped rows. Merge
	// ignores both.
	Bounds  linalg.MeanBounds `json:"-"`
	Bounded int64             `json:"-"`
	// ByCount says that sample weights are counts of identical rows. A classifier's row then counts that many times,
	// also in Rows.
	ByCount bool `json:"-"`
	// SkipScores leaves Scores empty, which saves sorting the rows. There is then no auc, and no other threshold.
	SkipScores bool `json:"-"`

	Custom Custom `json:"custom,omitzero"`

	// Targets has a summary for each output of Batches that predicts a label.
	Targets  map[string]*Summary `json:"targets,omitempty"`
	Reported Reported            `json:"reported,omitempty"`

	// Ranking is that of a model that recommends, which has no other metrics, or of Batches (AddRanks).
	Ranking *Ranking `json:"ranking,omitempty"`
	// Largest is the largest confidence in the loss of a model that recommends, or the largest label of Counts and
	// Amounts.
	Largest float64 `json:"largest,omitempty"`
	// Groups has the metrics of Grades.
	Groups GroupSums `json:"groups,omitzero"`

	// Classification and MarginClassification.
	TruePositive  int64     `json:"true_positive,omitempty"` // at the threshold 0.5, margin above 0, until Decide
	FalsePositive int64     `json:"false_positive,omitempty"`
	TrueNegative  int64     `json:"true_negative,omitempty"`
	FalseNegative int64     `json:"false_negative,omitempty"`
	Scores        Histogram `json:"scores"`
	// Exact is set only by Coarsened.
	Exact *ScoreMeasures `json:"-"`
	// NegativeRate is the rate at which negative rows were downsampled, or 0. If it is set, Scores holds uncorrected
	// scores, and accuracy, precision and f1 are estimates for the population before downsampling.
	NegativeRate float64 `json:"-"`
	// Calibration has Bins elements for Classification, unless there are no rows.
	Calibration []CalibrationBin `json:"calibration,omitempty"`

	// Multiclass. The matrix is sparse, so its size is bounded by the rows, whatever the number of classes.
	Confusion Confusion `json:"confusion,omitempty"`
	// ClassExcess is Excess for each class. It is nil if there are very many.
	ClassExcess []float64 `json:"-"`

	// Mean is that of numeric labels, and M2 the sum of their squared deviations from it. For Projection, M2 is
	// the sum of the rows' squared norms, and SquaredError that of their reconstruction errors.
	Mean          float64 `json:"mean,omitempty"`
	M2            float64 `json:"m2,omitempty"`
	SquaredError  float64 `json:"squared_error,omitempty"`
	AbsoluteError float64 `json:"absolute_error,omitempty"`
	// LabelSum is the sum of the labels of Counts and Amounts, and of two classes as 0 and 1.
	LabelSum float64 `json:"-"`
	// Covered is the weight of the rows of Quantiles whose label is at most their prediction.
	Covered float64 `json:"-"`

	// Deviance is that of Counts. For Multiclass it is twice the log loss, which one-vs-rest does not have as Loss.
	Deviance float64 `json:"deviance,omitempty"`
	// Exposure, CountedLog and Rates give the null model and its deviance. With the label y, the exposure t and the
	// variance power p, Exposure is Σ t^(2-p).
	Exposure float64 `json:"exposure,omitempty"`
	// Counted is 0 except in the JSON of a summary: see MarshalJSON.
	Counted float64 `json:"counted,omitempty"`
	// CountedLog is Σ y·ln(y/t) for Counts, Σ ln(y/t) for gamma, and Σ y^(2-p) for other Amounts.
	CountedLog float64 `json:"counted_log,omitempty"`
	// Shape is the variance power of Amounts, or the quantile of Quantiles.
	Shape float64 `json:"shape,omitempty"`
	// Rates is Σ y·t^(1-p), for Amounts.
	Rates float64 `json:"rates,omitempty"`

	// Residuals is a sample of the held-out rows of a regression, for prediction intervals. Trainers set it.
	Residuals []conformal.Row `json:"-"`

	// Recorded is set only by NewRecorder.
	Recorded *[]Outcome `json:"-"`
}

// exactRows is the number of rows up to which scores are kept whole.
const exactRows = 1 << 20

// NewSummary returns an empty summary for a part of a dataset of so many rows.
// A summary keeps the distinct scores of its rows: whole up to 2²⁰ rows of the
// dataset, and the AUC is exact; beyond that their top 20 bits (sign, exponent
// and 11 bits of the fraction), of which there are at most 2²⁰, and margins
// closer than 1 part in 2048 count as ties.
func NewSummary(total int64) *Summary {
	if total > exactRows {
		return &Summary{Bits: 20}
	}
	return &Summary{Bits: 32}
}

// AddClassified adds rows with the given margins and their losses; positive
// tells each row's class. weights may be nil, for ones. Losses count by weight;
// confusion, calibration and scores count rows. It does not keep the slices.
func (s *Summary) AddClassified(margins, losses []float64, positive []bool, weights []float32) {
	s.addBinary(Classification, margins, losses, positive, weights)
}

// AddMargins is AddClassified for margins that are not log-odds.
func (s *Summary) AddMargins(margins, losses []float64, positive []bool, weights []float32) {
	s.addBinary(MarginClassification, margins, losses, positive, weights)
}

func (s *Summary) addBinary(k Kind, margins, losses []float64, positive []bool, weights []float32) {
	if s.Recorded != nil {
		s.recordTwoClasses(k, margins, losses, positive, weights)
		return
	}
	s.become(k)
	if k == Classification {
		s.calibrate(margins, positive, weights)
	}
	for i, m := range margins {
		s.Loss += weigh(losses[i], weights, i)
		s.addSpread(batch.Weight(weights, i), losses[i])
		n := s.times(weights, i)
		s.Rows += n
		s.count(m > 0, positive[i], n)
		if positive[i] {
			s.LabelSum += weigh(1, weights, i)
		}
	}
	s.Weight += sumOf(weights, len(margins))
	if s.SkipScores {
		return
	}
	h := newHistogram(margins, positive, s.Bits)
	if s.ByCount {
		h.recount(margins, positive, weights, s.Bits)
	}
	s.Scores.merge(&h)
}

// times returns the number of rows that row i stands for.
func (s *Summary) times(weights []float32, i int) int64 {
	if !s.ByCount {
		return 1
	}
	return batch.Count(batch.Weight(weights, i))
}

func (s *Summary) count(predicted, actual bool, n int64) {
	switch {
	case predicted && actual:
		s.TruePositive += n
	case predicted:
		s.FalsePositive += n
	case actual:
		s.FalseNegative += n
	default:
		s.TrueNegative += n
	}
}

// AddMeans adds rows with the given predicted means and labels; the loss of a
// row is half its squared error. weights may be nil, for ones. It does not keep the
// slices.
func (s *Summary) AddMeans(means []float64, labels, weights []float32) {
	if s.Recorded != nil {
		for i, mean := range means {
			e := mean - float64(labels[i])
			s.record(Outcome{Kind: Regression, Weight: weigh(1, weights, i), Loss: float64(e*e) / 2, Prediction: mean, Label: float64(labels[i])})
		}
		return
	}
	s.become(Regression)
	for i, mean := range means {
		e := mean - float64(labels[i])
		s.addSpread(batch.Weight(weights, i), float64(e*e)/2)
	}
	s.add(errorsOf(means, labels, weights))
}

// AddExpected adds the errors of the expected labels of rows that were just added as classes. The
// summary then has the metrics of a regression too.
func (s *Summary) AddExpected(means []float64, labels, weights []float32) {
	if s.Recorded != nil {
		rows := (*s.Recorded)[len(*s.Recorded)-len(means):]
		for i, mean := range means {
			rows[i].Expected, rows[i].Prediction, rows[i].Label = true, mean, float64(labels[i])
		}
		return
	}
	part := errorsOf(means, labels, weights)
	sums := Summary{Weight: s.Weight - part.Weight, Mean: s.Mean, M2: s.M2, SquaredError: s.SquaredError, AbsoluteError: s.AbsoluteError}
	sums.add(part)
	s.Mean, s.M2, s.SquaredError, s.AbsoluteError = sums.Mean, sums.M2, sums.SquaredError, sums.AbsoluteError
}

// errorsOf returns the sums of a regression.
func errorsOf(means []float64, labels, weights []float32) *Summary {
	part := Summary{Rows: int64(len(means)), Weight: sumOf(weights, len(means))}
	for i, mean := range means {
		e := mean - float64(labels[i])
		part.SquaredError += weigh(float64(e*e), weights, i)
		part.AbsoluteError += weigh(max(e, -e), weights, i)
		part.Excess += weigh(e, weights, i)
		part.Mean += weigh(float64(labels[i]), weights, i)
	}
	if part.Weight > 0 {
		part.Loss = part.SquaredError / 2
		part.Mean /= part.Weight
		for i, label := range labels {
			d := float64(label) - part.Mean
			part.M2 += weigh(float64(d*d), weights, i)
		}
	}
	return &part
}

// AddProjected adds a row by its squared norm and that of its projection.
// Its loss is the difference: the square of the error of its reconstruction.
func (s *Summary) AddProjected(length, projected, weight float64) {
	rest := max(length-projected, 0)
	s.addOrRecord(Outcome{Kind: Projection, Weight: weight, Loss: rest, Size: length, Residual: rest})
}

// SubtractProjected completes rows that AddProjected has added without their projections, given the weighted sum of
// the squared norms of those. The rows may be in other summaries, so this one may be meaningless until they are merged.
func (s *Summary) SubtractProjected(projected float64) {
	s.Loss -= projected
	s.SquaredError -= projected
}

// AddReconstructed adds a row by its squared norm and its squared reconstruction error. Its
// loss is half of the latter, plus a penalty.
func (s *Summary) AddReconstructed(length, rest, penalty, weight float64) {
	s.addOrRecord(Outcome{Kind: Projection, Weight: weight, Loss: float64(rest/2) + penalty, Size: length, Residual: rest})
}

// AddCompleted adds a document by the negative log-likelihood of its predicted tokens, and their number.
// Weight counts tokens.
func (s *Summary) AddCompleted(loss, tokens, weight float64) {
	s.addOrRecord(Outcome{Kind: Completion, Weight: weight, Loss: loss, Size: tokens})
}

func (s *Summary) addOrRecord(o Outcome) {
	if s.Recorded != nil {
		s.record(o)
		return
	}
	s.Add(&o)
}

// weigh returns x times weight i.
func weigh(x float64, weights []float32, i int) float64 { return float64(x * batch.Weight(weights, i)) }

// sumOf returns the sum of n weights.
func sumOf(weights []float32, n int) float64 {
	if weights == nil {
		return float64(n)
	}
	sum := 0.0
	for _, w := range weights {
		sum += float64(w)
	}
	return sum
}

// become sets the Kind of s when its first rows are added. It panics if s has another Kind already.
func (s *Summary) become(k Kind) {
	if s.Kind != "" && s.Kind != k {
		panic("metric: rows of two kinds in one summary")
	}
	s.Kind = k
}

// Merge adds the rows of o to s. The error is Invalid: the two summaries are of
// different kinds or resolutions, or o is inconsistent; s is unchanged then.
func (s *Summary) Merge(o *Summary) error {
	if s.Kind != "" && o.Kind != "" && s.Kind != o.Kind || s.Bits != o.Bits {
		return param.Errorf(param.Invalid, "merge a summary of %s at %d bits into one of %s at %d", o.Kind, o.Bits, s.Kind, s.Bits)
	}
	if err := o.Scores.check(); err != nil {
		return err
	}
	if n := len(o.Calibration); n != 0 && n != Bins {
		return param.Errorf(param.Invalid, "merge %d calibration bins: there must be %d", n, Bins)
	}
	if err := o.checkConfusion(); err != nil {
		return err
	}
	if err := s.mergeTargets(o); err != nil {
		return err
	}
	if o.Ranking != nil {
		if s.Ranking == nil {
			s.Ranking = new(Ranking)
		}
		s.Ranking.Merge(o.Ranking)
	}
	if o.Kind != "" {
		s.Kind, s.Shape = o.Kind, o.Shape
	}
	s.add(o)
	s.Groups.Merge(&o.Groups)
	for name, sum := range o.Reported {
		s.Reported.add(name, sum)
	}
	s.TruePositive += o.TruePositive
	s.FalsePositive += o.FalsePositive
	s.TrueNegative += o.TrueNegative
	s.FalseNegative += o.FalseNegative
	s.Scores.merge(&o.Scores)
	s.mergeBins(o.Calibration)
	s.mergeConfusion(o)
	s.Residuals = append(s.Residuals, o.Residuals...)
	s.ClassExcess = addScaled(s.ClassExcess, o.ClassExcess, 1)
	return nil
}

// add merges all but the classification's part. The labels' variance is merged
// after Chan, Golub, LeVeque, "Updating formulae and a pairwise algorithm for
// computing sample variances" (1979), equation 2.1.
func (s *Summary) add(o *Summary) {
	if n := s.Weight + o.Weight; o.Weight > 0 {
		d, part := o.Mean-s.Mean, o.Weight/n
		s.Mean += float64(d * part)
		s.M2 += o.M2 + float64(float64(d*d)*float64(s.Weight*part))
	}
	s.Rows += o.Rows
	s.Weight += o.Weight
	s.Largest = max(s.Largest, o.Largest)
	s.Unknown += o.Unknown
	s.Loss += o.Loss
	s.Spread.add(o.Spread)
	s.Custom.add(o.Custom)
	s.Excess += o.Excess
	s.SquaredError += o.SquaredError
	s.AbsoluteError += o.AbsoluteError
	s.Deviance += o.Deviance
	s.Exposure += o.Exposure
	s.LabelSum += o.LabelSum
	s.Covered += o.Covered
	s.CountedLog += o.CountedLog
	s.Rates += o.Rates
}

// MeanLoss returns the mean of the objective's row losses by weight, the objective
// without its penalty; 0 without rows. For regression it is half of mse.
func (s *Summary) MeanLoss() float64 {
	if s.Weight == 0 {
		return 0
	}
	if s.Custom.Rows > 0 {
		return s.Custom.Excess / s.Weight
	}
	if s.Kind == Projection { // for a perfect fit, SubtractProjected may leave a negative rounding error
		return max(s.Loss, 0) / s.Weight
	}
	return s.Loss / s.Weight
}

// Metrics returns the metrics of the kind by name. It omits those that are undefined or not finite: all without
// rows, auc with one class, r2 when all labels are equal, and d2 when all rates are.
func (s *Summary) Metrics() map[string]float64 {
	if s.Ranking != nil && s.Kind != Batches {
		return s.Ranking.Metrics()
	}
	m := map[string]float64{}
	put := func(name string, over, under float64) {
		if v := over / under; linalg.FiniteScalar(v) {
			m[name] = v
		}
	}
	if s.Custom.Rows > 0 && s.Custom.Undefined == 0 {
		put("loss", s.Custom.Loss, s.Weight)
	}
	switch s.Kind {
	case Classification, MarginClassification:
		s.binaryMetrics(put)
	case Multiclass:
		right, precision, recall, f1 := s.macro()
		put("logloss", s.Deviance/2, s.Weight)
		put("accuracy", float64(right), float64(s.Rows))
		put("precision", precision, 1)
		put("recall", recall, 1)
		put("f1", f1, 1)
	case Batches:
		put("loss", s.Loss, s.Weight)
		for name, sum := range s.Reported {
			put(name, sum.Sum, sum.Weight)
		}
		s.retrievalMetrics(put)
		for output, target := range s.Targets {
			AddOfTarget(m, target.Metrics(), output, len(s.Targets))
		}
	case Grades:
		return s.Groups.Metrics()
	case Projection:
		put("explained", s.M2-max(s.SquaredError, 0), s.M2) // see MeanLoss
	case Completion:
		if s.Weight > 0 {
			put("perplexity", linalg.Exp(s.MeanLoss()), 1)
		}
	case Counts:
		null := s.NullDeviance()
		put("poisson_deviance", s.Deviance, s.Exposure)
		put("d2", null-s.Deviance, null)
		put("mae", s.AbsoluteError, s.Weight)
	case Amounts:
		null := s.NullLoss()
		put(s.DevianceName(), 2*s.Loss, s.Weight)
		put("d2", null-s.Loss, null)
		put("mae", s.AbsoluteError, s.Weight)
	case Quantiles:
		put("pinball_loss", s.Loss, s.Weight)
		put("coverage", s.Covered, s.Weight)
		put("mae", s.AbsoluteError, s.Weight)
	}
	// Classifiers have squared errors only after AddExpected, and Counts and Amounts lack them if an earlier release stored them.
	if s.Kind == Regression || slices.Contains([]Kind{Classification, Multiclass, Counts, Amounts}, s.Kind) && s.M2+s.SquaredError > 0 {
		put("mse", s.SquaredError, s.Weight)
		put("rmse", math.Sqrt(s.SquaredError/s.Weight), 1)
		put("mae", s.AbsoluteError, s.Weight)
		put("r2", s.M2-s.SquaredError, s.M2)
	}
	return m
}

func (s *Summary) binaryMetrics(put func(name string, over, under float64)) {
	if s.Kind == MarginClassification {
		put("hinge_loss", s.Loss, s.Weight)
	} else {
		put("logloss", s.Loss, s.Weight)
		put("ece", s.calibrationError(), float64(s.Rows))
	}
	right := float64(2 * s.TruePositive)
	falsePositive := float64(float64(s.FalsePositive) * s.negativeWeight())
	trueNegative := float64(float64(s.TrueNegative) * s.negativeWeight())
	others := float64(s.Rows - s.FalsePositive - s.TrueNegative)
	put("accuracy", float64(s.TruePositive)+trueNegative, others+falsePositive+trueNegative)
	put("precision", float64(s.TruePositive), float64(s.TruePositive)+falsePositive)
	put("recall", float64(s.TruePositive), float64(s.TruePositive+s.FalseNegative))
	put("f1", right, right+falsePositive+float64(s.FalseNegative))
	if auc, ok := s.auc(); ok {
		put("auc", auc, 1)
	}
}
