package model

import (
	"fmt"

	"parley/predict"
)

// User is someone to recommend to: a user of the training data, a list of recent items, or both.
type User struct {
	// ID is written as in the training data. It may be empty or unknown.
	ID string
	// Items, if the model knows any of them, decide the recommendations in place of the user's training events.
	Items []string
	// Weights has one for each item, or is nil for ones.
	Weights []float32
	// IncludeSeen lets the user get items that they have had, as for repeat purchases.
	IncludeSeen bool
}

// Recommendation is an item with its score.
type Recommendation struct {
	Item  string
	Score float32
}

// Recommend returns up to top items, the best first, without those that the user has had unless IncludeSeen is set.
// If the model knows neither the user nor any of the items, these are the most popular ones. It requires an als model.
func (m *Model) Recommend(user User, top int) ([]Recommendation, error) {
	if m.m.Output != predict.Items {
		return nil, fmt.Errorf("this %s model does not recommend: it predicts %s", m.Kind(), m.m.DescribeOutput())
	}
	if top < 1 {
		return nil, fmt.Errorf("top is %d: ask for at least 1 item", top)
	}
	rows := m.m.Rows()
	defer rows.Release()
	rows.Set([]byte(predict.UserField), predict.Cell{Text: []byte(user.ID)})
	for _, item := range user.Items {
		rows.Set([]byte(predict.ItemsField), predict.Cell{Text: []byte(item)})
	}
	for _, weight := range user.Weights {
		rows.Set([]byte(predict.WeightsField), predict.Cell{Text: fmt.Append(nil, weight)})
	}
	if _, err := rows.One(); err != nil {
		return nil, err
	}
	var scores predict.Scores
	m.m.Recommend(&scores, rows, top, user.IncludeSeen)
	list := make([]Recommendation, len(scores.Items[0]))
	for i, r := range scores.Items[0] {
		list[i] = Recommendation(r)
	}
	return list, nil
}
