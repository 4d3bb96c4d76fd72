package als

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
)

// Case is a user with the items that should be recommended.
type Case struct {
	Query
	// Relevant is in strictly ascending order. An index beyond the model's items stands for an item that training has
	// not seen, which always counts as a miss.
	Relevant []uint32
}

// Evaluate adds the cases to the ranking metrics of the model, and to those of the baseline that recommends the most
// popular items. Seen items do not count as relevant, since they are never recommended, and users without a relevant
// item are skipped. It runs on one core.
func (x *Index) Evaluate(into *metric.Ranking, cases []Case) {
	var queries []Query
	var relevant [][]uint32
	for _, c := range cases {
		unseen := slices.DeleteFunc(slices.Clone(c.Relevant), func(item uint32) bool { return contains(c.Seen, item) })
		if len(unseen) > 0 {
			queries, relevant = append(queries, c.Query), append(relevant, unseen)
		}
	}
	into.Items = int64(x.items)
	into.UnusedItems = int64(x.unused)
	into.Users += int64(len(queries))
	for i, best := range x.Top(queries, metric.Cutoff) {
		own := into.Model.Add(itemsOf(best), relevant[i])
		gain := own - into.Popular.Add(itemsOf(x.mostPopular(queries[i].Seen, metric.Cutoff)), relevant[i])
		into.SquaredGains += float64(gain * gain)
	}
}

func itemsOf(list []Scored) []uint32 {
	return buffer.Map(list, func(s Scored) uint32 { return s.Item })
}
