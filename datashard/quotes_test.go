package datashard

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"parley/datashard/rawfile"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// cellsOf returns the texts of the first column, as a dataset reads it that was given the
// manifest of another one.
func cellsOf(t *testing.T, source Source, s rawfile.Limits) (all []string) {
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
		for _, chunk := range []int64{100, rawfile.DefaultLimits.Chunk} {
			got := cellsOf(t, Source{Path: job.Location(write(t, "a."+c.format, text)), Format: c.format}, rawfile.Limits{Chunk: chunk, Line: rawfile.DefaultLimits.Line, Block: 1})
			if !slices.Equal(want, got) {
				t.Errorf("%s %s, chunks of %d: %d rows, %q", c.format, c.cell, chunk, len(got), got)
			}
		}
	}
}

// quoteStyles write a cell in each convention. All but the last put quotes around the cells that need them.
var quoteStyles = map[string]*strings.Replacer{
	"doubled":   strings.NewReplacer(`"`, `""`),
	"backslash": strings.NewReplacer(`"`, `\"`, `\`, `\\`),
	"plain":     nil,
}

// randomTable returns a file with random documents in the column c, and these documents. special is the share of
// quotes and backslashes among the tokens.
func randomTable(r *rand.Rand, style, comma string, special float64) (text string, documents []string) {
	header := [][]string{{"c", "y"}, {"y", "c"}, {"x", "c", "y"}, {"c"}}[r.IntN(4)]
	tokens := []string{"word", "é", "7", "a b", ",", ";", "\t", "\n", "\n", "\r\n"}
	if style == "plain" {
		header, tokens = []string{"y", "c"}, tokens[:6]
	}
	quotesAll, newline := r.IntN(2) == 0, []string{"\n", "\r\n"}[r.IntN(2)]
	var file strings.Builder
	file.WriteString(strings.Join(header, comma) + newline)
	for row := range 100 {
		document := ""
		for range 1 + r.IntN(20) {
			if r.Float64() < special {
				document += []string{`"`, `\`, `\"`, `""`, `\\`}[r.IntN(5)]
			} else {
				document += tokens[r.IntN(len(tokens))]
			}
		}
		if row == 70 { // without such a cell, the text may also be valid in the standard convention
			document = `"C:\data\" ` + document
		}
		documents = append(documents, document)
		if escape := quoteStyles[style]; escape != nil && (quotesAll || strings.ContainsAny(document, comma+"\"\r\n")) {
			document = `"` + escape.Replace(document) + `"`
		}
		cells := slices.Repeat([]string{fmt.Sprint(row)}, len(header))
		cells[slices.Index(header, "c")] = document
		file.WriteString(strings.Join(cells, comma) + newline)
	}
	return file.String(), documents
}

// TestQuotesRoundTrip writes random text with quotes, backslashes and line breaks in each convention, and reads back
// the same cells, wherever the chunks end.
func TestQuotesRoundTrip(t *testing.T) {
	for seed := range uint64(12) {
		for style := range quoteStyles {
			for comma, format := range map[string]string{",": "csv", ";": "csv", "\t": "tsv"} {
				if style == "plain" && format != "tsv" {
					continue
				}
				r := rand.New(rand.NewPCG(seed, 0))
				text, want := randomTable(r, style, comma, []float64{0, 0.01, 0.3}[seed%3])
				limits := rawfile.Limits{Chunk: 600 + r.Int64N(6000), Line: rawfile.DefaultLimits.Line, Block: 1}
				got := cellsOf(t, Source{Path: job.Location(write(t, "a."+format, text)), Format: format, Select: []string{"c"}}, limits)
				if !slices.Equal(want, got) {
					t.Fatalf("seed %d, %s, separator %q: got %d rows, %q, want %q", seed, style, comma, len(got), got, want)
				}
			}
		}
	}
}

// TestStandardQuotesWin reads texts without bad rows in two conventions, even if the other one finds more rows.
func TestStandardQuotesWin(t *testing.T) {
	for _, c := range []struct{ format, text, want string }{
		{"csv", `c,y` + "\n" + `"a\\",1` + "\n", `a\\`},
		{"csv", `c,y` + "\n" + `"a\"",1` + "\n" + `b",2` + "\n", `a\",1` + "\nb"},
		{"tsv", "c\ty\n\"a\"\t1\n", "a"},
	} {
		got := cellsOf(t, Source{Path: job.Location(write(t, "a."+c.format, c.text)), Format: c.format}, rawfile.DefaultLimits)
		if !slices.Equal(got, []string{c.want}) {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}

// TestQuoteNeverClosed: a single quote in a long tsv file is a character.
func TestQuoteNeverClosed(t *testing.T) {
	text := "c\ty\n\"Rome\t1\n" + strings.Repeat(strings.Repeat("word ", 20)+"\t1\n", 12000)
	if got := cellsOf(t, Source{Path: job.Location(write(t, "a.tsv", text)), Format: "tsv"}, rawfile.DefaultLimits); len(got) != 12001 {
		t.Errorf("%d rows", len(got))
	}
}

// TestPartsDiffer: each part of a dataset has its own surroundings, and some have no rows.
func TestPartsDiffer(t *testing.T) {
	dir := write(t, "0.csv", "", "1.csv", ",c,y\n0,a,1\n1,b,2\n", "2.csv", "y;c\n", "3.csv", "y,c,\n3,c,\n", "4.csv", "c,y\n")
	if _, err := Open(t.Context(), Source{Path: job.Location(dir), Format: "csv"}, Options{}); err == nil {
		t.Error("a part with another separator was taken")
	}
	dir = write(t, "0.csv", "", "1.csv", ",c,y\n0,a,1\n1,b,2\n", "3.csv", "y,c,\n3,c,\n", "4.csv", "c,y\n")
	if got := cellsOf(t, Source{Path: job.Location(dir), Format: "csv"}, rawfile.DefaultLimits); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("%q", got)
	}
}

// TestIndexOfPandas: what pandas made of the names of rows is a column only for a job that names
// it, and for jobs of before.
func TestIndexOfPandas(t *testing.T) {
	path := write(t, "a.csv", "Unnamed: 0,a,label,__index_level_0__\n0,5,1,7\n1,6,0,9\n2,6,1,8\n")
	for _, c := range []struct {
		spec fitting.Spec
		want []string
	}{
		{fitting.Spec{Rules: 2}, []string{"a", "label"}},
		{fitting.Spec{}, []string{"Unnamed: 0", "a", "label", "__index_level_0__"}},
		{fitting.Spec{Rules: 2, Features: []job.Feature{{Ignore: "Unnamed: 0"}}}, []string{"Unnamed: 0", "a", "label"}},
		{fitting.Spec{Rules: 2, Features: []job.Feature{{Numeric: "__index_level_0__", Scale: 1}}}, []string{"Unnamed: 0", "a", "label", "__index_level_0__"}},
	} {
		d := openAs(t, Source{Path: job.Location(path), Format: "csv", Spec: c.spec}, Options{})
		if got := d.Schema().Columns(); !slices.Equal(got, c.want) {
			t.Errorf("%+v: %q", c.spec, got)
		}
	}
	path = write(t, "a.csv", "Unnamed: 0,a,label\nx,5,1\nx,6,0\n")
	if got := openAs(t, Source{Path: job.Location(path), Format: "csv", Spec: fitting.Spec{Rules: 2}}, Options{}).Schema().Columns(); len(got) != 3 {
		t.Errorf("names that repeat are no names of rows: %q", got)
	}
}
