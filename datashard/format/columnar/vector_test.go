package columnar

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/parquet-go/parquet-go"

	"parley/internal/rows/batch"
)

type sparkVector struct {
	Type    int8      `parquet:"type"`
	Size    *int32    `parquet:"size,optional"`
	Indices []int32   `parquet:"indices,optional,list"`
	Values  []float64 `parquet:"values,optional,list"`
}

type sparkRow struct {
	Label    float64      `parquet:"label"`
	Features *sparkVector `parquet:"features,optional"`
}

func sparkFile(t *testing.T, rows ...sparkRow) *File {
	t.Helper()
	return formats[1].reopen(t, sparkBytes(t, rows...))
}

func sparkBytes(t testing.TB, rows ...sparkRow) []byte {
	t.Helper()
	var out bytes.Buffer
	w := parquet.NewGenericWriter[sparkRow](&out, parquet.MaxRowsPerRowGroup(3))
	if _, err := w.Write(rows); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// TestVectors reads dense and sparse vectors as lists.
func TestVectors(t *testing.T) {
	three := int32(3)
	file := sparkFile(t,
		sparkRow{1, &sparkVector{Type: 1, Values: []float64{1, 0, 2.5}}},
		sparkRow{0, nil},
		sparkRow{0, &sparkVector{Size: &three, Indices: []int32{2}, Values: []float64{7}}},
		sparkRow{1, &sparkVector{Type: 1, Values: []float64{4, 5, 6}}},
		sparkRow{0, &sparkVector{Size: new(int32(2)), Indices: []int32{0}, Values: []float64{8}}},
	)
	if diff := cmp.Diff([]string{"[1 0 2.5]", "-", "[0 0 7]", "[4 5 6]", "[8 0]"}, readLists(t, file, 1)); diff != "" {
		t.Error(diff)
	}
}

// TestWideVectors makes sparse rows of vectors that have too many elements for columns.
func TestWideVectors(t *testing.T) {
	size := int32(1 << 18)
	file := sparkFile(t,
		sparkRow{1, &sparkVector{Size: &size, Indices: []int32{5, size - 1}, Values: []float64{0.5, 2}}},
		sparkRow{0, &sparkVector{Size: &size, Indices: []int32{0, 7}, Values: []float64{0, 3}}},
		sparkRow{0, &sparkVector{Size: &size, Indices: []int32{1}, Values: []float64{1}}},
		sparkRow{1, &sparkVector{Size: &size, Indices: []int32{2}, Values: []float64{1}}},
	)
	if s := file.Schema(); !s.Sparse || s.Columns != int64(size) {
		t.Errorf("%+v", s)
	}
	var all, rows batch.CSR
	for {
		err := file.NextSparse(&rows)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		all.Labels, all.Columns, all.Values = append(all.Labels, rows.Labels...), append(all.Columns, rows.Columns...), append(all.Values, rows.Values...)
	}
	want := batch.CSR{Labels: []float32{1, 0, 0, 1}, Columns: []uint32{5, uint32(size - 1), 7, 1, 2}, Values: []float32{0.5, 2, 3, 1, 1}}
	if d := cmp.Diff(want, all); d != "" {
		t.Error(d)
	}
}
