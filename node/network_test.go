package node

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/net/rpc"
)

// TestSearchSameHash: a network that finds its loss and its epochs by itself is the same on clusters of
// any shape, also when a server dies in a trial, and is trained on all rows.
func TestSearchSameHash(t *testing.T) {
	skipIfShort(t)
	rows, path := "x,c,label\n", filepath.Join(t.TempDir(), "noisy.csv")
	for i := range 2100 { // with much noise, so that the search ends after a few trials
		rows += fmt.Sprintf("%d,c%d,%c\n", i%17, i%3, 'a'+(i%3+i*i%7/3)%3)
	}
	if err := os.WriteFile(path, []byte(rows), 0o644); err != nil {
		t.Fatal(err)
	}
	of := []string{"model={kind: wide_deep, dim: 2, layers: [4], l2: 0}", "data.label.column=label", "run={batch: 256, workers: 2, ranges: 2}", "optimizer.rate=0.2"}
	first := embedded(t, 1, 1, path, of...)
	if first.Rows != 2100 || first.Metrics.Holdout != nil || first.Restarts != 0 {
		t.Errorf("%d rows, holdout %v, %d restarts", first.Rows, first.Metrics.Holdout, first.Restarts)
	}
	cluster := startCluster(t, rpc.TCP{}, "coordinator,ps", "ps", "trainer", "trainer")
	if r, _ := cluster.report(jobOf(t, path, of...), func() { cluster.kill("1") }); r.ModelSHA256 != first.ModelSHA256 {
		t.Error("another model")
	}
}

// TestLinearBaseline: where no network is clearly better, the result is the linear model, also when a
// server dies in the search. Its trials have other ranges and workers than those of the network.
func TestLinearBaseline(t *testing.T) {
	skipIfShort(t)
	rows, path, r := "x,c,label\n", filepath.Join(t.TempDir(), "linear.csv"), rand.New(rand.NewPCG(1, 2))
	for i := range 2100 {
		rows += fmt.Sprintf("%d,c%d,%.3f\n", i%17, i%3, float64(i%17+i%3)+3*r.NormFloat64())
	}
	if err := os.WriteFile(path, []byte(rows), 0o644); err != nil {
		t.Fatal(err)
	}
	of := func(kind string) []string {
		return []string{"model={kind: " + kind + "}", "data.label.column=label", "run={ranges: 3}"}
	}
	linear, network := embedded(t, 1, 1, path, of("linear")...), embedded(t, 1, 1, path, of("wide_deep")...)
	if !maps.Equal(network.Metrics.Train, linear.Metrics.Train) || network.Objective != linear.Objective || network.ModelSHA256 == linear.ModelSHA256 {
		t.Errorf("the network has %v and the objective %v, the linear model %v and %v", network.Metrics.Train, network.Objective, linear.Metrics.Train, linear.Objective)
	}
	cluster := startCluster(t, rpc.TCP{}, "coordinator,ps", "ps", "trainer", "trainer")
	if r, _ := cluster.report(jobOf(t, path, of("wide_deep")...), func() { cluster.kill("1") }); r.ModelSHA256 != network.ModelSHA256 {
		t.Error("another model")
	}
}
