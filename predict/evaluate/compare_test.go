package evaluate

import (
	"math"
	"testing"
)

// TestIntervalOfMeans: for a mean, the jackknife gives the interval of the paired t-test. The data and the interval are
// those of Student's sleep experiment.
func TestIntervalOfMeans(t *testing.T) {
	var replicates [2][]map[string]float64
	for i, sample := range []struct {
		sum    float64
		values []float64
	}{
		{23.3, []float64{1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4}},
		{7.5, []float64{0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0, 2}},
	} {
		for _, x := range sample.values {
			replicates[i] = append(replicates[i], map[string]float64{"mean": (sample.sum - x) / 9})
		}
	}
	if d := interval("mean", 1.58, replicates); math.Abs(*d.Low-0.7001142) > 1e-6 || math.Abs(*d.High-2.4598858) > 1e-6 {
		t.Errorf("the interval is %v to %v", *d.Low, *d.High)
	}
	replicates[0] = replicates[0][:9]
	if d := interval("mean", 1.58, replicates); d.Low != nil {
		t.Error("nine folds have an interval")
	}
}

// TestBoundsOfTies: 6 of the 12 pairs are tied, and each counts half. The precision at a tied positive is 2/6 to 3/4.
func TestBoundsOfTies(t *testing.T) {
	auc, precision := Ranking{{Key: 1, Rows: 5, Positives: 2}, {Key: 2, Rows: 1}, {Key: 3, Rows: 1, Positives: 1}}.bounds()
	if auc != 0.25 || math.Abs(precision-2.0/3*(3.0/4-2.0/6)) > 1e-12 {
		t.Errorf("the bounds are %v and %v", auc, precision)
	}
}
