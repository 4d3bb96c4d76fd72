package metric

// This file has the ranking metrics of a user's own model with model.retrieval. Each row counts as a user with one
// relevant item, and only the sums of Ranking.Model are used.

// AddRanks adds some rows, given how many other items come before the item of each.
func (s *Summary) AddRanks(ranks []int) {
	if s.Ranking == nil && len(ranks) > 0 {
		s.Ranking = new(Ranking)
	}
	for _, before := range ranks {
		recall, ndcg := OfRank(before)
		s.Ranking.Users++
		s.Ranking.Model.Recall += recall
		s.Ranking.Model.NDCG += ndcg
	}
}

// OfRank returns the metrics of a row whose item has so many other items before it.
func OfRank(before int) (recall, ndcg float64) {
	if before >= Cutoff {
		return 0, 0
	}
	return 1, discounts[before]
}

// retrievalMetrics gives put the metrics of the rows of AddRanks, if there are any.
func (s *Summary) retrievalMetrics(put func(name string, over, under float64)) {
	if r := s.Ranking; r != nil {
		put("recall_at_10", r.Model.Recall, float64(r.Users))
		put("ndcg_at_10", r.Model.NDCG, float64(r.Users))
	}
}
