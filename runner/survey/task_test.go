package survey

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/job"
)

// draftOfFile returns the text, the notes and the warnings of the draft for a file. A table has the label y.
func draftOfFile(t *testing.T, name, text string, task Task, overrides ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	given, err := job.Given(overrides)
	if err != nil {
		t.Fatal(err)
	}
	p := Profiler{Given: given}
	if strings.HasSuffix(name, ".csv") {
		p.Label = "y"
	}
	s, err := p.Profile(t.Context(), datashard.Source{Path: job.Location(path)}, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	draft, err := s.DraftFor(given, task, AnyModel)
	if err == nil {
		_, _, err = job.LoadDraft(draft.Text, overrides, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(draft.Text) + strings.Join(draft.Notes, "\n") + fmt.Sprint(draft.Warnings())
}

// integerLabels returns a csv and a libsvm file with the labels 1 to n, and four features with the given means.
func integerLabels(n int, mean func(label, feature int) float64) map[string]string {
	r, table, sparse := rand.New(rand.NewPCG(1, 2)), []byte("y,a,b,c,d"), []byte(nil)
	for range 25 * n {
		label := 1 + r.IntN(n)
		table, sparse = fmt.Append(table, "\n", label), fmt.Append(sparse, label)
		for i := range 4 {
			x := mean(label, i) + r.NormFloat64()
			table, sparse = fmt.Appendf(table, ",%.2f", x), fmt.Appendf(sparse, " %d:%.2f", i+1, x)
		}
		sparse = append(sparse, '\n')
	}
	return map[string]string{"t.csv": string(table), "t.svm": string(sparse)}
}

func TestOneRuleInfersTheTask(t *testing.T) {
	codes := func(label, i int) float64 { return 2 * original(4*label+i).NormFloat64() }
	quantity := func(label, _ int) float64 { return float64(label) }
	for _, n := range []int{9, 40} {
		for _, kind := range []string{"kind=gbdt", "kind=mlp", "kind=wide_deep", "kind=fm", "gam=true"} {
			isSoftmax := func(name, text string, task Task) bool {
				return strings.Contains(draftOfFile(t, name, text, task, "model."+kind), ": softmax")
			}
			for name, text := range integerLabels(n, codes) {
				if !isSoftmax(name, text, "") || isSoftmax(name, text, Regression) {
					t.Errorf("%s with %d codes has the wrong task with model.%s", name, n, kind)
				}
			}
			for name, text := range integerLabels(n, quantity) {
				if isSoftmax(name, text, "") || !isSoftmax(name, text, Classification) {
					t.Errorf("%s with %d quantities has the wrong task with model.%s", name, n, kind)
				}
			}
		}
	}
}

func TestManyLabelsWithoutEvidenceGetANote(t *testing.T) {
	noise := integerLabels(40, func(int, int) float64 { return 0 })["t.csv"]
	if got := draftOfFile(t, "t.csv", noise, ""); !strings.Contains(got, "add --task classification") {
		t.Error(got)
	}
}

func TestBadRowsAddNoClass(t *testing.T) {
	for _, c := range []struct{ classes, stray string }{{"01", "x,y"}, {"01", "3,unknown"}, {"ab", "x,y"}} {
		rows := strings.Repeat(fmt.Sprintf("1.5,%c\n2.5,%c\n", c.classes[0], c.classes[1]), 8000)
		got := draftOfFile(t, "t.csv", "x,y\n"+rows+c.stray+"\n", "")
		isBad := c.stray != "x,y" // a repeated header is no row at all
		if !strings.Contains(got, "kind: logistic") || strings.Contains(got, "max_bad_rows: 1}") != isBad {
			t.Errorf("%v:\n%s", c, got)
		}
	}
}

func TestSparseTestDataIsNoReasonForANote(t *testing.T) {
	got := draftOfFile(t, "t.svm", strings.Repeat("1 1:1\n0 2:1\n", 20), "", "data.test.path=test.svm")
	if strings.Contains(got, "too few rows") {
		t.Error(got)
	}
}
