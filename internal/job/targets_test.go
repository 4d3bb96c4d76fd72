package job

import (
	"strings"
	"testing"
)

func TestRetrievalKeys(t *testing.T) {
	const torch, methods = `torch: "m.py:Net", `, "retrieval: {query: user_vector, item: item_vector}"
	for _, c := range []struct{ model, run, fault string }{
		{torch + methods, `stop: {metric: recall_at_10}, publish: {require: "ndcg_at_10>=0.1, loss<=1"}`, ""},
		{torch + methods, `publish: {require: "difference.recall_at_10>=0"}`, ""},
		{torch + "timeout: 1m", "stop: {metric: recall_at_10}", "has no metric recall_at_10"},
		{torch + "retrieval: {query: user_vector}", "", "model.retrieval.item"},
		{torch + "retrieval: {query: a.b, item: c}", "", "model.retrieval.query: must be the name of a method"},
		{"command: [net], " + methods, "", "model.retrieval: is only for model.torch"},
	} {
		text := "data: {train: a.csv, holdout: 0.1}\noutput: out\n" +
			"model: {kind: custom, " + c.model + "}\nrun: {" + c.run + "}"
		_, err := Parse("j.yaml", []byte(text), nil)
		if (err == nil) != (c.fault == "") || err != nil && !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%s\ngives %v, want %q", text, err, c.fault)
		}
	}
}
