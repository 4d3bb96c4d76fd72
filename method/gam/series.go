package gam

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// period is one observation of a time series. time is measured in periods, and the weights of a series have the mean 1.
type period struct {
	time, value, weight float64
	month               int
}

// ramp is a trend component that rises linearly between two times, and is constant outside of them. With two finite
// ends it is a level shift, and with an infinite end a slope.
type ramp struct{ from, to float64 }

// series is a structural time series model (Harvey, 1989) in the form of a Gaussian process. Its components are chosen
// by the marginal likelihood, which scores how well each period is predicted from the earlier ones.
type series struct {
	periods []period // in ascending order of time
	year    float64  // the number of periods in a year; 0 if there is no seasonal component
	// spells is the fraction of the noise variance that is autocorrelated, with a correlation that decays as
	// exp(-distance/memory).
	spells, memory float64
	// These are the variances of a smooth yearly season, of each calendar month's own effect and of one step of a
	// random walk, relative to a noise variance of 1.
	season, months, walk float64
	ramps                []ramp
	continues            bool      // slopes are extrapolated beyond the observed periods
	dual                 []float64 // the inverse covariance matrix times the values, which gives predictions
}

// fitSeries returns the most probable model of the periods, by a grid search over the variances. The model may have a
// slope that continues into the future, if the last latest periods confirm it. With latest 0 it has none.
func fitSeries(periods []period, year float64, latest int) (best *series) {
	seasons, least := [][2]float64{{0, 0}, {0.7, 0}, {5, 0}, {100, 0}, {0.2, 0.7}, {2, 4}, {20, 50}}, 0.0
	if year == 0 {
		seasons = seasons[:1]
	}
	for _, noise := range [][2]float64{{0, 1}, {0.9, 0.7}, {0.9, 1.5}, {0.5, 3}, {0.95, 3}} {
		for _, season := range seasons {
			for _, walk := range []float64{0, 0.3, 10} {
				s := &series{periods: periods, year: year, spells: noise[0], memory: noise[1], season: season[0], months: season[1], walk: walk}
				if cost := s.chooseRamps(latest > 0); best == nil || cost < least {
					best, least = s, cost
				}
			}
		}
	}
	best.solve()
	best.continues = slices.ContainsFunc(best.ramps, func(r ramp) bool { return math.IsInf(r.to, 1) })
	if best.continues && !best.slopeHolds(latest) {
		return fitSeries(periods, year, 0)
	}
	return best
}

// at returns the model's prediction (the posterior mean) for the time and the month of p.
func (s *series) at(p period) (value float64) {
	for i, q := range s.periods {
		value += float64(s.dual[i] * s.covariance(p, q))
	}
	return value
}

func (s *series) covariance(p, q period) float64 {
	const diffuse = 1e6 // a nearly flat prior variance for the level and for each ramp's height
	distance, walked := math.Abs(p.time-q.time), max(0, min(p.time, q.time)-s.periods[0].time)
	c := diffuse + float64(s.walk*walked) + float64(s.spells*linalg.Exp(-distance/s.memory))
	// The covariance function of a periodic cubic spline, scaled to variance 1.
	if _, d := math.Modf(distance / s.year); s.season > 0 {
		c += float64(s.season * (1 - float64(30*d*d*(1-d)*(1-d))))
	}
	if p.month == q.month {
		c += s.months
	}
	for _, r := range s.ramps {
		c += float64(diffuse * s.height(r, p.time) * s.height(r, q.time))
	}
	return c
}

// height returns the value of a ramp at a time, scaled so that it rises by 1 between the first and the last period.
func (s *series) height(r ramp, time float64) float64 {
	within := ramp{max(r.from, s.periods[0].time), min(r.to, s.periods[len(s.periods)-1].time)}
	if !s.continues {
		r = within
	}
	return (max(r.from, min(time, r.to)) - within.from) / (within.to - within.from)
}

// solve sets s.dual. It returns the Cholesky factor L of the periods' covariance matrix, and the whitened values L⁻¹·y.
func (s *series) solve() (factor, values []float64) {
	n := len(s.periods)
	factor, noise := make([]float64, n*n), make([]float64, n)
	for i, p := range s.periods {
		for j, q := range s.periods[:i+1] {
			factor[i*n+j] = s.covariance(p, q)
		}
		noise[i], values = (1-s.spells)/p.weight, append(values, p.value)
		factor[i*n+i] += noise[i]
	}
	linalg.Factor(factor, n, noise)
	linalg.SolveFactor(factor, values)
	s.dual = slices.Clone(values)
	linalg.SolveTransposed(factor, s.dual)
	return factor, values
}

// chooseRamps adds up to three ramps by forward selection, and returns the model's negative log posterior, up to a
// constant. Unless sloped is set, no ramp may continue into the future.
func (s *series) chooseRamps(sloped bool) float64 {
	n, end := len(s.periods), math.Inf(1)
	factor, rest := s.solve()
	ramps, logN := []ramp{{-end, end}}, linalg.Log(float64(n))
	complexity := float64(logN*min(1, math.Ceil(s.walk))) + min(1, math.Ceil(s.season))
	for i, p := range s.periods {
		if complexity += linalg.Log(factor[i*n+i]); s.walk == 0 && 1 < i && i < n-1 {
			begun := s.periods[i*2/3].time // a slope must have lasted for a third of the series to be extrapolated
			ramps = append(ramps, ramp{s.periods[i-1].time, p.time}, ramp{-end, begun}, ramp{begun, end})
		}
	}
	columns := make([][]float64, len(ramps))
	for j, r := range ramps {
		for _, p := range s.periods {
			columns[j] = append(columns[j], s.height(r, p.time))
		}
		linalg.SolveFactor(factor, columns[j])
	}
	misfit := func(squares float64) float64 { return float64(float64(n-1) / 2 * linalg.Log(max(squares, 1e-30))) }
	for {
		squares, best, bestPrice := linalg.Dot(rest, rest), -1, 0.0
		least := misfit(squares)
		// A ramp must gain more than its price, a BIC-like penalty with tuned constants. All but the straight line (j =
		// 0) pay a further log n for the choice of their time.
		for j, column := range columns {
			size, product := linalg.Dot(column, column), linalg.Dot(column, rest)
			price := float64(logN*(0.4+float64(min(j, 1)))) + float64(0.5*linalg.Log1p(float64(10*size)))
			if cost := misfit(squares-product*product/size) + price; size > 1e-9 && (sloped || ramps[j].to < end) && cost < least {
				best, bestPrice, least = j, price, cost
			}
		}
		if best < 0 || len(s.ramps) == min(3, n/3) {
			return complexity + misfit(squares)
		}
		s.ramps, complexity = append(s.ramps, ramps[best]), complexity+bestPrice
		chosen := slices.Clone(columns[best])
		for _, x := range append(columns, rest) {
			linalg.AddScaled(x, chosen, -linalg.Dot(x, chosen)/linalg.Dot(chosen, chosen))
		}
	}
}

// slopeHolds backtests the slope. It refits the trend without the last latest periods, and reports whether
// extrapolating it predicts them with less than 1.5 times the squared error of holding the level constant. The season
// and the level shifts are taken as known.
func (s *series) slopeHolds(latest int) bool {
	early, periods := *s, slices.Clone(s.periods)
	early.season, early.months = 0, 0
	early.ramps = slices.DeleteFunc(slices.Clone(s.ramps), func(r ramp) bool { return !math.IsInf(r.to-r.from, 1) })
	for i, p := range periods {
		periods[i].value -= s.at(p) - early.at(p)
	}
	early.periods = periods[:len(periods)-latest]
	end := early.periods[len(early.periods)-1].time
	// The slope begins within the held-out periods, so hold out fewer.
	if slices.ContainsFunc(early.ramps, func(r ramp) bool { return r.from >= end }) {
		return latest > 1 && s.slopeHolds(latest/2)
	}
	early.solve()
	var squares [2]float64
	for i := range squares {
		early.continues = i == 1
		for _, p := range periods[len(early.periods):] {
			off := p.value - early.at(p)
			squares[i] += float64(p.weight * off * off)
		}
	}
	return squares[1] < 1.5*squares[0]
}
