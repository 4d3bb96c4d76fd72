package columnar

import (
	"encoding/binary"
	"io"
	"sync"

	"parley/internal/param"
	"parley/internal/rows/table"
)

const (
	parquetMagic          = "PAR1"
	parquetEncryptedMagic = "PARE"
	readBufferSize        = 256 << 10
	headerBytes           = 256 // enough for most page headers
)

// parquetSource reads the row groups of a Parquet file in order, and of each the
// columns that are asked for, a page at a time.
type parquetSource struct {
	f         *File
	meta      parquetMeta
	root      *schemaNode
	columns   []parquetColumn     // parallel to f.schema.Fields
	group     int                 // row group; at first, the one before the first that is read
	endGroup  int                 // the first row group that is not read
	row, rows int64               // within the group
	open      []*pageCursor       // parallel to columns; nil until first read in this row group
	lists     map[int]*listCursor // the same for unsupported fields
	readers   []*pageReader       // all that are open

	pageBytes, columnBytes int // the pageBudget, and the share of each requested column
	wanted                 int // the number of requested columns
}

// parquetColumn is a top-level column.
type parquetColumn struct {
	*schemaNode
	values func(parquetValues) valueAccessors
}

func openParquet(f *File) error {
	footer, err := readFooter(f)
	if err != nil {
		return err
	}
	if err := f.in.charge(16 * int64(len(footer))); err != nil { // the decoded footer is larger than its bytes
		return err
	}
	s := &parquetSource{f: f, group: -1, lists: map[int]*listCursor{}, pageBytes: pageBudget()}
	f.src, f.rows = s, 0
	if err := decodeThrift(footer, &s.meta); err != nil {
		return err
	}
	if s.root, err = tree(s.meta.Schema); err != nil {
		return err
	}
	types, err := s.readSchema(s.root)
	if err != nil {
		return err
	}
	s.open, s.endGroup = make([]*pageCursor, len(s.columns)), len(s.meta.RowGroups)
	for _, group := range s.meta.RowGroups {
		if group.NumRows < 0 || f.rows+group.NumRows < f.rows {
			return corruptf("a row group of %d rows", group.NumRows)
		}
		f.rows += group.NumRows
	}
	written := sync.OnceValue(func() []Field { return arrowFields(s.meta.lookup) })
	f.markZones(s.meta.lookup, written)
	f.markDictionaries(written)
	f.finish(types, s.meta.lookup)
	f.finishWide()
	return nil
}

// readFooter checks the magic bytes at both ends of the file, and returns the Thrift-encoded metadata after checking
// that the lengths in it are within bounds.
func readFooter(f *File) ([]byte, error) {
	if f.in.size < 12 {
		return nil, param.Errorf(param.Invalid, "%s: is too short for a Parquet file: copy or download it again, or correct the format", f.name)
	}
	head, err := f.in.bytes(0, 4)
	if err != nil {
		return nil, err
	}
	tail, err := f.in.bytes(f.in.size-8, 8)
	if err != nil {
		return nil, err
	}
	switch {
	case string(head) == parquetEncryptedMagic || string(tail[4:]) == parquetEncryptedMagic:
		return nil, param.Errorf(param.Invalid, "%s: is encrypted: write it without encryption", f.name)
	case string(head) != parquetMagic:
		return nil, param.Errorf(param.Invalid, "%s: is not a Parquet file: correct the file's suffix or the format", f.name)
	case string(tail[4:]) != parquetMagic:
		return nil, param.Errorf(param.Corrupt, "%s: the file is truncated: copy or download it again", f.name)
	}
	size := int64(binary.LittleEndian.Uint32(tail))
	footer, err := f.in.bytes(f.in.size-8-size, size)
	if err != nil {
		return nil, err
	}
	if skipStruct(footer, 0, 0) < 0 {
		return nil, corruptf("the metadata is malformed")
	}
	return footer, nil
}

// readSchema sets the fields and the columns. It returns the parquetSparseType of each, from which a sparse file is
// recognized.
func (s *parquetSource) readSchema(root *schemaNode) (types []int, err error) {
	for _, column := range root.children {
		kind, name, values := parquetType(column)
		if (name == "int64" || name == "uint64") && s.meta.hasHuge(column.leaf, name == "uint64") {
			kind = table.Text
		}
		field := Field{Name: column.Name, Kind: kind, Type: name, Unsupported: values == nil, ID: int(column.FieldID),
			List: parquetListKind(column)}
		_, element := listLevels(column)
		field.IntegerElements = field.List == NumberLists && isInteger(typeName(element.SchemaElement))
		if isVector(column) {
			if err := s.describeVectors(&field, column); err != nil {
				return nil, err
			}
		}
		s.addField(field, parquetColumn{schemaNode: column, values: values})
		types = append(types, parquetSparseType(column))
	}
	return types, nil
}

func (s *parquetSource) addField(f Field, c parquetColumn) {
	s.f.schema.Fields = append(s.f.schema.Fields, f)
	s.f.bytes = append(s.f.bytes, maybeBytes(c.schemaNode))
	s.columns = append(s.columns, c)
}

// left makes sure that the group has a row left.
func (s *parquetSource) left() (int, error) {
	for s.row >= s.rows {
		s.close()
		if s.group+1 >= s.endGroup {
			return 0, io.EOF
		}
		s.group++
		s.row, s.rows = 0, s.meta.RowGroups[s.group].NumRows
	}
	return int(min(s.rows-s.row, int64(max(maxRows, s.f.partRows)))), nil
}

func (s *parquetSource) cursors(want []int) (_ []*columnCursor, err error) {
	cursors := make([]*columnCursor, len(want))
	s.shareMemory(want)
	for i := 0; i < len(want) && err == nil; i++ {
		cursors[i], err = s.cursor(want[i])
	}
	return cursors, err
}

// shareMemory divides the pageBudget among the requested columns.
func (s *parquetSource) shareMemory(want []int) {
	s.wanted = len(want)
	s.columnBytes = s.pageBytes / max(1, len(want))
}

// cursor returns the cursor of a column at the current row.
func (s *parquetSource) cursor(column int) (*columnCursor, error) {
	if s.f.schema.Fields[column].Unsupported {
		return s.listCursor(column)
	}
	if s.open[column] == nil {
		if err := s.openColumn(column); err != nil {
			return nil, err
		}
	}
	return &s.open[column].columnCursor, s.open[column].seek(s)
}

func (s *parquetSource) openColumn(column int) error {
	p, err := s.pages(s.f.schema.Fields[column].Name, s.columns[column].schemaNode)
	if err == nil {
		s.open[column] = &pageCursor{pages: p, values: s.columns[column].values}
	}
	return err
}

// listCursor is cursor for a field of File.ReadLists or File.ShowTypes.
func (s *parquetSource) listCursor(column int) (*columnCursor, error) {
	if s.lists[column] == nil {
		field, open := s.f.schema.Fields[column], s.openList
		if !s.f.isList(column) {
			open = s.openTypes
		} else if field.List == SparkVectors {
			open = s.openVectors
		}
		field.List = s.f.listKind(column)
		next, err := open(field, s.columns[column].schemaNode)
		if err != nil {
			return nil, err
		}
		s.lists[column] = &listCursor{next: s.f.enclosed(column, next)}
	}
	return s.lists[column].seek(s.f, s.row, s.rows)
}

// pages returns a reader of a leaf's pages in the current row group, with which it is closed. column names the
// top-level column, for errors.
func (s *parquetSource) pages(column string, leaf *schemaNode) (*pageReader, error) {
	name := table.Quote(column)
	chunks := s.meta.RowGroups[s.group].Columns
	if leaf.leaf >= len(chunks) {
		return nil, corruptf("a row group lacks column %s", name)
	}
	chunk := &chunks[leaf.leaf]
	if chunk.File != "" {
		return nil, param.Errorf(param.Invalid, "%s: column %s: is stored in another file, %s: write the table to a single file", s.f.name, name, table.Quote(chunk.File))
	}
	if codecs[chunk.Meta.Codec] == nil {
		return nil, param.Errorf(param.Invalid, "%s: column %s: cannot read %s compression: write the file with zstd, snappy or gzip", s.f.name, name, chunk.Meta.Codec)
	}
	p, err := newPageReader(s.f.in, &chunk.Meta, leaf)
	if err == nil {
		s.readers = append(s.readers, p)
	}
	return p, err
}

func (s *parquetSource) advance(rows int) { s.row += int64(rows) }

// close releases the columns of the current group.
func (s *parquetSource) close() {
	for _, c := range s.open {
		if c != nil && c.kept != nil {
			keptCellsPool.Put(c.kept)
		}
	}
	clear(s.open)
	for _, p := range s.readers {
		p.release()
	}
	clear(s.lists)
	s.readers = nil
}
