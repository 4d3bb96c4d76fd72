package als

import (
	"slices"

	"parley/internal/metric"
)

// Case is a user with the items that should be recommended.
type Case struct {
	Query
	// Relevant strictly ascends. Numbers beyond the model's items stand for unknown ones, which are always missed.
	Relevant []uint32
}

// Evaluate adds users to the metrics of the model and of popularity. A seen item is not relevant, since it is never
// recommended, and users without a relevant item are left out. It runs on one core.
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
	into.Users += int64(len(queries))
	for i, best := range x.Top(queries, metric.Cutoff) {
		own := into.Model.Add(itemsOf(best), relevant[i])
		gain := own - into.Popular.Add(itemsOf(x.mostPopular(queries[i].Seen, metric.Cutoff)), relevant[i])
		into.SquaredGains += float64(gain * gain)
	}
}

func itemsOf(list []Scored) []uint32 {
	items := make([]uint32, len(list))
	for i, s := range list {
		items[i] = s.Item
	}
	return items
}
