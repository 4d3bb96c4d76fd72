package feature

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/twmb/murmur3"

	"parley/internal/job"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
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
		f := d.fit(t, Spec{Rules: Rules, Features: []job.Feature{{Numeric: "x", Scale: 1}}})
		var want coltype.Profile
		for row, cells := range d.rows {
			cell, n := []byte(cells[0]), &f.in.numbers[0]
			if x, ok := decimal.Float64(cell); ok != (n.states[row] == present) || ok && x != n.values[row] {
				t.Fatalf("%q is %v in state %d", cell, n.values[row], n.states[row])
			}
			if len(cell) == 0 {
				want.Missing++
			} else {
				want.Add(cell, 1)
			}
		}
		var a, b stats.Codec
		want.Code(&a)
		if f.profiles[0].Code(&b); !bytes.Equal(a.Encoded(), b.Encoded()) {
			t.Fatalf("%q:\n%+v, want\n%+v", d.rows, f.profiles[0], want)
		}
	}
}

// TestShortCellsAreHashedAsOthers compares the shortcuts of an Applier with the library's hash.
func TestShortCellsAreHashedAsOthers(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	for i := range 300 {
		name := strings.Repeat("x", 1+i%9)
		d := shortCells(r, name)
		tr, err := d.plan(t, Spec{Rules: Rules, Hash: &job.Hash{Bits: 24}, Features: []job.Feature{{Category: name}}}).Unfitted()
		if err != nil {
			t.Fatal(err)
		}
		a, _ := tr.Bind(d.columns)
		var out batch.CSR
		a.Apply(&out, d.batch(a.Want(), d.all()))
		for row, got := range out.Columns {
			if want := murmur3.StringSum32(name+"="+string(cell.BooleanDigit(cell.Normalize(a.in.category(0, row))))) % (1 << 24); got != want {
				t.Fatalf("%s=%q has the hash %d, want %d", name, d.rows[row][0], got, want)
			}
		}
		same(t, len(out.Columns), len(d.rows))
	}
}
