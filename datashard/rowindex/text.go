package rowindex

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"math"
	"runtime"
	"slices"
	"sort"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/format/csv"
	"parley/datashard/rawfile"
	"parley/datashard/rowhash"
	"parley/datashard/spool"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/parse/charset"
	"parley/internal/plan"
)

// markBytes is the spacing of the Marks that index a split's text. A shard is read from the last mark before it to
// the first mark after it.
const markBytes = 16 << 10

var (
	// errQuotes says that a file has quotes, so that not every newline ends a row.
	errQuotes = errors.New("datashard: scan again, with quotes")
	// ErrUndivided says that a file has to be read from its beginning.
	ErrUndivided = errors.New("datashard: scan the file as one split")
)

// textScan finds, hashes and indexes the rows of a split of text, chunk by chunk.
type textScan struct {
	longest int64 // the longest row allowed
	id      plan.SplitID
	split   *DecodedSplit
	hash    rowhash.Hash
	offset  int64 // up to which the CRC of the last mark is computed
	binary  bool  // the file begins with binary data, which its parser explains better than an encoding would
}

// TextScanner scans the text splits of one dataset. It is immutable.
type TextScanner struct {
	Policy   *columnuse.Policy // configures the parsers
	Stored   *format.Spec      // the format of the files
	Sizes    *rawfile.Limits   // how text is cut into chunks, and how long a row may be
	Files    int               // the number of files in the dataset, which share the cores
	Progress func()            // is called for each group of chunks

	// ChecksEncoding makes invalid UTF-8 an error. Otherwise the parsers decide about each row.
	ChecksEncoding bool
}

// Scan scans a split of text. It finds the rows without parsing more than where they begin, and
// the labels and first ids of libsvm and vw.
func (ts *TextScanner) Scan(ctx context.Context, id plan.SplitID, opened *OpenSplit) (*DecodedSplit, error) {
	s, err := ts.scanTextAs(ctx, id, opened, opened.Header.Dialect.Quotes, nil)
	if !errors.Is(err, errQuotes) {
		return s, err
	}
	if id.Parts > 1 {
		return nil, ErrUndivided
	}
	quotes, cuts, err := opened.Header.CutQuoted(ctx, opened.Data, ts.Sizes, csv.Doubled, true)
	if err != nil {
		return nil, err
	}
	return ts.scanTextAs(ctx, id, opened, quotes, cuts)
}

// scanTextAs scans a split under one quoting style. cuts are the chunk boundaries of a file with quotes, or nil if
// every newline ends a row.
func (ts *TextScanner) scanTextAs(ctx context.Context, id plan.SplitID, opened *OpenSplit, quotes csv.Quotes,
	cuts []int64) (*DecodedSplit, error) {
	f := opened.Data
	s := &DecodedSplit{OpenSplit: opened, Scan: Scan{Header: opened.Header, Quotes: quotes}}
	t := &textScan{longest: ts.Sizes.Line, id: id, split: s}
	if id.Part == 0 {
		s.Scan.Bytes = f.Size
	}
	cores := 1
	if spool.IsLarge(f) { // a decompressed file is one split, so few such files would leave cores idle
		cores = max(1, runtime.GOMAXPROCS(0)/ts.Files)
	}
	chunks := make([]*Chunk, cores)
	errs := make([]error, cores)
	for readers := range slices.Chunk(f.Chunks(id, cuts, ts.Sizes), cores) {
		ts.Progress()
		parallel.Do(len(readers), math.MaxInt32, func(i int) {
			if chunks[i] == nil {
				chunks[i] = ts.NewChunk(s)
			}
			if errs[i] = readers[i](ctx, &chunks[i].lines, &chunks[i].buffer); errs[i] == nil {
				chunks[i].findRows()
				chunks[i].hashRows()
				if ts.ChecksEncoding {
					chunks[i].invalid = charset.Check(chunks[i].lines.Text)
				}
			}
		})
		for i, c := range chunks[:len(readers)] {
			if errs[i] != nil {
				return nil, errs[i]
			}
			if err := t.add(c, cuts != nil); err != nil {
				return nil, err
			}
		}
	}
	if s.Marks != nil {
		s.Marks = append(s.Marks, Mark{Row: s.Scan.Rows, Offset: t.offset})
	}
	s.Scan.Hash = t.hash.Sum
	return s, nil
}

// add takes the next chunk, whose rows were found and hashed.
func (t *textScan) add(c *Chunk, quoted bool) error {
	s := &t.split.Scan
	if c.lines.TooLong {
		return t.tooLong(c, quoted)
	}
	// Each chunk is read on its own, so they only meet while the file stays the same.
	if t.offset > 0 && len(c.lines.Text) > 0 && c.lines.Offset != t.offset {
		return param.Errorf(param.Corrupt, "%s: has changed while it was read: write a new file and rename it, "+
			"instead of changing it in place", t.split.Data.Path)
	}
	if c.quotes && !quoted {
		return errQuotes
	}
	if t.id.Part == 0 && s.Lines == 0 {
		first, _, _ := bytes.Cut(c.lines.Text, []byte{'\n'})
		t.binary = bytes.IndexByte(first, 0) >= 0
	}
	if c.invalid > 0 && !t.binary {
		return t.notText(c)
	}
	t.hash.Join(c.hash.Sum, int64(len(c.at.Starts)))
	needsMark := func(i int) bool {
		marks := t.split.Marks
		return marks == nil || c.lines.Offset+int64(c.at.Starts[i])-marks[len(marks)-1].Offset >= markBytes
	}
	for n := len(c.at.Starts); n > 0 && needsMark(n-1); {
		i := sort.Search(n, needsMark)
		t.advance(c, int(c.at.Starts[i]))
		t.split.Marks = append(t.split.Marks, Mark{Row: s.Rows + int64(i), Offset: t.offset,
			Line: s.Lines + int64(c.at.Lines[i])})
	}
	t.advance(c, len(c.lines.Text))
	s.Labels.Merge(&c.labels, func(l plan.Label) (int, int64) { return 0, s.Lines + l.Line })
	s.ZeroID = s.ZeroID || c.peek.Zeros > 0
	s.ZeroRows += c.peek.Zeros
	s.Repeats.Add(c.csv.Repeats, s.Lines)
	s.Lines += int64(c.at.Total)
	s.Rows += int64(len(c.at.Starts))
	s.Unlabelled += c.unlabelled
	return nil
}

// advance extends the CRC of the last mark's segment up to a position in the chunk's text. It excludes a final newline
// that was added because the file lacks one.
func (t *textScan) advance(c *Chunk, to int) {
	lines := &c.lines
	marks := t.split.Marks
	offset := min(lines.Offset+int64(to), t.split.Data.Size)
	if len(lines.Text) == 0 || offset <= t.offset {
		return
	}
	if marks != nil {
		last := &marks[len(marks)-1]
		last.CRC = crc32.Update(last.CRC, rowhash.Castagnoli, lines.Text[t.offset-lines.Offset:offset-lines.Offset])
	}
	t.offset = offset
}

// tooLong is the error of the row after those of the chunk.
func (t *textScan) tooLong(c *Chunk, quoted bool) error {
	if t.id.Part > 0 { // its line number is not known
		return ErrUndivided
	}
	line := t.split.Header.Lines + t.split.Scan.Lines + int64(c.at.Total) + 1
	return rawfile.LongRowError(t.split.Data.Path, line, t.longest, quoted)
}

// notText is the error of the chunk's first line that has invalid bytes.
func (t *textScan) notText(c *Chunk) error {
	if t.id.Part > 0 { // its line number is not known
		return ErrUndivided
	}
	h := t.split.Header
	line := h.Lines + t.split.Scan.Lines + c.invalid
	return param.Errorf(param.Invalid, "%w", &charset.InvalidError{Path: t.split.Data.Path, Line: line, Encoding: h.Encoding})
}
