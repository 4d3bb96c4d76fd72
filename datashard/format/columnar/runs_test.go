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
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// meteredFile counts reads and their bytes.
type meteredFile struct {
	io.ReaderAt
	reads, bytes atomic.Int64
}

func (m *meteredFile) ReadAt(p []byte, at int64) (int, error) {
	m.reads.Add(1)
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

// TestRunsTakeFewReads: each read of a remote file is a request, so their number must not follow that of the pages.
func TestRunsTakeFewReads(t *testing.T) {
	type row struct {
		Long  string
		Other string
		Word  string `parquet:",dict,optional"`
	}
	const columns = 3
	var rows []row
	for n := range 40_000 {
		rows = append(rows, row{fmt.Sprintf("%0200d", n), fmt.Sprintf("%0100d", -n), []string{"", "a", "b"}[n*n%7%3]})
	}
	var out bytes.Buffer
	if err := parquet.Write(&out, rows, parquet.MaxRowsPerRowGroup(20_000), parquet.PageBufferSize(16<<10)); err != nil {
		t.Fatal(err)
	}
	all, _ := readTable(formats[1].reopen(t, out.Bytes()), nil)
	runs := []Run{{4000, 4300}, {11_000, 11_300}, {26_000, 26_300}, {39_700, 40_000}}
	noIndex := func(c *parquetChunk) { c.IndexAt, c.IndexSize = 0, 0 }
	var data []byte
	shift := func(c *parquetChunk) {
		var index format.OffsetIndex
		if err := decodeThrift(data[c.IndexAt:][:c.IndexSize], &index); err != nil {
			t.Fatal(err)
		}
		for i := range index.PageLocations {
			index.PageLocations[i].Offset--
		}
		encoded, _ := thrift.Marshal(new(thrift.CompactProtocol), &index)
		copy(data[c.IndexAt:], encoded)
	}
	for name, x := range map[string]struct {
		change       func(*parquetChunk)
		part         bool
		reads, share float64 // the most reads for each run and column, and the most bytes for each one of the file
	}{
		"index":         {change: func(*parquetChunk) {}, reads: 2, share: 0.06},
		"no index":      {change: noIndex, reads: 3, share: 0.9},
		"part":          {change: noIndex, part: true, reads: 110, share: 0.05},
		"no Thrift":     {change: func(c *parquetChunk) { c.IndexAt++ }, reads: 3, share: 0.9},
		"wrong offsets": {change: shift, reads: 3, share: 0.9},
	} {
		data = bytes.Clone(out.Bytes())
		metered := &meteredFile{ReaderAt: bytes.NewReader(data)}
		f, err := OpenParquet(metered, int64(out.Len()), "a.parquet")
		if err != nil {
			t.Fatal(err)
		}
		for _, group := range f.src.(*parquetSource).meta.RowGroups {
			for i := range group.Columns {
				x.change(&group.Columns[i])
			}
		}
		metered.reads.Store(0)
		runs := runs
		if x.part {
			runs = runs[3:]
			f.OnlyPart(runs[0])
		} else {
			f.Only(runs)
		}
		var want []string
		for _, r := range runs {
			want = append(want, all[r.From:r.To]...)
		}
		if got, err := readTable(f, nil); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %d rows differ from the %d of the runs (%v)", name, len(got), len(want), err)
		}
		reads := float64(metered.reads.Load()) / float64(columns*len(runs))
		share := float64(metered.bytes.Load()) / float64(out.Len())
		if reads > x.reads || share > x.share {
			t.Errorf("%s: %.1f reads for each run and column, of %.0f%% of the file", name, reads, 100*share)
		}
	}
}
