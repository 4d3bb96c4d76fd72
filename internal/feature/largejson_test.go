package feature

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
)

// Long lists of categories have the JSON that package json gives them, whatever they and their neighbors contain.
func TestLongListsHaveOrdinaryJSON(t *testing.T) {
	long := func(extra ...string) binarySafeStrings {
		for i := range longList {
			extra = append(extra, fmt.Sprint("id", i))
		}
		return extra
	}
	lookalike := dictionary.Reference(0)
	for name, lists := range map[string][]binarySafeStrings{
		"plain":     {long(), {"a"}, long("é<\n")},
		"brackets":  {long(`x"]`, `]`, `"values":["`), long()},
		"bytes":     {long("\xff"), long()},
		"reference": {{lookalike}, long()},
	} {
		var head transformHead
		for _, list := range lists {
			head.Blocks = append(head.Blocks, State{Values: CategoriesOf(list)})
			same(t, string(panics.Must(json.Marshal(CategoriesOf(list)))), string(panics.Must(json.Marshal(list))))
		}
		want, _ := json.Marshal(transformJSON{transformHead: head})
		if got, err := (&Transform{def: Definition{States: head.Blocks}}).MarshalJSON(); err != nil || string(got) != string(want) {
			t.Errorf("%s: the JSON differs: %v", name, err)
		}
		cut, short := cutLongLists(want, nil)
		j, err := decodeTransform(short, nil, cut)
		if name == "plain" && len(cut) != 2 || err != nil {
			t.Fatalf("%s: %d lists were cut (%v)", name, len(cut), err)
		}
		if _, err := decodeTransform(short, nil, nil); err == nil {
			t.Errorf("%s: references are accepted without their lists", name)
		}
		for i := range lists {
			if !slices.Equal(j.Blocks[i].Values.Strings(), lists[i]) {
				t.Errorf("%s: list %d has changed", name, i)
			}
		}
	}
}

func TestNamesOfAnyBytesAreSaved(t *testing.T) {
	want := binarySafeStrings{"", "a", "\xFF\x00\xFE", "é", "<&>", "\u2028", "{"}
	text, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got binarySafeStrings
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	same(t, got, want)
}
