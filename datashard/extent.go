package datashard

import (
	"context"
	"hash/crc32"
	"sort"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// extentBytes bounds an extent, unless one segment is larger.
const extentBytes = 4 << 20

// ExtentRequest asks for the rows [From, To) of a split, counted from its first row.
type ExtentRequest struct {
	Split    plan.SplitID
	From, To int64
	Line     int64 // as in plan.Split, for messages

	// ShardKey, unless empty, asks for the parsed rows of Shard instead, if the holder has the same cache key for them.
	// The Extent then has only Data, which is the shard's cache file. It is empty if the holder declines.
	ShardKey string
	Shard    param.ShardID
	// Wanted, unless empty, asks for these rows of the run that begins with Shard. ShardKey is then its Loader.runKey.
	Wanted batch.KeySet
	// Runs, unless empty, asks for these short runs of a sample instead. ShardKey is then the runKey of the first.
	Runs []plan.Shard
}

// Extent is the response to an ExtentRequest. It starts at the first requested row and has at least one row, but may
// end before the last requested one.
type Extent struct {
	Data   []byte // whole lines of text, or blocks of typed rows
	Rows   int64
	Skip   int64  // how many rows of the blocks precede the requested ones
	Line   int64  // of the first row in its file, from 1
	Offset int64  // of text in its decompressed file
	Digest uint64 // as in plan.Split
}

// PeerFunc gets rows from another trainer, preferably from the holder of their split. It returns nil if
// this process should decode the split itself. The rows may be in *buffer.
type PeerFunc func(ctx context.Context, holder string, r ExtentRequest, buffer *[]byte) (*Extent, error)

// Extent returns rows of a split that this process has decoded, for another trainer. They may be in *buffer.
func (st *SplitStore) Extent(r ExtentRequest, buffer *[]byte) (*Extent, error) {
	s := st.decoded(r.Split)
	if s == nil {
		return nil, param.Errorf(param.NotOwner, "%s: the split is not decoded on this node", st.listing.source.Path)
	}
	e, err := st.readExtent(s, r, buffer)
	if err != nil || s.table == nil || e.Rows >= max(blockRows, e.heldRows()/2) {
		return e, err
	}
	return e, trimBlocks(e, rowRun{file: &st.listing.files[r.Split.File], text: e.Data, skip: e.Skip, rows: e.Rows, line: e.Line}, s.header.Cells)
}

// extent returns rows of a split of a manifest, from wherever it was decoded. They may be in *buffer.
func (st *SplitStore) extent(ctx context.Context, split plan.Split, from, to int64, buffer *[]byte) (e *Extent, err error) {
	r := ExtentRequest{Split: split.SplitID, From: from, To: to, Line: split.Line}
	if split.Holder != "" && st.listing.options.Peers != nil && !st.Decoded(split.SplitID) {
		if e, err = st.listing.options.Peers(ctx, split.Holder, r, buffer); err != nil {
			return nil, err
		}
	}
	if e != nil && e.Digest == split.Digest && 0 < e.Rows && e.Rows <= to-from && e.Skip >= 0 {
		return e, nil
	}
	s, err := st.decode(ctx, split.SplitID)
	if err != nil && err != errUndivided {
		return nil, err
	}
	if s == nil || s.digest != split.Digest {
		return nil, param.Errorf(param.Corrupt, "%s: the file has changed since it was scanned, or differs between nodes: give all nodes the same files, do not modify them while a job reads them, and restart the job", st.listing.files[split.File].path)
	}
	e, err = st.readExtent(s, r, buffer)
	if err != nil && s.data.cached {
		st.dropDamaged(split.SplitID, s)
		return st.extent(ctx, split, from, to, buffer)
	}
	return e, err
}

// readExtent reads the segments that hold the requested rows, and checks that they are what was scanned.
func (st *SplitStore) readExtent(s *decodedSplit, r ExtentRequest, buffer *[]byte) (*Extent, error) {
	if r.From < 0 || r.From >= r.To || r.To > s.scan.Rows {
		return nil, param.Errorf(param.Invalid, "%s: the split has %d rows, and not the rows from %d to %d", s.data.path, s.scan.Rows, r.From, r.To)
	}
	first := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].row > r.From }) - 1
	end := first + 1
	for s.marks[end].row < r.To && s.marks[end+1].offset-s.marks[first].offset <= extentBytes {
		end++
	}
	marks := s.marks[first : end+1]
	lines := s.header.Lines + r.Line
	data, err := s.data.view(buffer, marks[0].offset, s.marks[end].offset)
	if err != nil {
		return nil, err
	}
	for i, m := range marks[:len(marks)-1] {
		if crc32.Checksum(segment(data, marks, i), castagnoli) != m.crc {
			return nil, param.Errorf(param.Corrupt, "%s:%d: the file has changed since it was scanned, in the %d rows from here on: do not modify it while a job reads it, and restart the job", s.data.path, lines+m.line, marks[i+1].row-m.row)
		}
	}
	e := &Extent{Data: data, Rows: min(r.To, s.marks[end].row) - r.From, Skip: r.From - marks[0].row,
		Line: lines + marks[0].line, Offset: marks[0].offset, Digest: s.digest}
	if s.table != nil {
		e.Line += e.Skip
		e.Offset = 0
		return e, nil
	}
	return e, st.trim(s, e, marks)
}

// segment returns the bytes between marks i and i+1. data begins at the offset of marks[0].
func segment(data []byte, marks []rowMark, i int) []byte {
	return data[marks[i].offset-marks[0].offset : marks[i+1].offset-marks[0].offset]
}

// trim removes the text of the rows that were not requested, from the first and the last segment.
func (st *SplitStore) trim(s *decodedSplit, e *Extent, marks []rowMark) error {
	data := e.Data
	var c *scanChunk
	locate := func(i int, row int64) (offset, line int64, ok bool) {
		if c == nil {
			c = st.decoder.textScanner().newScanChunk(s)
		}
		at := c.rowsOf(segment(data, marks, i))
		if int64(len(at.Starts)) != marks[i+1].row-marks[i].row {
			return 0, 0, false
		}
		return marks[i].offset - marks[0].offset + int64(at.Starts[row]), int64(at.Lines[row]) - 1, true
	}
	last := len(marks) - 2
	to := marks[0].row + e.Skip + e.Rows
	begin, end, lines, ok := int64(0), int64(len(data)), int64(0), true
	if to < marks[last+1].row {
		end, _, ok = locate(last, to-marks[last].row)
	}
	if ok && e.Skip > 0 {
		begin, lines, ok = locate(0, e.Skip)
	}
	if !ok {
		return param.Errorf(param.Corrupt, "%s:%d: the rows from here on are not those that were scanned", s.data.path, e.Line)
	}
	e.Data = data[begin:end]
	e.Skip = 0
	e.Line += lines
	e.Offset += begin
	return nil
}
