package choice

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/plan"
)

// of returns what a version of the rules chooses for rows of so many columns and values.
func of(t *testing.T, rules compat.RunRules, rows, columns, nonzeros int64, overrides ...string) (*job.Job, []string) {
	t.Helper()
	j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: logistic, output: out}"), overrides)
	if err != nil {
		t.Fatal(err)
	}
	j.Run.Rules = rules
	m := &plan.Manifest{Rows: rows, Columns: columns, Nonzeros: nonzeros, Labels: []plan.Label{{Value: 0}, {Value: 1}}, Shards: plan.Shards{{Rows: rows}}}
	chosen, decisions := Of(nil, plan.New(j, m))
	if err := chosen.Validate(); err != nil {
		t.Errorf("%v: %v", overrides, err)
	}
	if again, more := Of(nil, plan.New(chosen, m)); again != chosen || more != nil {
		t.Errorf("%v: what was chosen leaves more open: %+v", overrides, more)
	}
	var keys []string
	for _, d := range decisions {
		keys = append(keys, d.Key)
	}
	return chosen, keys
}

func TestLegacy(t *testing.T) {
	for _, c := range []struct {
		name                    string
		rows, columns, nonzeros int64
		overrides               []string
		kind                    string
		parts                   int
		l2                      float64
		keys                    []string
	}{
		{"few rows", 100, 10, 1000, nil, "newton", 5, 10, []string{"optimizer.kind"}},
		{"more rows", 10_000, 5000, 100_000, nil, "newton", 1, 0.1, []string{"optimizer.kind"}},
		{"many rows for each column", 10_000, 10, 100_000, nil, "newton", 0, 1e-5, []string{"optimizer.kind", "model.l2"}},
		{"very many rows", 10_000_000, 10, 100_000_000, nil, "adagrad", 0, 0, []string{"optimizer.kind", "run.epochs"}},
		{"a penalty", 100, 10, 1000, []string{"model.l2=0.5"}, "newton", 0, 0.5, []string{"optimizer.kind"}},
	} {
		j, keys := of(t, 0, c.rows, c.columns, c.nonzeros, c.overrides...)
		if j.Optimizer.Kind != c.kind || j.Run.Parts != c.parts || j.Model.L2 != c.l2 || !slices.Equal(keys, c.keys) {
			t.Errorf("%s: %s, l2 %g, %d parts, decisions %v", c.name, j.Optimizer.Kind, j.Model.L2, j.Run.Parts, keys)
		}
	}
}
