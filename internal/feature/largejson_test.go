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
			head.Blocks = append(head.Blocks, fittedFeature{Values: categoriesOf(list)})
			same(t, string(panics.Must(json.Marshal(categoriesOf(list)))), string(panics.Must(json.Marshal(list))))
		}
		want, _ := json.Marshal(transformJSON{transformHead: head})
		if got, err := (&Transform{fitted: head.Blocks}).MarshalJSON(); err != nil || string(got) != string(want) {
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
			if !slices.Equal(j.Blocks[i].Values.strings(), lists[i]) {
				t.Errorf("%s: list %d has changed", name, i)
			}
		}
	}
}
