package offline

import (
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/predict"
)

func TestAFeatureThatNoRowHasIsReported(t *testing.T) {
	m, err := predict.Open("../../model/testdata/homes")
	if err != nil {
		t.Fatal(err)
	}
	empty := "size,city\n" + strings.Repeat(",Oslo\nNA,Oslo\n", 20)
	for text, want := range map[string]bool{empty: true, empty + "50,Oslo\n": false} {
		var warnings string
		r := Reader{Warn: func(text string) { warnings += text }}
		err := r.Rows(t.Context(), m.Stored, Input{Path: job.Location(writeFile(t, t.TempDir(), "a.csv", text))},
			func(*batch.CSR) error { return nil })
		if err != nil || strings.Contains(warnings, "do without them: size:") != want {
			t.Errorf("error %v, warnings %q", err, warnings)
		}
	}
}

func TestManySwappedDatesRefuseAFile(t *testing.T) {
	d := &Dataset{Rows: 100}
	d.MaxBadRows = 100
	b := &Batch{Bad: []plan.BadRow{{Code: feature.DateOrderCode}}}
	var all Notes
	for typos := 1; typos <= 3; typos++ {
		if err := d.Merge(&all, NotesOf(&artifact.Model{}, nil, b)); (err != nil) != (typos == 3) {
			t.Errorf("after %d such dates in 100 rows: %v", typos, err)
		}
	}
}
