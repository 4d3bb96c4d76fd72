package process

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/model"
	"parley/predict"
	"parley/predict/trees"
)

func TestTreesAreShownAndExplained(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.write("rows.jsonl", strings.ReplaceAll(mixedRows(300, 8), `{"at"`, `{"base":0.25,"at"`))
	p.write("job.yaml", `{data: {train: rows.jsonl, label: y, exposure: years, offset: base,
  features: [{numeric: [user.age, code]}, {category: [town, class]}]}, model: {kind: gbdt, loss: poisson, trees: 5}, output: out}`)
	p.ok("train", "job.yaml")
	var shown trees.Summary
	err := json.Unmarshal([]byte(p.ok("model", "show", "out", "--json", "--html", "page.html")), &shown)
	if err != nil || shown.Trees != 5 || len(shown.Importances) != 4 || !strings.Contains(p.read("page.html"), "user.age") {
		t.Fatalf("%+v, %v", shown, err)
	}
	sameInGo(t, p, "rows.jsonl", func(line string) model.Row {
		var row model.Fields
		json.Unmarshal([]byte(line), &row)
		return row
	})

	var e struct {
		Prediction float64
		predict.Explanation
	}
	const request = `{"signature_name": "explanation", "instances": [{"user": null, "code": 0, "town": "new", "class": "a", "years": 2, "base": 0.5}]}`
	if err := json.Unmarshal([]byte(invoke(t, p.serve("out"), 200, request, "Accept", "application/jsonlines")), &e); err != nil {
		t.Fatal(err)
	}
	margin, categories := shown.Expected[0]+math.Log(2), map[string]string{}
	for _, f := range e.Features {
		margin += float64(f.Contribution)
		categories[f.Feature] = f.Category
	}
	if math.Abs(margin-math.Log(e.Prediction)) > 1e-6 || math.Abs(margin-float64(e.Value)) > 1e-6 {
		t.Errorf("the contributions give the margin %v: %+v", margin, e)
	}
	p.write("one.jsonl", `{"user": {"age": null}, "code": 0, "town": "new", "class": "a", "years": 2, "base": 0.5}`)
	var columns map[string]float32
	if err := json.Unmarshal([]byte(p.ok("predict", "out", "one.jsonl", "--shap", "--json")), &columns); err != nil {
		t.Fatal(err)
	}
	for _, f := range e.Features {
		if columns["shap_"+f.Feature] != f.Contribution || columns["expected"] != *e.Expected {
			t.Errorf("--shap gives %v, but the server %+v", columns, f)
		}
	}
	want := map[string]string{"user.age": "(missing)", "code": "", "town": "(unseen)", "class": "a", "base (offset)": ""}
	if diff := cmp.Diff(want, categories); diff != "" {
		t.Error(diff)
	}
}
