package columnar

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/internal/rows/table"
)

// readLists returns the cells of a list column as text, with - for null.
func readLists(t *testing.T, f *File, field int) (cells []string) {
	t.Helper()
	f.ReadLists(field)
	for b := new(table.Batch); ; {
		if err := f.NextTable(b, []int{field}); errors.Is(err, io.EOF) {
			return cells
		} else if err != nil {
			t.Fatal(err)
		}
		for row := range b.Rows {
			switch c := &b.Columns[0]; {
			case c.IsMissing(row):
				cells = append(cells, "-")
			case f.Schema().Fields[field].List.HasNumbers():
				cells = append(cells, fmt.Sprint(Numbers(c.Cell(row))))
			default:
				cells = append(cells, string(c.Cell(row)))
			}
		}
	}
}

// TestParquetLists reads lists of one and of three levels from small pages, and skips some rows.
func TestParquetLists(t *testing.T) {
	type row struct {
		Floats []float32 `parquet:"a,optional,list"`
		Counts []int64   `parquet:"b,dict"`
		Tags   []string  `parquet:"c,list"`
	}
	r := rand.New(rand.NewPCG(1, 2))
	rows := make([]row, 3000)
	var want [3][]string
	for i := range rows {
		x, floats, tags := &rows[i], "-", ""
		for range r.IntN(6) {
			tag := fmt.Sprint("tag ", r.IntN(9))
			x.Floats, x.Counts = append(x.Floats, float32(r.IntN(99))/4), append(x.Counts, r.Int64N(9)-4)
			x.Tags, tags, floats = append(x.Tags, tag), tags+tag+"|", fmt.Sprint(x.Floats)
		}
		if i < 10 || i >= 1100 {
			want = [3][]string{append(want[0], floats), append(want[1], fmt.Sprint(x.Counts)), append(want[2], tags)}
		}
	}
	for version := 1; version <= 2; version++ {
		var out bytes.Buffer
		err := parquet.Write(&out, rows, parquet.PageBufferSize(64), parquet.DataPageVersion(version),
			parquet.MaxRowsPerRowGroup(2500))
		if err != nil {
			t.Fatal(err)
		}
		for field := range want {
			f := formats[1].reopen(t, out.Bytes())
			f.Only([]Run{{0, 10}, {1100, 3000}})
			if diff := cmp.Diff(want[field], readLists(t, f, field)); diff != "" {
				t.Errorf("version %d, field %d: %s", version, field, diff)
			}
		}
	}
}

func TestArrowLists(t *testing.T) {
	for _, of := range []arrow.DataType{arrow.ListOf(arrow.PrimitiveTypes.Int8),
		arrow.LargeListOf(arrow.PrimitiveTypes.Float64), arrow.FixedSizeListOf(2, arrow.FixedWidthTypes.Float16)} {
		f := formats[0].reopen(t, arrowColumn(t, of, `[[1, -2], null, [null, 4]]`))
		if diff := cmp.Diff([]string{"[1 -2]", "-", "[NaN 4]"}, readLists(t, f, 0)); diff != "" {
			t.Errorf("%s: %s", of, diff)
		}
	}
	f := formats[0].reopen(t, arrowColumn(t, arrow.ListOf(arrow.BinaryTypes.String), `[["a", null, "b c"], [], null]`))
	if diff := cmp.Diff([]string{"a|b c|", "", "-"}, readLists(t, f, 0)); diff != "" {
		t.Error(diff)
	}
}
