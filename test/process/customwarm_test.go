package process

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/testing/testmodel"
)

// userRows returns the rows of a saved model's table of users by their ids, and the dense weights under "".
func (p customPlace) userRows(output string) map[string][]float32 {
	model, err := artifact.Open(p.path(output))
	succeed(p.t, err)
	transform, err := model.Transform()
	succeed(p.t, err)
	file, err := model.Params()
	succeed(p.t, err)
	defer file.Close()
	table, err := file.Float32("user.weight")
	succeed(p.t, err)
	weights, err := file.Float32("weight")
	succeed(p.t, err)
	ids := transform.Definition().Dictionaries[1].Values.Strings()
	rows, width := map[string][]float32{"": weights}, len(table)/(2+len(ids))
	for i, id := range ids {
		rows[id] = table[(2+i)*width:][:width]
	}
	return rows
}

// The second day lacks some users and has new ones, so that their rows shift. Its steps are too small to change a
// weight.
func TestCustomModelStartsWarm(t *testing.T) {
	p := newCustomPlace(t)
	p.train("first", "run.epochs=1", "data.features=[{numeric: x}]")
	first := p.userRows("first")
	p.write("next.jsonl", strings.ReplaceAll(string(testmodel.Data(1000, 2)), `"u1`, `"new`))
	next := []string{"data.train=next.jsonl", "data.holdout=null", "data.features=[{numeric: x}]", "run.epochs=1",
		"optimizer={kind: sgd, rate: 1e-30}"}
	p.train("cold", next...)
	cold := p.userRows("cold")

	initial := p.train("init", append(next, "model.init=first")...)
	rows := p.userRows("init")
	if drawn := rows["new0"]; drawn == nil || drawn[0] == 0 {
		t.Errorf("a new user has the row %v", drawn)
	}
	maps.DeleteFunc(rows, func(id string, _ []float32) bool { return strings.HasPrefix(id, "new") })
	if !maps.EqualFunc(rows, first, slices.Equal) {
		t.Errorf("model.init has turned %v into %v", first, rows)
	}
	standardization := func(output string) string {
		_, blocks, _ := strings.Cut(readFile(t, p.path(output+"/model/transform.json")), `"blocks"`)
		blocks, _, _ = strings.Cut(blocks, `"dictionaries"`)
		return blocks
	}
	if was := standardization("first"); standardization("init") != was || standardization("cold") == was {
		t.Errorf("model.init has turned the standardization %s into %s", was, standardization("init"))
	}
	spread := p.train("spread", append(next, "model.init=first", "--servers=3", "--trainers=2")...)
	if spread.ModelSHA256 != initial.ModelSHA256 {
		t.Error("three servers give another model")
	}

	p.train("from", append(next, "model.start_from=first")...)
	want := maps.Clone(cold)
	for id := range cold {
		if first[id] != nil {
			want[id] = first[id]
		}
	}
	if rows := p.userRows("from"); !maps.EqualFunc(rows, want, slices.Equal) {
		t.Errorf("model.start_from gives %v, want %v", rows, want)
	}
}
