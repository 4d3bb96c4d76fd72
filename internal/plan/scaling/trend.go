package scaling

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

const (
	// weakTrend is the squared correlation with the label below which a time trend is weak.
	weakTrend = 0.005
	// withheld is a scale so large that it hides a column from training: its standardized values and its saved weights
	// round to 0.
	withheld = 1e300
)

// WeakTrends returns the time trends among some fields that hardly correlate with the label. classes says
// that the labels are classes.
func WeakTrends(sample *Sample, fields []batch.Field, classes bool) (columns []uint32) {
	for _, f := range fields {
		if f.Trend && squaredCorrelation(sample.Rows, f.First, classes) < weakTrend {
			columns = append(columns, f.First)
		}
	}
	return columns
}

// squaredCorrelation returns the share of a column's variance that the label explains, by a line or by
// the means of the classes.
func squaredCorrelation(rows *batch.CSR, column uint32, classes bool) float64 {
	var x, y stats.Moments
	var product float64
	var groups []stats.Moments
	group := map[float32]int{}
	for i, label := range rows.Labels {
		w, value, lo := batch.Weight(rows.Weights, i), 0.0, rows.Offsets[i]
		if w == 0 {
			continue
		}
		if at := slices.Index(rows.Columns[lo:rows.Offsets[i+1]], column); at >= 0 {
			value = float64(rows.Values[int(lo)+at])
		}
		x.Add(value, w)
		y.Add(float64(label), w)
		product += float64(float64(w*(value-x.First)) * (float64(label) - y.First))
		if classes {
			if _, seen := group[label]; !seen {
				group[label] = len(groups)
				groups = append(groups, stats.Moments{})
			}
			groups[group[label]].Add(value, w)
		}
	}
	mean, deviation := x.MeanDeviation()
	if !classes {
		labelMean, labelDeviation := y.MeanDeviation()
		r := (product/x.Weight - float64((mean-x.First)*(labelMean-y.First))) / float64(deviation*labelDeviation)
		return r * r
	}
	between := 0.0
	for _, g := range groups {
		m, _ := g.MeanDeviation()
		between += float64(g.Weight * float64((m-mean)*(m-mean)))
	}
	return between / x.Weight / float64(deviation*deviation)
}

// LabelsDrift reports whether the mean label of a dataset with a split by time differs between periods, by more than
// chance allows. It is a one-way analysis of variance. rows is the size of the dataset.
//
// The folds of a split by time may be only the latest fifth and the rest, whose means can agree by accident. So the
// periods are also cut by the positions of the rows, which in partitions and logs follow the time.
func LabelsDrift(sample *Sample, rows int64) bool {
	const parts = 8
	type period struct {
		fold uint8
		part int64
	}
	var all stats.Moments
	var periods []stats.Moments
	index := map[period]int{}
	for i, fold := range sample.Rows.Folds {
		if batch.Weight(sample.Rows.Weights, i) == 0 {
			continue
		}
		p := period{fold: fold}
		if i < len(sample.Positions) {
			p.part = sample.Positions[i] * parts / rows
		}
		if _, seen := index[p]; !seen {
			index[p] = len(periods)
			periods = append(periods, stats.Moments{})
		}
		all.Add(float64(sample.Rows.Labels[i]), 1)
		periods[index[p]].Add(float64(sample.Rows.Labels[i]), 1)
	}
	mean, deviation := all.MeanDeviation()
	between := 0.0
	for _, p := range periods {
		own, _ := p.MeanDeviation()
		between += float64(p.Weight * float64((own-mean)*(own-mean)))
	}
	// Without drift, between over the variance has a χ² distribution. It exceeds this bound less than once in 1,000.
	freedom := float64(len(periods) - 1)
	bound := freedom + float64(5*math.Sqrt(freedom)) + 5
	return between > float64(bound*float64(deviation*deviation))
}

// Withheld returns the columns to hide from training: the weak time trends, for a network without a warm start. The
// network would use them to fit one-off events, such as a day of bad weather, and extrapolate the last slope to later
// rows. Validation would not reveal that, since its rows share these events.
func (s *Statistics) Withheld(m *job.Model) []uint32 {
	if s == nil || !m.About().OverfitsTrends || m.Init != "" {
		return nil
	}
	return s.WeakTrends
}

// withhold hides the columns in more from training, by giving them a huge scale that rounds their values to 0. It
// returns columns with those entries added or replaced, sorted, and does not modify its argument.
func withhold(columns []Column, more []uint32) []Column {
	if len(more) == 0 {
		return columns
	}
	columns = slices.DeleteFunc(slices.Clone(columns), func(c Column) bool { return slices.Contains(more, c.Column) })
	for _, c := range more {
		columns = append(columns, Column{Column: c, Scale: withheld})
	}
	slices.SortFunc(columns, func(a, b Column) int { return cmp.Compare(a.Column, b.Column) })
	return columns
}
