package condition

import (
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/rows/table"
)

// An IN list means what the comparisons with its values do, joined by OR.
func TestListEqualsItsComparisons(t *testing.T) {
	literals := []string{"0", "-0.0", "1", "1.0", "2.5", "7", "9007199254740992", "9007199254740993", "'7'", "'a'", "'NA'", "''",
		"'2024-01-31'", "true"}
	var texts, numbers table.Column
	for _, text := range []string{"0", "1", " 1.0", "2.5", "007", "7", "8", "9007199254740993", "a", "b", "NA", "", "inf", "2024-01-31", "t"} {
		texts.AddText([]byte(text))
	}
	numbers.Kind = table.Number
	for _, x := range []float64{0, 1, 2.5, 7, 8, 1 << 53} {
		numbers.AddNumber(x)
	}
	texts.AddMissing()
	numbers.AddMissing()

	matcher := func(text string, n Notation) *Matcher {
		u, err := ParseUntyped(text)
		if err != nil {
			t.Fatal(err)
		}
		return u.Matcher(u.Names, n)
	}
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var list []string
		for range 1 + r.IntN(5) {
			list = append(list, literals[r.IntN(len(literals))])
		}
		not, notation := []string{"", "not "}[r.IntN(2)], Notation{NoNull: r.IntN(2) == 0}
		in := matcher("x "+not+"in ("+strings.Join(list, ",")+")", notation)
		or := matcher(not+"(x = "+strings.Join(list, " or x = ")+")", notation)
		for _, c := range []table.Column{texts, numbers} {
			for row := range c.Len() {
				got, err := in.Matches([]table.Column{c}, row)
				want, wantErr := or.Matches([]table.Column{c}, row)
				if got != want || (err == nil) != (wantErr == nil) {
					t.Fatalf("%q %sin %v: got %t, %v, want %t, %v", c.AppendText(nil, row), not, list, got, err, want, wantErr)
				}
			}
		}
	}
}
