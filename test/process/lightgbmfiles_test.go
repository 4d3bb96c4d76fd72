package process

import (
	"fmt"
	"strings"
	"testing"
)

// A query file gives the model that the same groups give as qid.
func TestQueryFile(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	var with, without string
	for i := range 600 {
		with += fmt.Sprintf("%d qid:%d 1:%d\n", i%7/2, 1+i/10, i%7+i%3)
		without += fmt.Sprintf("%d 1:%d\n", i%7/2, i%7+i%3)
	}
	p.write("qid.svm", with)
	p.write("rank/t.svm", without)
	p.write("rank/t.svm.query", strings.Repeat("10\n", 60))
	p.write("rank.yaml", "data: {train: rank/t.svm}\nmodel: {kind: gbdt, loss: lambdarank, trees: 3}\noutput: out\n")
	train := func(path string) string {
		p.ok("train", "rank.yaml", "--force", "data.train.path="+path, "data.train.format=libsvm")
		return p.report("out").ModelSHA256
	}
	want := train("qid.svm")
	if train("rank/t.svm") != want || train("rank") != want {
		t.Error("the query file gives another model")
	}
	p.write("rank/t.svm.query", strings.Repeat("20\n", 30))
	if train("rank/t.svm") == want {
		t.Error("other groups give the same model")
	}
	p.write("rank/t.svm.query", "599\n")
	p.ok("predict", "out", "rank/t.svm")
	p.says(t, exitUsage, "t.svm.query: the groups have 599 rows, but the data has 600", "train rank.yaml --force")
}

func TestCustomLossInLightGBM(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	for loss, noted := range map[string]bool{"squared": false, `{expression: "pow(prediction - label, 4)", link: identity}`: true} {
		p.write("trees.yaml", "data: {train: train.svm}\nmodel: {kind: gbdt, trees: 2, loss: "+loss+"}\noutput: out\n")
		p.ok("train", "trees.yaml", "--force")
		o := p.run("model", "export", "out", "--to", "lightgbm", "--out", fmt.Sprint(noted, ".txt"))
		if o.code != exitDone || strings.Contains(o.stderr, "refit") != noted {
			t.Errorf("%s: %+v", loss, o)
		}
	}
}
