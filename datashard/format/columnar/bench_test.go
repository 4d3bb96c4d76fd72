package columnar

import (
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"parley/internal/rows/table"
)

// BenchmarkTable reads a table of a number, a text, a whole number and a time.
func BenchmarkTable(b *testing.B) {
	rows := randomTable(rand.New(rand.NewPCG(1, 1)), 200_000)
	benchmarkRead(b, rows)
}

// BenchmarkDictionary is BenchmarkTable with texts that repeat, which Parquet keeps in a dictionary.
func BenchmarkDictionary(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 1))
	rows := randomTable(r, 200_000)
	c := &rows.Columns[1]
	for row := range rows.Rows {
		c.Start[row] = uint32(len(c.Text))
		c.Text = fmt.Appendf(c.Text, "%08x", r.IntN(1<<r.IntN(15)))
		c.End[row] = uint32(len(c.Text))
	}
	benchmarkRead(b, rows)
}

func benchmarkRead(b *testing.B, rows *table.Batch) {
	for _, f := range formats {
		data := writeTable(b, f, tableSchema, rows)
		b.Run(f.name, func(b *testing.B) {
			b.SetBytes(int64(len(data)))
			var batch table.Batch
			for b.Loop() {
				file := f.reopen(b, data)
				for {
					if err := file.NextTable(&batch, []int{0, 1, 2, 3}); err == io.EOF {
						break
					} else if err != nil {
						b.Fatal(err)
					}
				}
				file.Close()
			}
		})
	}
}
