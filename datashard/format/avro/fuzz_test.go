package avro

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"parley/internal/param"
	"parley/internal/testing/fuzztest"
)

func appendSized(dst, b []byte) []byte { return append(binary.AppendVarint(dst, int64(len(b))), b...) }

// container returns a file with one block of so many records.
func container(schema, codec string, records int, block []byte) []byte {
	sync := make([]byte, 16)
	b := binary.AppendVarint([]byte(magic), 2)
	for _, text := range []string{"avro.schema", schema, "avro.codec", codec} {
		b = appendSized(b, []byte(text))
	}
	b = append(append(b, 0), sync...)
	return append(appendSized(binary.AppendVarint(b, int64(records)), block), sync...)
}

// recordOf returns the schema of a record with fields of these types.
func recordOf(name string, types ...string) string {
	for i, t := range types {
		types[i] = fmt.Sprintf(`{"name":"f%d","field-id":%d,"type":%s}`, i, i, t)
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(types, ","))
}

// unsound returns small files that must be refused. Most ask for much stack, time or memory.
func unsound(t testing.TB) map[string][]byte {
	doubling := recordOf("r0")
	for i := range 40 {
		doubling = recordOf(fmt.Sprint("r", i+1), doubling, fmt.Sprintf(`"r%d"`, i))
	}
	var nulls []byte
	for range 3000 {
		nulls = binary.AppendVarint(nulls, 3000)
	}
	long, huge := recordOf("r", `"long"`), binary.LittleEndian.AppendUint32(nil, 1<<30-1)
	wrongCRC := file(t, "snappy")
	wrongCRC[len(wrongCRC)-17] ^= 1
	return map[string][]byte{
		"a record in itself":    container(recordOf("r", `"r"`), "null", 1, []byte{0}),
		"2^40 fields":           container(doubling, "null", 1, []byte{0}),
		"arrays without bytes":  container(recordOf("r", `{"type":"array","items":"null"}`), "null", 1, append(nulls, make([]byte, 3001)...)),
		"snappy claims 1 GiB":   container(long, "snappy", 1, append(binary.AppendUvarint(nil, 1<<30-1), 0, 0, 0, 0, 0, 0)),
		"zstd claims 1 GiB":     container(long, "zstandard", 1, bytes.Join([][]byte{{0x28, 0xB5, 0x2F, 0xFD, 0x80, 0}, huge, {9, 0, 0, 0}}, nil)),
		"a wrong CRC":           wrongCRC,
		"more records than one": container(long, "null", 1, []byte{2, 4}),
	}
}

// readBounded reads a file, which may be damaged, with memory in proportion to what it unpacks to.
func readBounded(t *testing.T, data []byte) (err error) {
	fuzztest.Allocates(t, 64<<20+8192*len(data), func() {
		err = Each(data, func(id int) bool { return id%8 != 7 }, func(Record) error { return nil })
	})
	if kind := param.KindOf(err); err != nil && kind != param.Corrupt && kind != param.Invalid {
		t.Errorf("an error of no kind: %v", err)
	}
	return err
}

func TestUnsound(t *testing.T) {
	for name, data := range unsound(t) {
		t.Run(name, func(t *testing.T) {
			if readBounded(t, data) == nil {
				t.Error("no error")
			}
		})
	}
}

func FuzzEach(f *testing.F) {
	for _, codec := range codecs {
		f.Add(file(f, codec))
	}
	for _, data := range unsound(f) {
		f.Add(data)
	}
	all := recordOf("r", `["null","float"]`, `{"type":"map","values":"boolean"}`, `{"type":"fixed","name":"x","size":2}`, `"x"`, `{"type":"enum"}`)
	f.Add(container(all, "null", 1, []byte("\x02abcd\x01\x06\x02k\x01\x00xxyy\x02")))
	f.Fuzz(func(t *testing.T, data []byte) { _ = readBounded(t, data) })
}
