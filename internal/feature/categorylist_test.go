package feature

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"parley/internal/parse/cell"
	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
)

// An index finds what a map of all canonical spellings would, although it has entries for few of them.
func TestCanonicalSpellingsEqualAMap(t *testing.T) {
	all := []string{"", "x", "3", "3.0", "+3", "03", "0", "-0", "1e3", "1000", "0.10", "0.1", "true", "True", "FALSE",
		"9007199254740993", "9007199254740992", "1e999", "1e21"}
	g := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		names := slices.DeleteFunc(slices.Clone(all), func(string) bool { return g.IntN(3) > 0 })
		meanings := map[string][]int{}
		for i, name := range names {
			if key := cell.AppendCanonical(nil, []byte(name)); key != nil {
				meanings[string(key)] = append(meanings[string(key)], i)
			}
		}
		index := categoryIndex{names: dictionaryOf(CategoriesOf(names), 1)}
		index.respelled = respellingsOf(index.names)
		for _, name := range all {
			key, want := AppendCanonical(nil, []byte(name)), -1
			if at := meanings[string(key)]; len(at) == 1 {
				want = at[0]
			}
			if got := index.findCanonical(key); got != want {
				t.Fatalf("%q is at %d among %q, want %d", name, got, names, want)
			}
		}
	}
}

// idTransform returns the JSON of a Transform with n numeric ids of 7 digits.
func idTransform(n int) []byte {
	ids := make([]string, n)
	for i := range ids {
		ids[i] = fmt.Sprint(1_000_000 + i)
	}
	def := Definition{States: []State{{Values: CategoriesOf(ids)}}}
	def.Config = Config{Rules: Rules, Features: []Feature{categorical("id")}}
	return panics.Must(panics.Must(def.Build(nil, false)).MarshalJSON())
}

func TestMemoryOfManyCategories(t *testing.T) {
	const n = 500_000
	bytesEach := func(do func()) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		do()
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / n
	}
	text, names := idTransform(n), 0
	var decoded *Transform
	listing := bytesEach(func() {
		decoded = panics.Must(Decode(text))
		decoded.Layout().EachName(func([]byte) { names++ })
	})
	if indexing := bytesEach(decoded.BuildIndexes); listing > 1 || indexing > 24 || names != n {
		t.Errorf("each of %d categories takes %d bytes to list, and %d to index", names, listing, indexing)
	}
	same(t, decoded.def.States[0].index().find([]byte("1234567.0")), 234567)
	if panics.Must(Decode(slices.Clone(text))) != decoded {
		t.Error("the same text is decoded twice")
	}
	if _, err := Decode([]byte(strings.Replace(string(text), "1234567", "1234566", 1))); err == nil {
		t.Error("a repeated category is accepted")
	}
}

// TestLoadedListFreesItsParts: a trainer does not keep both the parts and the list that it has merged from them.
func TestLoadedListFreesItsParts(t *testing.T) {
	names := dictionary.ListOf([]string{"b", "a"})
	run := names.Run([]uint64{0, 1}, []int64{1, 1})
	part := dictionary.NewPart(run)
	stored, _ := part.RunAt(0, len(run))
	list := categoriesFromRuns(&dictionary.Merged{Totals: dictionary.Totals{Names: 2, Bytes: 2, JSONBytes: 6},
		Runs: []dictionary.StoredRun{stored}})
	reachable := weak.Make(part)
	list.list()
	runtime.GC()
	if reachable.Value() != nil {
		t.Error("the part is still reachable")
	}
	same(t, string(panics.Must(list.MarshalJSON())), `["a","b"]`)
}
