package columnar

import (
	"encoding/binary"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

// The parts of a Parquet file's metadata that are needed here. The types of parquet-go are stricter than the format:
// they reject a metadata key without a value.
type (
	parquetMeta struct {
		Schema    thrift.Slice[format.SchemaElement] `thrift:"2,required"`
		RowGroups thrift.Slice[parquetGroup]         `thrift:"4,required"`
		Pairs     thrift.Slice[parquetPair]          `thrift:"5,optional"`
	}
	parquetPair struct {
		Key   string `thrift:"1,required"`
		Value string `thrift:"2,optional"`
	}
	parquetGroup struct {
		Columns thrift.Slice[parquetChunk] `thrift:"1,required"`
		NumRows int64                      `thrift:"3,required"`
	}
	parquetChunk struct {
		File string           `thrift:"1,optional"` // another file that has the pages
		Meta parquetChunkMeta `thrift:"3,optional"`
		// The place of the offset index, which lists the first row and the position of each data page.
		IndexAt   int64 `thrift:"4,optional"`
		IndexSize int32 `thrift:"5,optional"`
	}
	parquetChunkMeta struct {
		Codec          format.CompressionCodec `thrift:"4,required"`
		CompressedSize int64                   `thrift:"7,required"`
		DataPage       int64                   `thrift:"9,required"`
		DictionaryPage int64                   `thrift:"11,optional"`
		Statistics     parquetStatistics       `thrift:"12,optional"`
	}
	parquetStatistics struct {
		Max []byte `thrift:"5,optional"`
		Min []byte `thrift:"6,optional"`
	}
)

// start returns the offset of the first page of a column chunk.
func (c *parquetChunkMeta) start() int64 {
	if d := c.DictionaryPage; d > 0 && d < c.DataPage {
		return d
	}
	return c.DataPage
}

func (m *parquetMeta) lookup(key string) (string, bool) {
	for _, p := range m.Pairs {
		if p.Key == key {
			return p.Value, true
		}
	}
	return "", false
}

// hasHuge reports whether the statistics of a column of 64-bit integers show a value beyond ±2^53, which a float64
// cannot hold exactly.
func (m *parquetMeta) hasHuge(leaf int, unsigned bool) bool {
	for _, group := range m.RowGroups {
		if leaf >= len(group.Columns) {
			return false // the missing column is reported when it is read
		}
		for _, bound := range [][]byte{group.Columns[leaf].Meta.Statistics.Min, group.Columns[leaf].Meta.Statistics.Max} {
			if len(bound) != 8 {
				continue
			}
			if x := binary.LittleEndian.Uint64(bound); x > maxExactInt && (unsigned || int64(x) > maxExactInt || int64(x) < -maxExactInt) {
				return true
			}
		}
	}
	return false
}

func decodeThrift(b []byte, into any) error {
	var protocol thrift.CompactProtocol
	return thrift.NewDecoder(protocol.NewReaderFromBytes(b)).Decode(into)
}

// schemaNode is a node of a Parquet schema: a group or a leaf column.
type schemaNode struct {
	*format.SchemaElement
	leaf           int  // the index of its first leaf among the leaves
	repeat, define byte // the maximum repetition and definition levels
	children       []*schemaNode
}

func (n *schemaNode) isLeaf() bool   { return n.Type.Valid }
func (n *schemaNode) repeated() bool { return n.RepetitionType.V == format.Repeated }
func (n *schemaNode) optional() bool { return n.RepetitionType.V == format.Optional }

// tree makes the tree of a schema, whose elements are listed in depth-first order.
func tree(elements []format.SchemaElement) (*schemaNode, error) {
	at, leaf := 0, 0
	var grow func(above *schemaNode, depth int) (*schemaNode, error)
	grow = func(above *schemaNode, depth int) (*schemaNode, error) {
		if at >= len(elements) || depth > 64 {
			return nil, corruptf("the schema's column count is inconsistent")
		}
		n := &schemaNode{SchemaElement: &elements[at], leaf: leaf}
		if at++; above != nil {
			n.repeat, n.define = above.repeat, above.define
			if n.repeated() {
				n.repeat++
			}
			if n.repeated() || n.optional() {
				n.define++
			}
		}
		if n.isLeaf() {
			leaf++
			return n, nil
		}
		for range n.NumChildren.V {
			child, err := grow(n, depth+1)
			if err != nil {
				return nil, err
			}
			n.children = append(n.children, child)
		}
		return n, nil
	}
	return grow(nil, 0)
}
