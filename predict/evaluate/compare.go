package evaluate

import (
	"maps"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"

	"parley/internal/diagnostics/require"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
)

// Comparison is a paired comparison with another model on the same rows.
type Comparison struct {
	ModelSHA256 string             `json:"model_sha256"`
	Metrics     map[string]float64 `json:"metrics"` // of the other model
	Confidence  float64            `json:"confidence"`
	// Differences are the model's metrics less the other's.
	Differences map[string]Difference `json:"differences"`
	// Unreadable counts the rows that are left out only because the other model cannot read them.
	Unreadable int64 `json:"unreadable_rows,omitempty"`

	margins map[string]float64 // half the width of the confidence interval of each of the model's own metrics
}

// addMeasures adds the differences under the names that requirements have for them.
func (c *Comparison) addMeasures(all map[string]float64) {
	for name, d := range c.Differences {
		all["difference."+name] = d.Difference
		if d.Low != nil {
			all["difference."+name+".low"] = *d.Low
			all["difference."+name+".high"] = *d.High
		}
	}
}

// Difference is the difference between two models in one metric, with its confidence interval. The bounds are nil if
// there are too few rows for an interval.
type Difference struct {
	Difference float64  `json:"difference"`
	Low        *float64 `json:"low"`
	High       *float64 `json:"high"`
}

// sharesLoss reports whether the loss of one model is defined on the means that another predicts.
func sharesLoss(own, other metric.Kind) bool {
	return (other == metric.Counts || other == metric.Amounts) && own.IsNumeric() && own != metric.Quantiles
}

// rescore gives the other model's outcome the loss and the exposure of the model's own, where sharesLoss holds.
// Deviances of different powers have different units.
func rescore(other, own *metric.Outcome) {
	if !sharesLoss(own.Kind, other.Kind) {
		return
	}
	other.Kind, other.Shape, other.Exposure = own.Kind, own.Shape, own.Exposure
	if own.Kind == metric.Amounts { // the metrics of the other kinds do not use Loss
		other.Loss, _, _ = linalg.Tweedie(other.Margin, other.Label, own.Shape)
	}
}

// unlikeMetrics returns the metrics that both models have by name, but that measure different things.
func (a *Accumulator) unlikeMetrics() []string {
	own, other := &a.All.Groups[""].Summary, &a.Other.Groups[""].Summary
	switch {
	case own.Kind == metric.Quantiles && other.Kind == own.Kind && own.Shape != other.Shape:
		return []string{"pinball_loss"}
	case isBinary(own.Kind) && other.Kind == metric.Multiclass, own.Kind == metric.Multiclass && isBinary(other.Kind):
		return []string{"precision", "recall", "f1"}
	}
	return nil
}

// foldOf assigns a row to one of 256 jackknife folds by a hash of its number. With this many folds, the estimated width
// of a confidence interval has a relative error of about 4%.
func foldOf(row int64) byte { return byte(linalg.Mix(uint64(row)+0x9E3779B97F4A7C15) >> 56) }

// timeFolds is the number of jackknife folds of a holdout by time. Each is a period, since neighboring rows share their
// weather or their campaign, and random folds would take them for independent evidence (Künsch, "The jackknife and the
// bootstrap for general stationary observations", 1989). Longer periods cover more of that, and too few give no variance.
const timeFolds = 16

// jackknifeLevels bounds the levels of the rankings that are merged again for each fold.
const jackknifeLevels = 1 << 13

// compare estimates the variance of each difference by the delete-a-group jackknife (Kott, "The delete-a-group
// jackknife", 2001): from how it changes when one fold after the other is left out of both models' rows.
func (e *Evaluator) compare(a *Accumulator, own map[string]float64) *Comparison {
	other := e.models[1].Stored
	c := &Comparison{ModelSHA256: other.SHA256(), Metrics: a.Other.Groups[""].metrics(other.LabelOffset), Confidence: confidence, Differences: map[string]Difference{}}
	s, o := &a.All.Groups[""].Summary, &a.Other.Groups[""].Summary
	if sharesLoss(s.Kind, o.Kind) && (s.Kind != o.Kind || s.Shape != o.Shape || s.Exposure != o.Exposure) {
		maps.Copy(c.Metrics, new(jackknife).union(foldsOf(&a.Folds[1])...).metrics(other.LabelOffset))
	}
	skipped := append(a.unlikeMetrics(), require.NotCompared...)
	if e.models[0].Job.Model.Loss != e.models[1].Job.Model.Loss {
		skipped = append(skipped, "loss")
	}
	replicates := [2][]map[string]float64{replicatesOf(&a.Folds[0]), replicatesOf(&a.Folds[1])}
	c.margins = map[string]float64{}
	for name, x := range own {
		if y, ok := c.Metrics[name]; ok && !slices.Contains(skipped, name) {
			c.Differences[name] = interval(name, x-y, replicates)
			if margin, ok := marginOf(name, replicates[0], nil); ok {
				c.margins[name] = margin
			}
		}
	}
	return c
}

// replicatesOf returns the jackknife replicates: for each fold, the metrics of all rows outside it. They are computed
// without the label offset, which does not change their variance.
func replicatesOf(p *Partition) []map[string]float64 {
	j := jackknife{dropped: p.Dropped}
	folds := foldsOf(p)
	for all := j.union(folds...).Ranking; len(all) > jackknifeLevels; all = all.coarsened(j.dropped) {
		j.dropped++
	}
	j.leaveOut(folds, new(Tally))
	return j.replicates
}

func foldsOf(p *Partition) []*Tally {
	return buffer.Map(slices.Sorted(maps.Keys(p.Groups)), func(name string) *Tally { return p.Groups[name] })
}

// jackknife is the state of replicatesOf.
type jackknife struct {
	sorter     sorter
	dropped    int
	replicates []map[string]float64
}

func (j *jackknife) union(parts ...*Tally) *Tally {
	sum := new(Tally)
	for _, t := range parts {
		_ = sum.merge(t) // Evaluator.Merge has checked them
	}
	sum.Ranking = j.sorter.sorted(sum.Ranking, j.dropped)
	return sum
}

// leaveOut appends the replicate of each of folds. others is the tally of all remaining folds. It recurses on both
// halves, so that it needs two merged tallies per fold instead of summing all other folds for each one.
func (j *jackknife) leaveOut(folds []*Tally, others *Tally) {
	if len(folds) == 1 {
		j.replicates = append(j.replicates, others.metrics(0))
		return
	}
	left, right := folds[:len(folds)/2], folds[len(folds)/2:]
	j.leaveOut(left, j.extended(others, right))
	j.leaveOut(right, j.extended(others, left))
}

// extended returns a tally with the rows of some folds added. It merges the rankings instead of sorting the larger one again.
func (j *jackknife) extended(t *Tally, folds []*Tally) *Tally {
	sum, base := j.union(folds...), *t
	base.Ranking = nil
	_ = sum.merge(&base) // as in union
	sum.Ranking = merged(sum.Ranking, t.Ranking)
	return sum
}

const (
	confidence = 0.95
	leastFolds = 10 // the fewest folds with rows that give an interval
)

func interval(name string, difference float64, replicates [2][]map[string]float64) Difference {
	d := Difference{Difference: difference}
	if half, ok := marginOf(name, replicates[0], replicates[1]); ok {
		d.Low = new(difference - half)
		d.High = new(difference + half)
	}
	return d
}

// marginOf returns half the width of the confidence interval of a metric, less that of another model unless its
// replicates are nil.
func marginOf(name string, own, other []map[string]float64) (half float64, ok bool) {
	var values []float64
	for fold := range own {
		x, defined := own[fold][name]
		if defined && other != nil {
			var y float64
			y, defined = other[fold][name]
			x -= y
		}
		if !defined {
			return 0, false
		}
		values = append(values, x)
	}
	n := float64(len(values))
	if n < leastFolds {
		return 0, false
	}
	quantile := distuv.StudentsT{Sigma: 1, Nu: n - 1}.Quantile((1 + confidence) / 2)
	half = float64(quantile * math.Sqrt((n-1)*stat.PopVariance(values, nil)))
	return half, linalg.FiniteScalar(half)
}
