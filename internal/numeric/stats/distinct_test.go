package stats

import (
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"parley/internal/linalg"
)

func TestDistinctSampleAgainstASet(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		name      string
		value     func(row int) int
		tolerance float64
	}{
		{"few", func(int) int { return r.IntN(200) }, 0},
		{"unique", func(row int) int { return row }, 0},
		{"nearly unique", func(int) int { return r.IntN(400_000) }, 0.03},
		{"recurring", func(int) int { return r.IntN(5000) }, 0.1},
		{"half zeros", func(row int) int { return row * (row % 2) }, 0.2},
	} {
		var whole, decoded DistinctSample
		var parts [2]DistinctSample
		set := map[int]bool{}
		for row := range 20_000 {
			v := c.value(row)
			set[v] = true
			whole.Add(linalg.Mix(uint64(v)), 1)
			parts[r.IntN(2)].Add(linalg.Mix(uint64(v)), 1)
		}
		if got := whole.Estimate(); math.Abs(float64(got)/float64(len(set))-1) > c.tolerance {
			t.Errorf("%s: %d values are estimated as %d", c.name, len(set), got)
		}
		encoder := NewEncoder(nil)
		parts[1].Code(encoder)
		decoded.Code(NewDecoder(encoder.Encoded()))
		if decoded.Merge(&parts[0]); !reflect.DeepEqual(decoded, whole) {
			t.Errorf("%s: the merged parts differ from the whole", c.name)
		}
	}
}
