package columnar

import (
	"bytes"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/parquet-go/parquet-go"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

func TestKeepCodes(t *testing.T) {
	type row struct {
		Few   *string `parquet:"few,dict"`
		Many  string  `parquet:"many,dict"`
		Count *int64  `parquet:"count,dict"`
		Huge  int64   `parquet:"huge,dict"` // text in all rows, because of one
		Bytes []byte  `parquet:"bytes,dict"`
		Plain int64   `parquet:"plain,plain"`
	}
	r := rand.New(rand.NewPCG(8, 1))
	rows := make([]row, 3000)
	for i := range rows {
		rows[i] = row{Many: strconv.Itoa(r.IntN(5000)), Huge: 1e15 + r.Int64N(3), Bytes: []byte{0xFF, byte(r.IntN(9))}, Plain: r.Int64N(3)}
		if r.IntN(4) > 0 {
			rows[i].Few, rows[i].Count = new(strconv.Itoa(r.IntN(200))), new(r.Int64N(30))
		}
	}
	rows[2000].Huge = 1 << 60
	var file bytes.Buffer
	if err := parquet.Write(&file, rows); err != nil {
		t.Fatal(err)
	}
	want, err := readTable(formats[1].reopen(t, file.Bytes()), nil)
	if err != nil {
		t.Fatal(err)
	}
	f := formats[1].reopen(t, file.Bytes())
	f.KeepCodes(512)
	var got []string
	var b table.Batch
	for columns := []int{0, 1, 2, 3, 4, 5}; err == nil; {
		if err = f.NextTable(&b, columns); err != nil {
			break
		}
		for i, coded := range []bool{true, false, true, true, true, false} {
			if len(got) == 0 && (b.Columns[i].Codes != nil) != coded || b.Rows > 512 {
				t.Errorf("column %d of %d rows has %d codes", i, b.Rows, len(b.Columns[i].Codes))
			}
		}
		b.Expand()
		got = append(got, cells(&b)...)
	}
	if err != io.EOF || !slices.Equal(got, want) {
		t.Errorf("%d rows differ from the %d plain ones: %v", len(got), len(want), err)
	}
}

// TestRecode uses one recoder for dictionaries that grow and shrink.
func TestRecode(t *testing.T) {
	r := new(recoder)
	for _, index := range [][]int32{{5, 7, -1, 5}, {7, 0, 7, 1 << 20, -1, 0, 5}, {3, 3}, {1, 5, 1}} {
		codes := make([]uint16, len(index))
		used := r.recode(codes, index)
		distinct := slices.Compact(slices.Sorted(slices.Values(index)))
		if got := buffer.Gather(nil, used, codes); !slices.Equal(got, index) || len(used) != len(distinct) {
			t.Errorf("%v has the codes %v of %v", index, codes, used)
		}
	}
}
