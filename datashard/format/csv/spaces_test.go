package csv

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/linalg/buffer"
)

// readTable detects the layout of a whole file, and returns its header and rows with a bar between the cells.
func readTable(t *testing.T, text string, comma byte, names ...string) string {
	l, err := DetectLayout([]byte(text), false, comma, names)
	if err != nil {
		return err.Error()
	}
	l.Quotes, _ = DetectQuotes([]byte(text[l.Next:]), l.Comma, l.Columns, false) // as the scan does
	b, _ := parseAs(t, text[l.Next:], l.Dialect, l.Columns)
	if len(b.Bad) > 0 {
		return b.Bad[0].Reason
	}
	lines := []string{strings.Join(l.Names, "|")}
	for _, row := range rows(b) {
		if l.Cells != nil {
			row = buffer.Map(l.Cells, func(i int) string { return row[i] })
		}
		lines = append(lines, strings.ReplaceAll(strings.Join(row, "|"), none, ""))
	}
	return strings.Join(lines, " / ")
}

func TestTablesWithSpaces(t *testing.T) {
	const noHeader = "the first line looks like data"
	for _, c := range []struct {
		name, text string
		comma      byte
		names      string
		want       string
	}{
		{"ratings", "1 1 2\r\n1 2 3.5\r\n", 0, "u i r", "u|i|r / 1|1|2 / 1|2|3.5"},
		{"no header", "1.5 1 2\n1 2 3.5\n2 3 1\n", 0, "", noHeader},
		{"savetxt", "# a b\n1e+00 2\n3 4\n# the end\n", 0, "", "a|b / 1e+00|2 / 3|4"},
		{"savetxt with commas", "# some long title\n# a, b\n1 2\n3 4\n", 0, "", "a|b / 1|2 / 3|4"},
		{"named in spite of a comment", "# my data\n1 2\n3 4\n", 0, "a b", "a|b / 1|2 / 3|4"},
		{"a comment above a header", "# my data\na b\n1 2\n3 4\n", 0, "", "a|b / 1|2 / 3|4"},
		{"gnuplot", "#a b\n1 2\n#N/A 4\n5 6\n", 0, "", "a|b / 1|2 / #N/A|4 / 5|6"},
		{"the word #", "w x y\nthe 1 2\n# 3 4\n", 0, "", "w|x|y / the|1|2 / #|3|4"},
		{"R", `"a" "b c"` + "\n" + `"3" 1 "\"y\", z"` + "\n\"7\" 2 NA\n\"8\" 3 \"x\"\n", 0, "",
			`a|b c / 1|"y", z / 2|NA / 3|x`},
		{"pandas", "a b c\n1  3\n 2 \n4 5 6\n", 0, "", "a|b|c / 1||3 / |2| / 4|5|6"},
		{"an index and an empty column", " a b c\n0 1  3\n1 4  6\n", 0, "", "a|b|c / 1||3 / 4||6"},
		{"aligned", "    a     b \n 10.5     2 \n  1.5\t   20\n", 0, "", "a|b / 10.5|2 / 1.5|20"},
		{"aligned evenly", " a b\n 1 2\n 3 4\n", 0, "", "a|b / 1|2 / 3|4"},
		{"only the rows padded", "long b\n1  2\n3  4\n", 0, "", "long|b / 1|2 / 3|4"},
		{"only the rows have two tabs", "longer_name\tb\n1\t\t2\n3\t\t4\n", 0, "", "longer_name|b / 1|2 / 3|4"},
		{"a gap in aligned rows", "a   b   c\n" + strings.Repeat("10  2   3\n", 20) + "1  3\n", 0, "", "has 2 cells"},
		{"tabs that align", "name\t\tx\nab\t\t1\nabcdefghi\t2\n", 0, "", "name|x / ab|1 / abcdefghi|2"},
		{"auto-mpg", "18.0  8\t\"a b\"\n9.0   4\t\"c\"\n", 0, "m c n", "m|c|n / 18.0|8|a b / 9.0|4|c"},
		{"auto-mpg unnamed", "18.5  8\t\"a b\"\n9.0   4\t\"c\"\n9.5   6\t\"d\"\n", 0, "", noHeader},
		{"decimal commas", "1,5 2,5\n3,5 4\n", 0, "a b", "a|b / 1,5|2,5 / 3,5|4"},
		{"declared", "user item\nann tea\nbob jam\n", ' ', "", "user|item / ann|tea / bob|jam"},
		{"spaces for a model of tsv", "1 2\n3 4\n", '\t', "a b", "a|b / 1|2 / 3|4"},
		{"commas for a model of spaces", "a, b\n1, 2\n3, 4\n", ' ', "", "a|b / 1|2 / 3|4"},
		{"tabs for a model of spaces", "a\tb\nNew York\t\nRome\t2\n", ' ', "", "a|b / New York| / Rome|2"},

		{"one column of names", "full name\nAnn Lee\nBob Ray\n", 0, "", "full name / Ann Lee / Bob Ray"},
		{"one column of measures", "net weight\n12 kg\n3 kg\n", 0, "", "net weight / 12 kg / 3 kg"},
		{"one column of vectors", "v\n0.1 0.2\n0.3 0.4\n", 0, "", "v / 0.1 0.2 / 0.3 0.4"},
		{"one named column", "1 2\n3 4\n", 0, "v", "v / 1 2 / 3 4"},
		{"tsv with phrases", "full name\tage\nAnn Lee\t3\nBob Ray\t4\n", 0, "", "full name|age / Ann Lee|3 / Bob Ray|4"},
		{"trailing commas", "1, 2,\n3, 4,\n", 0, "a b", "a|b / 1|2 / 3|4"},
		{"csv of savetxt", "# a,b\n1, 2\n3, 4\n", 0, "", "# a|b / 1|2 / 3|4"},
	} {
		got := readTable(t, c.text, c.comma, strings.Fields(c.names)...)
		if got != c.want && (strings.Contains(c.want, " / ") || !strings.HasPrefix(got, c.want)) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCommentAboveNamedColumns(t *testing.T) {
	for text, want := range map[string]LineKind{"# new rows\n1 2\n3 4\n": Row, "# b a\n1 2\n3 4\n": KnownHeader} {
		if got := ReadFirstLine([]byte(text), false, 0, []string{"a", "b"}).Kind; got != want {
			t.Errorf("%q: kind %v, want %v", text, got, want)
		}
	}
}

// TestLatePadding has numbers of a fixed width, of which only one after the sampled rows is shorter.
func TestLatePadding(t *testing.T) {
	got := readTable(t, "a b\n"+strings.Repeat("10 20\n", sampleRows)+" 1  2\n", 0)
	if !strings.HasSuffix(got, "10|20 / 1|2") {
		t.Errorf("ends with %q", got[max(0, len(got)-80):])
	}
}

// TestSpacesRoundTrip writes random tables as pandas, R and programs with aligned columns do, and reads them back.
func TestSpacesRoundTrip(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		pick := func(among ...string) string { return among[r.IntN(len(among))] }
		aligned, end, quote := r.IntN(2) == 0, pick("\n", "\r\n"), pick(`""`, `\"`)
		columns, text, want := 2+r.IntN(5), "", []string{}
		for row := range 6 + r.IntN(20) {
			var written, cells []string
			for column := range columns {
				cell := fmt.Sprintf(pick("%.0f", "%.3f", "%.18e"), 100*r.NormFloat64())
				switch {
				case row == 0:
					cell = fmt.Sprint("c", column)
				case column > 1 && !aligned && r.IntN(4) == 0:
					cell = ""
				case column > 1 && column%2 == 0:
					cell = pick("red", "New York", `6" nail`, "a,b", "two\nlines", "# 1")
				}
				cells = append(cells, cell)
				if strings.ContainsAny(cell, " \n") {
					cell = `"` + strings.ReplaceAll(cell, `"`, quote) + `"`
				}
				if aligned {
					cell = pick("", " ", "   ") + cell + pick("", "", "  ", " \t")
				}
				written = append(written, cell)
			}
			text, want = text+strings.Join(written, " ")+end, append(want, strings.Join(cells, "|"))
		}
		for _, comma := range []byte{0, ' '} {
			if got := readTable(t, text, comma); got != strings.Join(want, " / ") {
				t.Fatalf("seed %d, separator %q: %q is read as %q", seed, comma, text, got)
			}
		}
	}
}

// FuzzSpaces checks that any text has a layout or an error, that Rows finds the rows of Parse, and that a text which
// CompleteLength cuts has the rows that it has in one piece.
func FuzzSpaces(f *testing.F) {
	for _, text := range append([]string{"# a \"b\n1 2\n# \"\n3\t4 \n", " \"a\nb\"  c\r\n#\n1  2\n"}, texts...) {
		f.Add(text, true, uint8(9))
		f.Add(text, false, uint8(4))
	}
	f.Fuzz(func(t *testing.T, text string, aligned bool, at uint8) {
		text += "\n"
		for _, comma := range []byte{0, ' ', '\t'} {
			readTable(t, text, comma)
			readTable(t, text, comma, "a", "b")
		}
		d := Dialect{Comma: ' ', Comments: true}
		if aligned {
			d.Comma = Blanks
		}
		whole, _ := parseAs(t, text, d, 2)
		cut := CompleteLength([]byte(text[:min(int(at), len(text))]), d)
		before, _ := parseAs(t, text[:cut], d, 2)
		after, _ := parseAs(t, text[cut:], d, 2)
		if diff := cmp.Diff(rows(whole), append(rows(before), rows(after)...)); diff != "" {
			t.Fatalf("%q cut at %d: (-want +got)\n%s", text, cut, diff)
		}
	})
}
