package predict

import (
	"math"

	"parley/internal/numeric/conformal"
	"parley/internal/param"
	"parley/internal/rows/batch"
)

// CheckInterval returns an Invalid error unless the model has prediction intervals with the coverage level.
func (s *Scorer) CheckInterval(level float64) error {
	switch c := s.Stored.Intervals; {
	case !(level > 0 && level <= conformal.MaxLevel):
		return param.Errorf(param.Invalid, "the interval is %v: give a coverage above 0 and up to %v, such as 0.9", level, conformal.MaxLevel)
	case s.Output == Named || !s.Job.Model.IsRegression():
		return param.Errorf(param.Invalid, "intervals require a regression, but this %s model predicts %s: omit the interval", s.Stored.Kind, s.DescribeOutput())
	case s.Job.IsStream():
		return param.Errorf(param.Invalid, "the model of a stream has no intervals: train on files, with data.holdout=0.2")
	case c == nil && (s.Job.HoldsOut() || s.Job.Data.Test != nil):
		return param.Errorf(param.Invalid, "the model has no residuals of held-out rows, which intervals need: "+
			"train it again with this version of Parley, and with enough rows in data.holdout or data.test")
	case c == nil:
		return param.Errorf(param.Invalid, "intervals need held-out rows, but the model was trained without any: "+
			"train it with data.holdout=0.2 data.refit=true, or with data.test")
	case c.Errors() < conformal.RowsFor(level):
		return param.Errorf(param.Invalid, "the interval %v needs %d held-out rows, but the model had %d: "+
			"ask for a lower coverage, or train with a larger data.holdout or data.test", level, conformal.RowsFor(level), c.Rows)
	}
	return nil
}

// Bounds returns the prediction interval of a row, with the precision of Number. Interval must be set.
func (s *Scores) Bounds(row int) (lower, upper float64) {
	horizon := 0.0
	if len(s.horizons) > 0 {
		horizon = s.horizons[row]
	}
	lower, upper = s.calibration.Bounds(float64(s.Numbers[row]), horizon, s.Interval)
	return s.offset + float64(float32(max(lower, -math.MaxFloat32))), s.offset + float64(float32(min(upper, math.MaxFloat32)))
}

// setHorizons notes how far each row lies ahead, if the intervals depend on that.
func (s *Scores) setHorizons(rows *batch.CSR) {
	if s.calibration == nil || s.calibration.Backtest == nil {
		return
	}
	for i := range rows.Rows() {
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]
		s.horizons = append(s.horizons, s.calibration.Backtest.Horizon(rows.Columns[lo:hi], rows.Values[lo:hi]))
	}
}

// appendBounds appends the bounds of a row, each after its prefix, if Interval is set.
func (s *Scores) appendBounds(dst []byte, row int, beforeLower, beforeUpper string) []byte {
	if s.Interval == 0 {
		return dst
	}
	lower, upper := s.Bounds(row)
	dst = s.AppendNumber(append(dst, beforeLower...), lower)
	return s.AppendNumber(append(dst, beforeUpper...), upper)
}
