package job

import (
	"strings"
	"testing"

	"parley/internal/job/kind"
)

// withKind returns the overrides that give the minimal job a model kind.
func withKind(name string) []string {
	if kind.Of(name).IDsOnly {
		return []string{"model.kind=" + name, "data.train.format=csv", "data.user=u", "data.item=i"}
	}
	if kind.Of(name).RunsCode {
		return []string{"model.kind=" + name, "data.train.format=csv", "model.torch=model.py:Net"}
	}
	return []string{"model.kind=" + name}
}

func TestKeysOfEvents(t *testing.T) {
	const text = "{data: {train: a.csv, user: u, item: i, weight: w, holdout: 0.1}, model: als, output: out}"
	if _, err := Decode(parsed(t, text, "model.rank=8", "model.l2=3", "model.alpha=2", "data.split.time=t").Canonical()); err != nil {
		t.Error(err)
	}
	for override, want := range map[string]string{
		"data.user=null":                "data.user: is required",
		"data.item=u":                   "is the column of data.user",
		"data.weight=i":                 "is the column of data.item",
		"data.train=a.svm":              "needs a table",
		"data.label=y":                  "fm to predict ratings",
		"data.features=[{category: c}]": "is not for",
		"data.hash=10":                  "is not for",
		"data.read={u: number}":         "does nothing",
		"data.weight.counts=true":       "always add up",
		"data.split.group=u":            "is not for",
		"data.negative_rate=0.5":        "is only for",
		"model.kind=fm":                 "data.user: does nothing for model.kind fm",
		"model.l2=0":                    "must be more than 0",
		"model.l1=1":                    "does nothing",
		"model.gam=true":                "is only for",
		"model.init=old":                "no warm start",
		"model.factors=8":               "did you mean model.rank?",
		"optimizer.rate=0.1":            "does nothing",
		"optimizer.schedule=cosine":     "does nothing",
		"run.stop.patience=2":           "is not for",
		"run.until=now":                 "cannot be trained on a stream",
	} {
		if _, err := Parse("j.yaml", []byte(text), []string{override}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", override, err, want)
		}
	}
}
