package csv

import (
	"bytes"
	"encoding/csv"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"parley/internal/rows/table"
)

const none = "\x00missing" // no cell has a NUL byte

// rows returns the cells of a batch, nil for bad rows.
func rows(b *table.Batch) (all [][]string) {
	for i := range b.Rows {
		if b.Bad.Has(i) {
			all = append(all, nil)
			continue
		}
		row := []string{}
		for c := range b.Columns {
			if column := &b.Columns[c]; column.IsMissing(i) {
				row = append(row, none)
			} else {
				row = append(row, string(column.Cell(i)))
			}
		}
		all = append(all, row)
	}
	return all
}

// parse parses text into all of its columns and checks what always holds.
func parse(t *testing.T, text string, comma byte, columns int) (*table.Batch, *table.RowOffsets) {
	t.Helper()
	return parseAs(t, text, Dialect{Comma: comma}, columns)
}

func parseAs(t *testing.T, text string, d Dialect, columns int) (*table.Batch, *table.RowOffsets) {
	t.Helper()
	p := &Parser{Dialect: d, Columns: columns, Want: table.FirstColumns(columns)}
	b, at, only := new(table.Batch), new(table.RowOffsets), new(table.RowOffsets)
	p.Parse(b, at, []byte(text))
	if p.Rows(only, []byte(text)); !cmp.Equal(at, only) {
		t.Fatalf("%q: Parse and Rows differ: %s", text, cmp.Diff(at, only))
	}
	if len(at.Starts) != b.Rows || at.Total != strings.Count(text, "\n") {
		t.Fatalf("%q: %d rows, places %+v", text, b.Rows, at)
	}
	for i, start := range at.Starts {
		if line := strings.Count(text[:start], "\n") + 1; int(at.Lines[i]) != line {
			t.Fatalf("%q: row %d is in line %d, not %d", text, i, line, at.Lines[i])
		}
	}
	for _, bad := range b.Bad {
		for c := range b.Columns {
			if !b.Columns[c].IsMissing(bad.Row) {
				t.Fatalf("%q: bad row %d has a cell", text, bad.Row)
			}
		}
	}
	return b, at
}

func TestCells(t *testing.T) {
	for _, c := range []struct {
		text string
		want [][]string
	}{
		{"", nil},
		{"a,b\n", [][]string{{"a", "b"}}},
		{"a,b\r\nc,d\r\n", [][]string{{"a", "b"}, {"c", "d"}}},
		{",\n\"\",\n", [][]string{{"", none}}},
		{",\r\n,\"\"\r\n", [][]string{{none, ""}}},
		{"\n\r\na,b\n\n", [][]string{{"a", "b"}}},
		{"  \n \r\n ,b\n \n", [][]string{{none, "b"}}},
		{"\"a,b\",\"c\nd\"\n", [][]string{{"a,b", "c\nd"}}},
		{"\"a\r\nb\",c\n", [][]string{{"a\r\nb", "c"}}},
		{"\"a\"\"b\",\"\"\"\"\nc,d\n", [][]string{{`a"b`, `"`}, {"c", "d"}}},
		{"\"\"\"\"\"\",x\n", [][]string{{`""`, "x"}}},
		{" a , b \n", [][]string{{"a", "b"}}},
		{"a\rb,c\r\r\n", [][]string{{"a\rb", "c\r"}}},
		{"ä,日本\n", [][]string{{"ä", "日本"}}},
		{"a longer cell than eight bytes,and one more of these, which has spaces\n", nil},
		{"x\ny,\n", [][]string{nil, {"y", none}}},
		{"x,y\"z,z\na,b\n", [][]string{nil, {"a", "b"}}},
		{"5' 11\",15.6\"\na,b\n", [][]string{{"5' 11\"", "15.6\""}, {"a", "b"}}},
		{"\"x\"y,\"\n,\"\na,b\n", [][]string{nil, {"a", "b"}}},
		{"a,b\nc,\"d\n\ne,f\n", [][]string{{"a", "b"}, nil}},
	} {
		b, _ := parse(t, c.text, ',', 2)
		if strings.HasPrefix(c.text, "a longer") {
			c.want = [][]string{nil} // three cells
		}
		if diff := cmp.Diff(c.want, rows(b)); diff != "" {
			t.Errorf("%q: (-want +got)\n%s", c.text, diff)
		}
		tabs := strings.NewReplacer(",", "\t").Replace(c.text)
		b, _ = parse(t, tabs, '\t', 2)
		got := rows(b)
		for _, row := range got {
			for i := range row {
				row[i] = strings.ReplaceAll(row[i], "\t", ",")
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%q: (-want +got)\n%s", tabs, diff)
		}
	}
}

// TestSpaces: people write a space behind a comma.
func TestSpaces(t *testing.T) {
	text := "39, x y ,1\n 50 ,  , \"a, \" \r\n\"\", ?, \" \"\n a\"b, c, d\n1,2, 3 \r\n"
	want := [][]string{{"39", "x y", "1"}, {"50", none, "a, "}, {"", "?", " "}, {"a\"b", "c", "d"}, {"1", "2", "3"}}
	b, _ := parse(t, text, ',', 3)
	if diff := cmp.Diff(want, rows(b)); diff != "" {
		t.Error(diff)
	}
	if l, err := DetectLayout([]byte("age, work class , \"sex\"\n"), false, ',', nil); err != nil || !slices.Equal(l.Names, []string{"age", "work class", "sex"}) {
		t.Errorf("%q, %v", l.Names, err)
	}
}

func TestOneColumn(t *testing.T) {
	b, _ := parse(t, "a\n\n\r\n\"\"\r\nb,c\n\"d\"\n", ',', 1)
	want := [][]string{{"a"}, {none}, {none}, {""}, nil, {"d"}}
	if diff := cmp.Diff(want, rows(b)); diff != "" {
		t.Error(diff)
	}
}

// TestWant checks that columns come in the order asked, and that memory used
// again keeps nothing of the batch before.
func TestWant(t *testing.T) {
	p := &Parser{Dialect: Dialect{Comma: ','}, Columns: 4, Want: []int{3, 0, 3}}
	b := new(table.Batch)
	p.Parse(b, nil, []byte("\n1,\"2\"\"\",\"3\"\"\",4\n,,,\nx\n"))
	if diff := cmp.Diff([][]string{{"4", "1", "4"}, nil}, rows(b)); diff != "" {
		t.Error(diff)
	}
	p.Parse(b, nil, []byte("5,6,7,\"8\"\"\"\n"))
	if diff := cmp.Diff([][]string{{`8"`, "5", `8"`}}, rows(b)); diff != "" {
		t.Error(diff)
	}
	p.Want = nil
	if p.Parse(b, nil, []byte("1,2,3,4\nx\n")); b.Rows != 2 || len(b.Columns) != 0 || len(b.Bad) != 1 {
		t.Errorf("without columns: %+v", b)
	}
	p.Want = []int{1}
	if p.Parse(b, nil, nil); b.Rows != 0 || len(b.Columns) != 1 {
		t.Errorf("empty text: %+v", b)
	}
}

// TestShortRows puts good rows behind so many short ones that there is just no room
// left for them.
func TestShortRows(t *testing.T) {
	for n := range 20 {
		for _, good := range []string{"1,2,3,4,5\n", "\"1\",2,3,4,5\n"} {
			b, _ := parse(t, strings.Repeat("x\n", n)+good, ',', 5)
			if got := rows(b); len(got) != n+1 || !cmp.Equal(got[n], []string{"1", "2", "3", "4", "5"}) {
				t.Errorf("%q behind %d short rows: %q", good, n, got)
			}
		}
	}
}

// naive reads text with encoding/csv, which takes \r\n inside of quotes for \n and
// knows no missing cells.
func naive(text string, comma byte, columns int) ([][]string, error) {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord = rune(comma), columns
	return r.ReadAll()
}

var emptyRow = regexp.MustCompile(`(?m)^[ ,\t]+\r?$`)

// checkNaive compares the rows with those of encoding/csv, if it takes the text.
func checkNaive(t *testing.T, text string, comma byte, columns int) {
	t.Helper()
	b, _ := parse(t, text, comma, columns)
	want, err := naive(text, comma, columns)
	if errors.Is(err, csv.ErrBareQuote) || errors.Is(err, csv.ErrFieldCount) && emptyRow.MatchString(text) {
		return // a character; no row
	}
	if err != nil {
		if len(b.Bad) == 0 {
			t.Fatalf("%q: encoding/csv refuses it: %v", text, err)
		}
		return
	}
	if strings.Contains(text, " ") || !utf8.ValidString(text) || strings.Contains(text, "\x00") || strings.Contains(text, "\uFEFF") {
		return // encoding/csv does not mind
	}
	if len(b.Bad) > 0 {
		t.Fatalf("%q: %+v, encoding/csv takes it", text, b.Bad)
	}
	got := rows(b)
	for _, row := range got {
		for i, cell := range row {
			row[i] = strings.ReplaceAll(strings.TrimPrefix(cell, none), "\r\n", "\n")
		}
	}
	empty := func(row []string) bool { return strings.Join(row, "") == "" }
	want, got = slices.DeleteFunc(want, empty), slices.DeleteFunc(got, empty)
	if diff := cmp.Diff(want, got); diff != "" && len(want)+len(got) > 0 {
		t.Fatalf("%q: (-want +got)\n%s", text, diff)
	}
}

var texts = []string{
	"", "a,b\n", "a,b\r\n1,2\r\n", "\"a\"\"\",b\n", "\"a\nb\",\"\"\n,\n", "a\"b,c\nd,e\n", "\"a\"b,c\n\"d\ne,f\n", "\r\n\n,,\n", "\"a\r\nb\",\r\n",
	"a\tb\n", "\"\t\"\t\"\"\"\"\n", "\uFEFFa,b\n", "a,\x00\nb,c\n", "a,\xff\n\xff,\"\"\"\"\n", "\"\"\"\",\"\xff\"\"\"\n", "12345678,12345678\n1234567,\n",
	"1,-1\n,--\n\v,\v\n", "\t\b\t\b\n", strings.Repeat("x\n", 100), strings.Repeat("\"x\"\n", 100), "a,b\r", "\r\r\n,\"\r\n", ",,,,,,,,,,,,,,,,\n", "a,b\n" + strings.Repeat("1234567,", 3) + "\n",
}

func FuzzParse(f *testing.F) {
	for _, text := range texts {
		f.Add(text, false, uint8(2))
	}
	f.Fuzz(func(t *testing.T, text string, tabs bool, columns uint8) {
		comma := byte(',')
		if tabs {
			comma = '\t'
		}
		checkNaive(t, text+"\n", comma, int(columns%5)+1)
	})
}

func TestParseEqualsNaive(t *testing.T) {
	for _, text := range texts {
		for columns := 1; columns < 5; columns++ {
			checkNaive(t, text+"\n", ',', columns)
			checkNaive(t, text+"\n", '\t', columns)
		}
	}
}

// FuzzWhole checks that a text cut anywhere by CompleteLength has the rows it has in one
// piece.
func FuzzWhole(f *testing.F) {
	for _, text := range texts {
		f.Add(text, uint8(3))
	}
	f.Fuzz(checkWhole)
}

func checkWhole(t *testing.T, text string, step uint8) {
	text += "\n"
	b, _ := parse(t, text, ',', 2)
	want := rows(b)
	var got [][]string
	for begin, end := 0, 0; begin < len(text); {
		end = min(max(end, begin)+int(step)+1, len(text))
		n := CompleteLength([]byte(text[begin:end]), Dialect{Comma: ','})
		if n == 0 && end == len(text) {
			n = end - begin // a quote that is never closed
		}
		b, _ := parse(t, text[begin:begin+n], ',', 2)
		got = append(got, rows(b)...)
		begin += n
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%q by %d: (-want +got)\n%s", text, step, diff)
	}
}

func TestWholeEqualsOnePiece(t *testing.T) {
	for _, text := range texts {
		for step := range 12 {
			checkWhole(t, text, uint8(step))
		}
	}
}

func TestWhole(t *testing.T) {
	for _, c := range []struct {
		text string
		want int
	}{
		{"", 0}, {"a,b", 0}, {"a\n", 2}, {"a\nb", 2}, {"a\n\"b\n", 2}, {"a\n\"b\n\"", 2}, {"a\n\"b\n\"\n", 7}, {"a\n\"b\n\"\n\"\"\"\n\n", 7},
		{"\"", 0}, {"\"\n", 0}, {"a\"b\nc\nd", 6},
	} {
		if got := CompleteLength([]byte(c.text), Dialect{Comma: ','}); got != c.want {
			t.Errorf("Whole(%q) = %d, want %d", c.text, got, c.want)
		}
	}
}

// FuzzRoundTrip writes two rows of cells and reads them back.
func FuzzRoundTrip(f *testing.F) {
	for _, cell := range []string{"", "a", `"`, `a"b`, ",", "\t", "\n", "\r", "\r\n", " a", "a ", "\uFEFF", "\uFEFFa", "ä", none} {
		f.Add(cell, "b", false)
	}
	f.Fuzz(func(t *testing.T, first, second string, tabs bool) {
		comma := byte(',')
		if tabs {
			comma = '\t'
		}
		cells := []string{first, second, none, first}
		var text []byte
		for range 2 {
			for i, cell := range cells {
				if i > 0 {
					text = append(text, comma)
				}
				text = AppendCell(text, []byte(cell), comma, cell == none)
			}
			text = append(text, '\n')
		}
		b, _ := parse(t, string(text), comma, 4)
		if first == none && second == none {
			if b.Rows > 0 {
				t.Fatalf("%q: %d rows of nothing", text, b.Rows)
			}
			return
		}
		bad := false
		for _, cell := range cells {
			bad = bad || cell != none && (!utf8.ValidString(cell) || strings.Contains(cell, "\x00"))
		}
		if bad != (len(b.Bad) > 0) {
			t.Fatalf("%q: %+v", text, b.Bad)
		}
		if diff := cmp.Diff([][]string{cells, cells}, rows(b)); !bad && diff != "" {
			t.Fatalf("%q: (-want +got)\n%s", text, diff)
		}
	})
}

func TestAppendCell(t *testing.T) {
	for _, c := range []struct{ cell, want string }{
		{"a", "a"}, {"", `""`}, {none, ""}, {"a b", "a b"}, {" a", `" a"`}, {"a ", `"a "`}, {"a,b", `"a,b"`}, {`a"b"`, `"a""b"""`}, {"a\nb", "\"a\nb\""},
		{"\r", "\"\r\""}, {"a\tb", "a\tb"}, {"\t", "\"\t\""}, {"\uFEFF", "\"\uFEFF\""},
	} {
		if got := string(AppendCell([]byte("x"), []byte(c.cell), ',', c.cell == none)); got != "x"+c.want {
			t.Errorf("%q: %s, want x%s", c.cell, got, c.want)
		}
	}
}

// TestMemory checks that rows without cells do not take the room of full ones
// at the start, and that a parser does not allocate by rows.
func TestMemory(t *testing.T) {
	p := &Parser{Dialect: Dialect{Comma: ','}, Columns: 1000, Want: table.FirstColumns(1000)}
	b := new(table.Batch)
	if p.Parse(b, nil, bytes.Repeat([]byte("\n"), 1<<20)); cap(b.Columns[0].Start) > 1<<11 {
		t.Errorf("room for %d rows of none", cap(b.Columns[0].Start))
	}
	text := []byte(strings.Repeat("12.5,abc,\"d\"\"\"\n", 1000))
	p, at := &Parser{Dialect: Dialect{Comma: ','}, Columns: 3, Want: []int{0, 2}}, new(table.RowOffsets)
	p.Parse(b, at, text)
	if n := testing.AllocsPerRun(5, func() { p.Parse(b, at, text) }); n > 0 {
		t.Errorf("%v allocations for 1000 rows", n)
	}
}
