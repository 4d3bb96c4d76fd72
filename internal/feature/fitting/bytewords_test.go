package fitting

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/numeric/stats"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
)

// shortCells returns a column of random cells that resemble numbers, ids, amounts and booleans.
func shortCells(r *rand.Rand, name string) *data {
	pieces := strings.Split("0 1 9 0 5 a e b f j k kr t - . .0 , $ / : ` é u\u0308 true FALSE \x00", " ")
	d, kinds := &data{columns: []string{name}}, 1+r.IntN(len(pieces))
	for range r.IntN(100) {
		cell := ""
		for range r.IntN(1 + r.IntN(12)) {
			cell += pieces[r.IntN(kinds)]
		}
		d.rows = append(d.rows, []string{cell})
	}
	return d
}

// TestShortCellsAreProfiledAsOthers compares the shortcuts of a Fit with coltype.Profile.Add.
func TestShortCellsAreProfiledAsOthers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		d := shortCells(r, "x")
		f := d.fit(t, Spec{Rules: feature.Rules, Features: []job.Feature{{Numeric: "x", Scale: 1}}})
		var want coltype.Profile
		for row, cells := range d.rows {
			cell, n := []byte(cells[0]), f.in.Numbers(0)
			if x, ok := decimal.Float64(cell); ok != (n.States[row] == feature.CellPresent) || ok && x != n.Values[row] {
				t.Fatalf("%q is %v in state %d", cell, n.Values[row], n.States[row])
			}
			if len(cell) == 0 {
				want.Missing++
			} else {
				want.Add(cell, 1)
			}
		}
		var a, b stats.Codec
		want.Code(&a)
		if f.columns.Columns[0].Code(&b); !bytes.Equal(a.Encoded(), b.Encoded()) {
			t.Fatalf("%q:\n%+v, want\n%+v", d.rows, f.columns.Columns[0], want)
		}
	}
}
