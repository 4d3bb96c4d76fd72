package columnar

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/internal/rows/table"
)

// TestOthersRead: a library that did not write the file finds the same cells in it, and bounds
// that hold.
func TestOthersRead(t *testing.T) {
	if testing.Short() {
		t.Skip("writes more than one row group")
	}
	type row struct {
		Whole   *int64   `parquet:"whole"`
		Real    *float64 `parquet:"real"`
		Few     *string  `parquet:"few"`     // a dictionary
		Many    *string  `parquet:"many"`    // none
		Becomes *string  `parquet:"becomes"` // a dictionary that is given up
		Truth   *bool    `parquet:"truth"`
		Price   *int32   `parquet:"price,decimal(2:9)"`
	}
	const rows = parquetRows + 7_000 // more than one row group
	b := &table.Batch{Rows: rows, Columns: make([]table.Column, 7)}
	b.Columns[0].Kind, b.Columns[1].Kind = table.Number, table.Number
	want := make([]row, rows)
	text := func(column, i int, s string, missing bool) {
		c := &b.Columns[column]
		c.Start = append(c.Start, uint32(len(c.Text)))
		c.Text = append(c.Text, s...)
		c.End, c.Missing = append(c.End, uint32(len(c.Text))), append(c.Missing, missing)
	}
	for i := range rows {
		w := &want[i]
		whole, real := int64(i*i%1000_003-5000), float64(i)/8-100
		if i%1000 == 7 {
			real = math.NaN()
		}
		b.Columns[0].Numbers, b.Columns[0].Missing = append(b.Columns[0].Numbers, float64(whole)), append(b.Columns[0].Missing, i%3 == 0)
		b.Columns[1].Numbers, b.Columns[1].Missing = append(b.Columns[1].Numbers, real), append(b.Columns[1].Missing, false)
		if w.Real = &real; i%3 != 0 {
			w.Whole = &whole
		}
		few, many, becomes := fmt.Sprint("word ", i%300), fmt.Sprint("text ", i), fmt.Sprint(i%10)
		if i > 40_000 {
			becomes = strings.Repeat("long ", 5) + many
		}
		is, cents := i%7 < 3, int32(i%2_000-1_000)
		text(2, i, few, i%5 == 0)
		text(3, i, many, false)
		text(4, i, becomes, i%11 == 0)
		text(5, i, fmt.Sprint(is), i > 1000) // most pages have nulls alone
		text(6, i, fmt.Sprintf("%.2f", float64(cents)/100), false)
		w.Many, w.Price = &many, &cents
		if i%5 != 0 {
			w.Few = &few
		}
		if i%11 != 0 {
			w.Becomes = &becomes
		}
		if i <= 1000 {
			w.Truth = &is
		}
	}
	s := Schema{Fields: []Field{{Name: "whole", Kind: table.Number, Type: Int64}, {Name: "real", Kind: table.Number}, {Name: "few"}, {Name: "many"}, {Name: "becomes"}, {Name: "truth", Type: Bool}, {Name: "price", Type: Decimal(9, 2)}}}
	data := writeTable(t, formats[1], s, b)
	got, err := parquet.Read[row](bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	if len(got) != rows {
		t.Fatalf("%d rows, want %d", len(got), rows)
	}
	for i := range got {
		if math.IsNaN(*want[i].Real) && math.IsNaN(*got[i].Real) {
			got[i].Real = want[i].Real // two NaN are never equal
		}
		if !reflect.DeepEqual(want[i], got[i]) {
			t.Fatalf("row %d (-want +got)\n%s", i, cmp.Diff(want[i], got[i]))
		}
	}
	f, err := parquet.OpenFile(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	var bounds []string
	for _, c := range f.RowGroups()[0].ColumnChunks() {
		least, most, ok := c.(*parquet.FileColumnChunk).Bounds()
		bounds = append(bounds, fmt.Sprint(least, most, ok))
	}
	if diff := cmp.Diff([]string{"-4999 995000 true", "-100 16283.875 true", "word 1 word 99 true", "<null> <null> false", "<null> <null> false", "<null> <null> false", "-1000 999 true"}, bounds); diff != "" {
		t.Error(diff)
	}
}
