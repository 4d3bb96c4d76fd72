package columnar

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/parquet-go/parquet-go"
)

// meteredFile counts the bytes that are read.
type meteredFile struct {
	io.ReaderAt
	bytes atomic.Int64
}

func (m *meteredFile) ReadAt(p []byte, at int64) (int, error) {
	m.bytes.Add(int64(len(p)))
	return m.ReaderAt.ReadAt(p, at)
}

func TestOnly(t *testing.T) {
	type row struct {
		Long string
		Word string `parquet:",dict,optional"`
	}
	var rows []row
	for n := range 60_000 {
		rows = append(rows, row{fmt.Sprintf("%0200d", n), []string{"", "a", "b"}[n*n%7%3]})
	}
	runs := []Run{{3, 10}, {10, 11}, {20_000, 20_500}, {39_990, 40_010}, {59_999, 60_000}}
	check := func(whole, part *File) {
		t.Helper()
		all, _ := readTable(whole, nil)
		var want []string
		for _, r := range runs {
			want = append(want, all[r.From:r.To]...)
		}
		part.Only(runs)
		if got, err := readTable(part, nil); err != nil || !slices.Equal(got, want) {
			t.Errorf("%d rows differ from the %d of the runs (%v)", len(got), len(want), err)
		}
	}
	for version := 1; version <= 2; version++ {
		var out bytes.Buffer
		err := parquet.Write(&out, rows, parquet.MaxRowsPerRowGroup(40_000), parquet.PageBufferSize(32<<10),
			parquet.DataPageVersion(version))
		if err != nil {
			t.Fatal(err)
		}
		metered := &meteredFile{ReaderAt: bytes.NewReader(out.Bytes())}
		part, err := OpenParquet(metered, int64(out.Len()), "a.parquet")
		if err != nil {
			t.Fatal(err)
		}
		check(formats[1].reopen(t, out.Bytes()), part)
		if read := metered.bytes.Load(); read > int64(out.Len()/4) {
			t.Errorf("%d of %d bytes were read", read, out.Len())
		}
	}
	runs = []Run{{5, 9}, {90, 100}}
	arrow := writeTable(t, formats[0], tableSchema, randomTable(rand.New(rand.NewPCG(1, 1)), 100))
	check(formats[0].reopen(t, arrow), formats[0].reopen(t, arrow))
}
