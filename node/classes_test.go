package node

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rareDigits writes the digits of which balance.json has the optima: those for training,
// and those for test.
func rareDigits(t *testing.T, rows int) (train, test string) {
	t.Helper()
	f, err := os.Open("../method/softmax/testdata/digits.svm.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	var parts [2]strings.Builder
	lines := bufio.NewScanner(z)
	for i := 0; lines.Scan(); i++ {
		if lines.Text()[0] >= '5' && i%5 != 0 {
			continue
		}
		part := &parts[0]
		if i >= rows {
			part = &parts[1]
		}
		part.WriteString(lines.Text() + "\n")
	}
	dir := t.TempDir()
	train, test = filepath.Join(dir, "train.svm"), filepath.Join(dir, "test.svm")
	for i, name := range []string{train, test} {
		if err := os.WriteFile(name, []byte(parts[i].String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return train, test
}

// TestClassesOptimum: classes that are learned together or each against the rest, balanced
// or not, end at scikit-learn's optimum, on clusters of any shape at the same bits.
func TestClassesOptimum(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	text, err := os.ReadFile("../method/softmax/testdata/balance.json")
	if err != nil {
		t.Fatal(err)
	}
	var oracle struct {
		Rows   int
		L2     float64
		Optima []struct {
			MultiClass  string `json:"multi_class"`
			ClassWeight string `json:"class_weight"`
			Objective   float64
			Logloss     float64
			Accuracy    float64
		}
	}
	if err := json.Unmarshal(text, &oracle); err != nil {
		t.Fatal(err)
	}
	train, test := rareDigits(t, oracle.Rows)
	for _, want := range oracle.Optima {
		for _, kind := range []string{"newton", "lbfgs"} {
			of := []string{"model={kind: softmax, multi_class: " + want.MultiClass + "}", fmt.Sprintf("model.l2=%g", oracle.L2),
				"optimizer.kind=" + kind, "run={tolerance: 1e-6, epochs: 2000, workers: 2, ranges: 1}", "data.test.path=" + test}
			if want.ClassWeight != "" {
				of = append(of, "model.class_weight="+want.ClassWeight)
			}
			name := fmt.Sprintf("%s %s %s", kind, want.MultiClass, want.ClassWeight)
			r := embedded(t, 1, 1, train, of...)
			if excess := r.Objective/want.Objective - 1; math.Abs(excess) > 1e-6 {
				t.Errorf("%s: the objective is %v, the optimum %v", name, r.Objective, want.Objective)
			}
			if m := r.Metrics.Test; math.Abs(m["logloss"]-want.Logloss) > 2e-4 || m["accuracy"] != want.Accuracy {
				t.Errorf("%s: test metrics %v, want %+v", name, m, want)
			}
			if embedded(t, 3, 2, train, append(of, "run.ranges=3")...).ModelSHA256 != r.ModelSHA256 {
				t.Errorf("%s: another model on three servers", name)
			}
		}
	}
}

// TestManyClasses: 300 classes, each of which a column tells.
func TestManyClasses(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const classes = 300
	var b strings.Builder
	for i := range 10 * classes {
		fmt.Fprintf(&b, "%d %d:1\n", 1000+i%classes, 1+i%classes)
	}
	path := filepath.Join(t.TempDir(), "train.svm")
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, way := range []string{"multinomial", "ovr"} {
		r := embedded(t, 2, 2, path, "model={kind: softmax, multi_class: "+way+"}", "run.epochs=5")
		if r.Metrics.Train["accuracy"] != 1 || r.Metrics.Train["f1"] != 1 {
			t.Errorf("%s: %v", way, r.Metrics.Train)
		}
	}
}
