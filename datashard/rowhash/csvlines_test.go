package rowhash

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/datashard/format/csv"
	"parley/internal/rows/table"
)

// TestCSVLines compares with writing one cell after another.
func TestCSVLines(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 5))
	words := []string{"a", "0123456789abcd", "0123456789abcde", "0123456789abcdef", strings.Repeat("x", 70), "", "a b", " a", "a\t", "a,b", `"`, "a\n", "\r", "é", "\uFEFFa", strings.Repeat("y", 40) + ","}
	var w CSVLines
	for n := range 300 {
		b := table.Batch{Rows: 1 + r.IntN(70) + n%50/49*2*tileRows, Columns: make([]table.Column, 1+r.IntN(10))}
		for i := range b.Columns {
			c, odd := table.Column{Kind: table.Kind(r.IntN(5) % 3)}, words[r.IntN(len(words))]
			for range b.Rows {
				c.Missing, c.Start = append(c.Missing, r.IntN(8) == 0), append(c.Start, uint32(len(c.Text)))
				c.Text = append(c.Text, []string{odd, words[r.IntN(6)]}[r.IntN(2)]...)
				c.End, c.Numbers, c.Times = append(c.End, uint32(len(c.Text))), append(c.Numbers, float64(r.IntN(99))/7), append(c.Times, r.Int64())
			}
			if b.Columns[i] = c; r.IntN(2) == 0 {
				b.Columns[i] = table.Column{Kind: c.Kind, Values: &c}
				for range b.Rows {
					b.Columns[i].Codes = append(b.Columns[i].Codes, uint16(r.IntN(b.Rows)))
				}
			}
		}
		empty := r.IntN(3)
		w.Begin(&b)
		b.Expand()
		for row := range b.Rows {
			line := w.Line(row, empty)
			cells := make([]string, len(b.Columns)+empty)
			for i, c := range b.Columns {
				cells[i] = string(csv.AppendCell(nil, c.AppendText(nil, row), ',', c.IsMissing(row)))
			}
			if want := strings.Join(cells, ",") + "\n"; string(line) != want {
				t.Fatalf("got %q, want %q", line, want)
			}
		}
	}
}

// TestLinesOfNumbers compares the lines of wide batches with those of docs/formats/data.md.
func TestLinesOfNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 5))
	var w CSVLines
	for n := range 60 {
		b := table.Batch{Rows: 1 + r.IntN(100), Columns: make([]table.Column, 8+r.IntN(20))}
		for i := range b.Columns {
			c, scale := &b.Columns[i], math.Pow10(r.IntN(22)-9)
			c.Kind = table.Number
			for range b.Rows {
				x := r.NormFloat64() * scale
				if r.IntN(9) == 0 {
					x = math.Round(x*1e6) / 1e6
				}
				if len(c.Numbers) > 0 && r.IntN(3) == 0 {
					x = c.Numbers[len(c.Numbers)-1]
				}
				if c.Numbers = append(c.Numbers, x); i%5 == 0 {
					c.Missing = append(c.Missing, r.IntN(4) == 0)
				}
			}
		}
		b.Columns[0] = table.Column{Kind: table.Number, Values: new(b.Columns[0]), Codes: make([]uint16, b.Rows)}
		w.Numbers = []NumberEncoding{AsShortestText, LongAsBits, AllAsBits}[n%3]
		w.Begin(&b)
		for row := range b.Rows {
			var want []byte
			for _, c := range b.Columns {
				if c.Expand(); !c.IsMissing(row) && w.Numbers.takesBits(c.Numbers[row]) {
					want = binary.LittleEndian.AppendUint64(want, math.Float64bits(c.Numbers[row]))
				} else if !c.IsMissing(row) {
					want = c.AppendText(want, row)
				}
				want = append(want, ',')
			}
			if got := w.Line(row, 1); string(got) != string(want)+"\n" || w.direct == nil {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
}
