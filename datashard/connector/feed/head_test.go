package feed

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/datashard/connector/stream"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/stream/streamjob"
)

func TestHeadSpansSegmentsWithFewRows(t *testing.T) {
	excluded := strings.Repeat("0,0,0\n", HeadRows)
	for until, early := range map[string]int{"now": 0, "forever": 2} {
		path := filepath.Join(t.TempDir(), "rows.csv")
		text := "y,x,keep\n" + strings.Repeat("0,,1\n", early) + excluded + excluded + strings.Repeat("0,1,1\n1,2,1\n", 50)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		const spec = "{data: {train: {path: %q, where: keep = 1}, label: y}, model: logistic, output: out, run: {until: %s}}"
		j, err := job.Parse("job.yaml", fmt.Appendf(nil, spec, path, until), nil)
		if err != nil {
			t.Fatal(err)
		}
		source, err := stream.Open(t.Context(), ConfigOf(j, datashard.Options{}))
		if err != nil {
			t.Fatal(err)
		}
		f := New(t.Context(), source, datashard.Options{})
		t.Cleanup(f.Close)
		order := new(streamjob.FitHead)
		for range 2 { // the second time from the stored origin
			r, err := f.Head(t.Context(), j, nil, order, func(*datashard.Loader, *plan.Manifest) error { return nil })
			if err != nil || r.Manifest == nil || r.Manifest.Rows != int64(100+early) {
				t.Fatalf("until %s: got %+v and %v, want %d rows", until, r.Entry, err, 100+early)
			}
			order.Origin = r.Origin
		}
	}
}
