// Package avro reads Avro container files, in which Iceberg stores its manifests and manifest
// lists, and the single records of messages.
//
// Each returns the records of a file in order, keyed by Iceberg's field ids, for datashard/connector/lake/iceberg.
// A Schema converts messages to JSON for datashard/connector/stream. The package has no state.
package avro

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"math"
	"strings"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Record maps the field-id of each field of a record to its value: nil, bool, int64, float64, string (also for bytes),
// []any for arrays, or Record. Fields without a field-id are left out.
type Record map[int]any

// Text returns a field of text or bytes, or "" if the record has no such value.
func (r Record) Text(id int) string {
	text, _ := r[id].(string)
	return text
}

// Int returns an integer field, or 0 if the record has no such value.
func (r Record) Int(id int) int64 {
	n, _ := r[id].(int64)
	return n
}

const magic = "Obj\x01"

// maxBlock bounds what a block becomes when it is unpacked. Writers make blocks of some 64 kB.
func maxBlock(packed []byte) int { return min(16<<20+1024*len(packed), 1<<30) }

// valuesPerByte bounds the values of a block. Nulls and records take no bytes, so a small schema or
// array could stand for billions of them.
const valuesPerByte = 8

// Each calls do with each record of a file. The records have the fields that want chooses by
// their field-id. Errors are Corrupt, or Invalid for codecs and types that are not known, or
// those of do.
func Each(file []byte, want func(id int) bool, do func(Record) error) error {
	d := &decoder{data: file}
	if string(d.bytes(len(magic))) != magic {
		return param.Errorf(param.Corrupt, "is not an Avro file")
	}
	head := map[string]string{}
	d.blocks(func() { head[d.text()] = d.text() })
	sync := bytes.Clone(d.bytes(16))
	if d.short {
		return truncated
	}
	schema, err := parse([]byte(head["avro.schema"]), want)
	if err != nil {
		return err
	}
	for len(d.data) > 0 {
		count, packed := d.long(), d.sized()
		if end := d.bytes(16); d.short || count < 0 || !bytes.Equal(end, sync) {
			return truncated
		}
		plain, err := unpack(head["avro.codec"], packed)
		if err != nil {
			return err
		}
		if count > int64(len(plain)) { // each has a byte at least
			return truncated
		}
		block := &decoder{data: plain, values: 64 + valuesPerByte*len(plain)}
		for range count {
			record, ok := block.value(schema, true).(Record)
			if block.short || !ok {
				return truncated
			}
			if err := do(record); err != nil {
				return err
			}
		}
		if len(block.data) > 0 { // the count is too small
			return truncated
		}
	}
	return nil
}

var truncated = param.Errorf(param.Corrupt, "the file is truncated or corrupt: copy it again")

func unpack(codec string, data []byte) (plain []byte, err error) {
	switch codec {
	case "", "null":
		return data, nil
	case "deflate":
		plain, err = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(data)), int64(maxBlock(data))))
	case "snappy": // with a CRC after it
		if n, sizeErr := snappy.DecodedLen(data); sizeErr != nil || n > maxBlock(data) || len(data) < 4 {
			return nil, truncated
		}
		end := len(data) - 4
		if plain, err = snappy.Decode(nil, data[:end]); crc32.ChecksumIEEE(plain) != binary.BigEndian.Uint32(data[end:]) {
			return nil, truncated
		}
	case "zstandard":
		var r *zstd.Decoder
		if r, err = zstd.NewReader(nil, zstd.WithDecoderMaxMemory(uint64(maxBlock(data))), zstd.WithDecoderConcurrency(1)); err == nil {
			defer r.Close()
			plain, err = r.DecodeAll(data, nil)
		}
	default:
		return nil, param.Errorf(param.Invalid, "is an Avro file with the unsupported codec %q", codec)
	}
	if err != nil {
		return nil, truncated
	}
	return plain, nil
}

// schema is the type of a value.
type schema struct {
	kind     string
	size     int       // of fixed
	fields   []field   // of a record
	items    *schema   // of an array or a map
	branches []*schema // of a union
	symbols  []string  // of an enum
	logical  string    // the logical type, if any
	scale    int       // of a decimal
	typeName string    // without its namespace
	constant []byte    // for a field that the data lacks, the JSON of its default
}

// field is a field of a record type.
type field struct {
	id       int
	name     string
	keep     bool
	aliases  []string
	fallback any // the default
	*schema
}

// parse parses a schema. A named type can be referred to once its definition is complete, but not within itself:
// Iceberg has no recursive types, and their values could nest without limit.
func parse(text []byte, want func(id int) bool) (*schema, error) {
	var tree any
	if json.Unmarshal(text, &tree) != nil {
		return nil, truncated
	}
	p := parser{named: map[string]*schema{}, want: want}
	s := p.schema(tree, 0)
	if p.unknown != "" {
		return nil, param.Errorf(param.Invalid, "has an unsupported Avro type: %s", p.unknown)
	}
	return s, nil
}

// parser parses the JSON of a schema.
type parser struct {
	named   map[string]*schema
	want    func(id int) bool
	unknown string
	space   string // the namespace of the enclosing type
}

func (p *parser) schema(tree any, depth int) *schema {
	s := new(schema)
	if depth > 64 {
		p.unknown = "more than 64 levels of nesting"
		return s
	}
	switch t := tree.(type) {
	case string:
		if known := cmp.Or(p.named[p.fullName(t, p.space)], p.named[t]); known != nil {
			return known
		}
		s.kind = t
	case []any:
		s.kind = "union"
		s.branches = buffer.Map(t, func(branch any) *schema { return p.schema(branch, depth+1) })
	case map[string]any:
		kind, _ := t["type"].(string)
		name, _ := t["name"].(string)
		if kind == "" || p.named[p.fullName(kind, p.space)] != nil { // the type is a schema itself
			return p.schema(t["type"], depth+1)
		}
		if s.kind = kind; name != "" {
			defer p.enter(s, name, t["namespace"])()
		}
		s.annotate(t)
		switch fields, _ := t["fields"].([]any); kind {
		case "record":
			for _, tree := range fields {
				f, _ := tree.(map[string]any)
				id, ok := f["field-id"].(float64)
				name, _ := f["name"].(string)
				s.fields = append(s.fields, field{id: int(id), name: name, keep: ok && p.want(int(id)),
					aliases: stringsOf(f["aliases"]), fallback: f["default"], schema: p.schema(f["type"], depth+1)})
			}
		case "array":
			s.items = p.schema(t["items"], depth+1)
		case "map":
			s.items = p.schema(t["values"], depth+1)
		}
	}
	switch s.kind {
	case "null", "boolean", "int", "long", "float", "double", "bytes", "string", "fixed", "enum", "record", "array", "map", "union":
	default:
		p.unknown = s.kind + " "
	}
	return s
}

func (p *parser) fullName(name, space string) string {
	if space == "" || strings.Contains(name, ".") {
		return name
	}
	return space + "." + name
}

// enter begins the definition of a named type, and enters its namespace. The returned function ends the definition, and
// makes the name known.
func (p *parser) enter(s *schema, name string, namespace any) (leave func()) {
	outer := p.space
	space, given := namespace.(string)
	if !given {
		space = outer
	}
	name = p.fullName(name, space)
	s.typeName = name[strings.LastIndexByte(name, '.')+1:]
	p.space = name[:max(0, strings.LastIndexByte(name, '.'))]
	return func() { p.named[name], p.space = s, outer }
}

// annotate takes the attributes of a type that are no types themselves.
func (s *schema) annotate(t map[string]any) {
	size, _ := t["size"].(float64)
	scale, _ := t["scale"].(float64)
	s.size, s.scale = int(size), int(scale)
	s.logical, _ = t["logicalType"].(string)
	s.symbols = stringsOf(t["symbols"])
}

func stringsOf(list any) (all []string) {
	items, _ := list.([]any)
	for _, item := range items {
		text, _ := item.(string)
		all = append(all, text)
	}
	return all
}

// decoder reads values, zeros after the end of the data.
type decoder struct {
	data   []byte
	values int // how many more may be read
	short  bool
}

func (d *decoder) bytes(n int) []byte {
	if d.short = d.short || n < 0 || n > len(d.data); d.short {
		d.data = nil
		return nil
	}
	b := d.data[:n]
	d.data = d.data[n:]
	return b
}

func (d *decoder) long() int64 {
	x, n := binary.Varint(d.data)
	if n <= 0 {
		n = -1
	}
	d.bytes(n)
	return x
}

func (d *decoder) sized() []byte {
	n := d.long()
	if n > int64(len(d.data)) {
		n = -1
	}
	return d.bytes(int(n))
}

func (d *decoder) text() string { return string(d.sized()) }

// blocks calls item for each item of an array or a map.
func (d *decoder) blocks(item func()) {
	for n := d.long(); n != 0 && !d.short; n = d.long() {
		if n < 0 { // its size in bytes follows
			n = -n
			d.long()
		}
		if d.short = d.short || n < 0 || n > int64(len(d.data)); d.short { // each has a byte at least
			return
		}
		for ; n > 0 && !d.short; n-- {
			item()
		}
	}
}

// value reads a value; one that is not kept is skipped.
func (d *decoder) value(s *schema, keep bool) any {
	d.values--
	if d.short = d.short || d.values < 0; d.short {
		return nil
	}
	switch s.kind {
	case "boolean":
		b := d.bytes(1)
		return len(b) == 1 && b[0] == 1
	case "int", "long", "enum":
		return d.long()
	case "float":
		var b [4]byte
		copy(b[:], d.bytes(4))
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(b[:])))
	case "double":
		var b [8]byte
		copy(b[:], d.bytes(8))
		return math.Float64frombits(binary.LittleEndian.Uint64(b[:]))
	case "bytes", "string", "fixed":
		var b []byte
		if s.kind == "fixed" {
			b = d.bytes(s.size)
		} else {
			b = d.sized()
		}
		if !keep {
			return nil
		}
		return string(b)
	case "union":
		if i := d.index(len(s.branches)); !d.short {
			return d.value(s.branches[i], keep)
		}
	case "array", "map":
		var items []any
		d.blocks(func() {
			if s.kind == "map" {
				d.sized()
			}
			if item := d.value(s.items, keep); keep {
				items = append(items, item)
			}
		})
		return items
	case "record":
		r := Record{}
		for _, f := range s.fields {
			if v := d.value(f.schema, keep && f.keep); keep && f.keep {
				r[f.id] = v
			}
		}
		return r
	}
	return nil
}
