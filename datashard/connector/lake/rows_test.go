package lake_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"parley/datashard/connector/lake"
	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
)

// numbered writes a file with the columns id, 0, 1, 2, …, and rest, which is id%7 or none.
func numbered(t *testing.T, rows int) file {
	t.Helper()
	b := table.Batch{Rows: rows, Columns: []table.Column{{Kind: table.Number}, {Kind: table.Number, Missing: make([]bool, rows)}}}
	for row := range rows {
		b.Columns[0].Numbers = append(b.Columns[0].Numbers, float64(row))
		b.Columns[1].Numbers = append(b.Columns[1].Numbers, float64(row%7))
		b.Columns[1].Missing[row] = row%7 == 0
	}
	var out bytes.Buffer
	w, err := columnar.NewParquetWriter(&out, columnar.Schema{Fields: []columnar.Field{{Name: "id", Kind: table.Number, Type: columnar.Int64}, {Name: "rest", Kind: table.Number}}})
	if err == nil {
		err = errors.Join(w.Table(&b), w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return file{bytes.NewReader(out.Bytes())}
}

// TestDeletedRows deletes rows by position and by value, in a file of several groups of rows.
func TestDeletedRows(t *testing.T) {
	const rows = 300_000
	folder := numbered(t, rows)
	columns := []lake.Column{{Name: "number", Type: lake.Long, Names: []string{"id"}}, {Name: "added", Type: lake.Text, Names: []string{"added"}, Default: lake.Scalar{There: true, Text: "x"}},
		{Name: "rest", Type: lake.Double, Names: []string{"rest"}}}
	byRest, err := lake.NewEqualityDeletes(numbered(t, 4), columns[2:]) // 1, 2, 3 and none
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 1))
	gone := roaring64.New()
	for range rows / 3 {
		gone.Add(uint64(r.IntN(rows)))
	}
	for row := range uint64(50_000) { // whole batches
		gone.Add(100_000 + row)
	}
	cases := []lake.Deletes{{At: gone, Equal: []*lake.EqualityDeletes{byRest}}, {}, {At: gone}, {Equal: []*lake.EqualityDeletes{byRest}}}
	if testing.Short() {
		cases = cases[:1]
	}
	for _, deletes := range cases {
		var want []float64
		for row := range rows {
			if (deletes.At == nil || !gone.Contains(uint64(row))) && (deletes.Equal == nil || row%7 > 3) {
				want = append(want, float64(row))
			}
		}
		part := &lake.DataFile{Path: "x", Deletes: func(context.Context) (lake.Deletes, error) { return deletes, nil }}
		in, err := (&lake.Table{Columns: columns}).Open(t.Context(), folder, part)
		if err != nil {
			t.Fatal(err)
		}
		if deletes.At != nil && deletes.Equal != nil { // skipped rows must count for the positions too
			in.Only([]columnar.Run{{From: 0, To: 1000}, {From: 5000, To: rows}})
			want = slices.DeleteFunc(want, func(row float64) bool { return 1000 <= row && row < 5000 })
		}
		var got []float64
		var b table.Batch
		for err = in.NextTable(&b, []int{1, 0}); err == nil; err = in.NextTable(&b, []int{1, 0}) {
			for row := range b.Rows {
				if b.Columns[0].IsMissing(row) || string(b.Columns[0].Cell(row)) != "x" {
					t.Fatal("a row lacks the default")
				}
			}
			if slices.Contains(b.Columns[1].Missing, true) {
				t.Fatal("a row lacks its number")
			}
			got = append(got, b.Columns[1].Numbers...)
		}
		if err != io.EOF || !slices.Equal(got, want) {
			t.Errorf("%d rows, not %d: %v", len(got), len(want), err)
		}
		in.Close()
	}
}

// TestKeepCodes deletes rows of dictionary-encoded columns, by position and by value, and changes their type.
func TestKeepCodes(t *testing.T) {
	write := func(cells string) file {
		c := table.Column{Text: []byte(cells)}
		for row := range uint32(len(cells)) {
			c.Start, c.End = append(c.Start, row), append(c.End, row+1)
		}
		var out bytes.Buffer
		w, err := columnar.NewParquetWriter(&out, columnar.Schema{Fields: []columnar.Field{{Name: "c"}}})
		if err == nil {
			err = errors.Join(w.Table(&table.Batch{Rows: len(cells), Columns: []table.Column{c}}), w.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		return file{bytes.NewReader(out.Bytes())}
	}
	columns := []lake.Column{{Name: "c", Type: lake.Bytes, Names: []string{"c"}}}
	equal, err := lake.NewEqualityDeletes(write("b"), columns)
	if err != nil {
		t.Fatal(err)
	}
	part := &lake.DataFile{Path: "x", Deletes: func(context.Context) (lake.Deletes, error) {
		return lake.Deletes{At: roaring64.BitmapOf(0), Equal: []*lake.EqualityDeletes{equal}}, nil
	}}
	in, err := (&lake.Table{Columns: columns}).Open(t.Context(), write("abcabcaacc"), part)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	in.KeepCodes(512)
	var b table.Batch
	if err := in.NextTable(&b, []int{0}); err != nil || b.Columns[0].Codes == nil {
		t.Fatal("no codes:", err)
	}
	b.Expand()
	var got []byte
	for row := range b.Rows {
		got = b.Columns[0].AppendText(got, row)
	}
	if string(got) != "63616361616363" {
		t.Errorf("got %s", got)
	}
}

// TestTypes has cells of files whose column had another type when they were written, and cells
// that records have.
func TestTypes(t *testing.T) {
	folder := numbered(t, 3)
	for _, c := range []struct {
		kind lake.Type
		want string
	}{
		{lake.Long, "2"}, {lake.Double, "2"}, {lake.Decimal(20, 2), "2.00"}, {lake.Decimal(20, 0), "2"},
	} {
		in, err := (&lake.Table{Columns: []lake.Column{{Name: "id", Type: c.kind, Names: []string{"ID"}}}}).Open(t.Context(), folder, &lake.DataFile{Path: "x"})
		if err != nil {
			t.Fatal(err)
		}
		var b table.Batch
		if err := in.NextTable(&b, []int{0}); err != nil {
			t.Fatal(err)
		}
		if got := string(b.Columns[0].AppendText(nil, 2)); got != c.want {
			t.Errorf("%s: %s, not %s", c.kind, got, c.want)
		}
		in.Close()
	}
	for _, c := range []struct {
		kind       lake.Type
		text, want string
	}{
		{lake.Int, "007", "7"}, {lake.Long, "9007199254740993", "9007199254740993"}, {lake.Double, "1.50", "1.5"}, {lake.Decimal(9, 3), "1.5", "1.500"},
		{lake.Date, "2024-01-31", "2024-01-31T00:00:00Z"}, {lake.Time, "2024-01-31 07:05:00.5", "2024-01-31T07:05:00.5Z"}, {lake.LocalTime, "2024-01-31T07:05:00Z", "2024-01-31T07:05:00Z"},
		{lake.Text, "", ""}, {lake.Bytes, "\x00é", "00c3a9"}, {lake.Bool, "true", "true"},
	} {
		cell, ok := c.kind.Cell(c.text)
		in, err := (&lake.Table{Columns: []lake.Column{{Name: "a", Type: c.kind, Default: cell}}}).Open(t.Context(), folder, &lake.DataFile{Path: "x"})
		if err != nil || !ok {
			t.Fatal(ok, err)
		}
		var b table.Batch
		if err := in.NextTable(&b, []int{0}); err != nil || b.Rows != 3 {
			t.Fatal(b.Rows, err)
		}
		if got := string(b.Columns[0].AppendText(nil, 2)); got != c.want || b.Columns[0].IsMissing(2) {
			t.Errorf("%s %q: %s, not %s", c.kind, c.text, got, c.want)
		}
		in.Close()
	}
	if _, ok := lake.Date.Cell("soon"); ok {
		t.Error("soon is a date")
	}
}
