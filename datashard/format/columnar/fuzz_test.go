package columnar

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/parquet-go/parquet-go/encoding/delta"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"

	"parley/internal/testing/fuzztest"
)

// fuzzPage is what the metadata of a file and the header of a page say of its bytes.
type fuzzPage struct {
	physical, encoding, codec uint8
	form                      uint8  // bit 0: version 2; bits 1-2: the highest definition level; bit 3: repeated
	cells, size, levels       uint16 // size: when it is unpacked; levels: the bytes of definition levels in version 2
	dictionary, data          []byte
}

// read decodes the page and every value. Unlike File, it does not recover from panics.
func (c fuzzPage) read() error {
	column := leafOf(format.Type(c.physical % 8))
	column.define, column.repeat = c.form>>1&3, c.form>>3&1
	p := &pageReader{in: new(inputFile), column: column, pageBuffers: new(pageBuffers)}
	if len(c.dictionary) > 0 {
		header := &format.PageHeader{UncompressedPageSize: int32(len(c.dictionary) - 1)}
		header.DictionaryPageHeader.V.NumValues = int32(c.dictionary[0])
		if err := p.readDictionary(header, c.dictionary[1:]); err != nil {
			return err
		}
	}
	if p.codec = format.CompressionCodec(c.codec); codecs[p.codec] == nil || p.codec == format.Uncompressed {
		p.codec, c.size = format.Uncompressed, uint16(len(c.data))
	}
	header := &format.PageHeader{
		UncompressedPageSize: int32(c.size),
		DataPageHeader:       thrift.New(format.DataPageHeader{NumValues: int32(c.cells), Encoding: format.Encoding(c.encoding), DefinitionLevelEncoding: format.RLE + format.Encoding(c.form>>4&1)}),
		DataPageHeaderV2:     thrift.New(format.DataPageHeaderV2{NumValues: int32(c.cells), Encoding: format.Encoding(c.encoding), DefinitionLevelsByteLength: int32(c.levels)}),
	}
	read := p.readDataPageV1
	if c.form&1 == 1 {
		read = p.readDataPageV2
	}
	if err := read(header, c.data); err != nil {
		return err
	}
	leaf := &leafReader{pages: p, full: column.define, page: &p.page, cells: anyOf(p.page.values)}
	for range c.cells {
		if _, err := leaf.nextEntry(); err != nil {
			return err
		}
	}
	return nil
}

// seedPages returns a page for each combination of type, encoding, codec and version in the files
// that other libraries have written.
func seedPages(t testing.TB) map[[4]uint8]fuzzPage {
	paths, _ := filepath.Glob("../../convert/testdata/sample/*/*.parquet") // the pattern is valid
	seeds := map[[4]uint8]fuzzPage{}
	for _, path := range append(paths, "testdata/wide-deltas.parquet") {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		s := formats[1].reopen(t, data).src.(*parquetSource)
		s.group = 0
		for _, column := range s.columns {
			if p, err := s.pages(column.Name, column.schemaNode); err == nil && column.isLeaf() {
				c := firstPage(t, p)
				seeds[[4]uint8{c.physical, c.encoding, c.codec, c.form & 1}] = c
			}
		}
	}
	return seeds
}

func firstPage(t testing.TB, p *pageReader) fuzzPage {
	c := fuzzPage{physical: uint8(p.column.Type.V), codec: uint8(p.codec), form: p.column.define << 1}
	for {
		header, data, err := p.read()
		if err != nil {
			t.Fatal(err)
		}
		c.data, c.size = bytes.Clone(data), uint16(header.UncompressedPageSize)
		switch v1, v2 := header.DataPageHeader.V, header.DataPageHeaderV2.V; header.Type {
		case format.DictionaryPage:
			plain, _ := decompress(p.codec, nil, data, int(header.UncompressedPageSize)) // a seed may be damaged
			c.dictionary = append([]byte{byte(header.DictionaryPageHeader.V.NumValues)}, plain...)
		case format.DataPage:
			c.cells, c.encoding = uint16(v1.NumValues), uint8(v1.Encoding)
			return c
		case format.DataPageV2:
			c.cells, c.encoding, c.levels, c.form = uint16(v2.NumValues), uint8(v2.Encoding), uint16(v2.DefinitionLevelsByteLength), c.form|1
			return c
		}
	}
}

// unsoundPages are pages that must be refused without a panic, and with little memory.
func unsoundPages() map[string]fuzzPage {
	deltas := func(values ...int32) []byte {
		data, _ := new(delta.BinaryPackedEncoding).EncodeInt32(nil, values) // never fails
		return data
	}
	const text, whole = uint8(format.ByteArray), uint8(format.Int32)
	prefixes, suffixes := make([]int32, 60_000), make([]int32, 60_000)
	for i := range prefixes {
		prefixes[i], suffixes[i] = int32(i), 1
	}
	billions := append(binary.AppendUvarint([]byte{0x80, 1, 4}, 1<<31-1), 0)
	one := []byte{1, 7, 0, 0, 0}
	return map[string]fuzzPage{
		"prefixes of 1.8 GB":        {physical: text, encoding: uint8(format.DeltaByteArray), cells: 60_000, data: bytes.Join([][]byte{deltas(prefixes...), deltas(suffixes...), make([]byte, 60_000)}, nil)},
		"billions of suffixes":      {physical: text, encoding: uint8(format.DeltaByteArray), cells: 1, data: append(deltas(0), billions...)},
		"beyond the dictionary":     {physical: whole, encoding: uint8(format.RLEDictionary), cells: 1, dictionary: one, data: []byte{1, 2, 1}},
		"before the dictionary":     {physical: whole, encoding: uint8(format.RLEDictionary), cells: 1, dictionary: one, data: []byte{32, 2, 0xFF, 0xFF, 0xFF, 0xFF}},
		"a level above the highest": {physical: whole, form: 1 << 1, cells: 1, data: []byte{2, 0, 0, 0, 2, 9, 7, 0, 0, 0}},
		"a string beyond the page":  {physical: text, cells: 2, data: []byte{0, 0, 0, 0, 3, 0, 0, 0, 'a'}},
		"LZ4 ends within a match":   {physical: whole, codec: uint8(format.Lz4Raw), cells: 1, size: 8, data: []byte{0x10, 7, 1}},
		"LZ4 ends within a length":  {physical: whole, codec: uint8(format.Lz4Raw), cells: 1, size: 8, data: []byte{0xF0}},
	}
}

func (c fuzzPage) readBounded(t *testing.T) (err error) {
	// Brotli's window may have 16 MiB, and each string may be as long as the page.
	fuzztest.Allocates(t, 40<<20+min(2*int(c.cells)*max(int(c.size), len(c.data)), 1<<30), func() { err = c.read() })
	return err
}

func TestUnsoundPages(t *testing.T) {
	for name, c := range unsoundPages() {
		t.Run(name, func(t *testing.T) {
			if err := c.readBounded(t); err == nil || err == io.EOF {
				t.Errorf("got %v", err)
			}
		})
	}
}

// FuzzPage runs the decoders of one page: codecs, levels, dictionaries and values.
func FuzzPage(f *testing.F) {
	add := func(c fuzzPage) {
		f.Add(c.physical, c.encoding, c.codec, c.form, c.cells, c.size, c.levels, c.dictionary, c.data)
	}
	for _, c := range seedPages(f) {
		add(c)
	}
	for _, c := range unsoundPages() {
		if len(c.data) < 1000 {
			add(c)
		}
	}
	f.Fuzz(func(t *testing.T, physical, encoding, codec, form uint8, cells, size, levels uint16, dictionary, data []byte) {
		_ = fuzzPage{physical, encoding, codec, form, cells, size, levels, dictionary, data}.readBounded(t) // errors are right
	})
}
