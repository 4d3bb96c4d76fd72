package datashard

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/rawfile"
	"parley/internal/job"
	"parley/internal/plan"
)

// TestReadAhead: a trainer gets the text, line numbers and offsets that the holder has. It needs few requests if it
// reads in order, and fetches no needless rows if it does not.
func TestReadAhead(t *testing.T) {
	plain := "label,price,shop\n" + salesAs("%d,%s,%s", sales(3000))
	for name, c := range map[string]struct {
		text                 string
		backward, readsAhead bool
	}{
		"plain":            {text: plain, readsAhead: true},
		"no final newline": {text: strings.TrimSpace(plain), readsAhead: true},
		"backward":         {text: plain, backward: true},
		"a blank line":     {text: plain + "\n1,2,a\n" + salesAs("%d,%s,%s", sales(50)) + "1,2,a"},
		"quoted newlines":  {text: strings.ReplaceAll(plain, "shop-7\n", "\"a\nb\"\n")},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newTrainers(t, Source{Path: job.Location(write(t, "x.csv", c.text)), Spec: salesSpec()}, 3, 1<<20)
			m := cluster.describe()
			holder, reader := cluster.all[m.Splits[0].Holder[0]-'0'].last, cluster.all[2].last
			var requests, rows int64
			reader.options.Peers = func(ctx context.Context, holder string, r ExtentRequest, buffer *[]byte) (*Extent, error) {
				requests, rows = requests+1, rows+r.To-r.From
				return cluster.fetch(ctx, holder, r, buffer)
			}
			read := func(l *Loader, s plan.Shard) *Extent {
				e, err := l.locator.extent(t.Context(), s.FirstRow, s.Rows, new([]byte))
				if err != nil {
					t.Fatal(err)
				}
				e.Data, e.Digest = rawfile.EndLine(e.Data), 0
				return e
			}
			shards := slices.Clone(m.Shards)
			if c.backward {
				slices.Reverse(shards)
			}
			for _, s := range shards {
				if diff := cmp.Diff(read(holder, s), read(reader, s)); diff != "" {
					t.Fatalf("shard %d: %s", s.ID, diff)
				}
			}
			if c.readsAhead != (requests == 2) || c.backward && rows != m.Rows || rows > 2*m.Rows {
				t.Errorf("%d requests for %d rows of %d", requests, rows, m.Rows)
			}
		})
	}
}
