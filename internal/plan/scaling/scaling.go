// Package scaling is internal standardization: it makes training independent of the units of
// features, labels and weights (docs/adr/0034-internal-standardization.md).
//
// Measure computes Statistics from a sample of the training rows. New derives a job's Scaling from
// them. Trainers learn from standardized rows (Rows), so parameters on the servers are in
// standardized units, and are 0 for the null model. A Conversion turns them into parameters for
// raw rows when the model is evaluated or saved, and back for a warm start.
//
// Statistics, Scaling and Rows are immutable, so goroutines may share them.
package scaling

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
)

// Column says how a column is standardized: (x - Center) / Scale. Center is a float32 value, so
// that subtracting it from a nearby value is exact.
type Column struct {
	Column uint32  `json:"column"`
	Center float64 `json:"center,omitempty"`
	Scale  float64 `json:"scale"`
}

// Center is a value that a saved model subtracts from a column before it predicts.
type Center struct {
	Column uint32  `json:"column"`
	Value  float64 `json:"value"`
}

// ColumnSpan is the columns from First up to End, exclusive.
type ColumnSpan struct{ First, End uint32 }

// Scaling is how a job's rows are standardized for training.
type Scaling struct {
	Columns []Column // ascending
	Rest    float64  // the scale of all other columns
	// Kept are the centers that are too large to fold into the biases, so that the saved model subtracts them itself.
	Kept []Center
	// LabelCenter and LabelScale standardize numeric labels. They are 0 and 1 for others.
	LabelCenter, LabelScale float64
	// Smoothing is the initial width over which the corner of the pinball loss or a flat custom loss is rounded, in
	// standardized units. It is 0 for other losses.
	Smoothing float64 `json:",omitempty"`
	// Custom is set for a custom loss, which gets raw labels, and applies LabelCenter and LabelScale to the margins.
	Custom *objective.NullFit `json:",omitempty"`
	// Offset is nil without data.offset.
	Offset *RowOffset `json:",omitempty"`
	// Weight is the mean row weight, which weights are divided by.
	Weight float64
	// LossScale divides the loss, by way of the row weights; 0 means no scaling. It is needed with the log link, whose
	// labels cannot be standardized, since the gradient of the Tweedie loss grows with the label's unit to the power
	// 2-p.
	LossScale float64 `json:",omitempty"`
	// Offsets are the null model's margins, which are added to the output biases; nil for none.
	Offsets []float64
	// Categories are the one-hot features whose parameters are saved with the mean 0, so that an
	// unseen category is predicted as the average of the known ones.
	Categories []ColumnSpan
	Shape      Shape
	// RawPenalty says that the job's penalty is in raw units, and needs the factors of Penalty.
	RawPenalty bool `json:",omitempty"`
	// Balanced says that the penalty factors treat all layers of a network as sharing the label's scale.
	Balanced bool `json:",omitempty"`
}

// New returns the scaling of a job, or nil without statistics. labels has the row count of each class in the whole
// dataset, if known.
//
// An explicit penalty applies to the parameters for raw rows. For a job without penalty factors, whatever
// would change that objective is left out.
func New(j *job.Job, stats *Statistics, shape Shape, labels []int64) *Scaling {
	if stats == nil {
		return nil
	}
	m := &j.Model
	s := &Scaling{Rest: 1, LabelScale: 1, Weight: stats.MeanWeight, Shape: shape, RawPenalty: j.HasPenaltyFactors()}
	freeBias := !(m.RawPenalty && m.PenalizeBias) || s.RawPenalty && centersDespitePenalty(j, stats)
	unscaled := m.RawPenalty && !s.RawPenalty
	switch {
	case j.Method().Unscaled:
		s.Columns = centersOnly(stats.Columns)
	case !unscaled:
		s.Columns, s.Rest = stats.Columns, stats.Rest
	case freeBias && !shape.Pairs:
		s.Columns = centersOnly(stats.Columns)
	}
	if s.Columns != nil {
		s.Kept = farCenters(stats.Columns, shape.Pairs)
	}
	s.Columns = withhold(s.Columns, stats.Withheld(m))
	s.exemptCurves(m.Basis)
	if freeBias && m.L1 == 0 && !(unscaled && shape.Pairs) && j.Optimizer.Kind != "ftrl" { // L1 and ftrl must keep weights of exactly 0
		s.Categories = stats.Categories
	}
	s.Offset = stats.Offset
	if s.Offset != nil && !freeBias {
		s.Offset = &RowOffset{Column: s.Offset.Column, InLabel: s.Offset.InLabel}
	}
	s.scaleLabel(j, stats, labels, freeBias)
	if !m.About().IsConvex() && !j.Method().FullBatch() { // the other solvers adapt to the scale
		// At the null model, neither the mean Hessian nor the variance of the gradient is then above 1.
		s.LossScale = max(stats.Curvature, math.Sqrt(stats.Curvature*stats.Dispersion))
	}
	if s.RawPenalty {
		s.adaptToPenalty(m, freeBias)
	}
	return s
}

// scaleLabel standardizes a numeric label, or sets the null model's margins. freeBias says that the bias may be shifted.
func (s *Scaling) scaleLabel(j *job.Job, stats *Statistics, labels []int64, freeBias bool) {
	m := &j.Model
	unscaled := m.RawPenalty && !s.RawPenalty
	loss := m.ObjectiveIn(objective.Units{Null: stats.Null}, nil)
	if freeBias && loss.Labels == objective.Numbers {
		s.LabelCenter = loss.NullMargin(objective.LabelStatistics{Mean: stats.LabelMean, Quantile: stats.LabelQuantile})
	}
	if s.Custom = stats.Null; s.Custom != nil && s.Custom.Flat {
		s.Smoothing = objective.FirstSmoothing
	}
	switch {
	case stats.Null != nil && loss.Labels == objective.Numbers:
		s.LabelScale = stats.Null.Spread
	case m.Quantile > 0:
		// Scaling the label multiplies the pinball loss and an L1 penalty alike, so L1 does not prevent it.
		if stats.Spread > 0 && !(unscaled && (m.L2 > 0 || j.Optimizer.Kind == "ftrl")) {
			s.LabelScale = stats.Spread
		}
		s.Smoothing = float64(m.Quantile*(1-m.Quantile)) / 2 * stats.Spread / s.LabelScale
	case loss.Labels == objective.Numbers && j.Method().Unscaled:
		s.LabelCenter = float64(float32(stats.LabelMean))
	case loss.Labels == objective.Numbers:
		if stats.LabelDeviation > 0 && (!unscaled || m.L1 == 0 && j.Optimizer.Kind != "ftrl" && m.About().IsConvex()) {
			s.LabelScale = stats.LabelDeviation
		}
	case freeBias && m.Init == "" && m.ClassWeight == "":
		s.Offsets = nullMargins(m, stats, labels)
	}
}

// exemptCurves leaves the columns of an additive model's curves as they are, since knots are in their units.
func (s *Scaling) exemptCurves(b *basis.Basis) {
	if b == nil {
		return
	}
	s.Kept = slices.DeleteFunc(s.Kept, func(c Center) bool { return b.HasCurve(c.Column) })
	s.Columns = slices.DeleteFunc(slices.Clone(s.Columns), func(c Column) bool { return b.HasCurve(c.Column) })
	for _, t := range b.Terms {
		if len(t.Axes) == 1 && !b.Axes[t.Axes[0]].Forecast && s.Rest != 1 {
			s.Columns = append(s.Columns, Column{Column: b.Axes[t.Axes[0]].First, Scale: 1})
		}
	}
	slices.SortFunc(s.Columns, func(a, b Column) int { return cmp.Compare(a.Column, b.Column) })
}

func centersOnly(columns []Column) (centered []Column) {
	for _, c := range columns {
		if c.Center != 0 {
			centered = append(centered, Column{Column: c.Column, Center: c.Center, Scale: 1})
		}
	}
	return centered
}

// nullMargins returns the link of the mean label, for counts and classes.
func nullMargins(m *job.Model, stats *Statistics, labels []int64) []float64 {
	loss, shares := m.ObjectiveIn(objective.Units{Null: stats.Null}, nil), stats.Shares(labels)
	switch {
	// A job with the wrong number of classes is rejected elsewhere.
	case loss.Labels != objective.Counts && len(shares) < 2, loss.Labels == objective.TwoClasses && len(shares) != 2:
		return nil
	case loss.Function != nil:
		return []float64{loss.NullMargin(objective.LabelStatistics{Rate: stats.Rate, Shares: shares})}
	}
	margins, most := make([]float64, len(shares)), slices.Max(shares)
	for k, p := range shares {
		if m.OneAgainstRest() {
			most = 1 - p
		}
		margins[k] = linalg.Log(p / most)
	}
	return margins
}

// AddOffsets adds the null model to the output biases. weights end with the model's tail.
func (s *Scaling) AddOffsets(weights []float32) {
	if s == nil || len(weights) < s.Shape.Tail {
		return
	}
	biases := weights[len(weights)-s.Shape.Tail+s.Shape.OutputBias:]
	for k, offset := range s.Offsets {
		biases[k] = float32(float64(biases[k]) + offset)
	}
}

// Of returns how a column is standardized.
func (s *Scaling) Of(column uint32) Column { return find(s.Columns, s.Rest, column) }

// Intercept returns the output of a model with one output and the parameters 0, in raw units.
func (s *Scaling) Intercept() float64 {
	x := s.LabelCenter
	if s.Offsets != nil {
		x += s.Offsets[0]
	}
	if s.Offset != nil {
		x -= s.Offset.Center
	}
	return x
}

// MaxGradient returns the bound of a row's gradient in a job with a LossScale, and else 0. That gradient grows
// exponentially with the error of the margin, so one row could ruin the model. At the true mean its tail has the
// scale of the dispersion, so the bound hardly biases the predictions.
func (s *Scaling) MaxGradient(stats *Statistics) float64 {
	if s == nil || s.LossScale == 0 {
		return 0
	}
	return 15 * max(stats.Curvature, stats.Dispersion)
}

// RawLoss converts a loss of standardized rows to the label's units.
func (s *Scaling) RawLoss(loss float64) float64 {
	if s == nil {
		return loss
	}
	if s.LossScale > 0 {
		return float64(loss * s.LossScale)
	}
	if s.Custom != nil {
		loss *= s.Custom.Curvature
	} else if s.Smoothing > 0 {
		return float64(loss * s.LabelScale)
	}
	return float64(loss * float64(s.LabelScale*s.LabelScale))
}

// A center that is more than this many standard deviations from 0 is not folded into the biases, since float32 would
// lose the digits of the prediction to cancellation. Pairwise products lose twice the digits, so their limit is lower.
const farCenter, farCenterOfPairs = 4096, 32

// farCenters returns the centers that a saved model must subtract itself.
func farCenters(columns []Column, pairs bool) (centers []Center) {
	far := float64(farCenter)
	if pairs {
		far = farCenterOfPairs
	}
	for _, c := range columns {
		if math.Abs(c.Center) > far*c.Scale {
			centers = append(centers, Center{c.Column, c.Center})
		}
	}
	return centers
}

// find returns how a column is standardized.
func find(columns []Column, rest float64, column uint32) Column {
	if i, ok := slices.BinarySearchFunc(columns, column, func(c Column, x uint32) int { return int(int64(c.Column) - int64(x)) }); ok {
		return columns[i]
	}
	return Column{Column: column, Scale: rest}
}
