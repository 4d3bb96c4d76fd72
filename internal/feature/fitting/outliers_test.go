package fitting

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/numeric/stats"
)

// TestFarNumbers: a few enormous numbers leave mean and deviation as they are without them,
// whatever the order of rows and parts.
func TestFarNumbers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, errors := range [][]float64{{1e19}, {-1e19, 3e12, 1e19}, {1e300, 1e19}, nil} {
		var clean stats.ExactMoments
		var numbers []float64
		for range 600 {
			x := math.Round(rng.NormFloat64()*1000) / 1000
			clean.Add(x, 1, true)
			numbers = append(numbers, x)
		}
		var want, got feature.State
		fitMoments(&want, clean, true, feature.Rules)
		numbers = append(numbers, errors...)
		for range 5 {
			rng.Shuffle(len(numbers), func(i, j int) { numbers[i], numbers[j] = numbers[j], numbers[i] })
			parts := make([]stats.ExactMoments, 3)
			for i, x := range numbers {
				parts[i%3].Add(x, 1, true)
			}
			parts[0].Merge(&parts[1])
			parts[0].Merge(&parts[2])
			fitMoments(&got, parts[0], true, feature.Rules)
			if got.Mean != want.Mean || got.Deviation != want.Deviation {
				t.Fatalf("with %v the mean is %v and the deviation %v, without %v and %v", errors, got.Mean, got.Deviation, want.Mean, want.Deviation)
			}
			if far := slices.ContainsFunc(errors, func(x float64) bool { return math.Abs(x) < got.Far }); far || (got.Far > 0) != (errors != nil) {
				t.Errorf("with %v numbers are far from %v on", errors, got.Far)
			}
			if fitMoments(&got, parts[0], true, 2); errors != nil && got.Deviation == want.Deviation {
				t.Error("jobs with older rules are read in another way than before")
			}
		}
	}
}
