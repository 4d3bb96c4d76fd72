package metric

import (
	"math"
	"testing"
)

func TestAveragePrecision(t *testing.T) {
	// From the top, the rows are positive, negative, positive and negative: the precisions are 1 and 2/3.
	s := Summary{Scores: newHistogram([]float64{0.1, 0.4, 0.35, 0.8}, []bool{false, false, true, true}, 32)}
	if area, share := s.AveragePrecision(); math.Abs(area-5.0/6) > 1e-15 || share != 0.5 {
		t.Errorf("got %v and the share %v", area, share)
	}
}

func TestGainError(t *testing.T) {
	// The gains are 1, 0, 0 and -1, whose sample variance is 2/3.
	r := Ranking{Users: 2, Model: RankingSums{NDCG: 2}, Popular: RankingSums{NDCG: 1}, SquaredGains: 1}
	r.Merge(&Ranking{Users: 2, Popular: RankingSums{NDCG: 1}, SquaredGains: 1})
	if got := r.GainError(); math.Abs(got-math.Sqrt(2.0/3/4)) > 1e-15 {
		t.Errorf("got %v", got)
	}
}
