package outlier

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"parley/internal/numeric/objective"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

const (
	// A limit that is not fitted to a histogram is a multiple of the values' scale. These are the multiples for
	// continuous features, for term counts and columns with very few values, and for everything else.
	tightScales, termScales, wideScales = 12, 256, 32
	// In sparse rows, only the maxColumns most frequent columns get a limit of their own, and only if the sample has at
	// least minColumnValues values of them. The others share the limit of Rest.
	maxColumns, minColumnValues = 1024, 32
)

func unfitted(key Key, center, scale, scales float64) Limit {
	scale = min(cmp.Or(scale, 1), maxDistance)
	return Limit{Key: key, Center: float32(center), Usual: float32(scale), Most: float32(scale * scales)}
}

// median returns the lower median of a sample of the values, and whether most of them equal it.
func median(values []float32) (x float32, tied bool) {
	if len(values) == 0 {
		return 0, true
	}
	var sample []float32
	for i := 0; i < len(values); i += len(values)/1024 | 1 {
		sample = append(sample, values[i])
	}
	slices.Sort(sample)
	x = sample[(len(sample)-1)/2]
	end := slices.Index(sample, x) + len(sample)/2
	return x, end < len(sample) && sample[end] == x
}

// limitOf fits a limit to the values of one key in a sample of the given number of rows. The limit of a feature or
// label is centered on the median. If the values are mostly absent or mostly equal, they have no spread around the
// median, so the center is zero instead: the value that the number 0 has after preprocessing.
func limitOf(key Key, values []float32, rows int, zero float32) Limit {
	l := Limit{Key: key, Center: zero}
	middle, tied := median(values)
	if !tied && 2*len(values) > rows && (key >= 0 || key == Label) {
		l.Center = middle
		l.Tight = key >= 0
	}
	h := histogramOf(values, rows, l.Center)
	if h.values() < minValues {
		return unfitted(key, float64(l.Center), float64(h.largest(math.MaxFloat32, h.values()/2)), termScales)
	}
	return h.widen(l)
}

// Range returns the bounds beyond which values are outliers, by the rule for labels, which is more lenient than that
// for continuous features.
func Range(values []float32) (least, most float32) {
	l := limitOf(Label, values, len(values), 0)
	return l.Center - l.Most, l.Center + l.Most
}

// Fit fits limits to a sample of the stream's first rows. It also clips the sample, so that outliers do not affect the
// statistics that are later computed from it.
func Fit(s Schema, sample *scaling.Sample) []Limit {
	rows := sample.Rows
	values := s.gather(rows, sample.Raw)
	keys := slices.SortedFunc(maps.Keys(values), func(a, b Key) int {
		return cmp.Or(len(values[b])-len(values[a]), cmp.Compare(a, b))
	})
	limits := []Limit{restLimit(sample.Raw)}
	var rest []Key
	for i, key := range keys {
		switch {
		case key < 0:
			limits = append(limits, limitOf(key, values[key], rows.Rows(), 0))
		case !sample.Raw || i < maxColumns && len(values[key]) >= minColumnValues:
			limits = append(limits, limitOf(key, values[key], rows.Rows(), s.Zeros[uint32(key)]))
		default:
			rest = append(rest, key)
		}
	}
	if s.Labels == objective.TwoClasses {
		s.admitPositive(limits, sample)
	}
	NewClipper(s, limits, medianScales(rest, values), nil).Clip([]*batch.CSR{rows}, nil)
	sample.Rows = rows.WithoutWeightless()
	return limits
}

// admitPositive widens each feature limit that more than a quarter of the positive class's rows exceed. Such values are
// not outliers, but what distinguishes a rare class, such as fraud.
func (s *Schema) admitPositive(limits []Limit, sample *scaling.Sample) {
	rows := *sample.Rows
	rows.Weights = make([]float32, rows.Rows())
	var positive float32
	for i, label := range rows.Labels {
		if label == s.Positive {
			rows.Weights[i] = 1
			positive++
		}
	}
	values := s.gather(&rows, sample.Raw)
	for i, l := range limits {
		h := histogramOf(values[l.Key], rows.Rows(), l.Center)
		if l.Key >= 0 && h.largest(math.MaxFloat32, positive/4) > l.Most {
			limits[i].Most = h.widen(l).Most
		}
	}
}

func restLimit(raw bool) Limit {
	if raw {
		return unfitted(Rest, 0, 1, wideScales)
	}
	return unfitted(Rest, 0, 1, termScales)
}

// gather returns the values of rows by key, leaving out one-hot columns and term counts. Raw sparse rows have no column
// types, so there a column counts as one-hot if all its values are 1.
func (s *Schema) gather(rows *batch.CSR, raw bool) map[Key][]float32 {
	values := map[Key][]float32{Weight: nil, PositiveWeight: nil}
	for column := range s.Zeros {
		values[Key(column)] = nil
	}
	for at, x := range rows.Values {
		if raw && x != 1 {
			values[Key(rows.Columns[at])] = nil
		}
	}
	var cells []cell
	for i := range rows.Rows() {
		cells = s.cells(cells[:0], rows, i)
		for _, x := range cells {
			if before, ok := values[x.key]; ok || x.key < 0 {
				values[x.key] = append(before, *x.value)
			}
		}
	}
	return values
}

// medianScales returns the median absolute value of each column as its scale. That is unreliable for a column with few
// values, which gets at least the median of the columns' scales, or exactly that if it has a single value.
func medianScales(columns []Key, values map[Key][]float32) *scaling.Statistics {
	var scales, known []float32
	for _, key := range columns {
		for i, x := range values[key] {
			values[key][i] = abs(x)
		}
		scale, _ := median(values[key])
		if len(values[key]) > 1 {
			known = append(known, scale)
		} else {
			scale = 0
		}
		scales = append(scales, scale)
	}
	typical, _ := median(known)
	stats := &scaling.Statistics{Rest: 1}
	for i, key := range columns {
		scale := cmp.Or(scales[i], typical, 1)
		if len(values[key]) < minValues {
			scale = max(scale, typical)
		}
		stats.Columns = append(stats.Columns, scaling.Column{Column: uint32(key), Scale: float64(scale)})
	}
	return stats
}

// Estimate derives limits from means and standard deviations, for jobs that have none from Fit: topic models, whose
// stats are nil, and jobs resumed from a checkpoint without limits.
func Estimate(s Schema, stats *scaling.Statistics, raw bool) []Limit {
	if stats == nil {
		return []Limit{restLimit(false)}
	}
	mean, deviation := stats.LabelMean, stats.LabelDeviation
	label := unfitted(Label, centerOf(mean, deviation, 0), deviation, wideScales)
	if s.Labels == objective.Counts && mean > 0 {
		// The scale is E[y²]/E[y], the typical size of a nonzero count, since the mean is too small if most counts are
		// 0.
		label = unfitted(Label, 0, mean+deviation*deviation/mean, wideScales)
	}
	weight := stats.MeanWeight / stats.Effective
	limits := []Limit{restLimit(raw), label, unfitted(Exposure, 0, math.Abs(mean/stats.Rate), wideScales),
		unfitted(Weight, 0, weight, wideScales), unfitted(PositiveWeight, 0, weight, wideScales)}
	dense := map[uint32]scaling.Column{}
	for column := range s.Zeros {
		dense[column] = scaling.Column{Scale: 1}
	}
	for _, c := range stats.Columns {
		if c.Center != 0 || !raw {
			dense[c.Column] = c
		}
	}
	for column, c := range dense {
		l := unfitted(Key(column), centerOf(c.Center, c.Scale, float64(s.Zeros[column])), c.Scale, tightScales)
		l.Tight = true
		limits = append(limits, l)
	}
	return limits
}

// centerOf returns the center of a limit: the mean, or zero if the mean is within one standard deviation of it, as in a
// column that is mostly zero.
func centerOf(mean, deviation, zero float64) float64 {
	if math.Abs(mean-zero) < deviation {
		return zero
	}
	return mean
}
