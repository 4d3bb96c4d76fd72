package datastats

import (
	"testing"

	"parley/internal/job"
	"parley/internal/plan"
)

func TestDecompositionUsesAColumnNamedLikeALabelOrWarns(t *testing.T) {
	m := &plan.Manifest{Names: []string{"x", "y", "z"}}
	for features, want := range map[string]string{
		`null`: "y", `[{numeric: "*"}]`: "y", `[{ignore: z}]`: "y",
		`[{numeric: [x, "y"]}]`: "", `[{numeric: ["*", "y"]}]`: "", `[{numeric: x}]`: "", `[{ignore: "y"}]`: "",
	} {
		j, err := job.Parse("job.yaml", []byte("{data: {train: a.csv}, model: lsi, output: out}"), []string{"data.features=" + features})
		if err != nil {
			t.Fatal(err)
		}
		got, warnings := UsualLabel(SpecFor(j), m.Names), undecomposedLabel(SpecFor(j), m)
		if got != want || (warnings != nil) != (want != "") {
			t.Errorf("%s: the label is %q, with the warnings %v", features, got, warnings)
		}
		if j.Data.Rules = 7; SpecFor(j).Decomposition != nil {
			t.Errorf("%s: a job of 0.5.0 gets the new preprocessing", features)
		}
	}
}
