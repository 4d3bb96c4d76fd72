package columnar

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"

	"github.com/klauspost/compress/zstd"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// pageBytes is the uncompressed size of values at which a page is ended.
const pageBytes = 256 << 10

// chunkWriter builds a column chunk: its finished pages, and the cells of the next page.
type chunkWriter struct {
	physical format.Type
	path     []string
	optional bool
	isList   bool
	unsigned bool

	define, repeat levelBits // whether a cell is there, and whether an element of a list is not its first
	ints           []int32   // the values of the type INT32
	longs          []int64   // those of INT64
	reals          []float64 // those of DOUBLE
	plain          []byte    // all others, as the encoding PLAIN has them; booleans have a byte each
	words          dictionaryEncoder

	cells, nulls int64
	whole        minMax[int64]
	real         minMax[float64]
	pages        []byte // complete and compressed
	unpacked     int    // bytes of the pages before they were compressed
	encodings    []format.Encoding
	data, packed []byte // reusable buffers for a page, before and after compression
}

// reset begins the next row group, and keeps the memory.
func (c *chunkWriter) reset() {
	c.words.reset()
	c.cells, c.nulls, c.whole, c.real = 0, 0, minMax[int64]{}, minMax[float64]{}
	c.pages, c.unpacked, c.encodings = c.pages[:0], 0, nil
}

// size is how many bytes the values of the next page have.
func (c *chunkWriter) size() int {
	return 4*len(c.ints) + 8*len(c.longs) + 8*len(c.reals) + len(c.plain)
}

func (c *chunkWriter) float(x float32) {
	c.plain = binary.LittleEndian.AppendUint32(c.plain, math.Float32bits(x))
}

func (c *chunkWriter) text(x []byte) {
	c.plain = append(binary.LittleEndian.AppendUint32(c.plain, uint32(len(x))), x...)
}

func (c *chunkWriter) boolean(is bool) {
	b := byte(0)
	if is {
		b = 1
	}
	c.plain = append(c.plain, b)
}

// lists appends the definition and repetition levels of some lists. List i has the elements from offsets[i] to
// offsets[i+1].
func (c *chunkWriter) lists(offsets []uint32) {
	for row, start := range offsets[:len(offsets)-1] {
		end := offsets[row+1]
		if start == end {
			c.define.add(false)
			c.repeat.add(false)
		}
		for i := start; i < end; i++ {
			c.define.add(true)
			c.repeat.add(i > start)
		}
	}
}

// endPage makes a page of the cells since the last one.
func (c *chunkWriter) endPage(packer *zstd.Encoder) error {
	if c.define.n == 0 {
		return nil
	}
	c.data = c.data[:0]
	if c.isList {
		c.data = c.repeat.append(c.data)
	}
	if c.isList || c.optional {
		c.data = c.define.append(c.data)
	}
	encoding := c.appendValues()
	if !slices.Contains(c.encodings, encoding) {
		c.encodings = append(c.encodings, encoding)
	}
	header := format.PageHeader{Type: format.DataPage, DataPageHeader: thrift.New(format.DataPageHeader{
		NumValues: int32(c.define.n), Encoding: encoding, DefinitionLevelEncoding: format.RLE, RepetitionLevelEncoding: format.RLE,
	})}
	c.cells, c.nulls = c.cells+int64(c.define.n), c.nulls+int64(c.define.n-c.define.ones)
	c.define.reset()
	c.repeat.reset()
	c.ints, c.longs, c.reals, c.plain = c.ints[:0], c.longs[:0], c.reals[:0], c.plain[:0]
	var err error
	c.pages, err = c.appendPage(c.pages, &header, c.data, packer)
	return err
}

// appendValues appends the values to the data of the page, and returns how they are encoded.
func (c *chunkWriter) appendValues() format.Encoding {
	switch c.physical {
	case format.Int32:
		return appendIntegers(c, c.ints)
	case format.Int64:
		return appendIntegers(c, c.longs)
	case format.Double:
		for _, x := range c.reals {
			c.real.add(x)
			c.data = binary.LittleEndian.AppendUint64(c.data, math.Float64bits(x))
		}
	case format.Boolean:
		c.data = appendBits(c.data, c.plain)
	case format.ByteArray:
		if data, ok := c.words.encode(c.data, c.plain, c.define.ones); ok {
			c.data = data
			return format.RLEDictionary
		}
		c.data = append(c.data, c.plain...)
	default:
		c.data = append(c.data, c.plain...)
	}
	return format.Plain
}

// appendIntegers is appendValues for integers.
func appendIntegers[T int32 | int64](c *chunkWriter, values []T) format.Encoding {
	for _, x := range values {
		c.whole.add(int64(x))
	}
	if data, ok := appendDeltas(c.data, values); ok {
		c.data = data
		return format.DeltaBinaryPacked
	}
	c.data, _ = binary.Append(c.data, binary.LittleEndian, values) // never fails for integers
	return format.Plain
}

// appendPage appends a page with its header.
func (c *chunkWriter) appendPage(dst []byte, header *format.PageHeader, data []byte, packer *zstd.Encoder) ([]byte, error) {
	packed := packer.EncodeAll(data, c.packed[:0])
	c.packed = packed
	header.UncompressedPageSize, header.CompressedPageSize = int32(len(data)), int32(len(packed))
	header.CRC = int32(crc32.ChecksumIEEE(packed))
	head, err := thrift.Marshal(new(thrift.CompactProtocol), header)
	c.unpacked += len(head) + len(data)
	return append(append(dst, head...), packed...), err
}

// end ends the chunk, which begins at an offset of the file. It returns the parts to write.
func (c *chunkWriter) end(packer *zstd.Encoder, offset int64) (meta format.ColumnMetaData, parts [][]byte, err error) {
	if err := c.endPage(packer); err != nil {
		return meta, nil, err
	}
	meta = format.ColumnMetaData{
		Type: c.physical, Encoding: append(c.encodings, format.RLE), PathInSchema: c.path, Codec: format.Zstd,
		NumValues: c.cells, DataPageOffset: offset, Statistics: c.statistics(),
	}
	if c.words.used {
		page := format.PageHeader{Type: format.DictionaryPage, DictionaryPageHeader: thrift.New(format.DictionaryPageHeader{NumValues: int32(len(c.words.ids))})}
		words, err := c.appendPage(nil, &page, c.words.plain, packer)
		if err != nil {
			return meta, nil, err
		}
		parts = append(parts, words)
		meta.DictionaryPageOffset, meta.DataPageOffset = offset, offset+int64(len(words))
	}
	parts = append(parts, c.pages)
	for _, part := range parts {
		meta.TotalCompressedSize += int64(len(part))
	}
	meta.TotalUncompressedSize = int64(c.unpacked)
	return meta, parts, nil
}

// levelBits are definition or repetition levels of one bit per cell.
type levelBits struct {
	bits    []byte
	n, ones int
	level   byte // what a set bit stands for, if that is more than 1
}

func (l *levelBits) reset() { l.bits, l.n, l.ones = l.bits[:0], 0, 0 }

func (l *levelBits) add(is bool) {
	if l.n%8 == 0 {
		l.bits = append(l.bits, 0)
	}
	if is {
		l.bits[l.n/8] |= 1 << (l.n % 8)
		l.ones++
	}
	l.n++
}

// append appends the levels in the RLE encoding, prefixed by their length in bytes: as a single run if all are equal,
// and otherwise bit-packed. Levels that need more than a bit are all written as runs.
func (l *levelBits) append(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	switch {
	case l.ones == 0 || l.ones == l.n:
		dst = l.appendRun(dst, 0, l.n)
	case l.level > 1:
		first := 0
		for i := 1; i <= l.n; i++ {
			if i == l.n || l.bit(i) != l.bit(first) {
				dst = l.appendRun(dst, first, i)
				first = i
			}
		}
	default:
		dst = append(binary.AppendUvarint(dst, uint64(len(l.bits))<<1|1), l.bits...)
	}
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	return dst
}

func (l *levelBits) bit(i int) byte { return l.bits[i/8] >> (i % 8) & 1 }

// appendRun appends the levels from first to end-1, which are equal.
func (l *levelBits) appendRun(dst []byte, first, end int) []byte {
	return append(binary.AppendUvarint(dst, uint64(end-first)<<1), l.bit(first)*max(l.level, 1))
}

// appendBits appends bytes that are 0 or 1 as bits.
func appendBits(dst, values []byte) []byte {
	for i, v := range values {
		if i%8 == 0 {
			dst = append(dst, 0)
		}
		dst[len(dst)-1] |= v << (i % 8)
	}
	return dst
}
