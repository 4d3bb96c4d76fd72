package recommend

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/linalg/buffer"
	"parley/internal/report/chart"
	"parley/method/als"
)

// Summary shows what a model has learned.
type Summary struct {
	Users int `json:"users"`
	Items int `json:"items"`
	Pairs int `json:"pairs"` // distinct (user, item) pairs
	Rank  int `json:"rank"`
	als.Objective
	Popular []PopularItem `json:"popular"`
}

// PopularItem is an item with the share of the users who have had it, and the items most like it.
type PopularItem struct {
	Item    string   `json:"item"`
	Share   float32  `json:"share"`
	Similar []string `json:"similar"`
}

// Summarize returns the summary of a model, which lists its top most popular items.
func Summarize(stored *artifact.Model, top int) (*Summary, error) {
	const shownSimilar = 5
	m, err := Open(stored)
	if err != nil {
		return nil, err
	}
	s := &Summary{Users: m.Users.Len(), Items: m.Items.Len(), Pairs: len(m.saved.Seen), Rank: m.saved.Rank, Objective: m.saved.Objective}
	if top == 0 {
		return s, nil
	}
	lists, _ := m.Recommend([]Request{{User: -1}}, top)
	wellKnown := m.Among(m.wellKnown())
	for _, popular := range lists[0] {
		p := PopularItem{Item: string(m.Items.Key(int(popular.Item))), Share: popular.Score}
		similar := wellKnown.similar(popular.Item, shownSimilar)
		p.Similar = buffer.Map(similar, func(other Scored) string { return string(m.Items.Key(int(other.Item))) })
		s.Popular = append(s.Popular, p)
	}
	return s, nil
}

// wellKnown returns the items with enough users to be shown as similar items. The vector of an item with a single user
// is parallel to that user's vector, so it would seem similar to that user's popular items even if unrelated.
func (m *Model) wellKnown() (items []uint32) {
	const fewUsers = 5
	users := float64(m.Users.Len())
	most := float64(slices.Max(m.saved.Popularity)) * users
	least := min(most/10, max(fewUsers, most/100)) // a small log has no item with many users
	for item, share := range m.saved.Popularity {
		if math.Round(float64(share)*users) >= least {
			items = append(items, uint32(item))
		}
	}
	return items
}

// Facts returns the sizes and settings, formatted for people.
func (s *Summary) Facts() []chart.Tile {
	return []chart.Tile{
		{Name: "users", Value: strconv.Itoa(s.Users)},
		{Name: "items", Value: strconv.Itoa(s.Items)},
		{Name: "user-item pairs", Value: strconv.Itoa(s.Pairs)},
		{Name: "rank", Value: strconv.Itoa(s.Rank)},
		{Name: "l2", Value: fmt.Sprintf("%.4g", s.L2)},
		{Name: "alpha", Value: fmt.Sprintf("%.4g", s.Alpha)},
		{Name: "confidence", Value: s.Confidence},
	}
}

// Table returns the popular items, formatted for people.
func (s *Summary) Table() (header []string, rows [][]string) {
	for _, p := range s.Popular {
		rows = append(rows, []string{p.Item, fmt.Sprintf("%.3g%%", 100*p.Share), strings.Join(p.Similar, ", ")})
	}
	return []string{"item", "users", "most similar items"}, rows
}

// Parts returns the content of a page.
func (s *Summary) Parts() []chart.HTML {
	const about = "Unknown users get these items. Similar items are those of parley recommend --like, except items with very few users."
	return []chart.HTML{chart.Tiles(s.Facts()), chart.Section("Items", chart.Text(about), chart.Card("Most popular", chart.Table(s.Table())))}
}
