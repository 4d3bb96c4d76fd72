package predict

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
)

// encodeAll returns the features of 600 rows, or the error, as text. fill sets the cells of a row.
func encodeAll(s *Schema, fill func(r *RowEncoder)) (all string) {
	r := s.Rows()
	defer r.Release()
	for row := range 600 {
		fill(r)
		if err := r.End(); err != nil {
			return err.Error()
		}
		if !r.Full() && row < 599 {
			continue
		}
		rows, err := r.Batch()
		if err != nil {
			return err.Error()
		}
		for i := range rows.Rows() {
			from, to := rows.Offsets[i], rows.Offsets[i+1]
			all += fmt.Sprintln(rows.Columns[from:to], rows.Values[from:to])
		}
	}
	return all
}

// drawCell returns a random number, which is binary with the given probability, and otherwise its text.
func drawCell(g *rand.Rand, binary float64) Cell {
	values := []float64{g.NormFloat64() * 50, float64(g.IntN(4)), math.NaN(), math.Copysign(0, -1), 1e-60}
	x := values[g.IntN(len(values))]
	if g.IntN(3000) == 0 {
		x = math.Inf(1)
	}
	c := Float(x)
	if g.Float64() < binary || c.Missing {
		return c
	}
	return Cell{Text: c.AppendText(nil), Plain: true}
}

// TestNumbersEqualTheirText: binary numbers give the features and the errors of their text, in any mixture with it.
func TestNumbersEqualTheirText(t *testing.T) {
	sparse := func(hashBits int) *Schema {
		s := &Schema{Sparse: true, columns: 1000, firstID: 1, hashBits: hashBits}
		s.pool.New = func() any { return newRows(s) }
		return s
	}
	byID := func(g *rand.Rand, r *RowEncoder, binary float64) {
		for range g.IntN(4) {
			r.Set([]byte(strconv.Itoa(g.IntN(1000))), drawCell(g, binary))
		}
	}
	for name, c := range map[string]struct {
		schema *Schema
		fill   func(g *rand.Rand, r *RowEncoder, binary float64)
	}{
		"fields": {homes(t, unchanged).Schema, func(g *rand.Rand, r *RowEncoder, binary float64) {
			r.Add(drawCell(g, binary))
			r.Add(drawCell(g, binary))
		}},
		"sparse": {sparse(0), byID},
		"hashed": {sparse(3), byID},
	} {
		var failed, passed int
		for seed := range uint64(40) {
			encode := func(binary float64) string {
				g := rand.New(rand.NewPCG(seed, 1))
				return encodeAll(c.schema, func(r *RowEncoder) { c.fill(g, r, binary) })
			}
			want := encode(0)
			for _, binary := range []float64{0.5, 0.995, 1} {
				if got := encode(binary); got != want {
					t.Fatalf("%s, seed %d, %g binary: got\n%.300s\nwant\n%.300s", name, seed, binary, got, want)
				}
			}
			if want[0] == '[' {
				passed++
			} else {
				failed++
			}
		}
		if failed == 0 || passed == 0 {
			t.Errorf("%s: %d seeds give an error, and %d do not: the test needs both", name, failed, passed)
		}
	}
}
