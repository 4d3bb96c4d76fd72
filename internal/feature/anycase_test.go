package feature

import (
	"fmt"
	"slices"
	"testing"
)

func plainIndex(names []string) categoryIndex {
	values, f := CategoriesOf(names), categorical("c")
	x := categoryIndex{names: dictionaryOf(values, 1)}
	x.anyCase = caseIndexes(values, &f, x.names)
	return x
}

func TestCategoriesInAnyCase(t *testing.T) {
	names := []string{"card", "Cash", " wire", "Oslo", "OSLO", "rome", "Rome", "München", "ΟΔΟΣ", "\xffA"}
	x := plainIndex(names)
	for name, want := range map[string]string{
		"CARD": "card", " card\t": "card", "cash": "Cash", "CASH ": "Cash", "wire": " wire", "MÜNCHEN": "München",
		"οδος": "ΟΔΟΣ", "\xffa": "\xffA", " Oslo": "Oslo", "rome ": "rome", "OSLO": "OSLO",
		"oslo": "", "ROME": "", "cards": "", "c ard": "", "\xfea": "",
	} {
		if got := x.find([]byte(name)); got != slices.Index(names, want) {
			t.Errorf("%q is category %d, want %q", name, got, want)
		}
	}
}

func TestCaseIndexOfManyIDs(t *testing.T) {
	const n = 20_000
	var lower, upper []string
	for i := range n {
		lower, upper = append(lower, fmt.Sprint("u", i)), append(upper, fmt.Sprint("U", i))
	}
	x, y := plainIndex(lower), plainIndex(upper)
	for i := range n {
		same(t, []int{x.find([]byte(upper[i])), y.find([]byte(lower[i]))}, []int{i, i})
	}
	same(t, []int{len(x.anyCase[0]().slots), len(y.anyCase[0]().slots)}, []int{1, n + n/2 + 1})
	unseen := []byte("Unseen")
	same(t, testing.AllocsPerRun(10, func() { y.findInAnyCase(unseen) }), 0.0)

	// The case has a meaning where many ids differ only in it.
	same(t, plainIndex(slices.Concat(lower, upper[:mostTwins])).find([]byte(upper[n-1])), n-1)
	same(t, plainIndex(slices.Concat(lower, upper[:mostTwins+1])).find([]byte(upper[n-1])), -1)
}
