package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFittedTable(t *testing.T) {
	for text, want := range map[string]string{
		"Segments\n\ttype\trows\tmean_prediction\tmean_label\tmse\n\thouse\t12\t0.5\t0.25\t4.319e+10\n": `Segments
  type   rows  mean_prediction
  house  12    0.5

  type   mean_label  mse
  house  0.25        43190000000
`,
		"Muse\t21%\tRadiohead, Coldplay, The Killers, Placebo\n": `Muse  21%  Radiohead, Coldplay, The
           Killers, Placebo
`,
		"  +1.5\tThe_name_of_the_manufacturer_or_its_agent=Acme\n": "  +1.5  The_name_of_the_…_its_agent=Acme\n",
	} {
		var out strings.Builder
		table := &fittedTable{out: &out, columns: 40}
		table.WriteString(text)
		table.Flush()
		if diff := cmp.Diff(want, out.String()); diff != "" {
			t.Error(diff)
		}
	}
}
