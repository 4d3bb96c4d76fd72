package metric

import (
	"math"
	"math/bits"
	"slices"

	"parley/internal/linalg"
)

// Cutoff is the number of recommendations for each user that the ranking metrics look at.
const Cutoff = 10

// PopularityPrefix begins the names of the metrics that recommending the most popular items has.
const PopularityPrefix = "popularity_"

// Ranking holds the sufficient statistics of the ranking metrics of some users.
type Ranking struct {
	Users, Items   int64 // evaluated users, and all items of the model
	Model, Popular RankingSums
	// SquaredGains is the sum over the users of the squared difference between the NDCG of the model and of popularity.
	SquaredGains float64
	// UnusedItems counts those of Items with which no user has a training event.
	UnusedItems int64 `json:",omitempty"`
}

// RankingSums are the sums over the users for one way of recommending.
type RankingSums struct {
	NDCG, Recall float64
	Covered      []byte // a bitmap of the recommended items, without trailing zeros
}

// discounts has 1/log₂(rank+1) for the ranks from 1.
var discounts = func() (d [1024]float64) {
	for i := range d {
		d[i] = math.Ln2 / linalg.Log(float64(i+2))
	}
	return d
}()

// Add adds a user with up to Cutoff recommended items, the best first. relevant ascends, and is not empty.
// It returns the user's NDCG.
func (s *RankingSums) Add(recommended, relevant []uint32) (ndcg float64) {
	var gain, hits float64
	for i, item := range recommended {
		if _, found := slices.BinarySearch(relevant, item); found {
			gain += discounts[i]
			hits++
		}
		s.grow(int(item/8) + 1)
		s.Covered[item/8] |= 1 << (item % 8)
	}
	ndcg = gain / linalg.Sum(discounts[:min(Cutoff, len(relevant))])
	s.NDCG += ndcg
	s.Recall += hits / float64(len(relevant))
	return ndcg
}

func (s *RankingSums) grow(bytes int) {
	s.Covered = append(s.Covered, make([]byte, max(0, bytes-len(s.Covered)))...)
}

func (s *RankingSums) merge(o *RankingSums) {
	s.NDCG += o.NDCG
	s.Recall += o.Recall
	s.grow(len(o.Covered))
	for i, b := range o.Covered {
		s.Covered[i] |= b
	}
}

// Merge adds the users of o, which are other ones, to r.
func (r *Ranking) Merge(o *Ranking) {
	r.Users += o.Users
	r.Items = max(r.Items, o.Items)
	r.UnusedItems = max(r.UnusedItems, o.UnusedItems)
	r.SquaredGains += o.SquaredGains
	r.Model.merge(&o.Model)
	r.Popular.merge(&o.Popular)
}

// GainError returns the standard error of the model's mean NDCG less that of popularity. Both are measured on the same
// users, so it is that of the paired differences, which is far smaller than that of either mean.
func (r *Ranking) GainError() float64 {
	if r.Users < 2 {
		return 0
	}
	n, gain := float64(r.Users), r.Model.NDCG-r.Popular.NDCG
	return math.Sqrt(max(0, r.SquaredGains-gain*gain/n) / (n - 1) / n)
}

// Metrics returns ndcg_at_10, recall_at_10 and coverage, and the same with PopularityPrefix. Without users it is empty.
func (r *Ranking) Metrics() map[string]float64 {
	m := map[string]float64{}
	if r.Users == 0 {
		return m
	}
	for prefix, s := range map[string]*RankingSums{"": &r.Model, PopularityPrefix: &r.Popular} {
		covered := 0
		for _, b := range s.Covered {
			covered += bits.OnesCount8(b)
		}
		m[prefix+"ndcg_at_10"] = s.NDCG / float64(r.Users)
		m[prefix+"recall_at_10"] = s.Recall / float64(r.Users)
		m[prefix+"coverage"] = float64(covered) / float64(r.Items)
	}
	return m
}

// What follows are the ranking metrics of a user's own model with model.retrieval. Each row counts as a user with one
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
