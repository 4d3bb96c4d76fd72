package jsonl

import (
	"slices"
	"testing"

	"parley/internal/rows/table"
)

func TestAnyCase(t *testing.T) {
	for line, want := range map[string]string{
		`{"AGE":1,"User":{"City":"a"},"ID":2}`:           "1 a ",
		`{" Age ":1,"USER.CITY":"a","id":2}`:             "1 a 2",
		`{"Age":0,"AGE":0,"age":1,"user":{"CITY":"a"}}`:  "1 a ",
		`{"age":1,"Age":0,"user":{"city":"a"},"User":0}`: "1 a ",
		`{"Age":0,"AGE":1}`:                              "duplicate",
	} {
		p := Parser{Want: []string{"age", "user.city", "id"}, AnyCase: func(name string) bool { return name != "id" }}
		var b table.Batch
		p.Parse(&b, nil, []byte(line+"\n"))
		got := string(b.Columns[0].Cell(0)) + " " + string(b.Columns[1].Cell(0)) + " " + string(b.Columns[2].Cell(0))
		if len(b.Bad) > 0 {
			got = b.Bad[0].Code
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	text := []byte(`{"a":1,"A":2,"b":3}` + "\n" + `{"B":4}` + "\n")
	if got := Twins(text, Fields(text)); !slices.Equal(got, []string{"A", "a"}) {
		t.Errorf("twins %q", got)
	}
}
