package datashard

import (
	"context"
	"hash/crc32"
	"sort"

	"parley/datashard/format"
	"parley/datashard/rowhash"
	"parley/datashard/rowindex"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// This file reads a range of rows, an extent, out of a decoded split. The trainer that has decoded a split is its
// holder. The same code serves the holder's own reads, and the requests of other trainers.
//
// A decoded split has marks, which divide its data into segments with known rows and checksums. Whole segments are read
// and verified, and then trimmed to the requested rows.
//
// A split is a part of a file. Its data is either lines of text, or typed: binary blocks of columns, of usually up to
// format.BlockRows rows, to which Parquet and Arrow files are decoded. DecodedSplit.Table is nil for text. A mark has
// the row, byte offset and line at which its segment begins, and the last mark is the end of the data. A split's digest
// is a hash of its header and rows, by which nodes check that they have read the same.

// extentBytes bounds an extent, unless one segment is larger. It so bounds the buffer of a reader, and the size of a
// reply to another trainer.
const extentBytes = 4 << 20

// ExtentRequest asks the holder of a split for the rows [From, To), as they are decoded. With ShardKey it asks for
// parsed rows instead: see peerparse.go.
type ExtentRequest struct {
	Split plan.SplitID // has the rows
	From  int64        // the first row, counted from the first of the split
	To    int64        // the row after the last
	Line  int64        // the lines of the file between its header and the split, for messages

	// ShardKey, unless empty, asks for the parsed rows of Shard instead, if the holder has the same cache key for them.
	// The Extent then has only Data, which is the shard's cache file. It is empty if the holder declines.
	ShardKey string
	Shard    param.ShardID // is used only with ShardKey
	// Wanted, unless empty, asks for the rows of some users or groups, out of the run of consecutive shards that begins
	// with Shard (see package shuffle). ShardKey is then the hash that Loader.runKey gives for that run.
	Wanted batch.KeySet
	// Runs, unless empty, asks for these short runs of a sample instead. ShardKey is then the runKey of the first.
	Runs []plan.Shard
}

// Extent is the response to an ExtentRequest. It starts at the first requested row and has at least one row, but may
// end before the last requested one.
type Extent struct {
	Data   []byte // whole lines of text, or blocks of typed rows
	Rows   int64  // how many of the requested rows Data has
	Skip   int64  // how many rows of the blocks precede the requested ones
	Line   int64  // of the first row in its file, from 1
	Offset int64  // of text in its decompressed file
	Digest uint64 // identifies the rows of the whole split, as in plan.Split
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
	// Text is trimmed already. Typed blocks are sent whole if the requested rows would fill a block, and are at least
	// half of the rows in them. Otherwise trimBlocks decodes and cuts them.
	if err != nil || s.Table == nil || e.Rows >= max(format.BlockRows, e.heldRows()/2) {
		return e, err
	}
	all := rowRun{file: &st.listing.files[r.Split.File], data: e.Data, skip: e.Skip, rows: e.Rows, line: e.Line}
	return e, trimBlocks(e, all, s.Header.Cells)
}

// extent returns the rows [from, to) of a split of a manifest, or the first of them. It asks the holder, unless this
// process has decoded the split. If that gives no valid rows, it decodes the split itself. The rows may be in *buffer.
func (st *SplitStore) extent(ctx context.Context, split plan.Split, from, to int64,
	buffer *[]byte) (e *Extent, err error) {
	r := ExtentRequest{Split: split.SplitID, From: from, To: to, Line: split.Line}
	// A split without a Holder is decoded by each trainer that needs it.
	if split.Holder != "" && st.listing.options.Peers != nil && !st.Decoded(split.SplitID) {
		if e, err = st.listing.options.Peers(ctx, split.Holder, r, buffer); err != nil {
			return nil, err
		}
	}
	// Rows from another trainer are used only if it has found the same split as the scan did.
	if e != nil && e.Digest == split.Digest && 0 < e.Rows && e.Rows <= to-from && e.Skip >= 0 {
		return e, nil
	}
	s, err := st.decode(ctx, split.SplitID)
	// ErrUndivided says that the split cannot be read apart from its file. The scan could do that, so the file has
	// changed.
	if err != nil && err != rowindex.ErrUndivided {
		return nil, err
	}
	if s == nil || s.Digest != split.Digest {
		return nil, param.Errorf(param.Corrupt, "%s: the file has changed since it was scanned, or differs between "+
			"nodes: give all nodes the same files, do not modify them while a job reads them, and restart the job",
			st.listing.files[split.File].Path)
	}
	e, err = st.readExtent(s, r, buffer)
	// The decoded data came from the disk cache, whose copy may be damaged. It is decoded again, without the cache.
	if err != nil && s.Data.Cached {
		st.dropDamaged(split.SplitID, s)
		return st.extent(ctx, split, from, to, buffer)
	}
	return e, err
}

// readExtent reads the segments that hold the requested rows, and checks that they are what was scanned.
func (st *SplitStore) readExtent(s *rowindex.DecodedSplit, r ExtentRequest, buffer *[]byte) (*Extent, error) {
	if r.From < 0 || r.From >= r.To || r.To > s.Scan.Rows {
		return nil, param.Errorf(param.Invalid, "%s: the split has %d rows, and not the rows from %d to %d",
			s.Data.Path, s.Scan.Rows, r.From, r.To)
	}
	// Take the segments from the one that has the first row up to the one that has the last, or as many as fit.
	first := sort.Search(len(s.Marks), func(i int) bool { return s.Marks[i].Row > r.From }) - 1
	end := first + 1
	for s.Marks[end].Row < r.To && s.Marks[end+1].Offset-s.Marks[first].Offset <= extentBytes {
		end++
	}
	marks := s.Marks[first : end+1]
	lines := s.Header.Lines + r.Line // those of the file before the split
	data, err := s.Data.View(buffer, marks[0].Offset, s.Marks[end].Offset)
	if err != nil {
		return nil, err
	}
	for i, m := range marks[:len(marks)-1] {
		if crc32.Checksum(segmentBytes(data, marks, i), rowhash.Castagnoli) != m.CRC {
			return nil, param.Errorf(param.Corrupt, "%s:%d: the file has changed since it was scanned, in the %d "+
				"rows from here on: do not modify it while a job reads it, and restart the job", s.Data.Path,
				lines+m.Line, marks[i+1].Row-m.Row)
		}
	}
	e := &Extent{Data: data, Rows: min(r.To, s.Marks[end].Row) - r.From, Skip: r.From - marks[0].Row,
		Line: lines + marks[0].Line, Offset: marks[0].Offset, Digest: s.Digest}
	if s.Table != nil { // blocks cannot be cut without decoding them, and the line of a typed row is its number
		e.Line += e.Skip
		e.Offset = 0
		return e, nil
	}
	return e, st.trimText(s, e, marks)
}

// segmentBytes returns the bytes between marks i and i+1. data begins at the offset of marks[0].
func segmentBytes(data []byte, marks []rowindex.Mark, i int) []byte {
	return data[marks[i].Offset-marks[0].Offset : marks[i+1].Offset-marks[0].Offset]
}

// trimText removes the text of the rows that were not requested, from the first and the last segment.
func (st *SplitStore) trimText(s *rowindex.DecodedSplit, e *Extent, marks []rowindex.Mark) error {
	data := e.Data
	var c *rowindex.Chunk
	// locate finds a row of segment i: its offset in data, and the lines of the segment before it.
	locate := func(i int, row int64) (offset, line int64, ok bool) {
		if c == nil {
			c = st.decoder.TextScanner().NewChunk(s)
		}
		at := c.RowsOf(segmentBytes(data, marks, i))
		if int64(len(at.Starts)) != marks[i+1].Row-marks[i].Row {
			return 0, 0, false
		}
		return marks[i].Offset - marks[0].Offset + int64(at.Starts[row]), int64(at.Lines[row]) - 1, true
	}
	last := len(marks) - 2 // the last segment, since the last mark is its end
	to := marks[0].Row + e.Skip + e.Rows
	begin := int64(0)
	end := int64(len(data))
	lines := int64(0)
	ok := true
	if to < marks[last+1].Row {
		end, _, ok = locate(last, to-marks[last].Row)
	}
	if ok && e.Skip > 0 {
		begin, lines, ok = locate(0, e.Skip)
	}
	if !ok {
		return param.Errorf(param.Corrupt, "%s:%d: the rows from here on are not those that were scanned", s.Data.Path,
			e.Line)
	}
	e.Data = data[begin:end]
	e.Skip = 0
	e.Line += lines
	e.Offset += begin
	return nil
}

// trimBlocks removes the rows that were not requested from an extent of typed blocks, which saves traffic when a shard
// is smaller than a block. all is the extent as a rowRun.
func trimBlocks(e *Extent, all rowRun, columns int) error {
	var b table.Batch
	want := table.FirstColumns(columns)
	// Twice the share of the requested rows leaves room for the dictionaries that a part of a block keeps.
	e.Data = make([]byte, 0, min(int64(len(all.data)), int64(len(all.data))/e.heldRows()*2*all.rows))
	e.Skip = 0
	return eachBlock(all, func(run rowRun) error {
		if _, rows, _ := table.CutBlock(run.data); run.rows == int64(rows) {
			e.Data = append(e.Data, run.data...)
			return nil
		}
		if err := b.ReadBlock(run.data, want, int(run.skip), int(run.skip+run.rows)); err != nil {
			return run.malformed(err)
		}
		e.Data = b.AppendBlock(e.Data, 0, b.Rows)
		return nil
	})
}

// heldRows returns the rows of all typed blocks of an extent, including those that were not requested.
func (e *Extent) heldRows() (n int64) {
	for data := e.Data; ; {
		block, rows, err := table.CutBlock(data)
		if err != nil {
			return n
		}
		data = data[len(block):]
		n = n + int64(rows)
	}
}
