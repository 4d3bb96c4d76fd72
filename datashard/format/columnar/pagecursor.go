package columnar

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"sync"

	"github.com/parquet-go/parquet-go/encoding"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/linalg/buffer"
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

	start              int64      // the row of the vector's first cell
	pageStart, pageEnd int64      // the rows of the last page, of which the vector may have only a part
	kept               *keptCells // nil until keepNext needs it
}

// keptCells is the memory of a vector that was copied out of its page.
type keptCells struct {
	values []byte
	index  []int32
}

var keptCellsPool = sync.Pool{New: func() any { return new(keptCells) }}

// manyColumns is the number of requested columns from which their page buffers exceed the processor's cache.
const manyColumns = 100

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
	if !decodes || s.f.in.bound > 0 {
		return nil
	}
	// The buffers of a page are several times as large as its values. After a column's last page they are not needed
	// again, so in a wide table they pass on to the next column. The room is for the values and for an index.
	size := fixedSize(c.pages.column)
	room := c.left() * (size + indexBytes)
	if s.wanted >= manyColumns && c.pageEnd == s.rows && size > 0 && room <= s.columnBytes {
		return c.keepNext(c.left(), room)
	}
	if c.pages.size() <= s.columnBytes {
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

// indexBytes is the size of an element of cellVector.index.
const indexBytes = 4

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
	if c.kept == nil {
		c.kept = keptCellsPool.Get().(*keptCells)
	}
	k := c.kept
	rows := min(c.left(), max(leastRows, room/(size+indexBytes)))
	switch {
	case !whole && v.index == nil:
		rows = min(c.left(), max(leastRows, room/size))
		k.values = append(k.values[:0], data[c.first*size:][:rows*size]...)
	case !whole && len(p.page.places) == p.page.cells && (size == 4 || size == 8): // no cell is null
		rows = min(c.left(), max(leastRows, room/size))
		k.values = lookUpValues(k.values, data, size, v.index[c.first:][:rows])
		v.index, v.dictionary = nil, false
	default:
		k.index = buffer.Resize(k.index, rows)
		for i := range k.index {
			k.index[i] = int32(v.at(c.first + i))
		}
		if v.index = k.index; whole {
			k.values = append(k.values[:0], data...)
		} else {
			k.values, v.dictionary = gatherValues(k.values, data, size, v.index), false
		}
	}
	values := encoding.ByteArrayValues(k.values, slices.Clone(offsets))
	if p.column.Type.V != format.ByteArray {
		if values, err = p.decoder.decodePlain(format.Plain, p.column, k.values, 0); err != nil {
			return err
		}
	}
	v.rows, v.values, c.dictionary = rows, c.values(values), nil
	c.start, c.first = c.start+int64(c.first), 0
	p.release()
	return nil
}

// lookUpValues overwrites dst with the dictionary's values at some positions. size is the bytes of a value, 4 or 8.
func lookUpValues(dst, dictionary []byte, size int, positions []int32) []byte {
	dst = buffer.Resize(dst, size*len(positions))
	if size == 4 {
		lookUp(buffer.View[uint32](dst), buffer.View[uint32](dictionary), positions)
	} else {
		lookUp(buffer.View[uint64](dst), buffer.View[uint64](dictionary), positions)
	}
	return dst
}

func lookUp[T uint32 | uint64](dst, dictionary []T, positions []int32) {
	dst = dst[:len(positions)]
	for i, at := range positions {
		dst[i] = dictionary[at]
	}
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
