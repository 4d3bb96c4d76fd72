package ps

import (
	"maps"
	"slices"
	"testing"
)

// A cached union must notice every change of its lists, also one that keeps their lengths or their union.
func TestKeyUnionFollowsItsLists(t *testing.T) {
	var union keyUnion
	for _, lists := range [][2][]uint32{
		{{1, 4, 7}, {2, 4}},
		{{1, 4, 7}, {2, 4}},
		{{1, 4, 8}, {2, 4}},
		{{1, 4, 8}, {2, 8}},
		{{1, 2, 8}, {4, 8}},
		{{1, 2}, {4, 8}},
		{{1, 2}, {4, 8, 9}},
		{{}, {4, 8, 9}},
	} {
		want := map[uint32]float32{}
		var pushes [2]Push
		for side, keys := range lists {
			pushes[side].Offsets = keys
			for _, key := range keys {
				change := float32(100*side) + float32(key)
				pushes[side].Change = append(pushes[side].Change, change)
				want[key] += change
			}
		}
		sum, done := union.add(&pushes[0], &pushes[1], 1)
		got := map[uint32]float32{}
		for i, key := range union.keys {
			got[key] = sum[i]
		}
		done()
		if !maps.Equal(got, want) || !slices.IsSorted(union.keys) {
			t.Errorf("the lists %v give the keys %v and the sums %v, want %v", lists, union.keys, got, want)
		}
	}
}
