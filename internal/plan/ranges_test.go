package plan

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/internal/rows/batch"
)

// categories returns rows with one category of each field, which follow Zipf's law in a random order, and their manifest.
func categories(rows int, sizes ...int) (*batch.CSR, *Manifest) {
	rng, m, csr := rand.New(rand.NewPCG(1, 2)), manifest(int64(rows)), &batch.CSR{Offsets: []uint32{0}}
	m.Columns = 0
	for _, size := range sizes {
		m.Fields = append(m.Fields, batch.Field{First: uint32(m.Columns)})
		m.Columns += int64(size)
	}
	for range rows {
		for i, size := range sizes {
			rank := int(math.Pow(float64(size), rng.Float64()))
			csr.Columns, csr.Values = append(csr.Columns, m.Fields[i].First+uint32(rank*7919%size)), append(csr.Values, 1)
		}
		csr.Offsets, csr.Labels = append(csr.Offsets, uint32(len(csr.Columns))), append(csr.Labels, float32(rng.IntN(2)))
	}
	sample := &scaling.Sample{Rows: csr, Columns: m.Columns}
	m.Statistics = scaling.Measure(sample)
	m.Statistics.Traffic = sample.Traffic(sample.Counts())
	return csr, m
}

func planWithRanges(t *testing.T, m *Manifest, ranges int, model string) *Plan {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: "+model+", run: {epochs: 1, batch: 1024}, output: out}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	j.Run.Ranges = ranges
	return New(j, m)
}

// busiest returns the most keys that batches of the rows pull from one range, over the mean of all ranges.
func busiest(p *Plan, rows *batch.CSR) float64 {
	pulled, total := make([]float64, len(p.Ranges)), 0.0
	for first := 0; first+1024 <= rows.Rows(); first += 1024 {
		columns := slices.Compact(slices.Sorted(slices.Values(rows.Columns[rows.Offsets[first]:rows.Offsets[first+1024]])))
		for i, r := range p.Ranges {
			keys := r.Len()
			if !r.Dense {
				lo, _ := slices.BinarySearch(columns, uint32(r.Lo)/uint32(r.Width))
				hi, _ := slices.BinarySearch(columns, uint32(r.Hi)/uint32(r.Width))
				keys = (hi - lo) * r.Width
			}
			pulled[i], total = pulled[i]+float64(keys), total+float64(keys)
		}
	}
	return slices.Max(pulled) / total * float64(len(pulled))
}

func TestRangesFollowTheTraffic(t *testing.T) {
	rows, m := categories(20_000, 300, 500, 200, 1000, 400, 600, 100_000, 800, 50)
	for _, model := range []string{"{kind: fm, loss: logistic}", "{kind: wide_deep, loss: logistic}", "{kind: wide_deep, loss: logistic, layers: [256, 128]}"} {
		p := planWithRanges(t, m, 8, model)
		earlier := *p.Job
		earlier.Run.Rules = 10
		if got, even := busiest(p, rows), busiest(p.For(&earlier), rows); got > 1.5 || even < 2 {
			t.Errorf("%s: the busiest range has %.2f times the mean, and %.2f with equal sizes", model, got, even)
		}
	}
}

// A resumed job has only the number of its checkpoint's ranges, so that number must give the same ranges again.
func TestRangesFollowFromTheirNumber(t *testing.T) {
	for _, sizes := range [][]int{{1}, {2, 3}, {30, 5}, {40, 5000}, {3_000_000, 7}} {
		_, m := categories(500, sizes...)
		for _, model := range []string{"{kind: logistic}", "{kind: wide_deep, loss: logistic}", "{kind: wide_deep, loss: logistic, dim: 1, layers: [1]}"} {
			for _, n := range []int{1, 2, 3, 4, 8, 64, 256} {
				p, next := planWithRanges(t, m, n, model), param.Key(0)
				for _, r := range p.Ranges {
					if r.Lo != next || r.Hi <= r.Lo || r.Len()%r.Width != 0 || r.Len() > rangeKeys+r.Width || r.Dense != (p.Layers != nil && r.Lo >= p.Bias()) {
						t.Fatalf("%v, %s: %d ranges: %v", sizes, model, n, p.Ranges)
					}
					next = r.Hi
				}
				if again := planWithRanges(t, m, len(p.Ranges), model); next != p.Keys || !slices.Equal(again.Ranges, p.Ranges) {
					t.Fatalf("%v, %s: %d ranges are %v, and then %v", sizes, model, n, p.Ranges, again.Ranges)
				}
			}
		}
	}
}
