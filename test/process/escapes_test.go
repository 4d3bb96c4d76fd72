package process

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// hostile clears the screen in two ways, and begins a line of its own.
const hostile = "a\x1b[2J\u009b2J\nforged"

func checkEscaped(t *testing.T, what any, text string) {
	t.Helper()
	if strings.ContainsAny(text, "\x1b\u009b") || strings.Contains(text, "\nforged") || !strings.Contains(text, "forged") {
		t.Errorf("%q printed:\n%q", what, text)
	}
}

func TestDataIsEscaped(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	cell := `"` + hostile + `"`
	p.write("rows.csv", "x,label\n"+strings.Repeat(cell+","+cell+"\nb,c\nd,e\n", 10))
	// A header of csv cannot have such a name.
	name, _ := json.Marshal(hostile)
	p.write("named.jsonl", strings.Repeat(fmt.Sprintf("{%s: \"NA\", \"label\": 0}\n{%[1]s: 2, \"label\": 1}\n", name), 10))
	p.write("job.yaml", "{data: rows.csv, model: softmax, optimizer: adagrad, run: {epochs: 20}, output: out}")
	p.ok("train", "job.yaml")
	for _, line := range []string{"train job.yaml data=named.jsonl output=named", "data check job.yaml data=named.jsonl", "data profile named.jsonl",
		"predict named rows.csv", "model show out", "model show out --json", "predict out rows.csv --json --probabilities"} {
		o := p.run(strings.Fields(line)...)
		checkEscaped(t, line, o.stdout+o.stderr)
	}
	if lines := p.ok("predict", "out", "rows.csv"); strings.Count(lines, "\n") != 30 || !strings.HasPrefix(lines, `a\x1b[2J\u009b2J\nforged`+"\nc\n") {
		t.Errorf("predictions of 30 rows: %q", lines)
	}
	var first struct{ Prediction string }
	if err := json.NewDecoder(strings.NewReader(p.ok("predict", "out", "rows.csv", "--json"))).Decode(&first); err != nil || first.Prediction != hostile {
		t.Errorf("the label is %q in JSON: %v", first.Prediction, err)
	}
}
