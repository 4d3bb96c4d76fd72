package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// documents writes rows of numbered terms, of a topic each, and returns the file.
func documents(t testing.TB, rows, terms int) string {
	t.Helper()
	g := rand.New(rand.NewPCG(5, 6))
	b := new(strings.Builder)
	for range rows {
		topic := g.IntN(12)
		b.WriteString("0")
		for term := g.IntN(40) + 1; term <= terms; term += 1 + g.IntN(60) {
			n := 1 + g.IntN(3)
			if term%12 == topic {
				n += 6
			}
			fmt.Fprintf(b, " %d:%d", term, n)
		}
		b.WriteString("\n")
	}
	path := filepath.Join(t.TempDir(), "documents.svm")
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestLSIOracle compares with numpy's singular values, for numbers of
// topics up to the rank, at which the basis is all of the space.
func TestLSIOracle(t *testing.T) {
	t.Parallel()
	var want struct {
		Values    []float64 `json:"singular_values"`
		Frobenius float64   `json:"frobenius"`
	}
	text, err := os.ReadFile("../method/lsi/testdata/digits.json")
	if err == nil {
		err = json.Unmarshal(text, &want)
	}
	if err != nil {
		t.Fatal(err)
	}
	path, err := filepath.Abs("../method/softmax/testdata/digits.svm.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range []int{1, 10, 61} {
		r := embedded(t, 1, 2, path, fmt.Sprintf("model={kind: lsi, topics: %d}", k), "run={}")
		square := 0.0
		for i, topic := range r.Topics {
			square += want.Values[i] * want.Values[i]
			if math.Abs(topic.SingularValue-want.Values[i]) > 1e-6*want.Values[i] || !(topic.Residual <= 1e-6) {
				t.Errorf("%d topics: topic %d is %+v, want %v", k, i, topic, want.Values[i])
			}
		}
		if got := r.Metrics.Train["explained"]; math.Abs(got-square/want.Frobenius) > 1e-6 {
			t.Errorf("%d topics explain %v, want %v", k, got, square/want.Frobenius)
		}
	}
}

// TestLSIRecordedFit: a large model takes the metric of its training rows from its singular values. That must equal the
// metric of the same rows as test data, which are projected onto the saved vectors.
func TestLSIRecordedFit(t *testing.T) {
	t.Parallel()
	write := func(rows, different int) string {
		b := bytes.NewBufferString("text,weight\n")
		for row := range rows {
			g := rand.New(rand.NewPCG(uint64(row%different), 1))
			for range 10 {
				fmt.Fprintf(b, "topic%dterm%d rare%d ", row%different%12, g.IntN(20), g.IntN(1000))
			}
			fmt.Fprintf(b, ",%d\n", row%4)
		}
		path := filepath.Join(t.TempDir(), "documents.csv")
		if err := os.WriteFile(path, b.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	varied := write(3000, 3000)
	for name, c := range map[string]struct{ path, setting string }{
		"plain":       {varied, "run.seed=1"},
		"weights":     {varied, "data.weight=weight"},
		"centered":    {varied, "model.center=true"},
		"unconverged": {varied, "model.passes=4"},
		"of low rank": {write(3000, 8), "run.seed=1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := embedded(t, 2, 3, c.path, "model={kind: lsi, topics: 8}", "run={workers: 3}", "data.test={path: "+c.path+"}",
				"data.text={field: text}", "data.hash={bits: 17}", c.setting)
			got, want := r.Metrics.Train["explained"], r.Metrics.Test["explained"]
			if !(math.Abs(got-want) < 1e-6 && got > 0.01 && got <= 1 && r.Objective >= 0) {
				t.Errorf("the topics explain %v of the training rows, but %v of them as test data; the objective is %v", got, want, r.Objective)
			}
		})
	}
}

// The loss in the status of a finished job is the largest residual of its topics, and no pass reports a residual of 0.
func TestLSIReportsItsResidual(t *testing.T) {
	t.Parallel()
	onEmbedded(t, 1, 1, func(c *testCluster) {
		r, watcher := c.report(jobOf(t, documents(t, 300, 400), "model={kind: lsi, topics: 8}", "run={}"), nil)
		var want float64
		for _, topic := range r.Topics {
			want = max(want, float64(topic.Residual))
		}
		if got := watcher.status.GetLoss(); !(math.Abs(got/want-1) < 1e-3) {
			t.Errorf("the status has the loss %v, but the largest residual is %v", got, want)
		}
		for _, message := range watcher.told("epoch") {
			if strings.HasSuffix(message, " 0") {
				t.Error(message)
			}
		}
	})
}

// TestLSITooManyTopics: more topics than there are singular values above 0 are
// refused with the numbers.
func TestLSITooManyTopics(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rank2.svm")
	if err := os.WriteFile(path, []byte(strings.Repeat("0 1:1 2:1\n0 1:1 3:2\n0 1:2 2:2\n0 4:0\n", 20)), 0o644); err != nil {
		t.Fatal(err)
	}
	for model, want := range map[string]string{
		"model={kind: lsi, topics: 5}": "no more than 4 singular values",
		"model={kind: lsi, topics: 3}": "only 2 nonzero singular values",
	} {
		onEmbedded(t, 1, 2, func(c *testCluster) {
			o, _ := c.follow(jobOf(t, path, model, "run={}"), nil)
			if !strings.Contains(o.GetFault().GetMessage(), want) {
				t.Errorf("%s: %v", model, o.GetFault())
			}
		})
	}
	if r := embedded(t, 1, 2, path, "model={kind: lsi, topics: 2}", "run={}"); len(r.Topics) != 2 {
		t.Errorf("%+v", r)
	}
}

// TestLSITimeLimit: a job that the limit cuts short saves its vectors with warnings, and its overrides repeat it.
func TestLSITimeLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the time limit")
	}
	// The largest singular values of this difference matrix are so close that they take thousands of passes.
	b := new(strings.Builder)
	for i := range 40000 {
		fmt.Fprintf(b, "0 %d:1 %d:-1\n", i+1, i+2)
	}
	path := filepath.Join(t.TempDir(), "differences.svm")
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	const model = "model={kind: lsi, topics: 3, tolerance: 1e-9, passes: 9000}"
	r := embedded(t, 1, 2, path, model, "run={time_limit: 6s}")
	if len(r.Warnings) != 2 || r.Warnings[0].Code != "not_converged" || r.Warnings[1].Code != "time_limit" ||
		!(r.Topics[2].SingularValue > 1.5 && r.Topics[0].SingularValue <= 2) {
		t.Fatalf("warnings %v, topics %+v", r.Warnings, r.Topics)
	}
	again := embedded(t, 2, 1, path, append([]string{model, "run={}"}, r.Overrides...)...)
	if again.ModelSHA256 != r.ModelSHA256 {
		t.Errorf("%v give another model, after %d passes and not %d", r.Overrides, again.Epochs, r.Epochs)
	}
}
