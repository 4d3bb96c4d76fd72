package node

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/net/rpc"
)

// prices writes 400 rows with a year, a column of small values and a label in some unit. It returns the file, and the
// least objective of a linear model, which has a closed form because the centered columns are orthogonal.
func prices(t *testing.T, unit float64) (path string, optimum func(l1, l2 float64) float64) {
	const rows = 400
	r, scales := rand.New(rand.NewPCG(1, 2)), [2]float64{8, 0.125}
	var text strings.Builder
	var mean, squares float64
	var products [2]float64
	for i := range rows {
		a, b := float64(i%2*2-1), float64(i/2%2*2-1)
		y := unit * (3 + a + b + 0.3*r.NormFloat64())
		fmt.Fprintf(&text, "%g 1:%g 2:%g\n", y, 2012+a*scales[0], b*scales[1])
		mean, squares = mean+y/rows, squares+y*y/rows
		products[0] += y * a * scales[0] / rows
		products[1] += y * b * scales[1] / rows
	}
	path = filepath.Join(t.TempDir(), "prices.svm")
	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return path, func(l1, l2 float64) float64 {
		least := (squares - mean*mean) / 2
		for j, s := range scales {
			least -= math.Pow(max(0, products[j]-l1), 2) / (2 * (s*s + l2))
		}
		return least
	}
}

func TestExplicitPenaltyReachesItsOptimum(t *testing.T) {
	path, optimum := prices(t, 1e5)
	for keys, l1 := range map[string]float64{
		"run={} model.l1=3000":                   3000,
		"run={}":                                 0,
		"run={} data.hash.bits=13":               0, // conjugate gradients
		"optimizer=adagrad":                      0,
		"optimizer=adagrad data.hash.bits=21":    0, // deferred
		"optimizer=adam":                         0,
		"optimizer=adam run.consistency=asp":     0,
		"optimizer=sgd optimizer.rate=0.003":     0,
		"optimizer=momentum optimizer.rate=0.01": 0,
	} {
		base := []string{"model={kind: linear, l2: 0.01}", "run={epochs: 6, batch: 16, workers: 1}"}
		got := embedded(t, 1, 1, path, append(base, strings.Fields(keys)...)...).Objective
		if ratio := got / optimum(l1, 0.01); ratio < 0.9999 || ratio > 1.02 {
			t.Errorf("%s: the objective is %v times the optimum", keys, ratio)
		}
	}
}

func TestNegligiblePenaltyChangesNothing(t *testing.T) {
	for _, unit := range []float64{1e5, 1e-3} {
		path, _ := prices(t, unit)
		for _, model := range []string{"fm, l2", "mlp, l2", "wide_deep, l2", "quantile, l2", "linear, l1", "linear, penalize_bias: true, l2"} {
			objective := func(strength string) float64 {
				keys := []string{"model={kind: " + model + ": " + strength + "}", "run={epochs: 2, batch: 16, workers: 1}", "optimizer=adam"}
				if strings.HasSuffix(model, "l1") {
					keys[2] = "optimizer=ftrl"
				}
				return embedded(t, 1, 1, path, keys...).Objective
			}
			if none, tiny := objective("0"), objective("1e-12"); math.Abs(tiny/none-1) > 0.01 {
				t.Errorf("%s, unit %v: the objective is %v, and %v without a penalty", model, unit, tiny, none)
			}
		}
	}
}

func TestPenaltyFactorsMoveWithRanges(t *testing.T) {
	path, _ := prices(t, 1e5)
	keys := []string{"model={kind: fm, l2: 0.01}", "run.epochs=20", "run.replicas=2"}
	c := startCluster(t, rpc.NewInProcess(), "coordinator,ps", "ps", "trainer")
	r, _ := c.report(jobOf(t, path, keys...), func() { c.kill("1") })
	if r.ModelSHA256 != modelHash(t, path, keys[:2]...) {
		t.Error("the replicas have trained another model")
	}
}
