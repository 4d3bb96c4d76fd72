package datashard

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// cellsOf returns the texts of the first column, as a dataset reads it that was given the
// manifest of another one.
func cellsOf(t *testing.T, source Source, s sizeLimits) (all []string) {
	t.Helper()
	first, second := openAs(t, source, Options{}), openAs(t, source, Options{})
	first.listing.sizes, second.listing.sizes = s, s
	m, err := first.Scan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := use(second, m.Manifest); err != nil {
		t.Fatal(err)
	}
	err = second.last.Cells(context.Background(), []int{0}, func(b *table.Batch, _ int64) error {
		if len(b.Bad) > 0 {
			t.Errorf("bad row: %s", b.Bad[0].Reason)
		}
		for i := range b.Rows {
			all = append(all, string(b.Columns[0].Cell(i)))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestQuotesTellLate: files are quoted as they show in the middle, where a node that did not
// scan them does not look.
func TestQuotesTellLate(t *testing.T) {
	for _, c := range []struct{ format, separator, cell, want string }{
		{"csv", ",", `"at end\""`, `at end"`},
		{"csv", ",", `"say \"x, y\", or"`, `say "x, y", or`},
		{"csv", ",", `"say ""x, y"", or"`, `say "x, y", or`},
		{"csv", ",", `15.6"`, `15.6"`},
		{"tsv", "\t", `"Rome, Open City`, `"Rome, Open City`},
		{"tsv", "\t", "\"a\tb\"", "a\tb"},
	} {
		text, want := "c"+c.separator+"y\n", []string{}
		for i := range 300 {
			cell := fmt.Sprintf("cell %d", i)
			want = append(want, cell)
			if i%7 == 0 {
				cell = `"` + cell + `"`
			}
			if i > 200 && i%10 == 0 {
				cell, want[i] = c.cell, c.want
			}
			text += cell + c.separator + "1.5\n"
		}
		if c.separator == "\t" && strings.HasSuffix(c.want, "City") { // nothing is in quotes
			text = strings.ReplaceAll(strings.ReplaceAll(text, `"cell`, "cell"), "\"\t", "\t")
		}
		for _, chunk := range []int64{100, defaultLimits.chunk} {
			got := cellsOf(t, Source{Path: write(t, "a."+c.format, text), Format: c.format}, sizeLimits{chunk: chunk, line: defaultLimits.line, block: 1})
			if !slices.Equal(want, got) {
				t.Errorf("%s %s, chunks of %d: %d rows, %q", c.format, c.cell, chunk, len(got), got)
			}
		}
	}
}

// TestPartsDiffer: each part of a dataset has its own surroundings, and some have no rows.
func TestPartsDiffer(t *testing.T) {
	dir := write(t, "0.csv", "", "1.csv", ",c,y\n0,a,1\n1,b,2\n", "2.csv", "y;c\n", "3.csv", "y,c,\n3,c,\n", "4.csv", "c,y\n")
	if _, err := Open(t.Context(), Source{Path: dir, Format: "csv"}, Options{}); err == nil {
		t.Error("a part with another separator was taken")
	}
	dir = write(t, "0.csv", "", "1.csv", ",c,y\n0,a,1\n1,b,2\n", "3.csv", "y,c,\n3,c,\n", "4.csv", "c,y\n")
	if got := cellsOf(t, Source{Path: dir, Format: "csv"}, defaultLimits); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("%q", got)
	}
}

// TestIndexOfPandas: what pandas made of the names of rows is a column only for a job that names
// it, and for jobs of before.
func TestIndexOfPandas(t *testing.T) {
	path := write(t, "a.csv", "Unnamed: 0,a,label,__index_level_0__\n0,5,1,7\n1,6,0,9\n2,6,1,8\n")
	for _, c := range []struct {
		spec feature.Spec
		want []string
	}{
		{feature.Spec{Rules: 2}, []string{"a", "label"}},
		{feature.Spec{}, []string{"Unnamed: 0", "a", "label", "__index_level_0__"}},
		{feature.Spec{Rules: 2, Features: []job.Feature{{Ignore: "Unnamed: 0"}}}, []string{"Unnamed: 0", "a", "label"}},
		{feature.Spec{Rules: 2, Features: []job.Feature{{Numeric: "__index_level_0__", Scale: 1}}}, []string{"Unnamed: 0", "a", "label", "__index_level_0__"}},
	} {
		d := openAs(t, Source{Path: path, Format: "csv", Spec: c.spec}, Options{})
		if got := d.Schema().Columns(); !slices.Equal(got, c.want) {
			t.Errorf("%+v: %q", c.spec, got)
		}
	}
	path = write(t, "a.csv", "Unnamed: 0,a,label\nx,5,1\nx,6,0\n")
	if got := openAs(t, Source{Path: path, Format: "csv", Spec: feature.Spec{Rules: 2}}, Options{}).Schema().Columns(); len(got) != 3 {
		t.Errorf("names that repeat are no names of rows: %q", got)
	}
}
