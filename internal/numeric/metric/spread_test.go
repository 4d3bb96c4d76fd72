package metric

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestLossError compares with the standard error of a weighted mean, for rows that are added in two parts and one by one.
func TestLossError(t *testing.T) {
	const n = 60
	r := rand.New(rand.NewPCG(1, 2))
	margins, means, labels, weights := make([]float64, n), make([]float64, n), make([]float32, n), make([]float32, n)
	positive, classes := make([]bool, n), make([]int, n)
	for i := range n {
		margins[i], labels[i], weights[i] = r.NormFloat64(), float32(r.IntN(4)), float32(1+r.IntN(3))
		means[i], positive[i], classes[i] = math.Exp(margins[i]), labels[i] > 1, int(labels[i])
	}
	for kind, add := range map[Kind]func(s *Summary, a, b int){
		Regression:     func(s *Summary, a, b int) { s.AddMeans(means[a:b], labels[a:b], weights[a:b]) },
		Counts:         func(s *Summary, a, b int) { s.AddCounts(margins[a:b], means[a:b], labels[a:b], weights[a:b], nil) },
		Quantiles:      func(s *Summary, a, b int) { s.AddQuantiles(0.3, means[a:b], labels[a:b], weights[a:b]) },
		Classification: func(s *Summary, a, b int) { s.AddClassified(margins[a:b], means[a:b], positive[a:b], weights[a:b]) },
		Multiclass: func(s *Summary, a, b int) {
			s.AddClasses(MulticlassRows{Losses: means[a:b], Actual: classes[a:b], Predicted: make([]int, b-a), Weights: weights[a:b]})
		},
	} {
		merged, part, single := NewSummary(n), NewSummary(n), NewSummary(n)
		add(merged, 0, 25)
		add(part, 25, n)
		if err := merged.Merge(part); err != nil {
			t.Fatal(err)
		}
		var outcomes []Outcome
		add(NewRecorder(&outcomes), 0, n)
		squares := 0.0
		for i := range outcomes {
			single.Add(&outcomes[i])
			row := NewSummary(n)
			add(row, i, i+1)
			squares += math.Pow(row.ExcessLoss()-row.Weight*merged.ExcessLoss()/merged.Weight, 2)
		}
		want := math.Sqrt(squares) / merged.Weight
		if math.Abs(merged.LossError()/want-1) > 1e-9 || math.Abs(single.LossError()/want-1) > 1e-9 {
			t.Errorf("%s: %v, and row by row %v, want %v", kind, merged.LossError(), single.LossError(), want)
		}
	}
}

func TestLossErrorWithoutErrors(t *testing.T) {
	s := NewSummary(100)
	s.ByCount = true
	s.AddClassified([]float64{9, -8}, []float64{1e-4, 3e-4}, []bool{true, false}, []float32{50, 50})
	if want := math.Log(100) / 100; math.Abs(s.LossError()-want) > 1e-9 {
		t.Errorf("%v, want the %v of one confident error", s.LossError(), want)
	}
}
