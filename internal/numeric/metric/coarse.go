package metric

import "maps"

// scoreLevels sets the resolution of Coarsened: adjacent scores are merged as long as they hold at most 1/scoreLevels of
// each class.
const scoreLevels = 200

// ScoreMeasures are the measures that need every distinct score.
type ScoreMeasures struct{ AUC, AveragePrecision, PositiveShare float64 }

// Coarsened returns a summary with the same metrics, whose histogram of scores is short enough to be stored or drawn.
// No rows may be added to it, and no other threshold applied.
func (s *Summary) Coarsened() *Summary {
	short, all, coarse := *s, &s.Scores, Histogram{}
	if auc, ok := s.auc(); ok {
		area, share := s.AveragePrecision()
		short.Exact = &ScoreMeasures{AUC: auc, AveragePrecision: area, PositiveShare: share}
	}
	positives, negatives := (s.TruePositive+s.FalseNegative)/scoreLevels, (s.TrueNegative+s.FalsePositive)/scoreLevels
	for i, image := range all.Images {
		if n := len(coarse.Images) - 1; n >= 0 && coarse.Positives[n]+all.Positives[i] <= positives && coarse.Negatives[n]+all.Negatives[i] <= negatives {
			coarse.Positives[n] += all.Positives[i]
			coarse.Negatives[n] += all.Negatives[i]
			continue
		}
		coarse.Images, coarse.Positives, coarse.Negatives = append(coarse.Images, image),
			append(coarse.Positives, all.Positives[i]), append(coarse.Negatives, all.Negatives[i])
	}
	short.Scores = coarse
	short.Targets = maps.Clone(s.Targets)
	for output, target := range s.Targets {
		short.Targets[output] = target.Coarsened()
	}
	return &short
}

// auc returns the area under the ROC curve, and false unless both classes have rows.
func (s *Summary) auc() (float64, bool) {
	if s.Exact != nil {
		return s.Exact.AUC, true
	}
	return s.Scores.AUC()
}
