package gam

import (
	"math"

	"parley/internal/linalg/parallel"
	"parley/internal/numeric/conformal"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
)

// backtestOf measures how far the forecasts of a regression's series miss, for its prediction intervals. It returns nil
// if the series is too short, or if an error of the margin has no simple meaning for the prediction.
func backtestOf(p *plan.Plan, t *timeline, s *series) *conformal.Backtest {
	const leastPeriods = 12
	loss := p.Job.Model.RowLoss()
	if len(s.periods) < leastPeriods || loss.Labels != objective.Numbers && loss.Labels != objective.Counts {
		return nil
	}
	_, last := t.Range()
	b := &conformal.Backtest{Column: t.First, Last: float64(last), Relative: loss.Labels == objective.Counts}
	// Periods without rows are not in the series, so its steps can be longer than t.unit, as for quarterly rows.
	first, latest := s.periods[0].time, s.periods[len(s.periods)-1].time
	b.Period = float64(t.Value(latest*t.unit)-t.Value(first*t.unit)) / float64(len(s.periods)-1)
	b.Variances, b.Origins = s.backtest()
	for i := 0; !b.Relative && i < len(b.Variances); i++ {
		b.Variances[i] *= p.Scaling.LabelScale * p.Scaling.LabelScale
	}
	return b
}

// backtest forecasts from each of the later periods, with only the periods before it. It returns the mean squared error
// 1, 2 and more periods ahead, and the number of origins.
func (s *series) backtest() (variances []float64, origins int) {
	const mostOrigins = 48
	n := len(s.periods)
	origins = min(n/2, mostOrigins)
	variances = make([]float64, origins/2)
	errors := make([][]float64, origins)
	parallel.Do(origins, math.MaxInt32, func(i int) {
		known := n - origins + i
		// The ramps are chosen again, since a forecast must not know of a shift that comes after its origin.
		early := *s
		early.periods, early.ramps = s.periods[:known], nil
		early.chooseRamps(s.continues)
		early.solve()
		for _, p := range s.periods[known:min(n, known+len(variances))] {
			errors[i] = append(errors[i], p.value-early.at(p))
		}
	})
	for h := range variances {
		var squares, weights float64
		for i, own := range errors[:origins-h] {
			weight := s.periods[n-origins+i+h].weight
			squares, weights = squares+float64(weight*own[h]*own[h]), weights+weight
		}
		// Forecasts that overlap share their errors, so few of them are independent. With k independent ones, Student's t
		// distribution gives intervals as if the variance were about 1 + 2/k times as large.
		independent := float64(origins) / float64(h+1)
		variances[h] = max(variances[max(0, h-1)], squares/weights*(1+2/independent))
	}
	return variances, origins
}
