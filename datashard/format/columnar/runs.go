package columnar

import (
	"cmp"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go/format"

	"parley/internal/process/panics"
)

// Run is the positions from From up to, but not including, To.
type Run struct{ From, To int64 }

// Only limits NextTable to some runs of rows, which must ascend without overlap. It must be called before the first
// read. Parquet's row groups and pages between the runs are not fetched, but an Arrow file is read up to the last run.
func (f *File) Only(runs []Run) { f.src = &runSource{rowSource: f.src, f: f, runs: runs} }

// Position returns the position in the file of the row after those that were read last.
func (f *File) Position() int64 { return f.next }

// runSource is a rowSource that skips the rows between runs.
type runSource struct {
	rowSource
	f       *File
	runs    []Run // those that have not been passed yet
	skipped bool  // rows were skipped since the last call of cursors
}

func (s *runSource) left() (int, error) {
	for len(s.runs) > 0 && s.runs[0].To <= s.f.next {
		s.runs = s.runs[1:]
	}
	for len(s.runs) > 0 {
		rows, err := s.rowSource.left()
		gap := min(int64(rows), s.runs[0].From-s.f.next)
		if err != nil || gap <= 0 {
			return int(min(int64(rows), s.runs[0].To-s.f.next)), err
		}
		s.advance(int(gap))
		s.f.next += gap
		s.skipped = true
	}
	return 0, io.EOF
}

func (s *runSource) cursors(want []int) ([]*columnCursor, error) {
	if p, ok := s.rowSource.(*parquetSource); ok && s.skipped {
		s.skipped = false
		if err := p.skipPages(want); err != nil {
			return nil, err
		}
	}
	return s.rowSource.cursors(want)
}

// skipPages moves columns to the pages that have the current row. Nested columns are left to listCursor.seek, since the
// headers of their pages do not count rows.
func (s *parquetSource) skipPages(want []int) error {
	const concurrent = 16 // on a remote file, each page costs the latency of a request
	var flat []*pageCursor
	for _, i := range slices.Compact(slices.Sorted(slices.Values(want))) {
		if s.f.schema.Fields[i].Unsupported {
			continue
		}
		if s.open[i] == nil {
			if err := s.openColumn(i); err != nil {
				return err
			}
			s.open[i].pages.skips = true
		}
		flat = append(flat, s.open[i])
	}
	group := panics.NewGroup()
	group.SetLimit(concurrent)
	for _, c := range flat {
		group.Go(func() error {
			c.skipPages(s.row)
			return nil
		})
	}
	return group.Wait()
}

// skipPages passes the dictionary and the data pages that end before a row, and reads only their headers. It stops at
// anything unusual, which seek then decodes or reports.
func (c *pageCursor) skipPages(row int64) {
	p := c.pages
	buffer := make([]byte, 256)
	for c.pageEnd < row && p.at < p.end {
		n, _ := p.in.r.ReadAt(buffer[:min(int64(len(buffer)), p.end-p.at)], p.at)
		var h format.PageHeader
		size := skipStruct(buffer[:n], 0, 0)
		if size <= 0 && n == len(buffer) && n < readBufferSize { // the statistics of long texts make a header long
			buffer = make([]byte, 4*n)
			continue
		}
		if size <= 0 || decodeThrift(buffer[:size], &h) != nil {
			return
		}
		rows := int64(cmp.Or(h.DataPageHeader.V.NumValues, h.DataPageHeaderV2.V.NumValues))
		isDictionary := h.Type == format.DictionaryPage && p.dictionaryAt == 0 && rows == 0
		if rows <= 0 && !isDictionary || c.pageEnd+rows > row || h.CompressedPageSize < 0 {
			return
		}
		if isDictionary {
			p.dictionaryAt = p.at
		}
		p.at += int64(size) + int64(h.CompressedPageSize)
		c.pageEnd += rows
	}
}
