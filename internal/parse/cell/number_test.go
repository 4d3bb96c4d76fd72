package cell

import "testing"

func TestWrittenNumbers(t *testing.T) {
	for _, c := range []struct {
		text         string
		point, comma float64 // 0: no number
	}{
		{"1,234.5", 1234.5, 0}, {"1.234,5", 0, 1234.5}, {"1,234", 1234, 1.234}, {"1.234", 1.234, 1234}, {"-1,234,567", -1234567, 0}, {"1'234.50", 1234.5, 0},
		{"1 234,5", 0, 1234.5}, {"1\u00a0234\u202f567", 1234567, 1234567}, {"12,34,567.5", 1234567.5, 0}, {"$1,234", 1234, 1.234}, {"-$5.5", -5.5, 0}, {"5 €", 5, 5},
		{"(1,234.50)", -1234.5, 0}, {"12.5 %", 12.5, 0}, {"USD 5", 5, 5}, {".5", .5, 0}, {",5", 0, .5}, {"5.", 5, 0}, {"5,", 0, 5},
		{"1,23,4", 0, 0}, {"1,2345", 0, 1.2345}, {"$5 €", 0, 0}, {"", 0, 0}, {"-", 0, 0}, {"%", 0, 0}, {"1.2.3", 0, 0}, {"1,234 567", 0, 0}, {"0,123,456", 0, 0}, {"--5", 0, 0},
		{"(-5)", 0, 0}, {"5 kg", 0, 0}, {"1e5", 0, 0},
	} {
		x, _, ok := ParseFormattedNumber([]byte(c.text), false)
		y, _, also := ParseFormattedNumber([]byte(c.text), true)
		if ok != (c.point != 0) || ok && x != c.point || also != (c.comma != 0) || also && y != c.comma {
			t.Errorf("%q: %v %v, %v %v", c.text, x, ok, y, also)
		}
	}
}

func TestUsualMissing(t *testing.T) {
	for i, text := range MissingSpellings {
		if MissingSpelling([]byte(text)) != i {
			t.Errorf("%q is not found", text)
		}
	}
	for _, name := range []string{"Namibia", "Ned", "0", "-5", "n", "N", "NULLS"} {
		if MissingSpelling([]byte(name)) >= 0 {
			t.Errorf("%s stands for no value", name)
		}
	}
}
