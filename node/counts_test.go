package node

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// countedTables writes a GROUP BY table and its single rows. The category z has one row of the table.
func countedTables(t *testing.T) (grouped, single string) {
	t.Helper()
	texts := []string{"c,x,y,n\n", "c,x,y\n"}
	add := func(row string, n int) {
		texts[0] += fmt.Sprintf("%s,%d\n", row, n)
		texts[1] += strings.Repeat(row+"\n", n)
	}
	for i := range 12 {
		add(fmt.Sprintf("c%d,%d,1", i/3, i%3), 3+i*i/2)
		add(fmt.Sprintf("c%d,%d,0", i/3, i%3), 50-4*i)
	}
	add("z,,1", 9)
	add("rare,0,0", 1)
	dir := t.TempDir()
	grouped, single = filepath.Join(dir, "grouped.csv"), filepath.Join(dir, "single.csv")
	for i, path := range []string{grouped, single} {
		if err := os.WriteFile(path, []byte(texts[i]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return grouped, single
}

func TestCountsEqualSingleRows(t *testing.T) {
	t.Parallel()
	grouped, single := countedTables(t)
	for _, model := range []string{"{kind: logistic}", "{kind: logistic, class_weight: balanced}", "{kind: linear}"} {
		got := embedded(t, 1, 2, grouped, "model="+model, "run={}", "data.weight=n", "data.test="+grouped)
		want := embedded(t, 1, 1, single, "model="+model, "run={}", "data.test="+single)
		if got.Rows != want.Rows || got.Columns != want.Columns || !strings.Contains(fmt.Sprintf("%s", got.Decisions), "data.weight.counts") {
			t.Errorf("%s: %d rows and %d columns, want %d and %d; decisions %s", model, got.Rows, got.Columns, want.Rows, want.Columns, got.Decisions)
		}
		for name, x := range want.Metrics.Test {
			if math.Abs(got.Metrics.Test[name]-x) > 1e-4 {
				t.Errorf("%s: %s is %v, want %v", model, name, got.Metrics.Test[name], x)
			}
		}
	}
}

func TestCountsAreHeldOutInPart(t *testing.T) {
	t.Parallel()
	grouped, _ := countedTables(t)
	keys := []string{"data.weight={column: n, counts: true}", "data.holdout=0.5"}
	r := embedded(t, 2, 3, grouped, keys...)
	if m := r.Metrics; math.Abs(m.Holdout["auc"]-m.Train["auc"]) > 0.08 || m.Holdout["auc"] < 0.75 {
		t.Errorf("metrics %+v", m)
	}
	if r.ModelSHA256 != modelHash(t, grouped, keys...) {
		t.Error("another model on one node")
	}
}

func TestClassWeightsEqualSampleWeights(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "train.csv")
	if err := os.WriteFile(path, []byte("x,y,w\n"+strings.Repeat("1,a,1\n2,b,5\n3,c,0.5\n3,a,1\n4,c,0.5\n", 4)), 0o644); err != nil {
		t.Fatal(err)
	}
	objective := func(key string) float64 {
		return embedded(t, 1, 1, path, "model={kind: softmax, l2: 0.1}", "run={}", "data.features=[{numeric: x}]", key).Objective
	}
	if got, want := objective("model.class_weight={b: 5, c: 0.5}"), objective("data.weight=w"); math.Abs(got-want) > 1e-5 {
		t.Errorf("the objective is %v, want %v", got, want)
	}
}
