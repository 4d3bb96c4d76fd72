package node

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// The label is the difference of two nearly equal columns, plus noise that leaves a loss of 0.005.
func TestNearlyEqualColumns(t *testing.T) {
	var text strings.Builder
	r := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		x, difference := r.NormFloat64(), r.NormFloat64()
		fmt.Fprintf(&text, "%g 1:%g 2:%g\n", x+0.2*difference+0.1*r.NormFloat64(), x, x+3e-4*difference)
	}
	report := embedded(t, 1, 1, writeRows(t, text.String()), "model={kind: linear, l2: 0}", "run={}", "optimizer={kind: quasi_newton}")
	if mse := report.Metrics.Train["mse"]; mse > 0.012 {
		t.Errorf("the mean squared error is %v, with the warnings %v", mse, report.Warnings)
	}
}

// The matrix has the non-negative rank 3, and one column is 1,000 times as large as the others. Alternating least
// squares crawls there, which must not pass for convergence.
func TestNMFBesideALargeColumn(t *testing.T) {
	var text strings.Builder
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		a, b, c := r.ExpFloat64(), r.ExpFloat64(), r.ExpFloat64()
		fmt.Fprintf(&text, "0 1:%g 2:%g 3:%g 4:%g 5:%g\n", 1000*(a+b+c), a, b, c, a+b)
	}
	path := writeRows(t, text.String())
	one := embedded(t, 1, 1, path, "model={kind: nmf, topics: 3, passes: 60, tolerance: 1e-5}", "run={}")
	if left := 1 - one.Metrics.Train["explained"]; left > 1e-7 || left > 1e-10 && len(one.Warnings) == 0 {
		t.Errorf("%v of the squared norm is left after %d passes, with the warnings %v", left, one.Epochs, one.Warnings)
	}
	if several := embedded(t, 2, 3, path, "model={kind: nmf, topics: 3, passes: 60, tolerance: 1e-5}", "run={}"); several.ModelSHA256 != one.ModelSHA256 {
		t.Error("more nodes give another model")
	}
}
