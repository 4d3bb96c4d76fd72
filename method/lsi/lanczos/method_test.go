package lanczos

import (
	"fmt"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
)

func TestManyColumnsAreMeasuredByBlock(t *testing.T) {
	for _, c := range []struct{ columns, passes, rules, want int }{
		{100_000, 1000, job.RunRules, 64},
		{200_000, 1000, job.RunRules, 16},
		{200_000, 1000, 8, 64},
		{200_000, 60, job.RunRules, 64},
		{1_000_000, 39, job.RunRules, 16},
		{1_000_000, 38, job.RunRules, 64},
	} {
		text := fmt.Sprintf("{data: {train: {path: /none}}, model: {kind: lsi, topics: 300, passes: %d}, output: /none}", c.passes)
		j := must(job.Parse("job.yaml", []byte(text), nil))
		j.Run.Rules = c.rules
		if got := must(ForJob(j, param.Key(300*c.columns))).widestPanel(); got != c.want {
			t.Errorf("%+v: the widest panel has %d columns", c, got)
		}
	}
}
