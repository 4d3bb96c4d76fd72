package process

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"parley/internal/plan/choice"
)

// The report names the default solver of a large linear model, and that name selects it.
func TestLoggedSolverGivesTheSameModel(t *testing.T) {
	t.Parallel()
	rows, err := os.ReadFile("testdata/conformance/table.csv")
	succeed(t, err)
	for _, model := range []string{"{kind: logistic}", "{kind: logistic, l2: 1e-3}"} {
		p := newPlace(t)
		p.write("table.csv", string(rows))
		p.write("job.yaml", "data: {train: table.csv, label: sold, features: [{numeric: a}, {category: item}], hash: 13}\nmodel: "+model)
		p.ok("train", "job.yaml", "output=default")
		var keys []string
		for _, text := range p.report("default").Decisions {
			var d choice.Decision
			succeed(t, json.Unmarshal(text, &d))
			if d.Key != "" && d.Key != "model.l2" { // that strength is in standardized units, and is found again
				keys = append(keys, fmt.Sprintf("%s=%v", d.Key, d.Value))
			}
		}
		p.ok(append([]string{"train", "job.yaml", "output=named"}, keys...)...)
		if !slices.Contains(keys, "optimizer.kind=quasi_newton") || p.report("named").ModelSHA256 != p.report("default").ModelSHA256 {
			t.Errorf("model %s: the keys %q do not select the default solver", model, keys)
		}
	}
}
