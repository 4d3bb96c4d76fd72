package feature

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/murmur3"

	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// shortCells returns a column of random cells that resemble numbers, ids, amounts and booleans.
func shortCells(r *rand.Rand) (rows [][]string) {
	pieces := strings.Split("0 1 9 0 5 a e b f j k kr t - . .0 , $ / : ` é u\u0308 true FALSE \x00", " ")
	kinds := 1 + r.IntN(len(pieces))
	for range r.IntN(100) {
		cell := ""
		for range r.IntN(1 + r.IntN(12)) {
			cell += pieces[r.IntN(kinds)]
		}
		rows = append(rows, []string{cell})
	}
	return rows
}

// TestShortCellsAreHashedAsOthers compares the shortcuts of an Applier with the library's hash.
func TestShortCellsAreHashedAsOthers(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	for i := range 300 {
		name := strings.Repeat("x", 1+i%9)
		rows := shortCells(r)
		a := hashing(Rules, 24, categorical(name))
		var out batch.CSR
		a.Apply(&out, textBatch(1, rows))
		for row, got := range out.Columns {
			if want := murmur3.StringSum32(name+"="+string(cell.BooleanDigit(cell.Normalize(a.in.category(0, row))))) % (1 << 24); got != want {
				t.Fatalf("%s=%q has the hash %d, want %d", name, rows[row][0], got, want)
			}
		}
		same(t, len(out.Columns), len(rows))
	}
}

// TestShortCellsAreParsedAsOthers compares the shortcuts of a Parser with the general parser. A Fit profiles only the
// Unusual cells one by one, so the profile of each other cell must follow from its state and its value.
func TestShortCellsAreParsedAsOthers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	binding := (&Config{Rules: Rules}).Bind([]string{"x"})
	for range 300 {
		rows := shortCells(r)
		var in Parser
		in.Begin(textBatch(1, rows), &binding)
		n := in.Numbers(0)
		for row, cells := range rows {
			text := []byte(cells[0])
			x, ok := decimal.Float64(text)
			if ok != (n.States[row] == CellPresent) || ok && x != n.Values[row] {
				t.Fatalf("%q is %v in state %d", text, n.Values[row], n.States[row])
			}
			if len(text) == 0 || slices.Contains(n.Unusual, int32(row)) {
				continue
			}
			var got, want coltype.Profile
			if want.Add(text, 1); ok {
				got.AddNumbers([]stats.ValueCount{{Value: x, Rows: 1}}, false)
			} else {
				got.Others++
			}
			if !ok && !got.MayBeFormatted(text) { // as a Fit does in a column that is declared numeric
				got.AddMeasure(text, 1)
			}
			var a, b stats.Codec
			want.Code(&a)
			if got.Code(&b); !bytes.Equal(a.Encoded(), b.Encoded()) {
				t.Fatalf("%q:\n%+v, want\n%+v", text, got, want)
			}
		}
	}
}
