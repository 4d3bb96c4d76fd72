package columnar

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/internal/rows/table"
)

// Columns that exceed their share of the memory give the same batches, and hold no page between them.
func TestColumnsBeyondTheirMemory(t *testing.T) {
	type row struct {
		Plain    float32
		Distinct float64 `parquet:",dict"`
		Many     int64   `parquet:",dict,optional"`
		Few      int32   `parquet:",dict,optional"`
		Gaps     int64   `parquet:",delta,optional"`
		Null     float64 `parquet:",optional"`
		Money    [9]byte `parquet:",decimal(2:20)"`
		Flag     bool
		Word     string `parquet:",dict,optional"`
	}
	r, rows := rand.New(rand.NewPCG(1, 2)), make([]row, 50_000)
	for i := range rows {
		rows[i] = row{r.Float32(), r.Float64(), r.Int64N(9000) * r.Int64N(2), r.Int32N(5), r.Int64N(3), 0,
			[9]byte{8: byte(i)}, r.IntN(2) == 0, "abc"[r.IntN(4):]}
	}
	var out bytes.Buffer
	if err := parquet.Write(&out, rows, parquet.MaxRowsPerRowGroup(45_000), parquet.PageBufferSize(100_000)); err != nil {
		t.Fatal(err)
	}
	read := func(memory int, setUp func(*File)) (lines []string, held int) {
		f := formats[1].reopen(t, out.Bytes())
		s := f.src.(*parquetSource)
		s.pageBytes = memory
		setUp(f)
		for b := new(table.Batch); ; {
			if err := f.NextTable(b, table.FirstColumns(9)); errors.Is(err, io.EOF) {
				return lines, held
			} else if err != nil {
				t.Fatal(err)
			}
			for i := range b.Columns {
				b.Columns[i].Expand()
			}
			lines = append(append(lines, fmt.Sprint(b.Rows, " rows")), cells(b)...)
			for _, p := range s.readers {
				if p.pageBuffers != nil {
					held = max(held, p.size())
				}
			}
		}
	}
	for name, setUp := range map[string]func(*File){
		"all rows": func(*File) {},
		"codes":    func(f *File) { f.KeepCodes(3000) },
		"runs":     func(f *File) { f.Only([]Run{{5, 9}, {8000, 8400}, {20_000, 20_001}, {40_000, 46_000}}) },
	} {
		want, _ := read(pageBudget(), setUp)
		for _, share := range []int{1000, 110_000} {
			if got, held := read(9*share, setUp); !slices.Equal(got, want) || held > share {
				t.Errorf("%s in %d bytes: the same cells: %v; a column held %d bytes", name, share, slices.Equal(got, want), held)
			}
		}
	}
}

// The columns of a wide table keep only their values, which are those that they give when fewer are read.
func TestManyColumns(t *testing.T) {
	const rows = 600
	kinds := []struct {
		of  any
		tag string
	}{{float32(0), ""}, {float32(0), ",dict"}, {float64(0), ",dict"}, {int64(0), ",dict,optional"}, {int32(0), ",dict"}}
	var fields []reflect.StructField
	for i := range manyColumns + 3 {
		k := kinds[i%len(kinds)]
		fields = append(fields, reflect.StructField{Name: fmt.Sprint("C", i), Type: reflect.TypeOf(k.of),
			Tag: reflect.StructTag(fmt.Sprintf("parquet:%q", k.tag))})
	}
	var out bytes.Buffer
	r, row := rand.New(rand.NewPCG(1, 3)), reflect.New(reflect.StructOf(fields)).Elem()
	w := parquet.NewWriter(&out, parquet.SchemaOf(row.Interface()), parquet.MaxRowsPerRowGroup(400))
	for range rows {
		for i, f := range fields {
			x := r.IntN([]int{3, 5000}[i%2]) * min(1, r.IntN(30)) // 0 is null in an optional column
			row.Field(i).Set(reflect.ValueOf(x).Convert(f.Type))
		}
		if err := w.Write(row.Interface()); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	read := func(want []int, setUp func(*File)) (columns [][]string) {
		f := formats[1].reopen(t, out.Bytes())
		defer f.Close()
		setUp(f)
		columns = make([][]string, len(want))
		for b := new(table.Batch); ; {
			if err := f.NextTable(b, want); errors.Is(err, io.EOF) {
				return columns
			} else if err != nil {
				t.Fatal(err)
			}
			b.Expand()
			for i := range b.Columns {
				for row := range b.Rows {
					columns[i] = append(columns[i], string(b.Columns[i].AppendText(nil, row)))
				}
			}
			holdsPage := func(p *pageReader) bool { return p.pageBuffers != nil }
			s, ok := f.src.(*parquetSource)
			if ok && len(want) >= manyColumns && slices.ContainsFunc(s.readers, holdsPage) {
				t.Fatal("a column holds its page")
			}
		}
	}
	for name, setUp := range map[string]func(*File){
		"codes": func(f *File) { f.KeepCodes(150) },
		"runs":  func(f *File) { f.Only([]Run{{5, 9}, {300, 420}, {599, 600}}) },
	} {
		all := table.FirstColumns(len(fields))
		want := slices.Concat(read(all[:50], setUp), read(all[50:], setUp))
		if got := read(all, setUp); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: the cells differ", name)
		}
	}
}
