package datastats

import (
	"slices"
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
		got, warnings := UnusedLabel(SpecFor(j), m.Names), undecomposedLabel(SpecFor(j), m)
		if got != want || (warnings != nil) != (want != "") {
			t.Errorf("%s: the label is %q, with the warnings %v", features, got, warnings)
		}
		if j.Data.Rules = 7; SpecFor(j).Decomposition != nil {
			t.Errorf("%s: a job of 0.5.0 gets the new preprocessing", features)
		}
	}
}

func TestDecompositionReadsNoLabels(t *testing.T) {
	names := []string{"text", "x", "label"}
	for _, override := range []string{"data.text=text", "data.features=null", `data.features=[{numeric: "[xl]*"}]`} {
		j, err := job.Parse("job.yaml", []byte("{data: {train: a.csv}, model: lsi, output: out}"), []string{override})
		if err != nil {
			t.Fatal(err)
		}
		p, err := Compile(SpecFor(j), names, false, false)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(p.Want(), 2) {
			t.Errorf("%s: the column label is read", override)
		}
		if j.Run.Rules = 11; UsualLabel(SpecFor(j), names) != "label" {
			t.Errorf("%s: a job of 0.6.0 gets another transform, and so cannot resume", override)
		}
	}
}
