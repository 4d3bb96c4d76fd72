package lake_test

import (
	"bytes"
	"context"
	"io"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/datashard/connector/lake"
	"parley/internal/rows/table"
)

// keyed writes a row for each number, with a UUID and a time of day that are made of it.
func keyed(t *testing.T, numbers ...int64) file {
	t.Helper()
	type row struct {
		X  int64    `parquet:"x"`
		ID [16]byte `parquet:"id,uuid"`
		At int64    `parquet:"at,time(microsecond)"`
	}
	var rows []row
	for _, x := range numbers {
		rows = append(rows, row{x, [16]byte{0: 0xFF, 15: byte(x)}, x * 1e9})
	}
	var out bytes.Buffer
	if err := parquet.Write(&out, rows); err != nil {
		t.Fatal(err)
	}
	return file{bytes.NewReader(out.Bytes())}
}

// remainder returns the first column of a file, after deletes by the second one.
func remainder(t *testing.T, data, deleted file, columns []lake.Column, fallback map[int]lake.Scalar) (got []float64) {
	t.Helper()
	equal, err := lake.NewEqualityDeletes(deleted, columns[1:])
	if err != nil {
		t.Fatal(err)
	}
	part := &lake.DataFile{Path: "x", Fallback: fallback, Deletes: func(context.Context) (lake.Deletes, error) {
		return lake.Deletes{Equal: []*lake.EqualityDeletes{equal}}, nil
	}}
	in, err := (&lake.Table{Columns: columns}).Open(t.Context(), data, part)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	var b table.Batch
	for err = in.NextTable(&b, []int{0}); err == nil; err = in.NextTable(&b, []int{0}) {
		got = append(got, b.Columns[0].Numbers...)
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return got
}

// TestDeletesByUnreadableColumns: a column that cannot be read can still be compared.
func TestDeletesByUnreadableColumns(t *testing.T) {
	for name, kind := range map[string]lake.Type{"id": "uuid", "at": "time"} {
		columns := []lake.Column{{Name: "x", Type: lake.Long, Names: []string{"x"}}, {Name: name, Type: kind, Names: []string{name}}}
		if got := remainder(t, keyed(t, 1, 2, 3, 4), keyed(t, 3, 1), columns, nil); !slices.Equal(got, []float64{2, 4}) {
			t.Errorf("by %s: %v are left", kind, got)
		}
	}
}

// TestDeletesByPartitionColumn: files that were taken over from Hive lack the columns of their partition.
func TestDeletesByPartitionColumn(t *testing.T) {
	columns := []lake.Column{{Name: "id", Type: lake.Long, Names: []string{"id"}}, {Name: "x", Type: lake.Long, Names: []string{"x"}}}
	for partition, want := range map[float64]int{7: 0, 8: 3} {
		if got := remainder(t, numbered(t, 3), keyed(t, 7), columns, map[int]lake.Scalar{1: {There: true, Number: partition}}); len(got) != want {
			t.Errorf("of the partition %v, %d rows are left", partition, len(got))
		}
	}
}
