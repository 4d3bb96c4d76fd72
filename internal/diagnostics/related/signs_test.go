package related

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// zipf returns the sizes of groups if each of n rows picks one of them, the k-th with a chance proportional to
// 1/k^power.
func zipf(r *rand.Rand, n, groups int, power float64) []int {
	sizes, bounds := make([]int, groups), make([]float64, groups)
	for k := range bounds {
		bounds[k] = math.Pow(float64(k+1), -power) + bounds[max(0, k-1)]
	}
	for range n {
		k, _ := slices.BinarySearch(bounds, r.Float64()*bounds[groups-1])
		sizes[k]++
	}
	return sizes
}

// between returns sizes that are uniformly distributed.
func between(r *rand.Rand, groups, least, most int) (sizes []int) {
	for range groups {
		sizes = append(sizes, least+r.IntN(most-least+1))
	}
	return sizes
}

// collection describes a table of groups. Its rows have a key, some traits of their group, a further number and a
// label.
type collection struct {
	sizes    []int
	traits   int
	hint     float64 // the effect of the class on the further number
	noise    float64 // if it is not 0, the label is the group's effect with such noise, and otherwise its class
	shuffled bool
}

// sample takes the function that returns the key of the group with a number.
func (c collection) sample(r *rand.Rand, key func(group int) []float64) *Sample {
	var rows [][]float64
	for group, size := range c.sizes {
		effect, traits := r.NormFloat64(), make([]float64, c.traits)
		for i := range traits {
			traits[i] = r.NormFloat64()
		}
		for range size {
			row, y := key(group), max(0, math.Copysign(1, effect))
			for _, trait := range traits {
				row = append(row, trait+r.NormFloat64()/20)
			}
			row = append(row, c.hint*y+r.NormFloat64())
			if c.noise > 0 {
				y = effect + c.noise*r.NormFloat64()
			}
			rows = append(rows, append(row, y))
		}
	}
	if c.shuffled {
		r.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
	}
	s := sampleOf(rows)
	s.Classes = c.noise == 0
	return s
}

func randomID(group int) []float64 { return []float64{float64(dice(group).IntN(1e9))} }

func TestOutlookFollowsHowRowsWereCollected(t *testing.T) {
	for seed := range uint64(5) {
		r := rand.New(rand.NewPCG(seed, 9))
		for name, c := range map[string]struct {
			collection
			want Outlook
		}{
			"popular merchants":       {collection{sizes: zipf(r, 3000, 250, 0.6), hint: 1.5, shuffled: true}, KnownGroups},
			"sorted merchants":        {collection{sizes: zipf(r, 2000, 250, 0.7), hint: 1.5}, KnownGroups},
			"products with prices":    {collection{sizes: zipf(r, 3000, 300, 0), traits: 3, shuffled: true}, KnownGroups},
			"sorted, large suburbs":   {collection{sizes: zipf(r, 3000, 60, 0), traits: 3, hint: 1.5}, KnownGroups},
			"nothing else is of use":  {collection{sizes: between(r, 200, 8, 8), shuffled: true}, KnownGroups},
			"even visits":             {collection{sizes: between(r, 200, 8, 8), hint: 1.5, shuffled: true}, ProbablyNewGroups},
			"no patient comes once":   {collection{sizes: between(r, 900, 2, 10), hint: 1.5, shuffled: true}, ProbablyNewGroups},
			"patients with traits":    {collection{sizes: between(r, 200, 3, 25), traits: 3, shuffled: true}, ProbablyNewGroups},
			"families keep arriving":  {collection{sizes: between(r, 200, 1, 14)}, ProbablyNewGroups},
			"speakers one at a time":  {collection{sizes: between(r, 40, 40, 120), traits: 3}, ProbablyNewGroups},
			"even visits with traits": {collection{sizes: between(r, 200, 8, 8), traits: 3, hint: 4, shuffled: true}, NewGroups},
		} {
			if g := c.sample(dice(-1-int(seed)), randomID).Gap(); g == nil || g.Columns[0] != 0 || !g.Matters ||
				g.Expect != c.want || c.want != KnownGroups && !g.GivesAway {
				t.Errorf("seed %d, %s: %+v, want the outlook %d", seed, name, g, c.want)
			}
		}
	}
}

func TestFixedListDeservesNoWarning(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 10))
	for name, c := range map[string]struct {
		sizes                    []int
		shuffled, dated, matters bool
	}{
		"sockets":               {zipf(r, 800, 60, 0.75), true, false, false},
		"sorted, dated sockets": {zipf(r, 800, 60, 0.75), false, true, false},
		"schools in turn":       {zipf(r, 800, 60, 0.75), false, false, true},
		"many customers":        {zipf(r, 3000, 250, 0.6), true, false, true},
		"states":                {between(r, 50, 15, 17), true, false, true},
	} {
		s := collection{sizes: c.sizes, noise: 0.5, shuffled: c.shuffled}.sample(dice(-1), randomID)
		if c.dated {
			s.SplitByTime(-1)
		}
		if g := s.Gap(); g == nil || g.Matters != c.matters {
			t.Errorf("%s: %+v", name, g)
		}
	}
}
