package evaluate

import (
	"parley/internal/numeric/metric"
	"parley/internal/numeric/radix"
)

// Level is one bin of a Ranking: the totals of all rows that have the same score.
type Level struct {
	Key             uint32 // see keyOf
	Rows, Positives int64
	// Weight is the sum of the rows' sample weights, each times its exposure. Label and Prediction are weighted sums.
	Weight, Label, Prediction float64
}

// keyOf maps a score to an integer in the same order. Scores tie if they are the same float32.
func keyOf(score float64) uint32 { return metric.OrderedBits(score, 32) }

func (l *Level) add(o *Level) {
	l.Rows, l.Positives = l.Rows+o.Rows, l.Positives+o.Positives
	l.Weight, l.Label, l.Prediction = l.Weight+o.Weight, l.Label+o.Label, l.Prediction+o.Prediction
}

// counts returns the positive and the negative rows, or their weights.
func (l *Level) counts(weighted bool) (positives, negatives float64) {
	if weighted {
		return l.Label, max(l.Weight-l.Label, 0)
	}
	return float64(l.Positives), float64(l.Rows - l.Positives)
}

// Ranking is a histogram of scores, from which rank metrics such as AUC are computed. Its methods require keys that are
// sorted and distinct, except that coarsened also accepts duplicates.
type Ranking []Level

// sorter has the memory for sorting rankings.
type sorter struct {
	radix radix.Sorter
	order []uint64
}

// sorted returns r in ascending order, with the lowest dropped bits of each key cleared, and equal keys merged.
func (s *sorter) sorted(r Ranking, dropped int) Ranking {
	s.order = s.order[:0]
	for i := range r {
		s.order = append(s.order, uint64(r[i].Key>>dropped)<<32|uint64(i))
	}
	s.radix.Sort(s.order, 32, 32-dropped)
	distinct := 0
	for i, at := range s.order {
		if i == 0 || at>>32 != s.order[i-1]>>32 {
			distinct++
		}
	}
	out := make(Ranking, 0, distinct)
	for _, at := range s.order {
		out = out.with(&r[uint32(at)], dropped)
	}
	return out
}

// with appends a level after clearing the lowest dropped bits of its key, or adds it to the last level if their keys
// are then equal. Levels must be passed in ascending order.
func (r Ranking) with(l *Level, dropped int) Ranking {
	key := l.Key >> dropped << dropped
	if n := len(r); n > 0 && r[n-1].Key == key {
		r[n-1].add(l)
		return r
	}
	r = append(r, *l)
	r[len(r)-1].Key = key
	return r
}

// merged returns the union of two rankings.
func merged(a, b Ranking) Ranking {
	out := make(Ranking, 0, len(a)+len(b))
	for len(a) > 0 || len(b) > 0 {
		if len(a) == 0 || len(b) > 0 && b[0].Key < a[0].Key {
			a, b = b, a
		}
		out, a = out.with(&a[0], 0), a[1:]
	}
	return out
}

// coarsened clears the lowest bits of ascending keys, in place.
func (r Ranking) coarsened(dropped int) Ranking {
	out := r[:0]
	for _, l := range r {
		out = out.with(&l, dropped)
	}
	return out
}

// areas returns the area under the ROC curve and the average precision, as scikit-learn's roc_auc_score and
// average_precision_score. They are not defined unless both classes occur.
func (r Ranking) areas(weighted bool) (auc, precision float64, ok bool) {
	var above, below, pairs float64 // positives and negatives so far, and twice the pairs in the right order
	for i := len(r) - 1; i >= 0; i-- {
		p, n := r[i].counts(weighted)
		pairs += float64(n * (2*above + p))
		if above, below = above+p, below+n; p > 0 {
			precision += float64(p * (above / (above + below)))
		}
	}
	return pairs / float64(2*above*below), precision / above, above > 0 && below > 0
}

// bounds returns the largest errors of the unweighted AUC and average precision that can result from treating the rows
// within each level as ties, whatever their true order is.
func (r Ranking) bounds() (auc, precision float64) {
	var above, below float64
	for i := len(r) - 1; i >= 0; i-- {
		p, n := r[i].counts(false)
		if auc += float64(p * n); p > 0 {
			precision += float64(p * ((above+p)/(above+p+below) - (above+1)/(above+1+below+n)))
		}
		above, below = above+p, below+n
	}
	return auc / float64(2*above*below), precision / above
}

// CurvePoint is a point of the ROC and precision-recall curves.
type CurvePoint struct{ FalsePositiveRate, Recall, Precision float64 }

// curve returns points of the ROC and precision-recall curves, from the highest threshold down. It omits points that
// are too close together to matter in a chart.
func (r Ranking) curve() (points []CurvePoint) {
	const step = 1.0 / 400
	total := r.total()
	positives, negatives := total.counts(false)
	if positives == 0 || negatives == 0 {
		return nil
	}
	var above, below float64
	var last, before CurvePoint
	for i := len(r) - 1; i >= 0; i-- {
		p, n := r[i].counts(false)
		above, below = above+p, below+n
		at := CurvePoint{below / negatives, above / positives, above / (above + below)}
		if at.distance(before) > step && before != last { // a large tie begins here
			points = append(points, before)
		}
		if before = at; i == 0 || at.distance(last) > step {
			points, last = append(points, at), at
		}
	}
	return points
}

func (p CurvePoint) distance(q CurvePoint) float64 {
	return p.FalsePositiveRate - q.FalsePositiveRate + p.Recall - q.Recall
}

func (r Ranking) total() (sum Level) {
	for i := range r {
		sum.add(&r[i])
	}
	return sum
}

// quantiles divides the rows into up to n groups of about equal weight, the highest scores first. Ties stay together.
func (r Ranking) quantiles(n int) (groups []Level) {
	total, sum, done := r.total().Weight, 0.0, 0
	var group Level
	for i := len(r) - 1; i >= 0; i-- {
		group.add(&r[i])
		sum += r[i].Weight
		if reached := int(sum/total*float64(n) + 1e-9); group.Weight > 0 && (reached > done || i == 0) {
			groups, group, done = append(groups, group), Level{}, reached
		}
	}
	if len(groups) > 0 {
		groups[len(groups)-1].add(&group) // the last rows have no weight
	}
	return groups
}
