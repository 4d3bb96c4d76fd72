package feature

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"parley/internal/process/panics"
)

// Long lists of categories have the JSON that package json gives them, whatever they and their neighbors contain.
func TestLongListsHaveOrdinaryJSON(t *testing.T) {
	long := func(extra ...string) binarySafeStrings {
		for i := range longList {
			extra = append(extra, fmt.Sprint("id", i))
		}
		return extra
	}
	lookalike, _ := placeholder(0)
	for name, lists := range map[string][]binarySafeStrings{
		"plain":       {long(), {"a"}, long("é<\n")},
		"brackets":    {long(`x"]`, `]`, `"values":["`), long()},
		"bytes":       {long("\xff"), long()},
		"placeholder": {{lookalike}, long()},
	} {
		var head transformHead
		for _, list := range lists {
			head.Blocks = append(head.Blocks, fittedFeature{Values: categoriesOf(list)})
			same(t, string(panics.Must(json.Marshal(categoriesOf(list)))), string(panics.Must(json.Marshal(list))))
		}
		want, _ := json.Marshal(head)
		if got, err := marshalHead(head); err != nil || string(got) != string(want) {
			t.Errorf("%s: the JSON differs: %v", name, err)
		}
		cut, short := cutLongLists(want)
		j, err := decodeTransform(short, nil)
		restored := err == nil && restoreLongLists(j.Blocks, cut)
		if name == "plain" && (len(cut) != 2 || !restored) || name == "placeholder" && restored {
			t.Errorf("%s: %d lists were cut, restored: %v", name, len(cut), restored)
		}
		for i := 0; restored && i < len(lists); i++ {
			if !slices.Equal(j.Blocks[i].Values.strings(), lists[i]) {
				t.Errorf("%s: list %d has changed", name, i)
			}
		}
	}
}
