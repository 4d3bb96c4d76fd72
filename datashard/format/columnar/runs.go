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
// read. Parquet's row groups and pages between the runs are not decoded, and they are fetched only where that saves
// many requests. An Arrow file is read up to the last run.
func (f *File) Only(runs []Run) {
	f.src = &runSource{rowSource: f.src, f: f, runs: runs, ahead: 8 << 20}
}

// OnlyPart is Only for one of the parts into which readers divide a file. Of earlier pages it fetches only the headers,
// since the readers together would otherwise fetch the file many times.
func (f *File) OnlyPart(part Run) { f.src = &runSource{rowSource: f.src, f: f, runs: []Run{part}} }

// Position returns the position in the file of the row after those that were read last.
func (f *File) Position() int64 { return f.next }

// runSource is a rowSource that skips the rows between runs.
type runSource struct {
	rowSource
	f       *File
	runs    []Run // those that have not been passed yet
	ahead   int64 // the most bytes of a column that are fetched at once to reach a run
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
		if err := p.skipPages(want, s.runs[0].To-s.f.next, s.ahead); err != nil {
			return nil, err
		}
	}
	return s.rowSource.cursors(want)
}

// skipPages moves columns to the pages that have the current row, at which a run of some length begins. Nested columns
// are left to listCursor.seek, since the headers of their pages do not count rows.
func (s *parquetSource) skipPages(want []int, length, ahead int64) error {
	s.shareMemory(want)
	var flat []*pageCursor // those that lack the row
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
		if s.open[i].pageEnd <= s.row {
			flat = append(flat, s.open[i])
		}
	}
	// The pages of some columns are decoded before those of the next are fetched, so that these can reuse the buffers.
	for some := range slices.Chunk(flat, manyColumns) {
		if err := s.fetchPages(some, length, min(ahead, int64(s.columnBytes/2))); err != nil {
			return err
		}
		for _, c := range some {
			if err := c.seek(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// fetchPages is the part of skipPages that reads from the file, for several columns at a time.
func (s *parquetSource) fetchPages(columns []*pageCursor, length, ahead int64) error {
	const concurrent = 16 // on a remote file, each page costs the latency of a request
	group := panics.NewGroup()
	group.SetLimit(concurrent)
	for _, c := range columns {
		group.Go(func() error {
			in := *s.f.in // its error is not safe for concurrent use
			c.pages.in = &in
			if ahead > 0 {
				c.jump(&s.meta.RowGroups[s.group].Columns[c.pages.column.leaf], s.row, s.row+length, ahead)
			}
			c.walk(s.row, s.row+length, ahead)
			c.pages.in = s.f.in
			return nil
		})
	}
	return group.Wait()
}

// jump moves to the page that has a row by the offset index of the chunk, and fetches the pages up to the row to in one
// read of at most ahead bytes. It does nothing if the index is absent or does not fit the chunk.
func (c *pageCursor) jump(chunk *parquetChunk, row, to, ahead int64) {
	p := c.pages
	if c.offsets == nil {
		c.offsets = new(format.OffsetIndex)
		b, err := p.in.bytes(chunk.IndexAt, min(int64(chunk.IndexSize), ahead))
		if err != nil || skipStruct(b, 0, 0) < 0 || decodeThrift(b, c.offsets) != nil {
			c.offsets.Reset()
		}
	}
	pages := c.offsets.PageLocations
	n := len(pages) - 1
	if n < 0 || pages[0].FirstRowIndex != 0 || pages[n].Offset+int64(pages[n].CompressedPageSize) != p.end {
		return
	}
	if start := chunk.Meta.start(); start < pages[0].Offset {
		p.dictionaryAt = start
	}
	end := p.at
	for _, page := range pages {
		if first := page.FirstRowIndex; c.pageEnd <= first && first <= row && p.at <= page.Offset && page.Offset < p.end {
			p.at, c.pageEnd = page.Offset, first
		}
		if page.FirstRowIndex < to {
			end = page.Offset + int64(page.CompressedPageSize) + headerBytes
		}
	}
	p.prefetch(min(end-p.at, ahead))
}

// walk passes the dictionary and the data pages that end before a row, by their headers. Small pages cost less than a
// request for each header, so it fetches them all if at most ahead bytes seem to be left up to the row to. It stops at
// anything unusual, which seek then decodes or reports.
func (c *pageCursor) walk(row, to, ahead int64) {
	const smallChunk = 1 << 20
	p := c.pages
	if p.end-p.at <= min(smallChunk, ahead) {
		p.prefetch(smallChunk)
	}
	for c.pageEnd < row && p.at < p.end {
		h, size, err := p.header()
		if err != nil {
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
		size += int64(h.CompressedPageSize)
		p.at, c.pageEnd = p.at+size, c.pageEnd+rows
		if pages := (to-c.pageEnd)/max(1, rows) + 2; !isDictionary && size < readBufferSize && pages <= ahead/size {
			p.prefetch(pages * size)
		}
	}
}

// prefetch reads the next n bytes of the chunk, unless it has the next header already.
func (p *pageReader) prefetch(n int64) {
	n = min(n, p.end-p.at)
	headerEnd := p.at + min(n, p.headerSize+headerBytes)
	if n > 0 && (p.pageBuffers == nil || p.at < p.windowAt || headerEnd > p.windowAt+int64(len(p.window))) {
		_, _ = p.fetch(p.at, n) // the read of the page reports an error that lasts
	}
}
