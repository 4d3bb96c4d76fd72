package decoder

import (
	"bytes"
	"context"
	"io"

	"parley/datashard/format"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/recode"
	"parley/datashard/rawfile"
	"parley/datashard/spool"
	"parley/internal/plan"
)

// A compressed file is decompressed before it is scanned, and a row of a few megabytes may expand to fill the disk. So
// a rowWatcher looks at the text on its way to the spool. Where rows really end depends on the encoding and on the
// style of quotes, which only a scan knows. The watcher therefore just guesses, at the speed of counting bytes. If it
// sees no end of a row for long, it scans what has been spooled. A wrong guess thus costs time, but never refuses a
// valid file.

// rowWatcher writes to a spool, and fails soon after a row has grown too long.
type rowWatcher struct {
	to       *spool.Spool
	format   *format.Spec                    // nil if the text only consists of lines
	scan     func(start *rawfile.File) error // returns the error of a long row in the beginning of the text
	patience int64                           // the bytes without the end of a row after which scan is called

	syntax   rowSyntax // of the text, once it has begun
	rowStart int64     // the offset of the last row that is known
	scanned  int64     // the size of the text at the last scan
}

// watchFunc returns the writer through which a file is decompressed into a spool.
type watchFunc func(ctx context.Context, to *spool.Spool) io.Writer

// watchRows returns the watchFunc for a data file. separator is as for openText.
func (d *Decoder) watchRows(separator byte) watchFunc {
	return func(ctx context.Context, to *spool.Spool) io.Writer {
		format := d.Stored
		if format.Binary {
			return to
		}
		if format.Converted {
			return d.watchLines(ctx, to)
		}
		scan := func(start *rawfile.File) error { return d.findLongRow(ctx, start, separator) }
		return &rowWatcher{to: to, format: format, scan: scan, patience: patienceOf(d.Sizes)}
	}
}

// watchLines is the watchFunc for a file that only consists of lines, such as one of labels.
func (d *Decoder) watchLines(ctx context.Context, to *spool.Spool) io.Writer {
	scan := func(start *rawfile.File) error { return d.findLongLine(ctx, start) }
	return &rowWatcher{to: to, scan: scan, patience: patienceOf(d.Sizes)}
}

// patienceOf returns how much of a row shows that it is too long. UTF-16 has two bytes for one, and CutQuoted looks
// twice as far as the limit before it gives up.
func patienceOf(s *rawfile.Limits) int64 { return 2 * (s.Line + s.Chunk) }

// Write implements io.Writer.
func (w *rowWatcher) Write(p []byte) (int, error) {
	if w.to.Size == 0 {
		w.syntax = syntaxOf(w.format, p)
	}
	n, err := w.to.Write(p)
	if err != nil || w.syntax.binary {
		return n, err
	}
	if w.syntax.endsRow(p) {
		w.rowStart = w.to.Size
	}
	// Each scan waits until the text has doubled, so that all of them together read it at most twice.
	if w.to.Size-w.rowStart <= w.patience || w.to.Size < 2*w.scanned {
		return n, nil
	}
	start := w.to.Finish()
	start.Closer = nil // the spool stays open
	w.scanned = start.Size
	w.syntax.depth = 0 // if no row is too long, the count was misled, as by a quote within a cell
	return n, w.scan(start)
}

// rowSyntax guesses where the rows of a text end: at a terminator that is neither in quotes nor in braces.
type rowSyntax struct {
	binary     bool // there are no rows
	terminator byte
	quotes     bool // depth is 1 between quotes
	braces     bool // depth counts the open braces
	depth      int  // at the end of the text so far
}

// syntaxOf returns the syntax of a text that begins with head. format is as in rowWatcher.
func syntaxOf(format *format.Spec, head []byte) rowSyntax {
	if format == nil {
		return rowSyntax{terminator: '\n', binary: bytes.IndexByte(head, 0) >= 0} // as an IDX file is
	}
	head = bytes.ReplaceAll(head[:min(len(head), 64<<10)], []byte{0}, nil) // UTF-16 has them in ASCII
	for _, mark := range []string{string(recode.ByteOrderMark), "\xFF\xFE", "\xFE\xFF"} {
		head = bytes.TrimPrefix(head, []byte(mark))
	}
	switch {
	case format.Name == "jsonl" && jsonl.IsMultiline(head):
		return rowSyntax{terminator: '}', braces: true}
	case recode.OddLineEnds(head, format.Quotes):
		return rowSyntax{terminator: '\r', quotes: format.Quotes}
	}
	return rowSyntax{terminator: '\n', quotes: format.Quotes}
}

// endsRow takes the next part of the text, and reports whether a row ends in it.
func (s *rowSyntax) endsRow(text []byte) bool {
	s.depth += s.opened(text)
	// Going back from the end usually finds a row's end at the first terminator.
	for depth := s.depth; ; {
		at := bytes.LastIndexByte(text, s.terminator)
		if at < 0 {
			return false
		}
		depth -= s.opened(text[at+1:])
		if s.quotes && depth%2 == 0 || !s.quotes && depth <= 0 {
			return true
		}
		depth -= s.opened(text[at : at+1])
		text = text[:at]
	}
}

// opened returns by how much a text changes the depth. Of quotes, only the parity counts.
func (s *rowSyntax) opened(text []byte) int {
	switch {
	case s.quotes:
		return bytes.Count(text, []byte{'"'})
	case s.braces:
		return bytes.Count(text, []byte{'{'}) - bytes.Count(text, []byte{'}'})
	}
	return 0
}

// findLongRow scans the beginning of a data file as if it were all, and returns the error of its header or of a long
// row.
func (d *Decoder) findLongRow(ctx context.Context, start *rawfile.File, separator byte) error {
	opened, err := d.openText(ctx, start, fileheader.Unpacked{}, separator)
	if err != nil {
		return err
	}
	defer opened.Data.Close() // read only
	scanner := d.TextScanner()
	scanner.ChecksEncoding = false // the text may end within a character
	_, err = scanner.Scan(ctx, plan.SplitID{Parts: 1}, opened)
	return err
}

// findLongLine returns the error of the first line of a file that is too long, or nil.
func (d *Decoder) findLongLine(ctx context.Context, f *rawfile.File) error {
	sizes := d.Sizes
	number := int64(1)
	return f.EachChunk(ctx, plan.SplitID{Parts: 1}, nil, sizes, func(chunk rawfile.Lines) error {
		number += int64(bytes.Count(chunk.Text, []byte{'\n'}))
		if chunk.TooLong {
			return rawfile.LongRowError(f.Path, number, sizes.Line, false)
		}
		return nil
	})
}
