package gam

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestBinsOfSeveralPairsAreThoseOfEach(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{1, 1000} {
		rows := make([][2]float64, n)
		for i := range rows {
			rows[i] = [2]float64{r.NormFloat64(), r.Float64()}
		}
		feature := func(count int) *pairFeature {
			f := &pairFeature{count: count}
			for range n {
				f.bins = append(f.bins, uint8(r.IntN(count)))
			}
			return f
		}
		var features []*pairFeature
		var pairs []*pair
		for _, count := range []int{maxBins, 1, 9, 2, maxBins, 5, 31} {
			b := feature(count)
			for _, a := range features {
				pairs = append(pairs, &pair{a: a, b: b})
			}
			features = append(features, b)
		}
		var tables [][][2]float64
		for bounds := batches(pairs); len(bounds) > 1; bounds = bounds[1:] {
			tables = append(tables, sumBins(pairs[bounds[0]:bounds[1]], rows)...)
		}
		for k, p := range pairs {
			want := make([][2]float64, p.a.count*p.b.count)
			for i, row := range rows {
				cell := &want[int(p.a.bins[i])*p.b.count+int(p.b.bins[i])]
				cell[0], cell[1] = cell[0]+row[0], cell[1]+row[1]
			}
			if !slices.Equal(tables[k], want) {
				t.Errorf("%d rows: pair %d of %d has other sums", n, k, len(pairs))
			}
		}
	}
}
