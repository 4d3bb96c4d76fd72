package columnar

import (
	"bytes"
	"cmp"
	"math"
	"runtime"
	"slices"

	"github.com/parquet-go/parquet-go/encoding"
	"github.com/parquet-go/parquet-go/format"
)

// MemoryLimit returns the bytes that the process may use, or 0 if that is unknown. A program may replace it before it
// opens its first file.
var MemoryLimit = func() int64 { return 0 }

// pageBudget returns the memory that the open columns of a Parquet file share. Writers give each column a dictionary and
// pages of up to a megabyte each, so thousands of columns would need many gigabytes. A column that exceeds its share
// keeps only a copy of its next rows, and reads its page again for the rows after them. That is slow with remote files,
// so the budget is generous: with a file open on each core, it is a third of the process's limit.
func pageBudget() int {
	const least = 256 << 20
	return int(max(least, min(cmp.Or(MemoryLimit(), math.MaxInt)/3/int64(runtime.GOMAXPROCS(0)), math.MaxInt)))
}

// pageCursor is a cursor over the pages of a column that is not nested.
type pageCursor struct {
	columnCursor
	pages   *pageReader
	offsets *format.OffsetIndex // nil until jump needs it
	values  func(parquetValues) valueAccessors
	// dictionary is the dictionary from which vector.values was built, so that further pages can reuse it. It is nil if
	// the last page had none.
	dictionary *parquetValues

	start              int64 // the row of the vector's first cell
	pageStart, pageEnd int64 // the rows of the last page, of which the vector may have only a part
	keptValues         []byte
	keptIndex          []int32
}

// seek moves forward to the current row of a source. At the start of a window, the vector then has a whole window or
// the rest of its page, so windows do not depend on the memory.
func (c *pageCursor) seek(s *parquetSource) error {
	window, needed := max(maxRows, s.f.partRows), 1
	if s.f.window == 0 {
		needed = window
	}
	if s.row < c.pageEnd && c.start+int64(c.vector.rows) < min(s.row+int64(needed), c.pageEnd) {
		c.pages.at, c.pageEnd = c.pages.pageAt, c.pageStart
	}
	decodes := s.row >= c.pageEnd
	for s.row >= c.pageEnd {
		if err := c.nextPage(); err != nil {
			return err
		}
		if c.pageEnd > s.rows {
			return corruptf("a column has more than the %d values of its row group", s.rows)
		}
	}
	c.first = int(s.row - c.start)
	// OpenBounded has a limit of its own, against which a page must count only once.
	if !decodes || s.f.in.bound > 0 || c.pages.size() <= s.columnBytes {
		return nil
	}
	c.pages.skips = true
	if p := c.pages; p.size()-cap(p.window) <= s.columnBytes { // it is enough to drop the compressed bytes
		p.window = nil
		return nil
	}
	const mostDecodes = 8 // some writers put millions of rows into one page
	return c.keepNext(max(window, c.vector.rows/mostDecodes), s.columnBytes)
}

func (c *pageCursor) nextPage() error {
	page, err := c.pages.next()
	if err != nil {
		return unexpected(err)
	}
	if page.places == nil || c.dictionary != c.pages.dictionary {
		c.vector.values = c.values(page.values)
	}
	if c.dictionary = nil; page.places != nil {
		c.dictionary = c.pages.dictionary
	}
	c.vector.rows, c.vector.index = page.cells, page.index(&c.pages.index, 1)
	c.vector.dictionary = page.places != nil
	c.start, c.pageStart, c.pageEnd = c.pageEnd, c.pageEnd, c.pageEnd+int64(page.cells)
	return nil
}

// keepNext copies as many of the page's next rows as fit into room bytes, but at least leastRows, and releases the page.
// Texts stay where they are, unless they fit as a whole.
func (c *pageCursor) keepNext(leastRows, room int) (err error) {
	p, v := c.pages, &c.vector
	data, offsets := p.page.values.Data()
	size := fixedSize(p.column)
	// Small dictionaries are kept whole, so that their columns stay dictionary-encoded. So are booleans, which are bits.
	whole := size == 0 || v.dictionary && len(data) <= room/4
	if p.column.Type.V == format.ByteArray && len(data) > room {
		return nil
	}
	const indexBytes = 4
	rows := min(c.left(), max(leastRows, room/(size+indexBytes)))
	if !whole && v.index == nil {
		rows = min(c.left(), max(leastRows, room/size))
		c.keptValues = append(c.keptValues[:0], data[c.first*size:][:rows*size]...)
	} else {
		c.keptIndex = slices.Grow(c.keptIndex[:0], rows)
		for i := range rows {
			c.keptIndex = append(c.keptIndex, int32(v.at(c.first+i)))
		}
		if v.index = c.keptIndex; whole {
			c.keptValues = bytes.Clone(data)
		} else {
			c.keptValues, v.dictionary = gatherValues(c.keptValues, data, size, v.index), false
		}
	}
	values := encoding.ByteArrayValues(c.keptValues, slices.Clone(offsets))
	if p.column.Type.V != format.ByteArray {
		if values, err = p.decoder.decodePlain(format.Plain, p.column, c.keptValues, 0); err != nil {
			return err
		}
	}
	v.rows, v.values, c.dictionary = rows, c.values(values), nil
	c.start, c.first = c.start+int64(c.first), 0
	p.release()
	return nil
}

// gatherValues overwrites dst with the values of so many bytes that a cellVector.index refers to, and makes the index
// refer to them.
func gatherValues(dst, data []byte, size int, index []int32) []byte {
	dst = slices.Grow(dst[:0], size*len(index))
	for i, n := 0, int32(0); i < len(index); {
		first := index[i]
		if first < 0 {
			i++
			continue
		}
		// Distinct values are in the order of their rows, so they are copied in runs.
		end := first
		for ; i < len(index) && index[i] == end; i++ {
			index[i], n, end = n, n+1, end+1
		}
		dst = append(dst, data[int(first)*size:int(end)*size]...)
	}
	return dst
}

// fixedSize returns the bytes of each value of a column, or 0 for texts and booleans.
func fixedSize(column *schemaNode) int {
	switch column.Type.V {
	case format.Int32, format.Float:
		return 4
	case format.Int64, format.Double:
		return 8
	case format.Int96:
		return 12
	case format.FixedLenByteArray:
		return int(column.TypeLength.V)
	}
	return 0
}
