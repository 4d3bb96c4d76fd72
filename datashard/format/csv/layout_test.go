package csv

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
)

// read returns the cells of a file by the names of their columns.
func read(t *testing.T, text string, comma byte, given []string) (names []string, cells [][]string) {
	t.Helper()
	l, err := DetectLayout([]byte(text), false, comma, given)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	b, _ := parseAs(t, text[l.Next:], l.Dialect, l.Columns)
	for _, row := range rows(b) {
		if row != nil && l.Cells != nil {
			var some []string
			for _, i := range l.Cells {
				some = append(some, row[i])
			}
			row = some
		}
		cells = append(cells, row)
	}
	return l.Names, cells
}

// TestSurroundings: a table is the same whatever programs put around it.
func TestSurroundings(t *testing.T) {
	names, want := []string{"a", "b"}, [][]string{{"0.5", "x"}, {"1.5", "y"}, {"2.5", "x"}}
	for what, text := range map[string]string{
		"plain":                    "a,b\n0.5,x\n1.5,y\n2.5,x\n",
		"index of pandas":          ",a,b\n0,0.5,x\n1,1.5,y\n2,2.5,x\n",
		"two indexes of pandas":    ",,a,b\nu,0,0.5,x\nu,1,1.5,y\nv,0,2.5,x\n",
		"write.csv of R":           "\"\",\"a\",\"b\"\n\"1\",0.5,\"x\"\n\"2\",1.5,\"y\"\n\"3\",2.5,\"x\"\n",
		"write.table of R":         "\"a\",\"b\"\n\"Oslo\",0.5,\"x\"\n\"Rome\",1.5,\"y\"\n\"Bern\",2.5,\"x\"\n",
		"write.table of R, tabs":   "a\tb\nOslo\t0.5\tx\nRome\t1.5\ty\nBern\t2.5\tx\n",
		"row numbers":              "a,b\n1,0.5,x\n2,1.5,y\n3,2.5,x\n",
		"commas at the end":        "a,b,,\n0.5,x,,\n1.5,y,,\n2.5,x,,\n",
		"commas behind the rows":   "a,b\n0.5,x,\n1.5,y,\n2.5,x,\n",
		"commas behind the header": "a,b,\n0.5,x\n1.5,y\n2.5,x\n",
		"an empty column between":  "a,,b\n0.5,,x\n1.5,,y\n2.5,,x\n",
		"empty rows":               ",,\na,b,\n0.5,x,\n,,\n1.5,y,\n2.5,x,\n , ,\n,,\n",
		"separator of Excel":       "sep=;\r\na;b\r\n0.5;x\r\n1.5;y\r\n2.5;x\r\n",
		"quoted separator":         "\"sep=|\"\na|b\n0.5|x\n1.5|y\n2.5|x\n",
		"separator of one column":  "SEP=,\na,b\n0.5,x\n1.5,y\n2.5,x\n",
	} {
		gotNames, got := read(t, text, 0, nil)
		if diff := cmp.Diff(want, got); diff != "" || !cmp.Equal(names, gotNames) {
			t.Errorf("%s: %q (-want +got)\n%s", what, gotNames, diff)
		}
	}
	if gotNames, got := read(t, "a;b\n0.5;x\n1.5;y\n2.5;x\n", '\t', nil); !cmp.Equal(want, got) || !cmp.Equal(names, gotNames) {
		t.Errorf("semicolons in tsv: %q %q", gotNames, got)
	}
	for what, text := range map[string]string{
		"no header":              "0.5,x\n1.5,y\n2.5,x\n",
		"a header that says it":  "a,b\n0.5,x\n1.5,y\n2.5,x\n",
		"commas behind the rows": "0.5,x,\n1.5,y,\n2.5,x,\n",
	} {
		if gotNames, got := read(t, text, 0, names); !cmp.Equal(want, got) || !cmp.Equal(names, gotNames) {
			t.Errorf("named, %s: %q %q", what, gotNames, got)
		}
	}
}

// TestNumbersAsNames: pandas names columns by numbers, and tables have years as names.
func TestNumbersAsNames(t *testing.T) {
	for _, text := range []string{
		"0,1,2\n0.5,7,1\n0.7,8,0\n", ",0,1\n0,3,4\n1,5,6\n", ",0\n0,3\n1,5\n", "country,1990,1991\nNorway,5.5,6.5\nItaly,1.5,1950\n", "name,2020\nBolt,3\nNut,5\n",
		"400.5,401,401.5,402\n1,2,3,4\n3,4,5,6\n", "city,colour\nOslo,red\nRome,red\n", "x\nx\ny\n", "1,2\n",
		"city,price\nOslo,5.5\nRome,7\nTotal,13\n", "a,b\n1,2\n1,2\n2,4\n", "city,price,amount\nOslo,NA,-\nRome,7,3\nBern,7,3\n",
	} {
		if _, err := DetectLayout([]byte(text), false, 0, nil); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// TestRepeatedHeader: files that were joined have their header, although it recurs among the rows.
func TestRepeatedHeader(t *testing.T) {
	for _, c := range []struct{ header, mark, rows string }{
		{"x,site,clicked\n", "", "0.5,a,1\n1.5,b,0\n"},
		{"\"x\",\"site\"\r\n", "\uFEFF", "0.5,a\r\n1.5,b\r\n"},
		{"country,1990,1991\n", "", "Norway,5.5,6.5\nItaly,1.5,2\n"},
		{"city,colour\n", "", "Oslo,red\nRome,blue\n"},
	} {
		part := c.header + strings.Repeat(c.rows, 10)
		if _, err := DetectLayout([]byte(part+c.mark+part+c.mark+part), false, 0, nil); err != nil {
			t.Errorf("%q: %v", c.header, err)
		}
	}
}

func TestRefusedLayouts(t *testing.T) {
	const (
		title    = `the first line, "Orders of May", looks like a title above the table`
		row      = "the first line looks like data, not like a header"
		oneShort = "the rows have 3 cells and the header has 2: if "
	)
	for _, c := range []struct{ text, want string }{
		{"Orders of May,,\n,,\namount,items,paid\n5.5,2,0\n7,4,1\n", title},
		{"Orders of May\n\namount,items,paid\n5.5,2,0\n7,4,1\n", title},
		{"Orders of May\nall shops\namount;items;paid\n5,5;2;0\n7;4;1\n", title},
		{"Orders of May,,\ncity,colour,shape\nOslo,red,round\nRome,red,flat\n", title},
		{"Details,Values,,\ncity,price,amount,paid\nOslo,5.5,2,0\nRome,7,4,1\n", `the first line, "Details,Values", looks like a title`},
		{"# Exported: today\n# Source: shop\ncity,price\nOslo,5.5\nRome,7\n", `the first line, "# Exported: today", looks like a title`},
		{"city,price,amount,paid\n,$,$,-\nOslo,5.5,2,0\nRome,7,4,1\n", `the line below the header, which begins with "$", has text in columns that are otherwise numeric`},
		{"city,price\nOslo,5.5\nRome,7\nTotal,12.5\n,\n", `the last row, "Total", holds the totals of the other rows: delete it`},
		{"5.1,3.5,0.2,setosa\n4.9,3.1,0.3,setosa\n6.3,3.3,2.5,virginica\n", row},
		{"0.5,1,0\n0.7,0,1\n0.6,1,1\n", row},
		{"Bolt,3\nNut,5\nNail,2\n", row},
		{"39,NA,7.5\n50,2,8.5\n38,3,1\n", row},
		{"Oslo,red\nRome,blue\nOslo,red\nRome,red\n", row},
		{"Oslo,Norway\nRome,Italy\nOslo,Norway\nRome,Italy\n", row},
		{"name,price\nBolt,1,5\nNut,2,5\nNail,3,9\n", oneShort}, // 1,5 is a number
		{"a,,c\n1,2,3\n", "column 2 has no name"},
		{"a,b,\n1,2,3\n", "column 3 has no name"},
	} {
		l, err := DetectLayout([]byte(c.text), false, 0, nil)
		if err == nil || !strings.HasPrefix(err.Error(), c.want) || param.KindOf(err) != param.Invalid {
			t.Errorf("%q: %+v, %v, want %s", c.text, l, err, c.want)
		}
	}
}

// TestQuotes reads texts that are quoted in another way than csv.
func TestQuotes(t *testing.T) {
	for _, c := range []struct {
		text  string
		comma byte
		want  [][]string
	}{
		{"a,b\n\"says \\\"hello\\\", left\",1\nx\\y,2\n\"at end\\\"\",3\n\"C:\\\\\",4\n\"\",5\n", ',', [][]string{{`says "hello", left`, "1"}, {`x\y`, "2"}, {`at end"`, "3"}, {`C:\`, "4"}, {"", "5"}}},
		{"a,b\n\"C:\\\",1\n\"D:\\\",2\n", ',', [][]string{{`C:\`, "1"}, {`D:\`, "2"}}},
		{"a\tb\n\"Rome\t1\nJaws\t2\nDundee\"\t3\n", '\t', [][]string{{`"Rome`, "1"}, {"Jaws", "2"}, {`Dundee"`, "3"}}},
		{"a\tb\n\"Rome, Open City\t1\n\"Crocodile\" Dundee\t2\n", '\t', [][]string{{`"Rome, Open City`, "1"}, {`"Crocodile" Dundee`, "2"}}},
		{"a\tb\n\"x\ty\"\t1\n\"two\nlines\"\t2\n\"so \"\"x\"\"\"\t3\n", '\t', [][]string{{"x\ty", "1"}, {"two\nlines", "2"}, {`so "x"`, "3"}}},
		{"a\tb\n\"x\"\t1\n\"y\"\t2\n", '\t', [][]string{{"x", "1"}, {"y", "2"}}},
		{"a\n\"two\nlines\"\nx\n", '\t', [][]string{{"two\nlines"}, {"x"}}},
	} {
		if _, got := read(t, c.text, c.comma, nil); !cmp.Equal(c.want, got) {
			t.Errorf("%q: (-want +got)\n%s", c.text, cmp.Diff(c.want, got))
		}
	}
}

// TestJudgeLater: what is cut off at the end of a text is no sign of another way of quoting.
func TestJudgeLater(t *testing.T) {
	if q, sure := DetectQuotes([]byte("x\t1\ny\t\"two\nlines"), '\t', 2, true); q != Doubled || sure {
		t.Errorf("%v, %v", q, sure)
	}
	if q, sure := DetectQuotes([]byte("\"a, b\",1\n"), ',', 2, true); q != Doubled || sure {
		t.Errorf("%v, %v", q, sure)
	}
}
