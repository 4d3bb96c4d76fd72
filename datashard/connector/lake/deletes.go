package lake

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// EqualityDeletes deletes all rows whose values in some columns equal those of a row of a delete
// file.
type EqualityDeletes struct {
	columns []Column
	rows    map[string]bool // the deleted rows, encoded by the method key
}

// NewEqualityDeletes reads an equality delete file, which must have the given columns.
func NewEqualityDeletes(file File, columns []Column) (*EqualityDeletes, error) {
	f, err := columnar.OpenPart(file, file.Size(), file.Name())
	if err != nil {
		return nil, err
	}
	defer f.Close() // read only
	e := &EqualityDeletes{columns: columns, rows: map[string]bool{}}
	fields := e.fields(f)
	if at := slices.Index(fields, -1); at >= 0 {
		return nil, param.Errorf(param.Corrupt, "%s: lacks the column %s, which the table's equality deletes use: copy the file again", file.Name(), table.Quote(columns[at].Name))
	}
	var b table.Batch
	for read := int64(0); read < f.Rows(); read += int64(b.Rows) {
		if err := f.NextTable(&b, fields); err != nil {
			return nil, err
		}
		var key []byte
		for row := range b.Rows {
			key = e.key(key[:0], b.Columns, row)
			e.rows[string(key)] = true
		}
	}
	return e, nil
}

// fields returns the position of each compared column in a file, or -1 if the file lacks it. Columns of unsupported
// types, such as UUIDs, are compared by their stored bytes.
func (e *EqualityDeletes) fields(f *columnar.File) (fields []int) {
	for _, c := range e.columns {
		at := c.in(f.Schema().Fields)
		if at >= 0 {
			at = f.Stored(at)
		}
		fields = append(fields, at)
	}
	return fields
}

// key appends an encoding of a row's cells that is equal exactly for equal rows. It uses the text of the cells, with
// decimals at the table's scale, since a column's type may have changed between two files.
func (e *EqualityDeletes) key(dst []byte, columns []table.Column, row int) []byte {
	for i, c := range e.columns {
		cell := &columns[i]
		if cell.IsMissing(row) {
			dst = append(dst, 0)
			continue
		}
		text := cell.AppendText(nil, row)
		if scale, ok := c.Type.scale(); ok {
			text = rescaled(nil, text, scale)
		}
		dst = append(binary.AppendUvarint(dst, uint64(len(text))+1), text...)
	}
	return dst
}

// findKeys sets r.tested to the compared columns of all equality deletes, concatenated in order.
func (r *RowReader) findKeys() {
	for _, e := range r.deletes.Equal {
		for i, at := range e.fields(r.file) {
			c := e.columns[i]
			k := testedColumn{at, c.Default, c.Type}
			if column := slices.IndexFunc(r.table.Columns, func(t Column) bool { return t.ID == c.ID && t.Name == c.Name }); column >= 0 {
				k.cell = r.cellOf(column) // which may be the value of a partition
			}
			if raw, err := hex.DecodeString(k.cell.Text); err == nil && c.Type == Bytes { // compare raw bytes, not hex
				k.cell.Text = string(raw)
			}
			r.tested = append(r.tested, k)
		}
	}
}

// remaining sets r.keep to the rows of r.read that are not deleted and match the condition, and reports whether any row
// was dropped. read has the file's columns that the deletes compare, followed by those of the condition.
func (r *RowReader) remaining(read []table.Column) bool {
	if r.deletes.At == nil && len(r.deletes.Equal) == 0 && r.table.where == nil {
		return false
	}
	var tested []table.Column
	for _, k := range r.tested {
		if k.field < 0 {
			tested = append(tested, k.cell.column(k.of, r.read.Rows))
		} else {
			tested, read = append(tested, read[0]), read[1:]
		}
	}
	r.keep = r.keep[:0]
	var key []byte
rows:
	for row := range r.read.Rows {
		if r.deletes.At != nil && r.deletes.At.Contains(uint64(r.next)+uint64(row)) {
			continue
		}
		cells := tested
		for _, e := range r.deletes.Equal {
			if key = e.key(key[:0], cells, row); e.rows[string(key)] {
				continue rows
			}
			cells = cells[len(e.columns):]
		}
		if r.table.where != nil && !r.table.where.Holds(cells, row) {
			continue
		}
		r.keep = append(r.keep, row)
	}
	return len(r.keep) < r.read.Rows
}

// vectorMagic begins the deletion vectors of both formats.
const vectorMagic = 1681511377

// ReadVector decodes a deletion vector into row positions. whole says that it is preceded by its
// length and followed by its CRC, as in files. Errors are Corrupt, or Invalid for an unknown type
// of vector.
func ReadVector(data []byte, whole bool) (*roaring64.Bitmap, error) {
	if whole {
		if len(data) < 8 || int64(binary.BigEndian.Uint32(data)) != int64(len(data)-8) {
			return nil, param.Errorf(param.Corrupt, "has a deletion vector whose length differs from the declared one")
		}
		sum := binary.BigEndian.Uint32(data[len(data)-4:])
		if data = data[4 : len(data)-4]; crc32.ChecksumIEEE(data) != sum {
			return nil, param.Errorf(param.Corrupt, "has a deletion vector with a CRC mismatch")
		}
	}
	if len(data) < 4 || binary.LittleEndian.Uint32(data) != vectorMagic {
		return nil, param.Errorf(param.Invalid, "has a deletion vector of an unknown type")
	}
	// The rest is a 64-bit Roaring bitmap in the portable format (https://github.com/RoaringBitmap/RoaringFormatSpec).
	// The library checks the containers only on request, and a bitmap with invalid containers answers queries wrongly.
	bitmap := roaring64.New()
	_, err := bitmap.ReadPortableFrom(bytes.NewReader(data[4:]))
	if err == nil {
		err = bitmap.Validate()
	}
	if err != nil {
		return nil, param.Errorf(param.Corrupt, "has a deletion vector with a truncated or invalid bitmap (%v)", err)
	}
	return bitmap, nil
}
