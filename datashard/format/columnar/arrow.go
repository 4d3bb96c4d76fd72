package columnar

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"parley/internal/param"
)

const arrowMagic = "ARROW1"

// arrowSource reads the record batches of an Arrow file, one at a time. A batch is loaded whole, including the columns
// that were not requested.
type arrowSource struct {
	f      *File
	reader *ipc.Reader
	mem    *limitedAllocator
	batch  arrow.RecordBatch // nil before the first
	at     int               // the number of rows of batch that have been read
	made   []*columnCursor
	lists  map[int]*listCursor // in place of made, for the fields of File.ReadLists
}

func openArrow(f *File) error {
	m := &messageReader{in: f.in, mem: newLimitedAllocator(f.in.size)}
	if err := openMessages(f, m); err != nil {
		return err
	}
	reader, err := ipc.NewReaderFromMessageReader(m, ipc.WithAllocator(m.mem))
	if err != nil {
		return err
	}
	f.src = &arrowSource{f: f, reader: reader, mem: m.mem}
	schema := reader.Schema()
	var types []int
	for _, c := range schema.Fields() {
		kind, ok := arrowKind(c.Type)
		f.schema.Fields = append(f.schema.Fields,
			Field{Name: c.Name, Kind: kind, Type: c.Type.String(), Unsupported: !ok, List: arrowListKind(c.Type),
				IntegerElements: hasIntegerElements(c.Type), Dictionary: c.Type.ID() == arrow.DICTIONARY})
		f.bytes = append(f.bytes, isArrowBytes(c.Type))
		types = append(types, arrowSparseType(c.Type))
	}
	metadata := schema.Metadata()
	// Arrow's timestamp types carry their own zone, so only Parley's metadata is consulted.
	f.markZones(func(key string) (string, bool) {
		text, ok := metadata.GetValue(key)
		return text, ok && key == zonesKey
	}, func() []Field { return nil })
	f.finish(types, func(key string) (string, bool) { return metadata.GetValue(key) })
	return nil
}

// openMessages tells a file from a stream and finds the first message.
func openMessages(f *File, m *messageReader) error {
	if f.in.size < 8 {
		return param.Errorf(param.Invalid, "%s: is too short for Arrow IPC data: copy or download it again, or correct the format", f.name)
	}
	start, err := f.in.bytes(0, 8)
	if err != nil {
		return err
	}
	switch {
	case bytes.HasPrefix(start, []byte(arrowMagic)):
		f.rows, err = m.readFooter()
		return err
	case bytes.HasPrefix(start, []byte{0xFF, 0xFF, 0xFF, 0xFF}), isOldStream(f.in):
		return nil
	case bytes.HasPrefix(start, []byte("FEA1")):
		return param.Errorf(param.Invalid, "%s: is Feather version 1, which is obsolete: write it as version 2 (Arrow IPC)", f.name)
	}
	return param.Errorf(param.Invalid, "%s: is not Arrow IPC data: correct the file's suffix or the format", f.name)
}

// isOldStream reports whether the data is an Arrow stream in the format from before 2019: it begins with a schema
// message that has no continuation marker.
func isOldStream(in *inputFile) (is bool) {
	defer func() {
		if recover() != nil { // data that is not a flatbuffer has arbitrary offsets, which may panic
			is = false
		}
	}()
	meta, _, err := (&messageReader{in: in}).head(0)
	return err == nil && flatRoot(meta).byte(1) == schemaHeader
}

// left makes sure that there is a row in memory.
func (s *arrowSource) left() (int, error) {
	for s.batch == nil || s.at >= int(s.batch.NumRows()) {
		s.mem.reset()
		s.made, s.lists = make([]*columnCursor, len(s.f.schema.Fields)), map[int]*listCursor{}
		next, err := s.reader.Read()
		if err != nil {
			return 0, err
		}
		// A column of nulls takes no bytes, so a tiny file could declare any number of rows.
		if next.NumRows() > 16<<20+512*s.f.in.size {
			return 0, corruptf("a batch of %d rows in a file of %d bytes", next.NumRows(), s.f.in.size)
		}
		for _, c := range next.Columns() {
			if int64(c.Len()) != next.NumRows() {
				return 0, corruptf("a batch of %d rows has a column of %d", next.NumRows(), c.Len())
			}
		}
		s.batch, s.at = next, 0
	}
	return int(s.batch.NumRows()) - s.at, nil
}

func (s *arrowSource) cursors(want []int) (_ []*columnCursor, err error) {
	cursors := make([]*columnCursor, len(want))
	for i, column := range want {
		if s.f.isList(column) {
			if s.lists[column] == nil {
				s.lists[column] = arrowLists(s.batch.Column(column), s.f.listKind(column))
				s.lists[column].next = s.f.enclosed(column, s.lists[column].next)
			}
			if cursors[i], err = s.lists[column].seek(s.f, int64(s.at), s.batch.NumRows()); err != nil {
				return nil, err
			}
			continue
		}
		if s.made[column] == nil {
			if field := s.f.schema.Fields[column]; field.Unsupported {
				s.made[column] = &columnCursor{vector: arrowTypes(s.batch.Column(column), field.Type)}
			} else {
				s.made[column] = &columnCursor{vector: arrowVector(s.batch.Column(column))}
			}
		}
		cursors[i] = s.made[column]
		cursors[i].first = s.at
	}
	return cursors, nil
}

func (s *arrowSource) advance(rows int) { s.at += rows }

func (s *arrowSource) close() { s.reader.Release() }

// arrowSparseType classifies a type as one of those that the columns of a sparse file have, or as otherType.
func arrowSparseType(t arrow.DataType) int {
	if t.ID() == arrow.FLOAT32 {
		return float32Type
	}
	if t.ID() == arrow.FLOAT64 {
		return float64Type
	}
	var element arrow.DataType
	switch t := t.(type) {
	case *arrow.ListType:
		element = t.Elem()
	case *arrow.LargeListType:
		element = t.Elem()
	case *arrow.FixedSizeListType:
		if t.Elem().ID() == arrow.FLOAT32 {
			return float32VectorType
		}
		return otherType
	default:
		return otherType
	}
	switch element.ID() {
	case arrow.UINT32:
		return uint32ListType
	case arrow.FLOAT32:
		return float32ListType
	}
	return otherType
}
