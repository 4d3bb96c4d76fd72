package survey

import (
	"fmt"
	"testing"
)

func TestWhichColumnsHaveAUnit(t *testing.T) {
	type cells = func(i int) string
	all := func(format string) cells {
		return func(i int) string { return fmt.Sprintf(format, 10+i%50) }
	}
	except := func(usual cells, text string) cells {
		return func(i int) string {
			if i == 7 {
				return text
			}
			return usual(i)
		}
	}
	for _, c := range []struct {
		cells cells
		unit  string
	}{
		{all("%d bhp"), "bhp"}, {all("%d.5kg"), "kg"}, {all("1,0%d CC"), "CC"}, {all("%d,5 m²"), "m²"}, {all("-%d °C"), "°C"},
		{all("%d sq ft"), "sq ft"}, {all("%d km/h"), "km/h"}, {all("%dm"), "m"},
		{except(all("%d mg/l"), "<5 mg/l"), "mg/l"},
		{except(all("%d bhp"), "0"), "bhp"}, {except(all("%d bhp"), " bhp"), "bhp"}, {except(all("%d bhp"), "NA"), "bhp"},
		{except(all("%d kmpl"), "17 km/kg"), ""}, {except(all("%d bhp"), "$5"), ""},
		{all("%dA"), ""}, {all("2%dB"), ""}, {all("%dth"), ""}, {all("19%ds"), ""}, {all("%d Main St"), ""}, {all("%d Broadway"), ""},
		{all("0%d AB"), ""}, {all("%dNm@ 2000rpm"), ""}, {all("%d-99 kg"), ""}, {all("1.0%d km"), ""},
		{func(i int) string { return fmt.Sprintf("%d months", 36+i%2*24) }, ""},
	} {
		got := take(t, "csv", rowsOf("x", 200, c.cells)).Columns[0]
		if got.unit != c.unit || got.isNumeric() != (c.unit != "") || got.mismatches > 0 {
			t.Errorf("%s and %s: %s with the unit %q and %d mismatches", c.cells(0), c.cells(7), got.Type, got.unit, got.mismatches)
		}
	}
}
