package job

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRewrite(t *testing.T) {
	const text = `# what this job is for
data: rows.csv # all of them
model: logistic
optimizer:
  # slowly
  kind: momentum
  rate: 0.1 # found by trying
run: {epochs: 3, batch: 8}
output: out
`
	const want = `# what this job is for
data: rows.csv # all of them
model: {kind: logistic, l2: 1e-3}
optimizer:
  # slowly
  kind: momentum
  rate: 0.25 # found by trying
  clip_norm: 5
run: {epochs: 3, stop: {patience: 2}}
output: '2024'
`
	overrides := []string{"model.l2=1e-3", "optimizer.rate=0.25", "optimizer.clip_norm=5", "run.stop.patience=2", "run.batch=null", "model.l1=null", "output=2024"}
	got, err := Rewrite([]byte(text), overrides)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	overridden, err := Parse("j.yaml", []byte(text), append(overrides, "data.holdout=0.1"))
	if err != nil {
		t.Fatal(err)
	}
	rewritten, err := Parse("j.yaml", got, []string{"data.holdout=0.1"})
	if diff := cmp.Diff(overridden.Public(), rewritten.Public()); diff != "" || err != nil {
		t.Errorf("%v: the rewritten job is another one (-overridden +rewritten)\n%s", err, diff)
	}
}

func TestRewriteListsAndStrings(t *testing.T) {
	got, err := Rewrite([]byte("name: a\ndata: {features: [{numeric: x}, {numeric: z}]}\n"),
		[]string{"name=null", "data.features[0]=null", "data.features[1].category=c", "data.missing[0]=NA", `output="a b"`})
	const want = "data: {features: [{numeric: z}, {category: c}], missing: [NA]}\noutput: \"a b\"\n"
	if string(got) != want || err != nil {
		t.Errorf("%v: got\n%swant\n%s", err, got, want)
	}
}
