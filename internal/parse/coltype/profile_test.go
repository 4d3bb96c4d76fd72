package coltype

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"parley/internal/parse/cell"
)

func TestSuspectedCodes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	celsius := func() float64 { return math.Round(150+80*r.NormFloat64()) / 10 }
	for name, c := range map[string]struct {
		usual func() float64
		codes []float64 // each in 20 rows
		want  string
	}{
		"negative":       {celsius, []float64{-9999}, `"-9999"`},
		"both ends":      {celsius, []float64{-999, -998, 99999}, `"-999", "-998", "99999"`},
		"float32":        {celsius, []float64{float64(float32(-999.9))}, `"-999.9"`},
		"unusual":        {celsius, []float64{123456}, `"123456"`},
		"only negative":  {func() float64 { return 1e5 * r.Float64() }, []float64{-999}, `"-999"`},
		"scale":          {func() float64 { return float64(1 + r.IntN(5)) }, []float64{99}, `"99"`},
		"zeros":          {func() float64 { return 1e6 + r.NormFloat64() }, []float64{0}, ""},
		"heavy tails":    {func() float64 { return math.Round(r.NormFloat64() / r.NormFloat64()) }, nil, ""},
		"mostly zeros":   {func() float64 { return math.Floor(math.Exp(4*r.NormFloat64() - 5)) }, nil, ""},
		"capped":         {func() float64 { return min(999, math.Round(math.Exp(4+2*r.NormFloat64()))) }, nil, ""},
		"two values":     {func() float64 { return 0 }, []float64{999}, ""},
		"highest price":  {func() float64 { return float64(199 + 100*r.IntN(5)) }, []float64{999}, ""},
		"minus one, too": {func() float64 { return float64(r.IntN(2)) }, []float64{-1}, ""},
	} {
		var halves [2]Profile
		for i := range 1000 {
			x := c.usual()
			if i < 20*len(c.codes) {
				x = c.codes[i/20]
			}
			halves[i%2].AddNumber(nil, x, 1)
		}
		halves[0].Merge(&halves[1])
		if got, rows := halves[0].SuspectedMissingCodes(); got != c.want || got != "" && rows != int64(20*len(c.codes)) {
			t.Errorf("%s: %s in %d rows, want %s", name, got, rows, c.want)
		}
	}
}

func TestAmounts(t *testing.T) {
	for text, want := range map[string]float64{
		"$3,500.00": 3500, "-$5.00": -5, "($5.00)": -5, " $ (1,005.00)": -1005, " $ 5.00 ": 5, "$ -": 0, "5.00-": -5, "$5-": -5,
		"−5.5": -5.5, "US$ 7": 7, "12kr": 12, "1,200円": 1200,
	} {
		var p Profile
		p.Add([]byte(text), 1)
		if got, ok := cell.PointNumber.Number([]byte(text)); !ok || got != want || p.Point != 1 {
			t.Errorf("%q is %v, %v; looked at: %d", text, got, ok, p.Point)
		}
	}
	for _, text := range []string{"5-", "$(5", "$-5-", "--5.0", "R100", "5 kr €"} {
		if got, ok := cell.PointNumber.Number([]byte(text)); ok {
			t.Errorf("%q is %v", text, got)
		}
	}
	if _, ok := cell.PointNumber.FormattedNumber([]byte("12 kr"), true); ok {
		t.Error("the rules before version 4 read kr")
	}
}

// TestStringsOfTypedFiles: text is parsed where it can only be amounts or times, and no row gets bad.
func TestStringsOfTypedFiles(t *testing.T) {
	many := cells(40, func(i int) string { return "$" + strconv.Itoa(i) }, 41)
	for _, c := range []struct {
		cells []string
		want  cell.Reading
	}{
		{[]string{"$1,825", "$975"}, cell.PointNumber},
		{[]string{"1.825 €", "975 €"}, cell.CommaNumber},
		{[]string{"1.234,50 €", "NA"}, cell.CommaNumber},
		{[]string{"2024-01-31", "2024-02-01"}, cell.AsTime},
		{[]string{"31/1/2024", "1/2/2024"}, cell.DayFirst},
		{[]string{"3/1/2024", "1/2/2024"}, cell.AsCategory},
		{[]string{"100", "200"}, cell.AsCategory},
		{slices.Concat(many, []string{"free"}), cell.AsCategory},
	} {
		p, names := lookAt(c.cells)
		if got := p.Decide(cell.AsCategory, names); got != c.want {
			t.Errorf("%q: %s, want %s", c.cells, got, c.want)
		}
		if p.Rules = 3; p.Decide(cell.AsCategory, names) != cell.AsCategory {
			t.Errorf("%q are no names by the rules before version 4", c.cells)
		}
	}
}

func TestExtendedOnly(t *testing.T) {
	old := Profile{Rules: 4}
	if old.Add([]byte("20240131T070509"), 1); old.Times != 0 {
		t.Error("earlier rules take the basic format for a time")
	}
}
