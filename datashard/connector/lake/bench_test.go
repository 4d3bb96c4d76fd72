package lake_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"parley/datashard/connector/lake"
	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
)

const benchRows = 200_000

// file is a Parquet file in memory, and the folder that it is in.
type file struct{ *bytes.Reader }

func (f file) Name() string                                    { return "x" }
func (f file) Close() error                                    { return nil }
func (f file) List(context.Context, string) ([]string, error)  { return nil, nil }
func (f file) Open(context.Context, string) (lake.File, error) { return f, nil }

// benchTable has numbers, texts and times.
func benchTable(b *testing.B) (*lake.Table, file) {
	b.Helper()
	kinds := []lake.Type{lake.Long, lake.Int, lake.Double, lake.Double, lake.Float, lake.Text, lake.Text, lake.Time, lake.Bool, lake.Long}
	r, t := rand.New(rand.NewPCG(1, 1)), new(lake.Table)
	var schema columnar.Schema
	batch := table.Batch{Rows: benchRows, Columns: make([]table.Column, len(kinds))}
	for i, kind := range kinds {
		name := string(rune('a' + i))
		t.Columns = append(t.Columns, lake.Column{Name: name, Type: kind, Names: []string{name}})
		c := &batch.Columns[i]
		field := columnar.Field{Name: name, Kind: table.Number}
		switch kind {
		case lake.Text, lake.Bool:
			field.Kind = table.Text
		case lake.Time:
			field.Kind = table.Time
		}
		for row := range benchRows {
			switch field.Kind {
			case table.Text:
				c.Start = append(c.Start, uint32(len(c.Text)))
				c.Text = append(c.Text, "some city"[:1+r.IntN(9)]...)
				c.End = append(c.End, uint32(len(c.Text)))
			case table.Time:
				c.Times = append(c.Times, int64(row)*1e9)
			default:
				c.Numbers = append(c.Numbers, r.NormFloat64())
			}
		}
		c.Kind = field.Kind
		schema.Fields = append(schema.Fields, field)
	}
	var out bytes.Buffer
	w, err := columnar.NewParquetWriter(&out, schema)
	if err == nil {
		err = errors.Join(w.Table(&batch), w.Close())
	}
	if err != nil {
		b.Fatal(err)
	}
	return t, file{bytes.NewReader(out.Bytes())}
}

// BenchmarkRows reads all cells of a part, with and without deleted rows.
func BenchmarkRows(b *testing.B) {
	t, folder := benchTable(b)
	deleted := roaring64.New()
	for row := uint64(0); row < benchRows; row += 100 {
		deleted.Add(row)
	}
	want := make([]int, len(t.Columns))
	for i := range want {
		want[i] = i
	}
	for name, part := range map[string]*lake.DataFile{
		"whole":   {Path: "x"},
		"deleted": {Path: "x", Deletes: func(context.Context) (lake.Deletes, error) { return lake.Deletes{At: deleted}, nil }},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				rows, err := t.Open(context.Background(), folder, part)
				if err != nil {
					b.Fatal(err)
				}
				var batch table.Batch
				for err == nil {
					err = rows.NextTable(&batch, want)
				}
				if err != io.EOF {
					b.Fatal(err)
				}
				rows.Close()
			}
			b.ReportMetric(float64(benchRows)*float64(b.N)/b.Elapsed().Seconds()/1e6, "Mrow/s")
		})
	}
}
