package plan

import (
	"math"
	"testing"

	"parley/internal/job"
	"parley/internal/rows/batch"
)

func TestCopiesKeepCounts(t *testing.T) {
	rows := &batch.CSR{Labels: make([]float32, 5), Weights: []float32{1 << 33, 5000, 3, 0, 7}}
	e, sums, held := Expansion{Holdout: 0.2, MaxWeight: 1 << 26}, [5]int64{}, [5]int64{}
	copies := e.Copies(&Manifest{Rows: 5, Bad: []int64{4}}, rows)
	for _, c := range copies {
		if sums[c.Row] += c.Weight; c.Fold == FoldHeldOut {
			held[c.Row] += c.Weight
		}
	}
	if sums != [5]int64{1 << 33, 5000, 3} || len(copies) > 150 || held[1] < 900 || held[1] > 1100 {
		t.Errorf("%d copies with the weights %v, of which %v are held out", len(copies), sums, held)
	}
}

func TestBinomialMoments(t *testing.T) {
	const draws = 2000
	g := newGenerator(1)
	for n, p := range map[int64]float64{1: 0.3, 20: 0.9, 1000: 0.2, 1e12: 3e-12} {
		var mean, squares float64
		for range draws {
			z := (float64(g.binomial(n, p)) - float64(n)*p) / math.Sqrt(float64(n)*p*(1-p))
			mean, squares = mean+z/draws, squares+z*z/draws
		}
		if math.Abs(mean) > 0.1 || math.Abs(squares-1) > 0.15 {
			t.Errorf("%d trials with %v: standardized mean %v, variance %v", n, p, mean, squares)
		}
	}
}

func TestGivenClassWeights(t *testing.T) {
	p := &Plan{Job: new(job.Job), Train: &Manifest{Labels: []Label{{Value: 0}, {Value: 1}}}}
	p.Job.Data.Label = &job.Label{Map: map[string]float64{"yes": 1}}
	for given, known := range map[job.ClassWeight]bool{`{"1":5}`: true, `{"1.0":5}`: true, `{"yes":5}`: true, `{"2":5}`: false, `{"no":5}`: false} {
		p.Job.Model.ClassWeight = given
		if w, err := p.GivenClassWeights(); known != (err == nil) || known && [2]float64(w) != [2]float64{1, 5} {
			t.Errorf("%s: %v, %v", given, w, err)
		}
	}
}
