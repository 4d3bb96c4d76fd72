package dictionary

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestFrozenEqualsALinearSearch(t *testing.T) {
	g := rand.New(rand.NewPCG(3, 4))
	for _, n := range []int{2, 3, 63, 64, 65, 255, 256, 1000} {
		names := slices.Sorted(maps.Keys(awkwardKeys(g, n)))
		var keys Keys
		for _, key := range slices.AppendSeq(slices.Clone(names), maps.Keys(awkwardKeys(g, n))) {
			keys.Start, keys.Text = append(keys.Start, uint32(len(keys.Text))), append(keys.Text, key...)
			keys.End = append(keys.End, uint32(len(keys.Text)))
		}
		list := ListOf(names)
		untagged := list.freezeLong() // in which every occupied slot is a candidate
		for i := range untagged.slots {
			untagged.slots[i] &= untagged.idMask
		}
		untagged.idMask = math.MaxUint32
		for _, f := range []*Frozen{list.Freeze(), list.freezeLong(), untagged} {
			for i, id := range f.FindAll(nil, &keys) {
				key := keys.Key(i)
				if want := slices.Index(names, string(key)); int(id) != want || f.Find(key) != want {
					t.Fatalf("%q of %d keys has the ids %d and %d, want %d", key, n, id, f.Find(key), want)
				}
			}
		}
	}
}
