// Package objective has the loss functions that models minimize.
//
// A Loss is a row of the table in losses.go: what is known of a loss by its name alone. New gives it the
// settings of a job, and returns an Objective, which computes the loss of a row and its derivatives. Models
// get their Objective once, when they are made.
//
// custom.go has the losses that users write as expressions (docs/adr/0057-loss-expressions.md), and nullfit.go measures
// their null model and units. lambdarank.go has the gradients of ranking, which depend on all rows of a group.
//
// A margin is a model's output for a row before the inverse link, with any offset and the logarithm of any
// exposure. Gradient and Hessian are the first and second derivative with respect to it. Results have the same
// bits on all processors. Objectives are immutable, so goroutines may share them.
package objective

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
)

// Settings are the parameters of the losses. Each loss ignores those of the others.
type Settings struct {
	PositiveLabel float32 // of the positive class; every other label is negative
	Power         float64 // the variance power of tweedie
	Quantile      float64 // that the pinball loss predicts
	Units
}

// Units are those in which a custom loss is trained. A margin m stands for Center + Scale·m. Labels stay raw, since an
// expression may depend on their size. The zero value is for a model that is not being trained.
type Units struct {
	Null          *NullFit
	Center, Scale float64
}

// Objective is a loss with its settings. Function is nil for a loss with a margin for each class: see Multiclass.
type Objective struct {
	Loss
	Function
}

// New returns the objective of a loss.
func (l Loss) New(s Settings) *Objective {
	if l.function == nil {
		return &Objective{Loss: l}
	}
	return &Objective{l, l.function(s)}
}

// Function is a loss of one margin.
type Function interface {
	// Gradient returns the loss of a row and its gradient.
	Gradient(margin float64, label float32) (loss, gradient float64)
	// Derivatives returns the results of Gradient, and the Hessian.
	Derivatives(margin float64, label float32) (loss, gradient, hessian float64)
	// NullMargin returns the margin of the null model, which has no features.
	NullMargin(LabelStatistics) float64
	// Observe adds rows to the statistics of the loss's metrics. It may change their margins.
	Observe(into *metric.Summary, rows *Scored)
}

// LabelStatistics are the weighted statistics of the labels that null models follow from.
type LabelStatistics struct {
	Mean     float64
	Quantile float64   // the one of Settings
	Rate     float64   // the best prediction for the exposure 1, under the log link
	Shares   []float64 // of the negative and the positive class
}

// Derive is Derivatives for a batch of rows. It sets their gradients and Hessians, and returns the sum of their
// losses. All are multiplied by the rows' weights, which may be nil for ones.
func (o *Objective) Derive(gradients, hessians, margins []float64, labels, weights []float32) (sum float64) {
	for i, margin := range margins {
		loss, gradient, hessian := o.Derivatives(margin, labels[i])
		weight := batch.Weight(weights, i)
		gradients[i], hessians[i] = gradient*weight, hessian*weight
		sum += float64(loss * weight)
	}
	return sum
}

// DeriveAll sets the unweighted losses and Hessians of rows, and replaces their margins by the gradients. It may round
// differently from Derivatives.
func DeriveAll(f Function, losses, margins, hessians []float64, labels []float32) {
	switch f := f.(type) {
	case logistic:
		linalg.LogisticAll(losses, margins, hessians, labels, f.positive)
	case *custom:
		f.deriveAll(losses, margins, hessians, labels)
	case squared:
		for i, margin := range margins {
			losses[i], margins[i] = f.Gradient(margin, labels[i])
			hessians[i] = 1
		}
	case poisson:
		linalg.ExpAll(hessians[:copy(hessians, margins)])
		for i, margin := range margins {
			mean, label := hessians[i], float64(labels[i])
			losses[i], margins[i] = mean-float64(label*margin), mean-label
		}
	default:
		for i, margin := range margins {
			losses[i], margins[i], hessians[i] = f.Derivatives(margin, labels[i])
		}
	}
}

// Smoothing says how the corner of a loss is rounded.
type Smoothing struct {
	// Width is that of the corner of the pinball loss or a custom one, in the units of the margins. 0 leaves the corner.
	Width float64
	// Sharp makes the Hessian of hinge nearly the true one instead of an upper bound. Newton's method then
	// converges in far fewer passes, but needs a line search.
	Sharp bool
}

// Smoothed returns the function for methods that use the Hessian. It is Function itself, unless that has a corner.
func (o *Objective) Smoothed(s Smoothing) Function {
	if f, ok := o.Function.(interface{ smoothed(Smoothing) Function }); ok {
		return f.smoothed(s)
	}
	return o.Function
}

// Barrier is a Function that is nearly linear on both sides of a corner. A row that is far from the corner has no part in
// the Hessian, so a Newton step may throw it far across. Damping adds a curvature that falls only as a power of the
// distance, like the barrier of an interior point method. It changes the steps, not the optimum.
type Barrier interface {
	// Barrier returns what a damping of 1 adds to the Hessian of a row.
	Barrier(margin float64, label float32) float64
}

// IsQuadratic reports whether the second derivative of a function is the same for all margins and labels.
func IsQuadratic(f Function) bool {
	_, is := f.(squared)
	return is
}

// Clipped returns the objective with the results of Gradient limited to ±bound, or o itself for the bound 0.
func (o *Objective) Clipped(bound float64) *Objective {
	if bound == 0 {
		return o
	}
	return &Objective{o.Loss, clipped{o.Function, bound}}
}

type clipped struct {
	Function
	bound float64
}

func (c clipped) Gradient(margin float64, label float32) (loss, gradient float64) {
	loss, gradient = c.Function.Gradient(margin, label)
	return loss, max(-c.bound, min(gradient, c.bound))
}

// TypicalSquaredGradient returns the typical squared gradient of a row under an untrained model, or 0 if that depends
// on the scale of the labels.
func (o *Objective) TypicalSquaredGradient() float64 {
	if f, ok := o.Function.(interface{ typicalSquaredGradient() float64 }); ok {
		return f.typicalSquaredGradient()
	}
	return 0
}

// Family is a Function that is the negative log-likelihood of a generalized linear model.
type Family interface {
	// HalfDeviance is Derivatives with a loss that is 0 for a perfect prediction.
	HalfDeviance(margin float64, label float32) (loss, gradient, hessian float64)
	// Information returns the Fisher information of a margin: the expected Hessian.
	Information(margin float64) float64
	// LogLikelihood returns that of a row whose variance is proportional to dispersion/weight.
	LogLikelihood(margin float64, label float32, weight, dispersion float64) float64
}

// Canonical is a Family with its canonical link. Its gradient is the predicted mean minus the label, and its
// Hessian is the Fisher information.
type Canonical interface {
	// HessianFromGradient returns the Hessian of a row, which may differ from that of Function in the last bits.
	HessianFromGradient(gradient float64, label float32) float64
}

// Bounded is a Function that has a quadratic upper bound at every margin, which Gibbs sampling needs.
type Bounded interface {
	// HessianBound returns the second derivative of the bound that touches the loss at a margin.
	HessianBound(margin float64) float64
}

// IsBounded reports whether the Function may be used as a Bounded.
func (o *Objective) IsBounded() bool {
	_, ok := o.Function.(Bounded)
	return ok && (o.Formula == nil || o.IsLeastSquares())
}

// Scored is some rows with a model's margins. Weights and Exposure are nil for ones.
type Scored struct {
	Margins                   []float64
	Labels, Weights, Exposure []float32
}

// NewScored returns an empty Scored with room for n rows.
func NewScored(n int) *Scored {
	return &Scored{Margins: make([]float64, 0, n), Labels: make([]float32, 0, n)}
}

// Add appends row i of rows.
func (s *Scored) Add(rows *batch.CSR, i int, margin float64) {
	s.Margins = append(s.Margins, margin)
	s.Labels = append(s.Labels, rows.Labels[i])
	if rows.Weights != nil {
		s.Weights = append(s.Weights, rows.Weights[i])
	}
	if rows.Exposure != nil {
		s.Exposure = append(s.Exposure, rows.Exposure[i])
	}
}

// Predictions returns a function of each margin.
func (s *Scored) Predictions(predict func(margin float64) float64) []float64 {
	return buffer.Map(s.Margins, predict)
}
