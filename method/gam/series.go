package gam

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// period is a point of a series. Its time counts periods, and weights have the mean 1.
type period struct {
	time, value, weight float64
	month               int
}

// ramp rises with time between two times, and is constant elsewhere. One with two finite ends is a shift of the level.
type ramp struct{ from, to float64 }

// series is a structural time series model (Harvey, 1989) as a Gaussian process. Its parts are chosen by the
// marginal likelihood, which scores the prediction of each period from the earlier ones.
type series struct {
	periods []period // ascending
	year    float64  // in periods; 0 without a season
	// spells is the share of the noise that is correlated, over about so many periods as memory says.
	spells, memory float64
	// The variances of a smooth season, of single months and of a random walk's step, where noise has 1.
	season, months, walk float64
	ramps                []ramp
	continues            bool      // ramps go on beyond the periods
	dual                 []float64 // the inverse covariance times the values
}

// fitSeries returns the most probable model of some periods. It may have a slope that continues, if so many of the
// latest periods bear it out. With latest 0 it has none.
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

// at returns the expected value at the time and in the month of p.
func (s *series) at(p period) (value float64) {
	for i, q := range s.periods {
		value += float64(s.dual[i] * s.covariance(p, q))
	}
	return value
}

func (s *series) covariance(p, q period) float64 {
	const diffuse = 1e6 // the variance of the level and of a ramp's height
	distance, walked := math.Abs(p.time-q.time), max(0, min(p.time, q.time)-s.periods[0].time)
	c := diffuse + float64(s.walk*walked) + float64(s.spells*linalg.Exp(-distance/s.memory))
	if _, d := math.Modf(distance / s.year); s.season > 0 { // a periodic cubic spline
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

// height returns that of a ramp, which rises by 1 between the first and the last period.
func (s *series) height(r ramp, time float64) float64 {
	within := ramp{max(r.from, s.periods[0].time), min(r.to, s.periods[len(s.periods)-1].time)}
	if !s.continues {
		r = within
	}
	return (max(r.from, min(time, r.to)) - within.from) / (within.to - within.from)
}

// solve sets dual, and returns the Cholesky factor of the periods' covariance, and their values whitened by it.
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

// chooseRamps adds up to three by forward selection, and returns the negative log of the posterior, up to a constant.
func (s *series) chooseRamps(sloped bool) float64 {
	n, end := len(s.periods), math.Inf(1)
	factor, rest := s.solve()
	ramps, logN := []ramp{{-end, end}}, linalg.Log(float64(n))
	complexity := float64(logN*min(1, math.Ceil(s.walk))) + min(1, math.Ceil(s.season))
	for i, p := range s.periods {
		if complexity += linalg.Log(factor[i*n+i]); s.walk == 0 && 1 < i && i < n-1 {
			begun := s.periods[i*2/3].time // a slope that goes on has lasted for a third of the series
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
		for j, column := range columns { // all but the straight line also pay for the choice of their time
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

// slopeHolds validates the slope by time: fitted without so many of the latest periods, it must not predict them
// clearly worse than the level at which it then stood. Season and shifts are taken as known.
func (s *series) slopeHolds(latest int) bool {
	early, periods := *s, slices.Clone(s.periods)
	early.season, early.months = 0, 0
	early.ramps = slices.DeleteFunc(slices.Clone(s.ramps), func(r ramp) bool { return !math.IsInf(r.to-r.from, 1) })
	for i, p := range periods {
		periods[i].value -= s.at(p) - early.at(p)
	}
	early.periods = periods[:len(periods)-latest]
	end := early.periods[len(early.periods)-1].time
	if slices.ContainsFunc(early.ramps, func(r ramp) bool { return r.from >= end }) { // the slope is too recent for that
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
