package columnar

import (
	"encoding/binary"
	"math"
)

// Arrow's metadata is encoded as FlatBuffers. The Arrow library allocates slices of whatever length the metadata
// declares, so a few corrupt bytes could request 100 GB. The functions below check every such length first. They
// address fields by their slot numbers in Arrow's Schema.fbs, Message.fbs and File.fbs. An offset outside the buffer
// panics, and the caller turns the panic into an error.

// flatTable is a table of a FlatBuffer.
type flatTable struct {
	b  []byte
	at int
}

// flatRoot returns the root table.
func flatRoot(b []byte) flatTable { return flatTable{b, int(binary.LittleEndian.Uint32(b))} }

// slot returns where a field lies, 0 if it is absent.
func (t flatTable) slot(n int) int {
	vtable := t.at - int(int32(binary.LittleEndian.Uint32(t.b[t.at:])))
	size := int(binary.LittleEndian.Uint16(t.b[vtable:]))
	if 4+2*n+2 > size {
		return 0
	}
	if offset := int(binary.LittleEndian.Uint16(t.b[vtable+4+2*n:])); offset > 0 {
		return t.at + offset
	}
	return 0
}

func (t flatTable) byte(n int) byte {
	if at := t.slot(n); at > 0 {
		return t.b[at]
	}
	return 0
}

func (t flatTable) int64(n int) int64 {
	if at := t.slot(n); at > 0 {
		return int64(binary.LittleEndian.Uint64(t.b[at:]))
	}
	return 0
}

// table returns the table that a field refers to.
func (t flatTable) table(n int) (flatTable, bool) {
	at := t.slot(n)
	if at == 0 {
		return flatTable{}, false
	}
	return flatTable{t.b, at + int(binary.LittleEndian.Uint32(t.b[at:]))}, true
}

// vector returns the elements of a field that is a vector, size bytes each.
func (t flatTable) vector(n, size int) []byte {
	at := t.slot(n)
	if at == 0 {
		return nil
	}
	at += int(binary.LittleEndian.Uint32(t.b[at:]))
	count := int(binary.LittleEndian.Uint32(t.b[at:]))
	return t.b[at+4:][:count*size]
}

// tables calls do for each table of a vector of tables.
func (t flatTable) tables(n int, do func(flatTable) error) error {
	at := t.slot(n)
	elements := t.vector(n, 4)
	if at == 0 {
		return nil
	}
	at += int(binary.LittleEndian.Uint32(t.b[at:])) + 4
	for i := 0; i < len(elements); i += 4 {
		if err := do(flatTable{t.b, at + i + int(binary.LittleEndian.Uint32(elements[i:]))}); err != nil {
			return err
		}
	}
	return nil
}

// The message types, from the union MessageHeader of Message.fbs.
const (
	schemaHeader     = 1
	dictionaryHeader = 2
	recordHeader     = 3
)

// schemaMessage returns the metadata of a Message with the schema of a file's footer. A file should
// also begin with such a message, but Polars leaves out its length, and other readers never look at
// it. Offsets in a flatbuffer are relative, so a Message in front of the footer can refer into it.
func schemaMessage(footer []byte) ([]byte, error) {
	root := flatRoot(footer)
	schema, ok := root.table(1)
	if !ok {
		return nil, corruptf("the footer has no schema")
	}
	message := []byte{
		16, 0, 0, 0, // where the root table is
		10, 0, 16, 0, 8, 0, 10, 0, 4, 0, 0, 0, // its vtable: two sizes, then version, header type, header; padding
		12, 0, 0, 0, // the table: how far back its vtable is
		0, 0, 0, 0, // the header, set below
		root.byte(0), 0, schemaHeader, 0, 0, 0, 0, 0,
	}
	const header = 20
	binary.LittleEndian.PutUint32(message[header:], uint32(len(message)-header+schema.at))
	return append(message, footer...), nil
}

// The Arrow types that need special checks, numbered as in the union Type of Schema.fbs.
const (
	unionType      = 14
	binaryViewType = 23
	textViewType   = 24
)

// viewCounts has the number of string view and binary view columns in a record batch, and in each dictionary by its id.
// A batch must have a buffer count for each of them, which the Arrow library reads without checking that it exists.
type viewCounts struct {
	rows         int
	dictionaries map[int64]int
}

// checkSchema checks the lengths in a Schema, and counts its view columns. It also limits the total number of fields,
// since FlatBuffer tables may share children, so that a few bytes could describe exponentially many.
func (v *viewCounts) checkSchema(schema flatTable) error {
	*v = viewCounts{dictionaries: map[int64]int{}}
	schema.vector(2, 4)
	fields := len(schema.b) / 8
	var check func(field flatTable, depth int, count func()) error
	check = func(field flatTable, depth int, count func()) error {
		if fields--; fields < 0 || depth > 32 {
			return corruptf("the schema has too many fields")
		}
		field.vector(6, 4)
		if dictionary, ok := field.table(4); ok { // the field's views then count toward its dictionary
			id := dictionary.int64(0)
			count = func() { v.dictionaries[id]++ }
		}
		if kind := field.byte(2); kind == binaryViewType || kind == textViewType {
			count()
		}
		if union, ok := field.table(3); ok && field.byte(2) == unionType {
			union.vector(1, 4)
		}
		return field.tables(5, func(child flatTable) error { return check(child, depth+1, count) })
	}
	return schema.tables(1, func(field flatTable) error { return check(field, 0, func() { v.rows++ }) })
}

// checkMessage checks the lengths of a message whose body has size bytes, and
// returns its header and, of record batches, the rows.
func (v *viewCounts) checkMessage(message flatTable, size int64) (header byte, rows int64, err error) {
	message.vector(4, 4)
	header = message.byte(1)
	body, ok := message.table(2)
	if !ok {
		return header, 0, corruptf("a message has no header")
	}
	needed := v.rows
	switch header {
	case schemaHeader:
		return header, 0, v.checkSchema(body)
	case dictionaryHeader:
		needed = v.dictionaries[body.int64(0)]
		if body, ok = body.table(1); !ok {
			return header, 0, corruptf("a dictionary has no data")
		}
	}
	return header, body.int64(0), checkRecords(body, size, needed)
}

// checkRecords checks the column lengths of a RecordBatch, and that its buffers lie within a body of size bytes. views
// is the number of view columns, each of which must have a buffer count.
func checkRecords(batch flatTable, size int64, views int) error {
	if rows := batch.int64(0); rows < 0 || rows > math.MaxInt32 {
		return corruptf("a batch of %d rows", rows)
	}
	for nodes := batch.vector(1, 16); len(nodes) > 0; nodes = nodes[16:] {
		if n := binary.LittleEndian.Uint64(nodes); n > math.MaxInt32 {
			return corruptf("a column of %d cells", n)
		}
	}
	buffers := batch.vector(2, 16)
	for b := buffers; len(b) > 0; b = b[16:] {
		at, n := int64(binary.LittleEndian.Uint64(b)), int64(binary.LittleEndian.Uint64(b[8:]))
		if at < 0 || n < 0 || at > size || n > size-at {
			return corruptf("a buffer of %d bytes at %d, but the batch has %d", n, at, size)
		}
	}
	counts := batch.vector(4, 8)
	if len(counts) < 8*views {
		return corruptf("a batch has %d view columns, but buffer counts for %d", views, len(counts)/8)
	}
	for ; len(counts) > 0; counts = counts[8:] {
		if n := binary.LittleEndian.Uint64(counts); n > uint64(len(buffers)/16) {
			return corruptf("a column of %d buffers, but the batch has %d", n, len(buffers)/16)
		}
	}
	return nil
}
