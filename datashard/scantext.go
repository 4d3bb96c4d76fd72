package datashard

import (
	"context"
	"errors"
	"hash/crc32"

	"github.com/zeebo/xxh3"

	"parley/datashard/format/csv"
	"parley/internal/param"
	"parley/internal/plan"
)

// markBytes is the spacing of the rowMarks that index a split's text. A shard is read from the last mark before it to
// the first mark after it.
const markBytes = 16 << 10

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var (
	// errQuotes says that a file has quotes, so that not every newline ends a row.
	errQuotes = errors.New("datashard: scan again, with quotes")
	// errUndivided says that a file has to be read from its beginning.
	errUndivided = errors.New("datashard: scan the file as one split")
)

// textScan finds, hashes and indexes the rows of a split of text, chunk by chunk.
type textScan struct {
	longest int64 // the longest row allowed
	id      plan.SplitID
	split   *decodedSplit
	chunk   *scanChunk
	hash    rowsHash
	offset  int64 // up to which the CRC of the last mark is computed
}

// scanText scans a split of text. It finds the rows without parsing more than where they begin, and
// the labels and first ids of libsvm and vw.
func (st *SplitStore) scanText(ctx context.Context, id plan.SplitID, opened *openSplit) (*decodedSplit, error) {
	s, err := st.scanTextAs(ctx, id, opened, opened.header.Dialect.Quotes, nil)
	if !errors.Is(err, errQuotes) {
		return s, err
	}
	if id.Parts > 1 {
		return nil, errUndivided
	}
	quotes, cuts, err := opened.cutQuoted(ctx, st.listing.sizes, csv.Doubled, true)
	if err != nil {
		return nil, err
	}
	return st.scanTextAs(ctx, id, opened, quotes, cuts)
}

// scanTextAs scans a split under one quoting style. cuts are the chunk boundaries of a file with quotes, or nil if
// every newline ends a row.
func (st *SplitStore) scanTextAs(ctx context.Context, id plan.SplitID, opened *openSplit, quotes csv.Quotes, cuts []int64) (*decodedSplit, error) {
	f := opened.data
	s := &decodedSplit{openSplit: opened, scan: splitScan{header: opened.header, Quotes: quotes}}
	t := &textScan{longest: st.listing.sizes.line, id: id, split: s, chunk: st.newScanChunk(s)}
	if id.Part == 0 {
		s.scan.Bytes = f.size
	}
	err := f.eachChunk(ctx, id, cuts, st.listing.sizes, func(lines lineRange) error {
		st.listing.options.Progress()
		t.chunk.lines = lines
		return t.add(cuts != nil)
	})
	if err != nil {
		return nil, err
	}
	if s.marks != nil {
		s.marks = append(s.marks, rowMark{row: s.scan.Rows, offset: t.offset})
	}
	s.scan.Hash = t.hash.sum
	return s, nil
}

// add takes the chunk that was read.
func (t *textScan) add(quoted bool) error {
	c, s := t.chunk, &t.split.scan
	c.findRows()
	if c.lines.tooLong {
		return t.tooLong(quoted)
	}
	c.canonicalize()
	if c.quotes && !quoted {
		return errQuotes
	}
	begin := 0
	for i, end := range c.ends {
		t.hash.add(xxh3.Hash(c.canonical[begin:end]))
		begin = end
		if marks := t.split.marks; marks == nil || c.lines.offset+int64(c.at.Starts[i])-marks[len(marks)-1].offset >= markBytes {
			t.advance(int(c.at.Starts[i]))
			t.split.marks = append(marks, rowMark{row: s.Rows + int64(i), offset: t.offset, line: s.Lines + int64(c.at.Lines[i])})
		}
	}
	t.advance(len(c.lines.text))
	s.Labels.merge(&c.labels, func(l plan.Label) (int, int64) { return 0, s.Lines + l.Line })
	s.ZeroID = s.ZeroID || c.peek.Zero
	s.Lines += int64(c.at.Total)
	s.Rows += int64(len(c.at.Starts))
	s.Unlabelled += c.unlabelled
	return nil
}

// advance extends the CRC of the last mark's segment up to a position in the chunk's text. It excludes a final newline
// that was added because the file lacks one.
func (t *textScan) advance(to int) {
	lines, marks := &t.chunk.lines, t.split.marks
	offset := min(lines.offset+int64(to), t.split.data.size)
	if len(lines.text) == 0 || offset <= t.offset {
		return
	}
	if marks != nil {
		last := &marks[len(marks)-1]
		last.crc = crc32.Update(last.crc, castagnoli, lines.text[t.offset-lines.offset:offset-lines.offset])
	}
	t.offset = offset
}

// tooLong is the error of the row after those of the chunk.
func (t *textScan) tooLong(quoted bool) error {
	if t.id.Part > 0 { // its line number is not known
		return errUndivided
	}
	what, remedy := "line", "split it, or correct its line endings"
	if quoted {
		what, remedy = "row that begins here", "close its quotes, or split it"
	}
	line := t.split.header.Lines + t.split.scan.Lines + int64(t.chunk.at.Total) + 1
	return param.Errorf(param.Invalid, "%s:%d: the %s is longer than %d bytes: %s", t.split.data.path, line, what, t.longest, remedy)
}
