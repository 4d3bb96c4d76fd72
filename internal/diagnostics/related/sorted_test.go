package related

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
)

// The effects of these groups follow no trend, but the later ones differ from the earlier ones.
var groupEffects = []float64{0, 1.5, -1, 0.5, -1.5, 2.5, -2, 3, -2.5, 2, -0.5, 3.5}

func TestFeatureThatIsSortedLikeTheLabelLeaks(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 15))
	labels := buffer.Map(make([]int, 500), func(int) float64 { return r.NormFloat64() })
	var rows [][]float64
	for i, y := range slices.Sorted(slices.Values(labels)) {
		rows = append(rows, []float64{r.Float64(), float64(i), y})
	}
	g, names := sampleOf(rows).Gap(), []string{"n"}
	if g == nil || g.Columns[0] != 1 || g.Warning(names, names).Code != "leakage" {
		t.Errorf("%+v", g)
	}
}

func TestSortedRowsNeedNotDrift(t *testing.T) {
	const n, drift, groups, nothing = 1200, "drift", "groups", "nothing"
	var r *rand.Rand
	total := 0.0
	for name, c := range map[string]struct {
		row              func(i int) []float64 // what follows the first column
		counter, byLabel bool                  // without counter, the first column changes every 100 rows
		want             string
	}{
		"speakers who say the same words": {want: groups, row: func(i int) []float64 {
			word := float64(r.IntN(10))
			return []float64{word + groupEffects[i/100] + r.NormFloat64()/2, word}
		}},
		"a changing effect": {want: drift, row: func(i int) []float64 {
			x := r.NormFloat64()
			return []float64{x, x*float64(i-600)/300 + r.NormFloat64()}
		}},
		"weeks": {want: drift, row: func(i int) []float64 {
			return []float64{r.Float64(), float64(i/100) + r.NormFloat64()}
		}},
		"by a quantity": {counter: true, byLabel: true, want: nothing, row: func(int) []float64 {
			return []float64{r.Float64(), r.NormFloat64()}
		}},
		"by a code": {counter: true, byLabel: true, want: nothing, row: func(int) []float64 {
			return []float64{r.Float64(), float64(r.IntN(7))}
		}},
		"a growing total": {counter: true, want: drift, row: func(int) []float64 {
			total += 1 + r.Float64()
			return []float64{r.Float64(), total}
		}},
		"by a region": {counter: true, want: nothing, row: func(i int) []float64 {
			return []float64{randomID(i / 150)[0], groupEffects[i/150] + r.NormFloat64()/2}
		}},
		"a series with a flag": {counter: true, want: drift, row: func(i int) []float64 {
			return []float64{float64(i / 600), float64(i)/200 + r.NormFloat64()/2}
		}},
	} {
		r = dice(-1) // the cases come in any order
		var rows [][]float64
		for i := range n {
			rows = append(rows, append([]float64{float64(i / 100)}, c.row(i)...))
		}
		if c.byLabel {
			slices.SortFunc(rows, func(a, b []float64) int { return cmp.Compare(a[2], b[2]) })
		}
		for i := 0; c.counter && i < n; i++ {
			rows[i][0] = float64(i)
		}
		s, got := sampleOf(rows), nothing
		s.Columns[0].Counter = c.counter
		if g := s.Gap(); g != nil {
			got = map[bool]string{true: drift, false: groups}[g.Drift]
		}
		if got != c.want {
			t.Errorf("%s: found %s, want %s", name, got, c.want)
		}
	}
}
