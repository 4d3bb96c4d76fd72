package condition

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// matching returns the rows of the column x that match, or the first error.
func matching(t *testing.T, where string, n Notation, x table.Column) string {
	t.Helper()
	u, err := ParseUntyped(where)
	if err != nil {
		t.Fatal(err)
	}
	m := u.Matcher(u.Names, n)
	var rows []int
	for row := range x.Missing {
		ok, err := m.Matches([]table.Column{x}, row)
		if err != nil {
			return err.Error()
		}
		if ok {
			rows = append(rows, row)
		}
	}
	return fmt.Sprint(rows)
}

func TestFloat32CellsEqualTheirText(t *testing.T) {
	x := table.Column{Kind: table.Number}
	for _, v := range []float32{0, 0.3, 4.1, 4.2, 3e38} {
		x.AddNumber(float64(v))
	}
	single := Notation{Declared: map[string]Kind{"x": Float32}}
	for where, want := range map[string]string{
		"x >= 4.1": "[2 3 4]", "x > 0.3": "[2 3 4]", "x = 0.3": "[1]", "x != 4.1": "[0 1 3 4]", "x in (7, 4.1, 0.3)": "[1 2]",
		"x between 0.3 and 4.1": "[1 2]", "x < 1e300": "[0 1 2 3 4]", "x < 1e-300": "[0]",
	} {
		if got := matching(t, where, single, x); got != want {
			t.Errorf("%s: got %s, want %s", where, got, want)
		}
		typed, err := Parse(where, []Column{{"x", Float32}})
		if err != nil {
			t.Fatal(err)
		}
		var rows []int
		for row := range x.Numbers {
			if typed.Holds([]table.Column{x}, row) {
				rows = append(rows, row)
			}
		}
		if fmt.Sprint(rows) != want {
			t.Errorf("%s in a table: got %v, want %s", where, rows, want)
		}
	}
	if got := matching(t, "x >= 4.1", Notation{}, x); got != "[3 4]" {
		t.Errorf("the same values as 64-bit floats: got %s", got)
	}
}

func TestNumbersAreNotOrderedAsStrings(t *testing.T) {
	texts := func(plain []bool, cells ...string) table.Column {
		c := table.Column{Plain: plain}
		for _, text := range cells {
			c.AddText([]byte(text))
		}
		return c
	}
	const refused = "write a number without quotes"
	for _, c := range []struct {
		name, where string
		notation    Notation
		x           table.Column
		want        string
	}{
		{"numbers of JSON", "x <= '20'", Notation{}, texts([]bool{true}, "11"), refused},
		{"numbers of JSON and a word", "x < 'z'", Notation{}, texts([]bool{true}, "11"), refused},
		{"equal to a number of JSON", "x = '11'", Notation{}, texts([]bool{true}, "11"), "[0]"},
		{"strings of JSON", "x <= '20'", Notation{}, texts([]bool{false, false}, "199", "3"), "[0]"},
		{"csv", "x between '1' and '20'", Notation{}, texts(nil, "11", "199"), refused},
		{"padded codes in csv", "x <= '020'", Notation{}, texts(nil, "003", "020", "199", "x"), "[0 1]"},
		{"categories in csv", "x <= '20'", Notation{Read: map[string]cell.Reading{"x": cell.AsCategory}}, texts(nil, "199"), "[0]"},
		{"strings of Parquet", "x <= '20'", Notation{Declared: map[string]Kind{"x": Text}}, texts(nil, "199", "3"), "[0]"},
	} {
		if got := matching(t, c.where, c.notation, c.x); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
