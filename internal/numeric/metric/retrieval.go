package metric

// This file has the ranking metrics of a user's own model with model.retrieval. Each row counts as a user with one
// relevant item, and only the sums of Ranking.Model are used.

// AddRank adds a row whose item has so many other items before it.
func (s *Summary) AddRank(before int) {
	if s.Ranking == nil {
		s.Ranking = new(Ranking)
	}
	s.Ranking.Users++
	if before < Cutoff {
		s.Ranking.Model.Recall++
		s.Ranking.Model.NDCG += discounts[before]
	}
}

// retrievalMetrics gives put the metrics of the rows of AddRank, if there are any.
func (s *Summary) retrievalMetrics(put func(name string, over, under float64)) {
	if r := s.Ranking; r != nil {
		put("recall_at_10", r.Model.Recall, float64(r.Users))
		put("ndcg_at_10", r.Model.NDCG, float64(r.Users))
	}
}
