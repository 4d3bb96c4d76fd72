package choice

import (
	"math"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
)

// ranked returns the summary of rows with the probabilities 0.9, 0.8 and so on, and these classes.
func ranked(classes string) *metric.Summary {
	s := metric.NewSummary(0)
	for i, class := range classes {
		p := 0.9 - 0.1*float64(i)
		s.AddClassified([]float64{math.Log(p / (1 - p))}, []float64{0}, []bool{class == '+'}, nil)
	}
	return s
}

func TestApplyThreshold(t *testing.T) {
	for name, c := range map[string]struct {
		want                         job.Threshold
		rate                         float64
		holdout                      string
		threshold, precision, recall float64
	}{
		"value":           {job.Threshold{Value: new(0.35)}, 0, "+-++--+--", 0.35, 0.5, 0.75},
		"f1":              {job.Threshold{Maximize: "f1"}, 0, "+-++--+--", 0.55, 0.75, 0.75},
		"precision":       {job.Threshold{Precision: 0.55}, 0, "+-++--+--", 0.25, 4. / 7, 1},
		"recall":          {job.Threshold{Recall: 0.5}, 0, "+-++--+--", 0.65, 2. / 3, 0.5},
		"downsampled":     {job.Threshold{Precision: 0.55}, 0.5, "+-++--+--", 0.4, 0.6, 0.75}, // 0.6 and 0.5 become 3/7 and 1/3
		"no positive row": {job.Threshold{Maximize: "f1"}, 0, "--", 0.75, 0, 0},
	} {
		sums := map[plan.Set]*metric.Summary{plan.SetTrain: ranked("++---"), plan.SetHoldout: ranked(c.holdout)}
		got := ApplyThreshold(&job.Job{Model: job.Model{Threshold: &c.want}, Data: job.Data{NegativeRate: c.rate}}, sums)
		m := sums[plan.SetHoldout].Metrics()
		if *got.Value != c.threshold || math.Abs(m["precision"]-c.precision) > 1e-12 || m["recall"] != c.recall || got.Err != nil {
			t.Errorf("%s: threshold %v, metrics %v, error %v", name, *got.Value, m, got.Err)
		}
	}
}

func TestThresholdOutOfReach(t *testing.T) {
	j := &job.Job{Model: job.Model{Threshold: &job.Threshold{Precision: 0.9}}}
	for rows, want := range map[string]string{"-++--": "closest one has precision 0.6667", "--": "without positive rows"} {
		got := ApplyThreshold(j, map[plan.Set]*metric.Summary{plan.SetHoldout: ranked(rows)})
		if got.Value != nil || got.Err == nil || !strings.Contains(got.Err.Error(), want) {
			t.Errorf("%s: got %+v, want an error with %q", rows, got, want)
		}
	}
}
