package model

import (
	"errors"
	"fmt"

	"parley/predict"
)

// User is someone to recommend to: a user of the training data, a list of recent items, or both.
type User struct {
	// ID is written as in the training data. It may be empty or unknown.
	ID string
	// Items, if the model knows any of them, decide the recommendations in place of the user's training events.
	Items []string
	// Weights has one for each of Items or NewItems, or is nil for ones.
	Weights []float32
	// IncludeSeen lets the user get items that they have had, as for repeat purchases.
	IncludeSeen bool
	// NewItems are added to the user's training events, and all of these decide together. A User cannot have both Items
	// and NewItems.
	NewItems []string
	// Exclude lists items that must not be recommended. Unknown ones are ignored.
	Exclude []string
	// Candidates, unless it is nil, lists the only items that may be recommended. An empty slice allows none, so begin
	// with []string{} if you collect them with append. Unknown ones are ignored.
	Candidates []string
}

// Item is an item to find similar ones for.
type Item struct {
	// ID is written as in the training data.
	ID string
	// Exclude and Candidates are as in [User].
	Exclude, Candidates []string
}

// Recommendation is an item with its score.
type Recommendation struct {
	Item  string
	Score float32
}

// Recommend returns up to top items, the best first, without those that the user has had unless IncludeSeen is set.
// If the model knows neither the user nor any of the items, these are the most popular ones. It requires an als model.
func (m *Model) Recommend(user User, top int) ([]Recommendation, error) {
	return m.rank(top, user.IncludeSeen, func(rows *predict.RowEncoder) {
		setIDs(rows, predict.UserField, user.ID)
		setIDs(rows, predict.ItemsField, user.Items...)
		setIDs(rows, predict.NewItemsField, user.NewItems...)
		for _, weight := range user.Weights {
			rows.SetRequest(predict.WeightsField, predict.Cell{Number: float64(weight), Binary: true})
		}
		setFilters(rows, user.Exclude, user.Candidates)
	})
}

// Similar returns up to top other items, the most similar first, as parley recommend --like does. The score is the
// cosine of the items' factors. It is an error if the model has not learned the item. The first call without Candidates
// builds an index, which takes as much memory as that of Recommend. It requires an als model.
func (m *Model) Similar(item Item, top int) ([]Recommendation, error) {
	if item.ID == "" {
		return nil, errors.New("the item has no ID: give one of the training data")
	}
	return m.rank(top, false, func(rows *predict.RowEncoder) {
		setIDs(rows, predict.LikeField, item.ID)
		setFilters(rows, item.Exclude, item.Candidates)
	})
}

func setIDs(rows *predict.RowEncoder, field predict.RequestField, ids ...string) {
	for _, id := range ids {
		rows.SetRequest(field, predict.Cell{Text: []byte(id)})
	}
}

func setFilters(rows *predict.RowEncoder, exclude, candidates []string) {
	setIDs(rows, predict.ExcludeField, exclude...)
	if candidates != nil {
		setIDs(rows, predict.CandidatesField, "") // the list counts even if it is empty
		setIDs(rows, predict.CandidatesField, candidates...)
	}
}

// rank returns the best items for the row whose fields fill sets.
func (m *Model) rank(top int, includeSeen bool, fill func(*predict.RowEncoder)) ([]Recommendation, error) {
	if m.m.Output != predict.Items {
		return nil, fmt.Errorf("this %s model does not recommend: it predicts %s", m.Kind(), m.m.DescribeOutput())
	}
	if top < 1 {
		return nil, fmt.Errorf("top is %d: ask for at least 1 item", top)
	}
	rows := m.m.Rows()
	defer rows.Release()
	fill(rows)
	if _, err := rows.One(); err != nil {
		return nil, err
	}
	var scores predict.Scores
	m.m.Recommend(&scores, rows, top, includeSeen)
	list := make([]Recommendation, len(scores.Items[0]))
	for i, r := range scores.Items[0] {
		list[i] = Recommendation(r)
	}
	return list, nil
}
