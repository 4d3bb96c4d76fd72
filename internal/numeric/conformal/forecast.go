package conformal

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// The latest rows of a series are not independent: they share the error that the model makes in the level of that one
// period. The next period has another such error, of either sign. So a forecast's residuals are centered, and the error
// of the level is added to both sides of the interval.

// Backtest has the errors of a model's level in forecasts that were made from several origins in the training range.
type Backtest struct {
	// Column is the model's column that has the time. In its unit, Last is the time of the latest training row, and
	// Period the length of a period.
	Column uint32  `json:"column"`
	Last   float64 `json:"last"`
	Period float64 `json:"period"`
	// Variances has the mean squared error of the level 1, 2 and more periods ahead. It never falls.
	Variances []float64 `json:"variances"`
	// Relative says that the errors are shares of the prediction, as under the log link.
	Relative bool `json:"relative,omitempty"`
	Origins  int  `json:"origins"`
}

// FitForecast is Fit for the latest rows of a series, and a model that predicts their mean.
func FitForecast(sample []Row, floor *float64) *Calibration {
	c := Fit(sample, floor)
	if c == nil {
		return nil
	}
	var errors, scales float64
	for _, r := range singleRows(sample) {
		prediction := c.clip(r.prediction)
		errors, scales = errors+r.label-prediction, scales+c.scale(prediction)
	}
	// Each row takes a part of the shared error in proportion to its own usual error, so that the large predictions of a
	// table with many series do not shift the small ones.
	centered := slices.Clone(sample)
	for i := range centered {
		prediction := c.clip(float64(centered[i].Prediction))
		centered[i].Prediction = float32(prediction + float64(errors/scales*c.scale(prediction)))
	}
	c, scales = Fit(centered, floor), 0
	for _, r := range singleRows(centered) {
		scales += c.scale(c.clip(r.prediction))
	}
	c.LevelError = math.Abs(errors) / scales
	return c
}

// With returns a copy of c that has a backtest. Either may be nil.
func (c *Calibration) With(b *Backtest) *Calibration {
	if c == nil {
		return nil
	}
	with := *c
	with.Backtest = b
	return &with
}

// Errors returns the number of observed errors on which the intervals rest.
func (c *Calibration) Errors() int {
	if c.Backtest == nil {
		return c.Rows
	}
	return c.Rows + c.Backtest.Origins
}

// Horizon returns by how many periods a row with the given nonzeros follows the training rows.
func (b *Backtest) Horizon(columns []uint32, values []float32) float64 {
	time := 0.0
	if i, found := slices.BinarySearch(columns, b.Column); found {
		time = float64(values[i])
	}
	return (time - b.Last) / b.Period
}

// growth returns by how much the variance at a horizon exceeds that of the first period. Beyond the backtest it goes on
// rising at its mean rate, as for a random walk.
func (b *Backtest) growth(horizon float64) float64 {
	at, last := max(0, horizon-0.5), len(b.Variances)-1 // each variance is that of the middle of its period
	if at < float64(last) {
		i := int(at)
		return interpolate(b.Variances[i], b.Variances[i+1], at-float64(i)) - b.Variances[0]
	}
	return (b.Variances[last] - b.Variances[0]) * at / float64(last)
}

// widen adds the error of the level to the distance between a prediction and one of its bounds. The two errors are
// independent, so their squares add up.
func (c *Calibration) widen(distance, prediction, horizon, level float64) float64 {
	b := c.Backtest
	if b == nil && c.LevelError == 0 || b != nil && !(horizon > 0) {
		return distance
	}
	// This many standard deviations hold the share level of a logistic distribution. Levels jump now and then, so the
	// tails of a normal one would be too light.
	z := linalg.Log((1+level)/(1-level)) * math.Sqrt(3) / math.Pi
	if b == nil {
		shared := z * c.LevelError * c.scale(prediction)
		return math.Sqrt(float64(distance*distance) + float64(shared*shared))
	}
	if b.Relative {
		z *= prediction
	}
	// The centered residuals already have the noise of single periods, so the first variance is only a lower limit.
	return math.Sqrt(max(distance*distance, z*z*b.Variances[0]) + float64(z*z*b.growth(horizon)))
}
