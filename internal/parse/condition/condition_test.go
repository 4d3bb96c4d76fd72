package condition

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/param"
	"parley/internal/rows/table"
)

var columns = []Column{{"n", Exact}, {"amount", Exact}, {"f", Float}, {"city name", Text}, {"day", Date}, {"at", Time}, {"ok", Bool}, {"raw", Bytes}, {"list", ""}, {"local", LocalTime}}

// values are what cells and literals are made of, by column, as the cell and as the literal is
// written. They ascend.
var values = [][]struct {
	cell    any
	literal string
}{
	{{math.Inf(-1), ""}, {"-9007199254740993", "-9007199254740993"}, {-3.0, "-3"}, {0.0, "0"}, {1.0, "1.0"}, {nil, "1.5"}, {2.0, "2e0"}, {9007199254740992.0, "9007199254740992"}, {"9007199254740993", "9007199254740993"}},
	{{"-0.30", "-0.3"}, {"0.00", "0"}, {"0.10", ".1"}, {"0.30", "0.30"}, {nil, "0.3000000000000000000001"}, {"12345678901234567890.12", "12345678901234567890.12"}, {"12345678901234567890.13", "12345678901234567890.13"}},
	{{math.Inf(-1), ""}, {-0.5, "-0.5"}, {0.0, "0"}, {0.1, "0.1"}, {float64(float32(0.1)), ""}, {1e300, "1e300"}, {math.Inf(1), ""}, {math.NaN(), ""}},
	{{"", "''"}, {"Os", "'Os'"}, {"Oslo", "'Oslo'"}, {"Oslo's", "'Oslo''s'"}, {"a", "'a'"}, {"zz", "'zz'"}, {"Æ", "'Æ'"}},
	{{"0001-01-01T00:00:00Z", "'0001-01-01'"}, {day(-1), "'1969-12-31'"}, {day(0), "'1970-01-01'"}, {day(19000), "'2022-01-08'"}, {"9999-12-31T00:00:00Z", "'9999-12-31'"}, {"+10000-01-01T00:00:00Z", ""}},
	{{day(-1), "'1969-12-31'"}, {day(0) + 1500, "'1970-01-01 00:00:00.0000015'"}, {day(19000), "'2022-01-08T01:00:00+01:00'"}, {"9999-12-31T00:00:00Z", "'9999-12-31 00:00:00'"}},
	{{"false", "false"}, {"true", "TRUE"}},
}

func day(n int64) int64 { return n * 86_400e9 }

// column returns cells, whose values are at these positions; -1 for missing ones.
func column(of int, at []int) table.Column {
	c := table.Column{Missing: make([]bool, len(at)), Numbers: make([]float64, len(at)), Times: make([]int64, len(at)), Start: make([]uint32, len(at)), End: make([]uint32, len(at))}
	for i, at := range at {
		if c.Start[i], c.End[i] = uint32(len(c.Text)), uint32(len(c.Text)); at < 0 {
			c.Missing[i] = true
			continue
		}
		switch v := values[of][at].cell.(type) {
		case string:
			c.Text = append(c.Text, v...)
			c.End[i] = uint32(len(c.Text))
		case float64:
			c.Kind, c.Numbers[i] = table.Number, v
		case int64:
			c.Kind, c.Times[i] = table.Time, v
		}
	}
	return c
}

// random writes a condition, and returns what it is for a row: 1, 0, or -1 for unknown.
func random(r *rand.Rand, depth int) (text string, is func(row []int) int) {
	if depth > 0 && r.IntN(3) > 0 {
		a, isA := random(r, depth-1)
		b, isB := random(r, depth-1)
		switch r.IntN(3) {
		case 0:
			return "(" + a + ") and (" + b + ")", func(row []int) int { return all(isA(row), isB(row)) }
		case 1:
			return "(" + a + ") OR (" + b + ")", func(row []int) int { return opposite(all(opposite(isA(row)), opposite(isB(row)))) }
		}
		return "not (" + a + ")", func(row []int) int { return opposite(isA(row)) }
	}
	of := r.IntN(len(values))
	name := columns[of].Name
	if strings.Contains(name, " ") {
		name = `"` + name + `"`
	}
	literal := func() (int, string) {
		for {
			if at := r.IntN(len(values[of])); values[of][at].literal != "" {
				return at, values[of][at].literal
			}
		}
	}
	known := func(is func(at int) bool) func(row []int) int {
		return func(row []int) int {
			if row[of] < 0 {
				return -1
			}
			return truthOf(is(row[of]))
		}
	}
	a, first := literal()
	b, second := literal()
	switch r.IntN(6) {
	case 0:
		return name + " is null", func(row []int) int { return truthOf(row[of] < 0) }
	case 1:
		return name + " is not null", func(row []int) int { return truthOf(row[of] >= 0) }
	case 2:
		return fmt.Sprintf("%s in (%s, %s)", name, first, second), known(func(at int) bool { return at == a || at == b })
	case 3:
		return fmt.Sprintf("%s not between %s and %s", name, first, second), known(func(at int) bool { return at < a || at > b })
	}
	sign := []string{"=", "!=", "<>", "<", "<=", ">", ">="}[r.IntN(7)]
	return name + sign + first, known(func(at int) bool {
		switch c := cmp.Compare(at, a); sign {
		case "=":
			return c == 0
		case "<":
			return c < 0
		case "<=":
			return c <= 0
		case ">":
			return c > 0
		case ">=":
			return c >= 0
		default:
			return c != 0
		}
	})
}

func truthOf(b bool) int {
	if b {
		return 1
	}
	return 0
}

func all(a, b int) int {
	switch {
	case a == 0 || b == 0:
		return 0
	case a < 0 || b < 0:
		return -1
	}
	return 1
}

func opposite(a int) int {
	if a < 0 {
		return a
	}
	return 1 - a
}

// TestRandomConditions holds conditions on random rows against a plain evaluation, and what is
// told of all rows by their bounds against that of each.
func TestRandomConditions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	left, tries := 0, 30_000
	if testing.Short() {
		tries = 3_000
	}
	for range tries {
		text, is := random(r, 3)
		c, err := Parse(text, columns)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		const rows = 3
		at := make([][]int, len(values)) // by column
		for of := range at {
			for range rows {
				position := r.IntN(len(values[of])+1) - 1
				if position >= 0 && values[of][position].cell == nil {
					position = -1
				}
				at[of] = append(at[of], position)
			}
		}
		var known []Range
		cells := make([][]table.Column, rows)
		for _, of := range c.Columns {
			known = append(known, rangeOf(r, of, at[of]))
			for row := range rows {
				cells[row] = append(cells[row], column(of, at[of][row:row+1]))
			}
		}
		may := c.May(known)
		if !may {
			left++
		}
		for row := range rows {
			positions := make([]int, len(values))
			for of := range positions {
				positions[of] = at[of][row]
			}
			want := is(positions) == 1
			if got := c.Holds(cells[row], 0); got != want {
				t.Fatalf("%s is %t of %v", text, got, positions)
			}
			if want && !may {
				t.Fatalf("%s cannot be by %+v, but is for %v", text, known, positions)
			}
		}
	}
	if left < tries/6 {
		t.Errorf("only %d times nothing was to be read", left)
	}
}

// rangeOf returns what may be known of values: some of it is left out.
func rangeOf(r *rand.Rand, of int, at []int) (known Range) {
	least, most, missing := len(values[of]), -1, 0
	for _, at := range at {
		if at < 0 {
			missing++
			continue
		}
		least, most = min(least, at), max(most, at)
	}
	known.Full, known.Void = missing == 0 && r.IntN(4) > 0, missing == len(at) && r.IntN(4) > 0
	if missing == len(at) {
		return known
	}
	if r.IntN(5) > 0 {
		c := column(of, []int{least})
		known.Least = &c
	}
	if r.IntN(5) > 0 {
		c := column(of, []int{most})
		if columns[of].Kind == Text && r.IntN(2) == 0 { // as writers do with long ones
			known.Cut, c.End[0] = true, min(c.End[0], 2)
		}
		known.Most = &c
	}
	return known
}

// TestErrors has conditions that cannot be read.
func TestErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                               "character 1, the end: expected a column name, ( or NOT",
		"n > 1 n":                        `character 7, "n": expected AND, OR or the end of the condition`,
		"x = 1":                          `character 1, "x = 1": there is no such column; the columns are n, amount, f, city name, day`,
		"n = 'a'":                        `character 5, "'a'": the column has numbers: write a number, such as 12.5`,
		"ok and n = 1":                   `character 4, "and n = 1": expected = != < <= > >= IN, BETWEEN or IS NULL after a column`,
		`"city name" = "Oslo"`:           `character 15, "\"Oslo\"": the column has strings: write a string in single quotes`,
		"`city name` = 'Ålesund' or":     "character 27, the end: expected a column name",
		"day > '2024-01-31 10:00'":       "the column has dates: write a date, such as '2024-01-31'",
		"at > 'soon'":                    "the column has times: write a time",
		"local > '2024-01-31T10:00Z'":    "write a time without a zone",
		"n = null":                       "nothing is equal to null: use IS NULL",
		"(n = 1":                         "character 7, the end: expected )",
		"n in 1":                         "character 6, \"1\": expected (",
		"n between 1 or 2":               "expected AND",
		"n == 1":                         `character 4, "= 1": expected a value: write = instead of ==`,
		"n = 1e999":                      "a number within the range of 64-bit floats",
		"n = 1e-999999999":               "a number within the range of 64-bit floats",
		"\"city name\" = 'Oslo":          "character 15, \"'Oslo\": the quote is not closed",
		"raw = 'a'":                      "bytes cannot be compared",
		"list is null":                   "columns of this type are not supported",
		strings.Repeat("(", maxLength+1): "the condition has 65537 bytes",
		strings.Repeat("(", maxLength):   "expected a column name",
	} {
		_, err := Parse(text, columns)
		if err == nil || !strings.Contains(err.Error(), want) || param.KindOf(err) != param.Invalid {
			t.Errorf("%.40s: %v; want %s", text, err, want)
		}
	}
}
