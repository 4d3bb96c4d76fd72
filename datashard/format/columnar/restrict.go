package columnar

import "math/bits"

// RowGroups returns the number of row groups of a Parquet file that has just been opened, and 0 for an Arrow file.
func (f *File) RowGroups() int {
	if s, ok := f.src.(*parquetSource); ok {
		return len(s.meta.RowGroups)
	}
	return 0
}

// Restrict limits a Parquet file to one of several parts, counted from 0. It must be called before
// the first read. The part has the row groups whose middle byte lies in the part-th of so many equal
// ranges of the file; it may have none. Each row group is in exactly one part, and the parts have
// the rows in file order, whatever offsets the metadata gives. Rows keep the positions that they
// have in the file. For an Arrow file, Restrict returns false and changes nothing.
func (f *File) Restrict(part, of int) bool {
	s, ok := f.src.(*parquetSource)
	if !ok {
		return false
	}
	s.group, s.endGroup, f.next = -1, 0, 0
	var middle int64
	for i := range s.meta.RowGroups {
		group := &s.meta.RowGroups[i]
		middle = max(middle, group.middle(f.in.size))
		high, low := bits.Mul64(uint64(middle), uint64(of))
		owner, _ := bits.Div64(high, low, uint64(f.in.size))
		if int(owner) < part {
			s.group, f.next = i, f.next+group.NumRows
		}
		if int(owner) <= part {
			s.endGroup = i + 1
		}
	}
	return true
}

// middle returns the offset of the middle byte of a row group, within a file of some size.
func (g *parquetGroup) middle(size int64) int64 {
	begin, length := size, int64(0)
	for i := range g.Columns {
		if chunk := &g.Columns[i].Meta; chunk.CompressedSize > 0 && chunk.start() > 0 {
			begin, length = min(begin, chunk.start()), min(length+min(chunk.CompressedSize, size), size)
		}
	}
	if length == 0 {
		return 0
	}
	return min(begin+length/2, size-1)
}
