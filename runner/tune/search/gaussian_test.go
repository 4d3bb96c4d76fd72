package search

import (
	"encoding/json"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func checkNear(t *testing.T, what string, got, want any) {
	t.Helper()
	if !cmp.Equal(got, want, cmpopts.EquateApprox(0, 1e-7)) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func trialsOf(losses ...float64) (trials []trial) {
	for _, loss := range losses {
		trials = append(trials, trial{loss: loss})
	}
	return trials
}

func TestProcessAgainstScikitLearn(t *testing.T) {
	var oracle struct {
		Points            [][]float64
		Losses, Scales    []float64
		Noise, Likelihood float64
		Queries           []struct{ At, Want []float64 }
	}
	text, err := os.ReadFile("testdata/oracle.json")
	if err == nil {
		err = json.Unmarshal(text, &oracle)
	}
	if err != nil {
		t.Fatal(err)
	}
	p := &gaussianProcess{at: oracle.Points, lengthScales: oracle.Scales, noise: oracle.Noise}
	likelihood, _ := p.solve(normalizeLosses(trialsOf(oracle.Losses...)))
	checkNear(t, "likelihood", likelihood, oracle.Likelihood)
	for _, q := range oracle.Queries {
		mean, deviation := p.posterior(q.At)
		checkNear(t, "mean, deviation and improvement", []float64{mean, deviation, p.expectedImprovement(q.At)}, q.Want)
	}
}

func TestFailedTrialCountsAsWorst(t *testing.T) {
	checkNear(t, "losses", normalizeLosses(trialsOf(1, 1, 1, 5, math.NaN(), math.Inf(1))), []float64{-1, -1, -1, 1, 1, 1})
}

// TestProposals pins the sequence of a seed, on which a repeated search relies.
func TestProposals(t *testing.T) {
	for space, want := range map[string]string{
		"epochs=1..10": "1 2 3 4 5 6 7 8 9 10",
		"rate=1e-4..1 x=-1..3 kind=a,bb": "0.0019,-0.32,a 0.00036,2.4,bb 0.68,1.1,a 0.13,-0.26,bb 0.024,2.4,a 0.0046,1.1,bb " +
			"0.0015,-0.67,a 0.00062,-0.021,a 1,-0.76,a 0.0034,-0.19,a 0.0052,0.073,a 0.01,0.18,a",
	} {
		var proposed []string
		run(t, New(dimensions(t, strings.Fields(space)...), 12, 1), 12, func(values []string) float64 {
			proposed = append(proposed, strings.Join(values, ","))
			if len(values) == 1 {
				return 0
			}
			return math.Hypot(math.Log10(number(t, values[0]))+2, number(t, values[1])) + float64(len(values[2]))
		})
		if got := strings.Join(proposed, " "); got != want {
			t.Errorf("%s:\n got %s\nwant %s", space, got, want)
		}
	}
}
