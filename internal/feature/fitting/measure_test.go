package fitting

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
)

func TestNumbersWithUnits(t *testing.T) {
	declared := []Spec{{Features: []job.Feature{{Numeric: "x", Scale: 1}}}, {Read: map[string]cell.Reading{"x": cell.AsNumber}}}
	for _, format := range []string{"%d.5 bhp", "%d.5bhp"} { // a quick test takes the second for a name
		train := generated("x", 40, func(i int) string { return fmt.Sprintf(format, 60+i) })
		for _, s := range declared {
			s.Rules = feature.Rules
			_, tr := train.inferred(t, s)
			got := parse("x", "74 bhp", "74bhp", "74", " 74.0  bhp ", "7.4e1", "", "bhp", "NA", "75 bhp").modelRows(t, tr)
			same(t, got[1:5], []string{got[0], got[0], got[0], got[0]})
			same(t, got[6:8], []string{got[5], got[5]})
			if got[0] == got[5] || got[0] == got[8] {
				t.Errorf("%s: the rows are %q", format, got)
			}
			others := parse("x", "74 kW", "74 BHP", "74 kbhp", "$74", "74%", "$74 bhp", "74 bhp bhp", "bhp 74")
			if _, bad := others.apply(t, tr); len(bad) != 8 || !strings.Contains(bad[0].Reason, "write it in bhp") {
				t.Errorf("%s: the bad rows are %q", format, reasons(bad))
			}
		}
	}
}

func TestUnitsOfInferredAndOlderColumns(t *testing.T) {
	train := generated("x", 80, func(i int) string { return fmt.Sprintf("%d bhp", 60+i/2) })
	f, tr := train.inferred(t, Spec{Rules: feature.Rules})
	if in := tr.Inputs(); in[0].Written != "point bhp" {
		t.Errorf("an inferred column gives %+v, because %q", in, f.Decisions()[0].Why)
	}
	numeric := map[string]cell.Reading{"x": cell.AsNumber}
	if got := train.fit(t, Spec{Rules: 5, Read: numeric}).Readings()["x"]; got != cell.AsNumber {
		t.Errorf("older rules read the column as %q", got)
	}
	_, bare := parse("x", "1", "2").inferred(t, Spec{Rules: feature.Rules, Read: numeric})
	if _, bad := train.apply(t, bare); len(bad) != 80 {
		t.Errorf("a model of bare numbers rejects %d of 80 numbers with a unit", len(bad))
	}
}

func TestUnitOfADeclaredColumn(t *testing.T) {
	for _, c := range []struct {
		usual, rare string // rare is in one row of 40
		given, want cell.Reading
	}{
		{"%d kmpl", "%d km/kg", cell.AsNumber, "point kmpl"},
		{"%d", "%d kg", cell.AsNumber, cell.AsNumber},
		{"%dA", "%d", cell.AsNumber, "point A"},
		{"1.0%d km", "9%d km", cell.AsNumber, cell.AsNumber},
		{"1.0%d km", "9%d km", cell.CommaNumber, "comma km"},
		{"1.0%d km", "%d.5 km", cell.AsNumber, "point km"},
	} {
		d := generated("x", 40, func(i int) string {
			if i == 7 {
				return fmt.Sprintf(c.rare, 10+i)
			}
			return fmt.Sprintf(c.usual, 10+i)
		})
		if got := d.fit(t, Spec{Rules: feature.Rules, Read: map[string]cell.Reading{"x": c.given}}).Readings()["x"]; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
