package table

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/internal/linalg"
)

// randomBatch has columns of every kind, width and layout that blocks distinguish.
func randomBatch(r *rand.Rand, rows int) *Batch {
	b := &Batch{Rows: rows, Float32: rows%2 == 0}
	odd := []float64{math.NaN(), math.Inf(1), math.Copysign(0, -1), 0.5, 1 << 31, -1 << 31, 1 << 53, 1e300}
	for i := range 16 {
		c := Column{Kind: Kind(i % 3)}
		limit := []int{2, 128, 129, 300, 1 << 15, 1<<15 + 1, 1 << 31}[r.IntN(7)]
		scattered, hasOdd, hasMissing := r.IntN(2) == 0, r.IntN(3) == 0, r.IntN(2) == 0
		for range rows {
			n := r.IntN(2*limit) - limit
			c.Numbers, c.Times = append(c.Numbers, float64(n)), append(c.Times, int64(r.Uint64()))
			if hasOdd && r.IntN(4) == 0 {
				c.Numbers[len(c.Numbers)-1] = odd[r.IntN(len(odd))]
			}
			if scattered {
				c.Text = append(c.Text, ',')
			}
			c.Start = append(c.Start, uint32(len(c.Text)))
			c.Text = append(c.Text, strings.Repeat(strconv.Itoa(n), r.IntN(min(limit, 150)))...)
			c.End = append(c.End, uint32(len(c.Text)))
			if hasMissing {
				c.Missing = append(c.Missing, r.IntN(3) == 0)
			}
			if hasOdd && c.Kind == Text {
				c.Plain = append(c.Plain, r.IntN(2) == 0)
			}
		}
		if values := c; rows > 0 && r.IntN(3) == 0 {
			c = Column{Kind: c.Kind, Values: &values}
			for range rows {
				c.Codes = append(c.Codes, uint16(r.IntN(rows)))
			}
			values.Numbers, values.Times, values.Start = values.Numbers[:1+slices.Max(c.Codes)], values.Times[:1+slices.Max(c.Codes)], values.Start[:1+slices.Max(c.Codes)]
		}
		b.Columns = append(b.Columns, c)
	}
	return b
}

func sameCell(a *Column, i int, b *Column, j int) bool {
	if a.Expand(); b.Codes != nil {
		b, j = b.Values, int(b.Codes[j])
	}
	if a.Kind != b.Kind || a.IsMissing(i) != b.IsMissing(j) || (a.Plain != nil && a.Plain[i]) != (b.Plain != nil && b.Plain[j]) {
		return false
	}
	if a.Kind == Number && !a.IsMissing(i) {
		return math.Float64bits(a.Numbers[i]) == math.Float64bits(b.Numbers[j])
	}
	return bytes.Equal(a.AppendText(nil, i), b.AppendText(nil, j))
}

func TestBlockRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 1))
	span := func(n int) (from, to int) { from = r.IntN(n/2 + 1); return from, from + r.IntN(n-from+1) }
	var got Batch
	for range 200 {
		b := randomBatch(r, r.IntN(80))
		first, last := span(b.Rows)
		block := b.AppendBlock([]byte("x"), first, last)[1:]
		kept := bytes.Clone(block)
		if cut, rows, err := CutBlock(append(bytes.Clone(block), block...)); err != nil || rows != last-first || !bytes.Equal(cut, block) {
			t.Fatalf("cut %d of %d bytes, with %d rows: %v", len(cut), len(block), rows, err)
		}
		from, to := span(last - first)
		want := r.Perm(len(b.Columns))[:r.IntN(len(b.Columns))]
		got.Bad.Mark(0, "old", "old")
		if err := got.ReadBlock(block, want, from, to); err != nil || got.Rows != to-from || len(got.Columns) != len(want) || len(got.Bad) > 0 {
			t.Fatalf("%d rows, %d columns, bad %v: %v", got.Rows, len(got.Columns), got.Bad, err)
		}
		for i, column := range want {
			for row := range got.Rows {
				if !sameCell(&got.Columns[i], row, &b.Columns[column], first+from+row) {
					t.Fatalf("column %d differs in row %d", column, row)
				}
			}
			text := got.Columns[i].Text
			clear(text[:cap(text)]) // as a reader may that reuses the batch
		}
		if !bytes.Equal(block, kept) {
			t.Fatal("the batch refers to the block")
		}
	}
}

// TestMalformedBlock checks that a damaged block gives an error or cells that can be read.
func TestMalformedBlock(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 1))
	const rows = 9
	var got Batch
	for range 20 {
		b := randomBatch(r, rows)
		block, want := b.AppendBlock(nil, 0, rows), r.Perm(len(b.Columns))
		if got.ReadBlock(block, want, 0, rows+1) == nil || got.ReadBlock(block, []int{len(want)}, 0, rows) == nil {
			t.Fatal("read beyond the block")
		}
		for range 200 {
			if got.ReadBlock(block[:r.IntN(len(block))], want, 0, rows) == nil {
				t.Fatal("read a truncated block")
			}
			if _, _, err := CutBlock(block[:r.IntN(len(block))]); err == nil {
				t.Fatal("cut a truncated block")
			}
			at := r.IntN(1 + r.IntN(len(block)))
			old := block[at]
			block[at] = byte(r.IntN(1 + r.IntN(256)))
			if got.ReadBlock(block, want, 2, rows) == nil {
				got.Expand()
				got.AppendBlock(nil, 0, got.Rows) // all cells can be used
			}
			block[at] = old
		}
	}
}

func TestReadCodes(t *testing.T) {
	for n := 1; n <= MaxCodes; n += max(1, min(n/5, MaxCodes-n)) {
		for rows := 1; rows < 14; rows++ {
			codes := make([]uint16, rows)
			for i := range codes {
				codes[i] = uint16(n - 1 - i*i*7919%n)
			}
			got := make([]uint16, (rows+3)/4*4)
			for from := 0; from < rows; from += 4 {
				valid := readCodes(got[from:], appendCodes(nil, codes, n), from/4, n)
				if !valid || !slices.Equal(got[from:rows], codes[from:]) {
					t.Fatalf("%d values, from row %d: got %v, want %v", n, from, got, codes)
				}
			}
			for at := 0; at < rows && n < MaxCodes; at++ {
				for _, code := range []int{n, 1<<(2*groupBytes(n)) - 1} {
					invalid := slices.Clone(codes)
					invalid[at] = uint16(code)
					if groupBytes(n+1) == groupBytes(n) && readCodes(got, appendCodes(nil, invalid, n), 0, n) {
						t.Fatalf("%d values: the codes %v are accepted", n, invalid)
					}
				}
			}
		}
	}
}

func TestFewRowsOfALongDictionary(t *testing.T) {
	const n = 301
	values, codes := &Column{Kind: Text}, make([]uint16, 1000)
	for i := range n {
		values.Start, values.Missing = append(values.Start, uint32(len(values.Text))), append(values.Missing, i == 256)
		values.Text = append(values.Text, slices.Repeat([]byte{byte('a' + i%26)}, i%256)...)
		values.End = append(values.End, uint32(len(values.Text)))
	}
	for row := range codes {
		codes[row] = uint16(row * 17 % n)
	}
	column := Column{Kind: Text, Codes: codes, Values: values}
	block, got := (&Batch{Columns: []Column{column, column}}).AppendBlock(nil, 0, len(codes)), new(Batch)
	for from := 0; from+21 < len(codes); from += 21 {
		if err := got.ReadBlock(block, []int{0, 1}, from, from+21); err != nil {
			t.Fatal(err)
		}
		for _, c := range got.Columns {
			for row, code := range codes[from : from+21] {
				if c.IsMissing(row) != values.Missing[code] || !slices.Equal(c.Cell(row), values.Cell(int(code))) {
					t.Fatalf("row %d is %q, want %q", from+row, c.Cell(row), values.Cell(int(code)))
				}
			}
		}
	}
}

// BenchmarkBlock has columns of small integers and of short ids.
func BenchmarkBlock(b *testing.B) {
	const rows, columns = 512, 40
	r := rand.New(rand.NewPCG(6, 1))
	source := Batch{Rows: rows, Columns: make([]Column, columns)}
	for i := range source.Columns {
		c := &source.Columns[i]
		c.Kind = Kind(linalg.OneIf(i%3 == 0))
		for range rows {
			c.Numbers, c.Start = append(c.Numbers, float64(r.IntN(300))), append(c.Start, uint32(len(c.Text)))
			c.Text = strconv.AppendUint(c.Text, uint64(r.Uint32()), 16)
			c.End = append(c.End, uint32(len(c.Text)))
		}
	}
	var read Batch
	block, want := source.AppendBlock(nil, 0, rows), r.Perm(columns)
	for i, step := range []func(){
		func() { block = source.AppendBlock(block[:0], 0, rows) },
		func() { _ = read.ReadBlock(block, want, 0, rows) },
	} {
		b.Run([]string{"append", "read"}[i]+"/rows=512/columns=40", func(b *testing.B) {
			for b.Loop() {
				step()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*rows), "ns/row")
		})
	}
}
