package datashard

import (
	"context"
	"errors"
	"hash/crc32"
	"math"
	"runtime"
	"slices"
	"sort"

	"parley/datashard/format/csv"
	"parley/internal/linalg/parallel"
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
	hash    rowsHash
	offset  int64 // up to which the CRC of the last mark is computed
}

// textScanner scans the text splits of one dataset. It is immutable.
type textScanner struct {
	policy   *columnPolicy // configures the parsers
	stored   *formatSpec   // the format of the files
	sizes    *sizeLimits   // how text is cut into chunks, and how long a row may be
	files    int           // the number of files in the dataset, which share the cores
	progress func()        // is called for each group of chunks
}

// scanText scans a split of text. It finds the rows without parsing more than where they begin, and
// the labels and first ids of libsvm and vw.
func (ts *textScanner) scanText(ctx context.Context, id plan.SplitID, opened *openSplit) (*decodedSplit, error) {
	s, err := ts.scanTextAs(ctx, id, opened, opened.header.Dialect.Quotes, nil)
	if !errors.Is(err, errQuotes) {
		return s, err
	}
	if id.Parts > 1 {
		return nil, errUndivided
	}
	quotes, cuts, err := opened.header.cutQuoted(ctx, opened.data, ts.sizes, csv.Doubled, true)
	if err != nil {
		return nil, err
	}
	return ts.scanTextAs(ctx, id, opened, quotes, cuts)
}

// scanTextAs scans a split under one quoting style. cuts are the chunk boundaries of a file with quotes, or nil if
// every newline ends a row.
func (ts *textScanner) scanTextAs(ctx context.Context, id plan.SplitID, opened *openSplit, quotes csv.Quotes, cuts []int64) (*decodedSplit, error) {
	f := opened.data
	s := &decodedSplit{openSplit: opened, scan: splitScan{header: opened.header, Quotes: quotes}}
	t := &textScan{longest: ts.sizes.line, id: id, split: s}
	if id.Part == 0 {
		s.scan.Bytes = f.size
	}
	cores := 1
	if isLargeSpool(f) { // a decompressed file is one split, so few such files would leave cores idle
		cores = max(1, runtime.GOMAXPROCS(0)/ts.files)
	}
	chunks, errs := make([]*scanChunk, cores), make([]error, cores)
	for readers := range slices.Chunk(f.chunks(id, cuts, ts.sizes), cores) {
		ts.progress()
		parallel.Do(len(readers), math.MaxInt32, func(i int) {
			if chunks[i] == nil {
				chunks[i] = ts.newScanChunk(s)
			}
			if errs[i] = readers[i](ctx, &chunks[i].lines, &chunks[i].buffer); errs[i] == nil {
				chunks[i].findRows()
				chunks[i].hashRows()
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
	if s.marks != nil {
		s.marks = append(s.marks, rowMark{row: s.scan.Rows, offset: t.offset})
	}
	s.scan.Hash = t.hash.sum
	return s, nil
}

// add takes the next chunk, whose rows were found and hashed.
func (t *textScan) add(c *scanChunk, quoted bool) error {
	s := &t.split.scan
	if c.lines.tooLong {
		return t.tooLong(c, quoted)
	}
	if c.quotes && !quoted {
		return errQuotes
	}
	t.hash.join(c.hash.sum, int64(len(c.at.Starts)))
	needsMark := func(i int) bool {
		marks := t.split.marks
		return marks == nil || c.lines.offset+int64(c.at.Starts[i])-marks[len(marks)-1].offset >= markBytes
	}
	for n := len(c.at.Starts); n > 0 && needsMark(n-1); {
		i := sort.Search(n, needsMark)
		t.advance(c, int(c.at.Starts[i]))
		t.split.marks = append(t.split.marks, rowMark{row: s.Rows + int64(i), offset: t.offset, line: s.Lines + int64(c.at.Lines[i])})
	}
	t.advance(c, len(c.lines.text))
	s.Labels.merge(&c.labels, func(l plan.Label) (int, int64) { return 0, s.Lines + l.Line })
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
func (t *textScan) advance(c *scanChunk, to int) {
	lines, marks := &c.lines, t.split.marks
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
func (t *textScan) tooLong(c *scanChunk, quoted bool) error {
	if t.id.Part > 0 { // its line number is not known
		return errUndivided
	}
	line := t.split.header.Lines + t.split.scan.Lines + int64(c.at.Total) + 1
	return errLongRow(t.split.data.path, line, t.longest, quoted)
}
