package process

import (
	"fmt"
	"strings"
	"testing"
)

// TestUnfitData: data and settings that a model cannot be learned with, or not as meant,
// are never passed over in silence.
func TestUnfitData(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	table := func(name, columns string, row func(i int) string) {
		var b strings.Builder
		fmt.Fprintln(&b, "a,b,y"+columns)
		for i := range 200 {
			fmt.Fprintf(&b, "%d,%g,%s\n", i%7, float64(i%11)/3, row(i))
		}
		p.write(name, b.String())
	}
	table("two.csv", "", func(i int) string { return fmt.Sprint(i % 7 / 4) })
	table("three.csv", "", func(i int) string { return fmt.Sprint(i % 3) })
	table("names.csv", "", func(i int) string { return []string{"x", "y"}[i%2] })
	table("more.csv", "", func(i int) string { return []string{"x", "y", "z"}[i%3] })
	table("one.csv", "", func(int) string { return "1" })
	table("zero.csv", "", func(int) string { return "0" })
	table("least.csv", ",w", func(i int) string { return fmt.Sprintf("%d,%d", i%5-i/199*9, min(1, 199-i)) })
	table("negative.csv", ",w", func(i int) string { return fmt.Sprintf("%d,%d", i%2, 1-i/199*2) })
	table("weightless.csv", ",w", func(i int) string { return fmt.Sprintf("%d,0", i%2) })
	table("doubled.csv", ",c,d", func(i int) string { return fmt.Sprintf("%d,%d,5", i%7/4, i%7) })
	p.write("short.csv", "a,b,y\n1,2,0\n3,1,1\n")

	const job = "data:\n  train: {path: two.csv}\n  label: {column: y}\n  features: [{numeric: a}, {numeric: b}]\nmodel: {kind: logistic}\noutput: out\n"
	p.write("unfit.yaml", job)
	for _, c := range []struct {
		code       int
		says, keys string
	}{
		{exitUsage, "one.csv: model.kind logistic needs two classes, but all rows", "data.train.path=one.csv"},
		{exitUsage, "needs two classes, but all rows", "data.train.path=one.csv; model.kind=hinge"},
		{exitUsage, "needs at least two classes, but all rows", "data.train.path=one.csv; model.kind=softmax"},
		{exitUsage, "needs two classes, but all rows", "data.train.path=one.csv; model={kind: fm, loss: logistic}"},
		{exitDone, "all labels of the training data are the same number", "data.train.path=one.csv; model.kind=linear"},
		{exitUsage, "all labels are 0, so there is no rate to learn", "data.train.path=zero.csv; model.kind=poisson"},
		{exitUsage, "least.csv:201: model.kind poisson needs non-negative counts as labels, but found -", "data.train.path=least.csv; model.kind=poisson"},
		{exitUsage, "least.csv:201: exposure w is 0: it must be above 0", "data.train.path=least.csv; model.kind=poisson; data.exposure.column=w"},
		{exitUsage, "negative.csv:201: weight w is -1: it must be at least 0", "data.train.path=negative.csv; data.weight.column=w"},
		{exitFailed, "data.weight: all 200 training rows have sample weight 0", "data.train.path=weightless.csv; data.weight.column=w"},
		{exitUsage, "model.l2=-1: must be at least 0, not -1", "model.l2=-1"},
		{exitUsage, "model.l1=-1: must be at least 0, not -1", "model.l1=-1; optimizer.kind=lbfgs"},
		{exitDone, "because no training row has their class. Unseen classes: 1 (2 first at", "data.test.path=three.csv"},
		{exitDone, `Unseen classes: 1 ("z" first at`, "model.kind=softmax; data.train.path=names.csv; data.test.path=more.csv"},
		{exitUsage, "all 2 rows are held out", "data.train.path=short.csv; data.holdout=0.99"},
		{exitUsage, "0.01 of 2 rows holds out no rows", "data.train.path=short.csv; data.holdout=0.01"},
		{exitFailed, "the model has diverged: lower optimizer.rate", "model.kind=linear; optimizer.kind=sgd; optimizer.rate=1e9"},
		{exitDone, "worse than the null model, a constant prediction, which has 0.6931: lower optimizer.rate", "data.train.path=names.csv; optimizer.kind=sgd; optimizer.rate=1e8"},
		{exitDone, "newton has used all of its 2 epochs, and may not have reached run.tolerance 1e-06: raise run.epochs", "optimizer.kind=newton; run.epochs=2"},
		{exitDone, "gibbs has used all of its 3 epochs without converging", "model={kind: fm, loss: logistic}; optimizer={kind: gibbs}; run.epochs=3"},
		// What is constant or there twice does no harm.
		{exitDone, "1.0000", "data.train.path=doubled.csv; data.features=[{numeric: a},{numeric: b},{numeric: c},{numeric: d}]; run.epochs=50"},
		{exitDone, "1.0000", "data.train.path=doubled.csv; data.features=[{numeric: a},{numeric: b},{numeric: c},{numeric: d}]; model.l2=1e-4; run.tolerance=1e-6"},
	} {
		o := p.run(append([]string{"train", "unfit.yaml", "--force"}, strings.Split(c.keys, "; ")...)...)
		if o.code != c.code || !strings.Contains(o.stdout+o.stderr, c.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.keys, o.code, c.code, c.says, o.stdout, o.stderr)
		}
	}
}
