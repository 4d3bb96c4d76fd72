package dictionary

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// awkwardKeys returns keys with counts. They have extreme bytes and long common prefixes, and one is empty.
func awkwardKeys(g *rand.Rand, n int) map[string]int64 {
	keys := map[string]int64{"": 1}
	for len(keys) < n {
		key := []byte(strings.Repeat("\xff", []int{0, 0, 8, 200}[g.IntN(4)]))
		for range g.IntN(12) {
			key = append(key, "\x00ab\xff"[g.IntN(4)])
		}
		keys[string(key)] = g.Int64N(1 << g.IntN(40))
	}
	return keys
}

func TestMergedRunsEqualASortedMap(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 2))
	for parts := 1; parts <= 33; parts++ {
		want := awkwardKeys(g, 1+g.IntN(300))
		sorted, ids := slices.Sorted(maps.Keys(want)), make([][]uint64, parts)
		var list List
		var counts []int64
		for id, at := range g.Perm(len(sorted)) {
			list.Append([]byte(sorted[at]))
			part := g.IntN(parts)
			counts, ids[part] = append(counts, want[sorted[at]]), append(ids[part], uint64(id))
		}
		runs := make([]Run, parts)
		for i := range runs {
			runs[i] = list.Run(ids[i], counts)
			if n, ok := runs[i].Measure(); !ok || n.Keys != len(ids[i]) {
				t.Fatalf("a run of %d keys has %d, valid: %t", len(ids[i]), n, ok)
			}
		}
		var got []string
		for m := NewMerger(runs); m.Valid(); m.Next() {
			got = append(got, string(m.Key()))
			if m.Count() != want[string(m.Key())] {
				t.Fatalf("%q has the count %d", m.Key(), m.Count())
			}
		}
		if !slices.Equal(got, sorted) {
			t.Fatalf("%d runs give other keys, or another order", parts)
		}
		m := NewMerger(runs)
		for _, key := range slices.Sorted(maps.Keys(awkwardKeys(g, 100))) {
			if _, has := want[key]; m.SkipTo([]byte(key)) != has {
				t.Fatalf("SkipTo(%q) is not %t", key, has)
			}
		}
	}
}

func TestMalformedRuns(t *testing.T) {
	const b = "\x00\x01\x01b"
	for name, r := range map[string]string{
		"cut head": b + "\x00\x80", "cut suffix": b + "\x00\x02\x01c", "long prefix": b + "\x02\x01\x01c",
		"repeated": b + b, "repeated as a prefix": b + "\x01\x00\x01", "descending": b + "\x00\x01\x01a",
	} {
		if _, ok := Run(r).Measure(); ok {
			t.Errorf("%s: the run is accepted", name)
		}
	}
}
