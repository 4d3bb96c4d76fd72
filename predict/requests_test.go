package predict

import "testing"

func TestUserColumnNamedLikeAField(t *testing.T) {
	for _, name := range []string{"like", "exclude", "candidates", "new_items"} {
		m, err := Open("../model/testdata/films")
		if err != nil {
			t.Fatal(err)
		}
		m.Recommender.User = name
		m.Schema = newRequestSchema(m.Recommender)
		rows := m.Rows()
		rows.Set([]byte(name), Cell{Text: []byte("007")})
		if _, err := rows.One(); err != nil || m.IsList([]byte(name)) {
			t.Fatalf("%s is a list, or the row has the error %v", name, err)
		}
		var scores Scores
		m.Recommend(&scores, rows, 1, false)
		if got := scores.Items[0]; len(got) != 1 || got[0].Item != "Tron" {
			t.Errorf("%s: got %v, want the best film for that user", name, got)
		}
	}
}
