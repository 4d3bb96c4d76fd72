package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/report/explain"
	"parley/predict"
	"parley/predict/corpus"
)

func TestTerminalTables(t *testing.T) {
	var out strings.Builder
	terms := []explain.Weight{{Feature: "火箭发射", Weight: 1}, {Feature: "hockey", Weight: -1}, {Feature: "orbit", Weight: 1}}
	showTopics(&out, 40, []explain.Topic{{Triplet: &explain.Triplet{SingularValue: 2.5}, Terms: terms}}, false)
	found := corpus.Matches{Found: []predict.Neighbour{{Row: 1234, Cosine: 0.5}}}
	showSimilar(&out, 40, found, []string{"cosine", "id"}, [][]string{{"a"}},
		[][]string{{"a.txt", "one\n two 火箭发射成功"}})
	want := `topic  terms               sigma
0      火箭发射, -hockey,  2.5
       orbit
row   cosine  id  document
1234  0.500   a   a.txt     one two 火…
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
}
