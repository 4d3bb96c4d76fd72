package csv

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/rows/table"
)

func TestFirstLine(t *testing.T) {
	flats, texts := strings.Repeat("51.5,Oslo,300\n72,Rome,450\n", 10), strings.Repeat("ham,see you\nspam,win now\n", 10)
	for _, c := range []struct {
		names, text string
		want        LineKind
	}{
		{"size,city,rent", "60,Bern,400\n" + flats, Row},
		{"size,city,rent", "60,Bern,400\n", Row},
		{"size,city,rent", "60,Bern,400\n" + flats + "city,size,price\n" + flats, Row},
		{"size,city,rent", "unknown,Oslo,400\n" + flats, ProbableRow},
		{"size,city,rent", "?,Bern,NA\n" + flats, ProbableRow},
		{"size,city,rent", "60,city,400\n" + flats, Row},
		{"size,city,rent", "\" Rent \",City,SIZE\n" + flats, KnownHeader},
		{"size,city,rent", "id;city;size;2020;note\n1;Oslo;51,5;3;x\n", KnownHeader},
		{"size,city,rent", "City  Size\nOslo  51.5\nRome  72\nBern  60\n", KnownHeader},
		{"size,city,rent", "size,town,price\n" + flats, KnownHeader},
		{"size,city,rent", "sqm,town,price\n" + flats, OtherHeader},
		{"size,city,rent", "0,1,2\n" + flats, OtherHeader},
		{"a,b,c", "0,1,2\n" + strings.Repeat("0,2,1\n1,0,3\n", 10), ProbableRow},
		{"a,b,c", "c,a,b\n" + strings.Repeat("c,c,b\na,a,a\n", 10), Row},
		{"label,text", "kind,message\n" + texts, MaybeHeader},
		{"label,text", "ham,hello\n" + texts, ProbableRow},
		{"label,text", "text,spam\n", MaybeHeader},
	} {
		if got := ReadFirstLine([]byte(c.text), false, 0, strings.Split(c.names, ",")); got.Kind != c.want {
			t.Errorf("%q with the columns %s has the kind %d, want %d", got.Cells, c.names, got.Kind, c.want)
		}
	}
}

// TestRepeats: Rows and Parse agree on the lines that are rows.
func TestRepeats(t *testing.T) {
	for _, c := range []struct {
		text  string
		lines []uint32 // of the rows, from the one below the header
		want  Repeats
	}{
		{"x,site\n1,a\nx,site\n2,site\n", []uint32{1, 3}, Repeats{Count: 1, First: 2}},
		{"x,site\nx,site\n1,a\n\uFEFF\"X\", \"Site\"\r\n2,b\n3,c\n", []uint32{2, 4, 5}, Repeats{Count: 2, First: 1}},
		{",größe,Ä\n0,1,2\n,GRÖßE,ä\n0,3,4\n", []uint32{1, 3}, Repeats{Count: 1, First: 2}},
		{"x,site\n1,a\nsite,x\nb,2\n", []uint32{1, 2, 3}, Repeats{Reordered: 2}},
		{"vector\n\"[1, 2]\"\nvector\n\"[3, 4]\"\n", []uint32{1, 3}, Repeats{Count: 1, First: 2}},
		{" x   y\n 1   2\n x  y\n" + strings.Repeat(" 5   6\n", 10), []uint32{1, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}, Repeats{Count: 1, First: 2}},
		{"# x y z\n1 2 3\n# x y z\n4 5 6\n", []uint32{1, 3}, Repeats{}},
		{"word\nsome\nword\n", []uint32{1, 2}, Repeats{}},
		{"0,1,2\n5,6,7\n0,1,2\n", []uint32{1, 2}, Repeats{}},
	} {
		l, err := DetectLayout([]byte(c.text), false, 0, nil)
		if err != nil {
			t.Fatalf("%q: %v", c.text, err)
		}
		p, text := Parser{Dialect: l.Dialect, Columns: l.Columns, Header: l.Header, Want: []int{0}}, []byte(c.text[l.Next:])
		var found, parsed table.RowOffsets
		var b table.Batch
		p.Rows(&found, text)
		p.Parse(&b, &parsed, text)
		if !slices.Equal(found.Lines, c.lines) || !slices.Equal(parsed.Lines, c.lines) || p.Repeats != c.want ||
			b.Rows != len(c.lines) || len(b.Bad) != min(1, int(c.want.Reordered)) {
			t.Errorf("%q: rows in the lines %v and %v, %+v, bad rows %v", c.text, found.Lines, parsed.Lines, p.Repeats, b.Bad)
		}
	}
}

// TestLaterHeaders puts a line below a file with and without a header, within the sampled rows and behind them.
func TestLaterHeaders(t *testing.T) {
	const flats, flat = "city,living_area,floor,rent", "Oslo,51.5,2,300"
	const books, book = "title,author,genre,shelf", "Emma,Austen,novel,top"
	for _, c := range []struct {
		names, row, line string
		want             repeatKind
	}{
		{flats, flat, flats, sameOrder},
		{flats, flat, `City,"Living Area",Floor,Rent`, sameOrder},
		{flats, flat, "town,living_area,floor,rent\r", sameOrder},
		{flats, flat, "city,living_area,floor,price", sameOrder},
		{flats, flat, "city,living_area,floor", sameOrder},
		{flats, flat, flats + ",note", sameOrder},
		{flats, flat, "id," + flats, otherOrder},
		{flats, flat, "city,floor,rent", otherOrder},
		{flats, flat, "city,floor,sqm,rent", otherOrder},
		{flats, flat, "town,rent,floor,LivingArea", otherOrder},
		{flats, flat, "city,sqm,level,rent", noRepeat},
		{flats, flat, "city,city,city,rent", noRepeat},
		{"x,y,z", "1,2,3", "w,y,z", sameOrder},
		{"source,target,weight", "a,b,1", "target,source,2", noRepeat},
		{"source,target,weight", "a,b,1", "source,target,", noRepeat},
		{"source,target,weight", "a,b,1", "source,target,NA", noRepeat},
		{"id,0,1,2", "a,5,6,7", "b,0,1,2", noRepeat},
		{"subject,verb,object", "cat,has,fur", "subject,has,object", noRepeat},
		{books, book, "title,writer,genre,shelf", sameOrder},
		{books, "Emma,Austen,title,top", "title,writer,genre,shelf", noRepeat},
	} {
		for _, rows := range []int{20, sampleRows + 1} {
			body := strings.Repeat(c.row+"\n", rows) + c.line + "\n"
			for head, names := range map[string][]string{c.names + "\n": nil, "": strings.Split(c.names, ",")} {
				l, err := DetectLayout([]byte(head+body), false, ',', names)
				if err != nil {
					t.Fatalf("%q below %q: %v", c.line, head, err)
				}
				p := Parser{Dialect: l.Dialect, Columns: l.Columns, Header: l.Header, Want: []int{0}}
				var found table.RowOffsets
				var b table.Batch
				var want Repeats
				p.Rows(&found, []byte(body))
				p.Parse(&b, nil, []byte(body))
				want.note(c.want, rows+1)
				if p.Repeats != want || b.Rows != len(found.Lines) || b.Rows != rows+1-int(want.Count) {
					t.Errorf("%q below %q and %d rows: %+v, %d rows", c.line, head, rows, p.Repeats, b.Rows)
				}
			}
		}
	}
}
