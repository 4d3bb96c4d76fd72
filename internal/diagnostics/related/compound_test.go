package related

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// gridKey returns the function that names a group by its place in a grid. So many columns of random integers precede
// it.
func gridKey(r *rand.Rand, others int, grid ...int) func(group int) []float64 {
	return func(group int) (key []float64) {
		for i := range others {
			key = append(key, float64(r.IntN(2+i)))
		}
		for _, size := range grid {
			key, group = append(key, float64(group%size)), group/size
		}
		return key
	}
}

func TestGroupsOfSeveralColumnsAreFound(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 11))
		for name, c := range map[string]struct {
			collection
			others  int
			grid    []int
			heldOut bool
		}{
			"games":        {collection{sizes: between(r, 150, 15, 15), traits: 4, shuffled: true}, 0, []int{15, 10}, true},
			"many columns": {collection{sizes: between(r, 150, 5, 25), traits: 4, shuffled: true}, 50, []int{15, 10}, true},
			"few games":    {collection{sizes: between(r, 40, 30, 30), traits: 3, shuffled: true}, 0, []int{8, 5}, true},
			"three parts":  {collection{sizes: between(r, 192, 12, 12), traits: 3, shuffled: true}, 3, []int{8, 6, 4}, true},
			"only even":    {collection{sizes: between(r, 150, 15, 15), shuffled: true}, 0, []int{15, 10}, false},
			"only clumped": {collection{sizes: between(r, 150, 3, 27), shuffled: true}, 0, []int{15, 10}, false},
			"store days":   {collection{sizes: zipf(r, 3000, 600, 0), noise: 0.5}, 2, []int{20, 30}, false},
		} {
			r := dice(int(seed)) // the cases come in any order
			g := c.sample(r, gridKey(r, c.others, c.grid...)).Gap()
			if g == nil || len(g.Columns) != len(c.grid) || g.Columns[0] != c.others || !slices.IsSorted(g.Columns) || g.Drift ||
				!g.Matters || (g.GivesAway && g.Expect != KnownGroups) != c.heldOut {
				t.Errorf("seed %d, %s: %+v", seed, name, g)
			}
		}
	}
}

func TestInteractionsAreNoGroups(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 12))
		for name, c := range map[string]struct {
			collection
			grid []int
		}{
			"noisy":         {collection{sizes: zipf(r, 4000, 600, 0), noise: 0.5, shuffled: true}, []int{20, 30}},
			"free of noise": {collection{sizes: zipf(r, 3000, 144, 0), shuffled: true}, []int{12, 12}},
			"an experiment": {collection{sizes: between(r, 64, 20, 20), noise: 0.5}, []int{8, 8}},
			"three factors": {collection{sizes: zipf(r, 3000, 150, 0), noise: 0.5, shuffled: true}, []int{5, 5, 6}},
		} {
			r := dice(int(seed)) // the cases come in any order
			if g := c.sample(r, gridKey(r, 2, c.grid...)).Gap(); g != nil && len(g.Columns) > 1 {
				t.Errorf("seed %d, %s: %+v", seed, name, g)
			}
		}
	}
}

// Years of school and of work are correlated, and rows that are equal in both have the same age.
func TestCausesOfALabelAreNoGroups(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 13))
	var rows [][]float64
	for range 3000 {
		school := float64(r.IntN(15))
		work := 2*school + float64(r.IntN(30))
		rows = append(rows, []float64{school, work, (school + work) * (school + work)})
	}
	if g := sampleOf(rows).Gap(); g != nil {
		t.Errorf("%+v", g)
	}
}
