package process

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/testing/testmodel"
	"parley/predict/evaluate"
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

// The new users of the second day shift the numbers of the others, by which rows must not be recognized.
func TestCustomModelIsNotMeasuredOnLearnedRows(t *testing.T) {
	p := newCustomPlace(t)
	p.train("first", "run.epochs=1", "data.holdout=null")
	old, next := p.read("data.jsonl"), strings.ReplaceAll(string(testmodel.Data(4000, 2)), `"u1`, `"new`)
	p.write("next.jsonl", next)
	p.write("grown.jsonl", old+next)
	p.write("again.jsonl", old+`{"user":"a","item":1,"history":[],"x":[0.5,0.5,0.5],"click":1.0}`+"\n")
	keys := []string{"run.epochs=1", "model.init=first"}

	o := p.run(slices.Concat([]string{"train", "job.yaml", "data.train=again.jsonl"}, keys)...)
	if o.code != exitUsage || !strings.Contains(o.stderr, "model.init was fitted to many of the held-out rows") {
		t.Errorf("exit code %d:\n%s", o.code, o.stderr)
	}
	fresh := p.train("fresh", append(keys, "data.train=next.jsonl")...)
	if hasWarning(fresh, "repeated_rows") || !strings.Contains(p.read("fresh/events.jsonl"), "matched by id") {
		t.Errorf("warnings %v, events:\n%s", fresh.Warnings, p.read("fresh/events.jsonl"))
	}
	grown := p.train("grown", append(keys, "data.train=grown.jsonl", "run.publish={}")...)
	rows := grown.Publication.Comparison.Measures["rows"]
	if rows < 600 || rows > 900 || !hasWarning(grown, "repeated_rows") {
		t.Errorf("%v rows are measured, want the 800 new ones; warnings: %v", rows, grown.Warnings)
	}
}

func TestCustomModelSearchesWithoutEarlierParameters(t *testing.T) {
	p := newCustomPlace(t)
	keys := []string{"run.epochs=null", "run.batch=512", "data.holdout=null"}
	first := p.train("first", keys...)
	next := p.train("next", append(keys, "model.start_from=first")...)
	if s := next.StartFrom; s.Parameters || s.Searched == nil || next.ModelSHA256 != first.ModelSHA256 {
		t.Errorf("the job has taken %+v:\n%s", s, p.read("next/events.jsonl"))
	}
	other := p.train("other", append(keys, "model.start_from=first", "optimizer.rate=0.1")...)
	if other.StartFrom.Searched != nil {
		t.Error("the epochs of another rate are taken")
	}
}

// The published model must start where the measured one has.
func TestBothFitsOfACustomModelStartAlike(t *testing.T) {
	p := newCustomPlace(t)
	dated := func(day string, seed uint64) string {
		return strings.ReplaceAll(string(testmodel.Data(1000, seed)), "{", `{"at":"2026-03-`+day+`",`)
	}
	p.write("data.jsonl", dated("01", 1)+dated("02", 2))
	byTime := []string{"data.split={time: at}", "data.holdout=0.3", "data.refit=true", "run.stop={}"}
	p.train("first", byTime...)
	p.write("data.jsonl", dated("02", 2)+dated("03", 3))
	if r := p.train("later", append(byTime, "model.start_from=first")...); !r.StartFrom.Parameters {
		t.Errorf("only the first fit has started warm:\n%s", p.read("later/events.jsonl"))
	}
	if r := p.train("random", "data.refit=true", "model.start_from=first"); r.StartFrom.Parameters {
		t.Errorf("only the second fit has started warm:\n%s", p.read("random/events.jsonl"))
	}
}

func TestCustomModelHasDrift(t *testing.T) {
	p := newCustomPlace(t)
	p.train("run", "run.epochs=1", "run.publish.require=psi<0.1")
	rows := string(testmodel.Data(2000, 2))
	for _, c := range []struct{ column, from, to string }{
		{"", "", ""},
		{"user", `"u1`, `"new`},
		{"history", `"history":[`, `"other":[`},
		{"x.0", `"x":[-`, `"x":[`},
	} {
		changed := strings.ReplaceAll(rows, c.from, c.to)
		p.write("next.jsonl", strings.ReplaceAll(changed, `"other"`, `"history":[],"other"`))
		var r evaluate.Result
		o := p.run("evaluate", "run", "next.jsonl", "--allow-exec", "--json")
		if err := json.Unmarshal([]byte(o.stdout), &r); err != nil || len(r.Drift) < 4 {
			t.Fatalf("%v:\n%s%s", err, o.stdout, o.stderr)
		}
		for _, d := range r.Drift {
			isChanged := d.Column == c.column || d.Column+".0" == c.column
			if d.Shift() > 0.1 != isChanged || d.Column == "user" && *d.Unseen > 0 != isChanged {
				t.Errorf("after a change of %q, the drift is %+v", c.column, d)
			}
		}
	}
}
