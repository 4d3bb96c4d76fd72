package artifact

import (
	"maps"
	"testing"

	"parley/internal/job"
	"parley/internal/process/panics"
)

func TestIdentity(t *testing.T) {
	jobOf := func(text string) []byte { return panics.Must(job.Parse("job.yaml", []byte(text), nil)).Canonical() }
	model := Model{Kind: "logistic", Job: jobOf("{data: {train: /a.csv, label: y}, model: logistic, output: /a}"),
		Files: map[string]string{ParamsFile: "1", TransformFile: "2"}}
	for name, c := range map[string]struct {
		change func(*Model)
		counts bool
	}{
		"parameters": {func(m *Model) { m.Files[ParamsFile] = "3" }, true},
		"transform":  {func(m *Model) { m.Files[TransformFile] = "3" }, true},
		"threshold":  {func(m *Model) { m.Threshold = new(0.3) }, true},
		"classes":    {func(m *Model) { m.LabelNames = []string{"no", "yes"} }, true},
		"label":      {func(m *Model) { m.Job = jobOf("{data: {train: /a.csv, label: z}, model: logistic, output: /a}") }, true},
		"paths":      {func(m *Model) { m.Job = jobOf("{data: {train: /b.csv, label: y}, model: logistic, output: /b}") }, false},
		"machine":    {func(m *Model) { m.Kernels = "portable" }, false},
	} {
		changed := model
		changed.Files = maps.Clone(model.Files)
		c.change(&changed)
		if counts := changed.Identity() != model.Identity(); counts != c.counts {
			t.Errorf("the identity changes with the %s: %t", name, counts)
		}
	}
}
