package rowhash

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard/format/columnar"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// TestHashParts: the hashes of staged files are those of earlier releases, however the rows are cut.
func TestHashParts(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	tables := columnar.Schema{Fields: []columnar.Field{{Name: "n", Kind: table.Number}, {Name: "price", Type: columnar.Decimal(9, 2)}, {Name: "text"}}}
	cell := func(c *table.Column, text string) {
		c.Start = append(c.Start, uint32(len(c.Text)))
		c.Text = append(c.Text, text...)
		c.End, c.Missing = append(c.End, uint32(len(c.Text))), append(c.Missing, r.IntN(4) == 0)
	}
	writeRows := func(w columnar.Writer, rows int) error {
		b := table.Batch{Rows: rows, Columns: []table.Column{{Kind: table.Number}, {}, {}}}
		for range rows {
			b.Columns[0].Numbers = append(b.Columns[0].Numbers, float64(r.IntN(1000))/8)
			cell(&b.Columns[1], fmt.Sprint(r.IntN(100)-50, ".5"))
			cell(&b.Columns[2], []string{"", " a", "two\r\nlines", `"quoted", and`, "é"}[r.IntN(5)])
		}
		return w.Table(&b)
	}
	writeSparse := func(w columnar.Writer, rows int) error {
		b := batch.CSR{Offsets: []uint32{0}}
		for i := range rows {
			b.Labels = append(b.Labels, float32(i%2))
			b.Columns, b.Values = append(b.Columns, uint32(r.IntN(9))), append(b.Values, r.Float32())
			b.Offsets = append(b.Offsets, uint32(i+1))
		}
		return w.Sparse(&b)
	}
	var all []byte
	for _, sizes := range [][]int{{1}, {1024, 1}, {3000}, {5, 0, 7, 1011, 1, 4096, 2000, 0}, {20_000, 10_001, 3}} {
		for _, kind := range []struct {
			name   string
			schema columnar.Schema
			write  func(columnar.Writer, int) error
		}{{"tables", tables, writeRows}, {"sparse rows", columnar.Schema{Sparse: true, ZeroBased: true}, writeSparse}} {
			dir := t.TempDir()
			var paths []string
			for i, rows := range sizes {
				path := filepath.Join(dir, fmt.Sprintf("part-%d.parquet", i))
				var out strings.Builder
				w, err := columnar.NewParquetWriter(&out, kind.schema)
				if err != nil {
					t.Fatal(err)
				}
				if err := kind.write(w, rows); err != nil {
					t.Fatal(err)
				}
				if err := w.Close(); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(out.String()), 0o644); err != nil {
					t.Fatal(err)
				}
				paths = append(paths, path)
			}
			got, err := Legacy(t.Context(), paths)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, got...)
		}
	}
	if got := crc32.ChecksumIEEE(all); got != 0x515dcd58 {
		t.Errorf("the hashes have the checksum %#x: staged data would no longer be recognized", got)
	}
}
