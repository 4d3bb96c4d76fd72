package metric

import "parley/internal/linalg"

// Outcome is what a model's evaluation finds in one row. Kind says which fields are used.
type Outcome struct {
	Kind   Kind
	Weight float64
	// Repeats is the number of further rows that it stands for, if Weight is a count. It is -1 for the count 0.
	Repeats int64
	// Loss is the objective's loss, and LogLoss the log loss of Multiclass.
	Loss, LogLoss float64
	// Margin is that of two classes, or the logarithm of a predicted count.
	Margin float64
	// Prediction and Label are numbers or counts. Of classes they are set if Expected is: see AddExpected.
	Prediction, Label float64
	Exposure          float64
	Shape             float64 // as in Summary
	// Size is the squared length of a projected row, or the number of predicted tokens. Residual is the
	// squared error of the projection.
	Size, Residual float64
	// Actual and Predicted are classes. Of two, the positive one is 1.
	Actual, Predicted int32
	Expected          bool
	// Unseen says that the model does not have the row's class. See MarkUnseen.
	Unseen bool
	// HasCustom says that the model has a custom loss, which is CustomLoss for this row.
	HasCustom  bool
	CustomLoss float64
}

// NewRecorder returns a Summary that adds nothing up, but appends an Outcome to *to for each row that a model
// gives it. The caller can then divide the rows among summaries, with Add.
func NewRecorder(to *[]Outcome) *Summary { return &Summary{Recorded: to} }

func (s *Summary) record(o Outcome) { *s.Recorded = append(*s.Recorded, o) }

func (s *Summary) recordTwoClasses(k Kind, margins, losses []float64, positive []bool, weights []float32) {
	for i, m := range margins {
		o := Outcome{Kind: k, Weight: weigh(1, weights, i), Loss: losses[i], Margin: m}
		if positive[i] {
			o.Actual = 1
		}
		if m > 0 {
			o.Predicted = 1
		}
		s.record(o)
	}
}

// Probability returns the probability of the positive class. It is only for the kind Classification.
func (o *Outcome) Probability() float64 { return linalg.Sigmoid(o.Margin) }

// MarkUnseen counts a row whose class the model lacks as misclassified, as AddUnseen does. classes is the model's
// number of classes.
func (o *Outcome) MarkUnseen(classes int) {
	o.Unseen, o.Loss, o.LogLoss = true, unseenLogLoss, unseenLogLoss
	if o.Kind == MarginClassification {
		o.Loss = unseenHingeLoss
	}
	o.Actual = int32(classes)
	if o.Kind != Multiclass || classes == MaxClasses {
		o.Actual = o.Predicted ^ 1
	}
}

// Add adds one row, but not to Scores: Metrics then has no auc.
func (s *Summary) Add(o *Outcome) {
	s.become(o.Kind)
	s.Rows += 1 + o.Repeats
	s.Shape = o.Shape
	w := o.Weight
	if o.Kind == Completion {
		s.Weight += float64(w * o.Size)
	} else {
		s.Weight += w
	}
	s.Loss += float64(w * o.Loss)
	loss := o.Loss
	if o.HasCustom {
		s.Custom.addRow(w, o.CustomLoss, o.CustomLoss, 0)
	}
	switch o.Kind {
	case Classification, MarginClassification:
		s.addTwoClasses(o)
	case Multiclass:
		if s.Confusion == nil {
			s.Confusion = Confusion{}
		}
		loss = o.LogLoss
		s.Deviance += float64(w * (2 * loss))
		s.Confusion[pair(int(o.Actual), int(o.Predicted))] += 1 + o.Repeats
	case Counts:
		loss = o.Prediction - o.Label + labelTerm(o.Label, o.Margin)
		s.addCount(o, loss)
	case Amounts:
		s.addAmount(o)
	case Quantiles:
		s.addError(o)
		if o.Label <= o.Prediction {
			s.Covered += w
		}
	case Projection:
		s.SquaredError += float64(w * o.Residual)
		s.M2 += float64(w * o.Size)
	}
	s.addSpread(w, loss)
	if o.Kind == Regression || o.Expected {
		s.addError(o)
	}
}

func (s *Summary) addTwoClasses(o *Outcome) {
	n := 1 + o.Repeats
	s.count(o.Predicted == 1, o.Actual == 1, n)
	if o.Unseen {
		return
	}
	y := float64(o.Actual)
	s.LabelSum += float64(o.Weight * y)
	if o.Kind == MarginClassification {
		return
	}
	if s.Calibration == nil {
		s.Calibration = make([]CalibrationBin, Bins)
	}
	p := o.Probability()
	b := &s.Calibration[BinOf(p)]
	b.Rows += n
	b.Positives += n * int64(o.Actual)
	b.Sum += float64(float64(n) * p)
	s.Excess += float64(o.Weight * (p - y))
}

func (s *Summary) addCount(o *Outcome, halfDeviance float64) {
	w := o.Weight
	s.Deviance += float64(w * (2 * halfDeviance))
	s.addError(o)
	s.Exposure += float64(w * o.Exposure)
	s.LabelSum, s.Largest = s.LabelSum+float64(w*o.Label), max(s.Largest, o.Label)
	s.CountedLog += float64(w * labelTerm(o.Label, linalg.Log(o.Exposure)))
}

// addError adds the error of a row whose weight s.Weight includes. It updates the labels' variance as in West,
// "Updating mean and variance estimates: an improved method" (1979).
func (s *Summary) addError(o *Outcome) {
	w, e := o.Weight, o.Prediction-o.Label
	if w == 0 {
		return
	}
	s.SquaredError += float64(w * float64(e*e))
	s.AbsoluteError += float64(w * max(e, -e))
	if !o.Expected {
		s.Excess += float64(w * e)
	}
	d := o.Label - s.Mean
	s.Mean += float64(d * (w / s.Weight))
	s.M2 += float64(float64(w*d) * (o.Label - s.Mean))
}

// Decide sets the predicted class of a row of two classes: the positive one above a probability, or above a margin for
// MarginClassification. Both are compared as float32, as in parley predict.
func (o *Outcome) Decide(threshold float64) {
	score := o.Margin
	switch {
	// At 0.5, the sign of the margin has set the class already, without the rounding of the probability.
	case o.Kind == Classification && threshold != 0.5:
		score = o.Probability()
	case o.Kind != MarginClassification:
		return
	}
	o.Predicted = 0
	if float32(score) > float32(threshold) {
		o.Predicted = 1
	}
}
