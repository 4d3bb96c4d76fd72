// Package conformal computes prediction intervals for regressions from the residuals of held-out rows.
//
// The method is split conformal prediction with normalized residuals, calibrated separately in a few bins of the
// prediction (Mondrian conformal prediction). docs/adr/0056-intervals-and-folds.md gives the reasons. Trainers sample
// the rows, the coordinator calls [Fit], and model.json stores the result, which is safe for concurrent use.
package conformal

import (
	"errors"
	"slices"
	"sort"
)

// probabilities are those of Bin.Quantiles. They are part of the model format.
var probabilities = []float64{0.0005, 0.001, 0.0025, 0.005, 0.01, 0.016, 0.025, 0.035, 0.05, 0.07, 0.1, 0.15, 0.2, 0.25, 0.35,
	0.5, 0.65, 0.75, 0.8, 0.85, 0.9, 0.93, 0.95, 0.965, 0.975, 0.984, 0.99, 0.995, 0.9975, 0.999, 0.9995}

// MaxLevel is the highest coverage that the stored quantiles can give.
const MaxLevel = 0.999

// Calibration describes the errors of a model on held-out rows. Predictions and labels are without the label offset.
type Calibration struct {
	Rows int `json:"rows"`
	// Floor stands for the label 0 if no label is negative, and is nil otherwise. No bound is below it.
	Floor *float64 `json:"floor,omitempty"`
	Bins  []Bin    `json:"bins"` // by ascending prediction
	// LevelError is the size of the error that the held-out rows of a forecast have shared, relative to their scale. The
	// bins do not include it. A Backtest, which has seen that error at many origins, takes its place.
	LevelError float64   `json:"level_error,omitempty"`
	Backtest   *Backtest `json:"backtest,omitempty"`
}

// Bin describes the residuals, label minus prediction, in a range of predictions.
type Bin struct {
	From      float64   `json:"from"`      // where the range begins; the first bin also takes smaller predictions
	Center    float64   `json:"center"`    // the mean prediction
	Scale     float64   `json:"scale"`     // the mean absolute residual
	Below     float64   `json:"below"`     // the share of the labels that are below their prediction
	AtFloor   float64   `json:"at_floor"`  // the share of the labels that equal Calibration.Floor
	Quantiles []float64 `json:"quantiles"` // of the residuals, each divided by the scale at its prediction
}

// Validate checks a calibration that was read from a file. c may be nil.
func (c *Calibration) Validate() error {
	if c == nil {
		return nil
	}
	valid := len(c.Bins) > 0
	for i, b := range c.Bins {
		valid = valid && len(b.Quantiles) == len(probabilities) && b.Scale > 0 && (i == 0 || b.Center > c.Bins[i-1].Center)
	}
	if !valid {
		return errors.New("the bins are missing, incomplete or out of order")
	}
	if b := c.Backtest; b != nil && (len(b.Variances) < 2 || !slices.IsSorted(b.Variances) || b.Period <= 0) {
		return errors.New("the backtest is incomplete or out of order")
	}
	return nil
}

// RowsFor returns the number of rows that a coverage needs. A new residual is beyond the extremes of n others with the
// probability 2/(n+1).
func RowsFor(level float64) int { return int(2/(1-level) - 1e-6) }

// Bounds returns the interval that holds the label with the probability level. It includes the prediction, unless that
// is below Floor. horizon is that of Backtest.Horizon, and is ignored without a backtest.
func (c *Calibration) Bounds(prediction, horizon, level float64) (lower, upper float64) {
	prediction = c.clip(prediction)
	b := &c.Bins[sort.Search(len(c.Bins)-1, func(i int) bool { return prediction < c.Bins[i+1].From })]
	// Labels fall on both sides of the interval equally often, unless it has to move to include the prediction.
	tail := min(max(float64((1-level)/2), b.Below-level), b.Below)
	// Where zeros are common, a lower bound just above 0 would miss all of them, so the interval moves down.
	tail = max(0, tail-b.AtFloor)
	scale := c.scale(prediction)
	lower = c.clip(prediction - c.widen(float64(scale*max(0, -b.quantile(tail))), prediction, horizon, level))
	if c.Floor != nil && b.AtFloor > 0 && tail == 0 {
		lower = *c.Floor
	}
	return lower, prediction + c.widen(float64(scale*max(0, b.quantile(tail+level))), prediction, horizon, level)
}

func (c *Calibration) clip(x float64) float64 {
	if c.Floor == nil {
		return x
	}
	return max(x, *c.Floor)
}

// scale returns the expected absolute residual of a prediction. It is linear between the centers of the bins, and goes
// on beyond the outer ones, where it does not fall below half of their scale.
func (c *Calibration) scale(prediction float64) float64 {
	if len(c.Bins) == 1 {
		return c.Bins[0].Scale
	}
	i := sort.Search(len(c.Bins)-2, func(i int) bool { return prediction < c.Bins[i+1].Center })
	a, b := &c.Bins[i], &c.Bins[i+1]
	return max(interpolate(a.Scale, b.Scale, (prediction-a.Center)/(b.Center-a.Center)), min(a.Scale, b.Scale)/2)
}

func (b *Bin) quantile(p float64) float64 {
	i, _ := slices.BinarySearch(probabilities[1:len(probabilities)-1], p)
	part := (p - probabilities[i]) / (probabilities[i+1] - probabilities[i])
	return interpolate(b.Quantiles[i], b.Quantiles[i+1], min(max(part, 0), 1))
}

// interpolate returns a for the part 0, and b for 1. The conversion prevents a fused multiply-add, which only some
// processors have.
func interpolate(a, b, part float64) float64 { return a + float64(part*(b-a)) }
