package datashard

import (
	"fmt"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/process/panics"
)

// Splits within a row group give the rows and the hash of the whole file.
func TestDividedRowGroups(t *testing.T) {
	type row struct {
		Y    int32
		Long int64  // one cell is beyond 2^53, which makes text of those that are read with it
		Word string `parquet:",dict,optional"`
	}
	rows := make([]row, 9001)
	for n := range rows {
		rows[n] = row{int32(n % 2), 1e15 + int64(n), []string{"", "a", fmt.Sprint("b", n%50)}[n*n%7%3]}
	}
	rows[3000].Long = 1<<60 + 1
	path := filepath.Join(t.TempDir(), "a.parquet")
	panics.Must(0, parquet.WriteFile(path, rows, parquet.MaxRowsPerRowGroup(6000), parquet.PageBufferSize(8<<10)))
	for _, where := range []string{"", "Word = 'a'"} {
		read := func(decoders int) (m *plan.Manifest, summary fitting.Summary, filled int) {
			spec := fitting.Spec{Rules: feature.Rules, Label: &job.Label{Column: "Y"}}
			source := Source{Path: job.Location(path), Format: "parquet", InOrder: true, Where: where, Spec: spec}
			sc := panics.Must(Start(t.Context(), source, Options{Decoders: decoders}))
			defer sc.Close()
			sc.listing.sizes.Split = sc.listing.StoredBytes()/7 + 1
			m = panics.Must(sc.Scan(t.Context())).Manifest
			for _, s := range m.Splits {
				filled += int(min(1, s.Rows))
			}
			last := panics.Must(panics.Must(sc.Fitter(t.Context(), m)).Fit(t.Context(), plan.Unit{Number: 1}, 0))
			return m, last.Fit.Summary(), filled
		}
		want, wantSummary, groups := read(1)
		got, summary, splits := read(8)
		if groups != 2 || splits != 7 {
			t.Errorf("one decoder has %d splits with rows, and eight have %d", groups, splits)
		}
		if got.Rows != want.Rows || got.SHA256 != want.SHA256 || !reflect.DeepEqual(summary, wantSummary) {
			t.Errorf("where %q: %d rows, %s, %v; want %d, %s, %v", where, got.Rows, got.SHA256, summary,
				want.Rows, want.SHA256, wantSummary)
		}
	}
}
