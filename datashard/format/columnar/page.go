package columnar

import (
	"bytes"
	"hash/crc32"
	"io"
	"slices"
	"sync"

	"github.com/parquet-go/parquet-go/format"
)

// pageReader reads the pages of one column chunk. The page reader of parquet-go is not used, because it rejects some
// valid pages, misreads others (docs/adr/0024-pages-of-parquet.md), and allocates as much memory as a header claims.
// The library only decodes the simple encodings.
type pageReader struct {
	in      *inputFile
	at, end int64 // the offsets of the next page header and of the chunk's end
	codec   format.CompressionCodec
	column  *schemaNode
	skips   bool // nothing is read ahead, since most pages are not needed or memory is short

	pageAt, dictionaryAt int64 // the offsets of the last page and of the dictionary, which is 0 if there is none
	headerSize           int64 // of the last header; the next is probably as long

	*pageBuffers                // nil while nothing is decoded
	windowAt     int64          // where window begins
	dictionary   *parquetValues // nil unless it is decoded
	entries      int            // of the dictionary
	page         dataPage
}

// pageBuffers are the buffers that are reused from page to page.
type pageBuffers struct {
	window  []byte // what was read ahead
	plain   []byte // the last page, unpacked
	decoder pageDecoder
	index   []int32

	// The dictionary has buffers of its own, since it must outlive each data page.
	dictionaryPage    []byte
	dictionaryDecoder pageDecoder
}

// size returns the bytes of the buffers that can get large.
func (b *pageBuffers) size() int {
	n := cap(b.window) + cap(b.plain) + cap(b.dictionaryPage) + 4*cap(b.index)
	for _, d := range []*pageDecoder{&b.decoder, &b.dictionaryDecoder} {
		n += cap(d.define) + cap(d.values) + 4*(cap(d.offsets)+cap(d.places)+cap(d.ints)) + 8*cap(d.longs)
	}
	return n
}

var pageBufferPool = sync.Pool{New: func() any { return new(pageBuffers) }}

// dataPage is a page of values.
type dataPage struct {
	cells          int    // the number of cells, including nulls
	repeat, define []byte // repetition and definition levels; nil if the maximum level is 0
	values         parquetValues
	places         []int32 // the dictionary index of each value; nil without dictionary encoding
}

func newPageReader(in *inputFile, chunk *parquetChunkMeta, column *schemaNode) (*pageReader, error) {
	start, size := chunk.start(), chunk.CompressedSize
	if start < 4 || size < 0 || start > in.size || size > in.size-start {
		return nil, corruptf("a column of %d bytes at %d, but the file has %d", size, start, in.size)
	}
	return &pageReader{in: in, at: start, end: start + size, codec: chunk.Codec, column: column}, nil
}

// release gives up the memory, so the last page is not valid any more. Reading may continue afterwards.
func (p *pageReader) release() {
	if p.pageBuffers != nil {
		pageBufferPool.Put(p.pageBuffers)
	}
	p.pageBuffers, p.dictionary, p.page = nil, nil, dataPage{}
}

// next returns the next page of values, io.EOF after the last. It is valid until
// the next call.
func (p *pageReader) next() (*dataPage, error) {
	for p.at < p.end {
		p.pageAt = p.at
		header, data, err := p.read()
		if err != nil {
			return nil, err
		}
		switch header.Type {
		case format.DictionaryPage:
			p.dictionaryAt = p.pageAt
			err = p.readDictionary(header, data)
		case format.DataPage:
			return &p.page, p.readDataPageV1(header, data)
		case format.DataPageV2:
			return &p.page, p.readDataPageV2(header, data)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, io.EOF
}

// read returns the next header and the bytes after it, and checks what the header claims.
func (p *pageReader) read() (*format.PageHeader, []byte, error) {
	header, size, err := p.header()
	if err != nil {
		return nil, nil, err
	}
	p.at += size
	packed, plain := int64(header.CompressedPageSize), int64(header.UncompressedPageSize)
	if packed < 0 || packed > p.end-p.at {
		return nil, nil, corruptf("a page of %d bytes, but only %d remain in its column", packed, p.end-p.at)
	}
	// Limit the declared size to 64 MiB plus 1024 times the compressed size. Pages usually have about 1 MB. A limit on
	// the ratio alone would have to be uselessly high, since constant data compresses about 10,000 times.
	if plain < 0 || plain > 64<<20+1024*packed {
		return nil, nil, corruptf("a page of %d bytes claims to hold %d", packed, plain)
	}
	unpacked := plain
	for _, n := range []int32{header.DataPageHeader.V.NumValues, header.DataPageHeaderV2.V.NumValues, header.DictionaryPageHeader.V.NumValues} {
		if n < 0 || int64(n) > 16<<20+8*plain {
			return nil, nil, corruptf("a page of %d bytes claims to hold %d values", plain, n)
		}
		unpacked = max(unpacked, 4*int64(n))
	}
	if err := p.in.charge(unpacked); err != nil {
		return nil, nil, err
	}
	data, err := p.fetch(p.at, packed)
	if err != nil {
		return nil, nil, err
	}
	if sum := uint32(header.CRC); sum != 0 && sum != crc32.ChecksumIEEE(data) {
		return nil, nil, corruptf("a page has a CRC mismatch")
	}
	p.at += packed
	return header, data, nil
}

// header decodes the header at p.at and returns its length. Most are short; what
// makes some long is the statistics of texts.
func (p *pageReader) header() (*format.PageHeader, int64, error) {
	for _, most := range []int64{p.headerSize + headerBytes, 32 << 10, 16 << 20} {
		b, err := p.fetch(p.at, min(most, p.end-p.at))
		if err != nil {
			return nil, 0, err
		}
		if n := skipStruct(b, 0, 0); n > 0 {
			header := new(format.PageHeader)
			p.headerSize = int64(n)
			return header, int64(n), decodeThrift(b[:n], header)
		}
	}
	return nil, 0, corruptf("a page has no header")
}

// fetch returns n bytes at a position of the chunk, and reads ahead. They are valid until the
// next call that reads.
func (p *pageReader) fetch(at, n int64) ([]byte, error) {
	if p.pageBuffers == nil {
		p.pageBuffers = pageBufferPool.Get().(*pageBuffers)
		p.window = p.window[:0]
	}
	if from := at - p.windowAt; from >= 0 && from+n <= int64(len(p.window)) {
		return p.window[from:][:n:n], nil
	}
	size := min(max(n, readBufferSize), p.end-at)
	if p.skips {
		size = n
	}
	if int64(cap(p.window)) < size {
		p.window = make([]byte, size)
	}
	p.window, p.windowAt = p.window[:size], at
	if _, err := p.in.ReadAt(p.window, at); err != nil {
		p.window = p.window[:0]
		return nil, unexpected(err)
	}
	return p.window[:n:n], nil
}

func (p *pageReader) readDictionary(header *format.PageHeader, data []byte) error {
	var err error
	if p.dictionaryPage, err = decompress(p.codec, p.dictionaryPage, data, int(header.UncompressedPageSize)); err != nil {
		return err
	}
	p.entries = int(header.DictionaryPageHeader.V.NumValues)
	values, err := p.dictionaryDecoder.decode(p.in, format.Plain, p.column, p.dictionaryPage, p.entries)
	p.dictionary = &values
	return err
}

// fetchDictionary reads a dictionary that was skipped or released.
func (p *pageReader) fetchDictionary() error {
	if p.dictionaryAt == 0 {
		return corruptf("a page refers to a missing dictionary")
	}
	next := p.at
	p.at = p.dictionaryAt
	header, data, err := p.read()
	if p.at = next; err != nil {
		return err
	}
	return p.readDictionary(header, data)
}

// readDataPageV1 reads a version 1 data page, in which the levels are compressed together with the values, and are
// prefixed by their length.
func (p *pageReader) readDataPageV1(header *format.PageHeader, data []byte) (err error) {
	h := &header.DataPageHeader.V
	if p.plain, err = decompress(p.codec, p.plain, data, int(header.UncompressedPageSize)); err != nil {
		return err
	}
	rest := p.plain
	p.page = dataPage{cells: int(h.NumValues)}
	if p.page.repeat, rest, err = p.decoder.levels(&p.decoder.repeat, h.RepetitionLevelEncoding, p.column.repeat, rest, int(h.NumValues)); err != nil {
		return err
	}
	if p.page.define, rest, err = p.decoder.levels(&p.decoder.define, h.DefinitionLevelEncoding, p.column.define, rest, int(h.NumValues)); err != nil {
		return err
	}
	return p.readValues(h.Encoding, rest)
}

// readDataPageV2 reads a page of version 2, whose levels are not compressed.
func (p *pageReader) readDataPageV2(header *format.PageHeader, data []byte) (err error) {
	h := &header.DataPageHeaderV2.V
	repeat, define := int(h.RepetitionLevelsByteLength), int(h.DefinitionLevelsByteLength)
	plain := int(header.UncompressedPageSize) - repeat - define
	if repeat < 0 || define < 0 || repeat+define > len(data) || plain < 0 {
		return corruptf("a page of %d bytes has %d bytes of levels", len(data), repeat+define)
	}
	p.page = dataPage{cells: int(h.NumValues)}
	if p.column.repeat > 0 && repeat > 0 {
		if p.page.repeat, err = runLevels(&p.decoder.repeat, p.column.repeat, data[:repeat], int(h.NumValues)); err != nil {
			return err
		}
	}
	if p.column.define > 0 && define > 0 {
		if p.page.define, err = runLevels(&p.decoder.define, p.column.define, data[repeat:][:define], int(h.NumValues)); err != nil {
			return err
		}
	}
	codec := p.codec
	if h.IsCompressed.Valid && !h.IsCompressed.V {
		codec = format.Uncompressed
	}
	if p.plain, err = decompress(codec, p.plain, data[repeat+define:], plain); err != nil {
		return err
	}
	return p.readValues(h.Encoding, p.plain)
}

// oldDictionary is how writers before 2013 name RLEDictionary (PLAIN_DICTIONARY).
const oldDictionary format.Encoding = 2

func (p *pageReader) readValues(encoding format.Encoding, data []byte) (err error) {
	there := p.page.cells
	if p.page.define != nil {
		valid := 0
		for level := range p.column.define + 1 {
			there = bytes.Count(p.page.define, []byte{level})
			valid += there
		}
		if valid < p.page.cells {
			return corruptf("a page has definition levels above %d", p.column.define)
		}
	}
	if encoding != oldDictionary && encoding != format.RLEDictionary {
		p.page.values, err = p.decoder.decode(p.in, encoding, p.column, data, there)
		return err
	}
	if p.dictionary == nil {
		if err := p.fetchDictionary(); err != nil {
			return err
		}
	}
	p.page.values = *p.dictionary
	p.page.places, err = p.decoder.dictionaryIndices(data, there, p.entries)
	return err
}

// index returns the cellVector.index of a page whose values have the definition level defined. It reuses memory.
func (p *dataPage) index(memory *[]int32, defined byte) []int32 {
	if bytes.Count(p.define, []byte{defined}) == len(p.define) {
		return p.places
	}
	index := slices.Grow((*memory)[:0], p.cells)[:p.cells]
	*memory = index
	present(index, p.define, defined)
	if len(p.places) > 0 {
		for i, at := range index {
			index[i] = p.places[at&^(at>>31)] | at>>31
		}
	}
	return index
}

// present sets index to each cell's position among the non-null values of its page, or to -1 if the cell is null, which
// is when its definition level is not defined.
func present(index []int32, levels []byte, defined byte) {
	at := int32(0)
	for i, level := range levels {
		there := int32(0)
		if level == defined {
			there = 1
		}
		index[i], at = at|(there-1), at+there
	}
}
