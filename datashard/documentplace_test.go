package datashard

import (
	"os"
	"path/filepath"
	"testing"

	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/plan"
)

// A table lies beside the folders of the classes. It has no label, so it is the only bad document.
// An empty and a filtered document before it have no rows.
func TestTableBesideFoldersOfDocuments(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	const prose = "The film was a story of actors, and it had a plot.\n"
	for name, content := range map[string]string{"neg/0.txt": prose, "neg/1.txt": "", "pos/0.txt": prose, "pos/1.txt": prose,
		"sources.csv": "file,site\npos/0.txt,blog\n", "../job.yaml": "{data: {train: docs, label: folder}, model: logistic, output: out}"} {
		path := filepath.Join(dir, "docs", name)
		check(os.MkdirAll(filepath.Dir(path), 0o755))
		check(os.WriteFile(path, []byte(content), 0o644))
	}
	j, err := job.Load(filepath.Join(dir, "job.yaml"), []string{"data.label=site"})
	check(err)
	if j.Data.Train.Format != "csv" {
		t.Errorf("a job with a label of the table has the format %s", j.Data.Train.Format)
	}
	j, err = job.Load(filepath.Join(dir, "job.yaml"), nil)
	check(err)
	sc, err := Open(t.Context(), Source{Path: j.Data.Train.Path, Format: j.Data.Train.Format, Where: "path != 'pos/0.txt'",
		Spec: datastats.SpecFor(j)}, Options{})
	check(err)
	defer sc.Close()
	scan, err := sc.Scan(t.Context())
	check(err)
	fitter, err := sc.Fitter(t.Context(), scan.Manifest)
	check(err)
	unit, err := fitter.Fit(t.Context(), plan.Unit{}, 10)
	check(err)
	want := filepath.Join(dir, "docs", "sources.csv")
	if len(unit.Bad) != 1 || unit.Bad[0].File != want {
		t.Fatalf("the bad rows are %+v, want one in %s", unit.Bad, want)
	}
	if file, _, err := fitter.loader.Place(t.Context(), unit.Bad[0].Row); file != want {
		t.Errorf("the row is placed in %s (%v)", file, err)
	}
}
