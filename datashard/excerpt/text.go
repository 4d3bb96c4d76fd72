package excerpt

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/compression"
	"parley/datashard/format/csv"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/recode"
	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/datashard/spool"
	"parley/internal/rows/table"
)

// planTextRuns places the runs of text files by their stored bytes. The beginning of the largest file tells how many
// rows these have.
func (e *Plan) planTextRuns(ctx context.Context, files []location.File, limit Limit) error {
	const probeBytes = 4 << 20 // of text, from which the size of a row is estimated
	const leastRunBytes = 1 << 10
	e.total = location.StoredBytes(files)
	if !e.heads.Stored.HasLines() || e.total <= max(limit.Rows, 4*Runs*leastRunBytes) {
		return ErrNoExcerpt
	}
	sizes := make([]int64, len(files))
	for i, f := range files {
		if f.Stored == 0 && !f.Empty {
			return ErrNoExcerpt
		}
		sizes[i] = f.Stored
	}
	t, err := e.openRunReader(ctx, files[slices.Index(sizes, slices.Max(sizes))], probeBytes)
	if err != nil {
		return err
	}
	defer t.close()
	var at table.RowOffsets
	t.parser.Rows(&at, rawfile.EndLine(t.head[t.begin:]))
	rows := int64(max(1, len(at.Starts)))
	most := limit.rows(int64(t.parser.Columns), int64(len(t.head))/rows)
	stored := most * t.stored.n / rows
	if e.total <= stored {
		return ErrNoExcerpt
	}
	e.runLength = max(leastRunBytes, stored/4/Runs)
	e.runBytes = e.runLength * int64(len(t.head)) / max(1, t.stored.n)
	placeRuns(files, sizes, e.total, e.runLength)
	for i, f := range files {
		// Of many compressed files only the last is read through, and the runs of the others move to their beginnings.
		const manyFiles = 8
		const depth = 16 << 20 // the stored bytes within which their runs then begin
		if t.sequential && len(files) >= manyFiles && i < len(files)-1 && f.Stored > depth {
			for k, r := range f.Runs {
				from := r.From / (1 + f.Stored/depth)
				f.Runs[k] = columnar.Run{From: from, To: from + r.To - r.From}
			}
		}
		if f.Runs != nil {
			e.work += f.Runs[len(f.Runs)-1].To
		}
	}
	return nil
}

// runReader reads runs of whole rows from a text file.
type runReader struct {
	file       *rawfile.File
	sequential bool // the file is compressed, or its server sends no ranges
	stored     countingReader
	text       *bufio.Reader
	head       []byte     // the beginning of text, which is valid until that is read
	begin      int        // the offset of the first row
	parser     csv.Parser // it takes the lines of other formats for rows without quotes
	closers    []func()
}

// countingReader counts the bytes that it reads. Its reads are small and complete, so that the count stays close to a
// decompressor's position, and does not depend on the network.
type countingReader struct {
	r io.Reader
	n int64
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := io.ReadFull(c.r, p[:min(len(p), 1<<10)])
	c.n += int64(n)
	if n > 0 && errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	}
	return n, err
}

// openRunReader opens a file, and reads up to headSize bytes of its text. The caller closes the reader.
func (e *Plan) openRunReader(ctx context.Context, p location.File, headSize int64) (*runReader, error) {
	f, codec, err := location.OpenStored(p, e.access)
	if err != nil {
		return nil, err
	}
	t := &runReader{file: f, sequential: p.Object != nil && p.Object.Sequential()}
	if codec == nil && !t.sequential {
		codec, err = p.DetectCodec(f)
	}
	t.sequential = t.sequential || codec != nil
	var stored io.Reader = io.NewSectionReader(f.At, 0, min(f.Size, headSize))
	if t.sequential {
		stream, end := p.Stream(ctx, f)
		stored = stream
		t.closers = append(t.closers, end)
	} else {
		headSize = min(headSize, f.Size+1)
	}
	t.stored.r = bufio.NewReaderSize(rawfile.WithContext(ctx, stored), int(headSize))
	text, release, codecErr := cmp.Or(codec, compression.Plain).Open(&t.stored)
	t.closers = append(t.closers, release)
	if err = cmp.Or(err, codecErr); err == nil {
		t.text = bufio.NewReaderSize(text, int(headSize))
		err = t.readHead(e.heads)
	}
	if err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *runReader) close() {
	for _, end := range slices.Backward(t.closers) {
		end()
	}
	_ = t.file.Close() // read only
}

// readHead finds where the rows begin, and how they are quoted.
func (t *runReader) readHead(heads *fileheader.Reader) (err error) {
	t.head, err = t.text.Peek(t.text.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	cut := err == nil
	h := new(fileheader.Header)
	isConverted := !heads.IsUTF8(t.head) || heads.Recoder(t.head, h) != nil && !h.FFM
	if isConverted || compression.ByContent(t.head) != nil { // its lines are not its rows
		return ErrNoExcerpt
	}
	t.parser.Quotes = csv.Plain
	text := bytes.TrimPrefix(t.head, recode.ByteOrderMark)
	if !heads.Stored.Quotes || len(bytes.TrimSpace(text)) == 0 {
		return nil
	}
	first := text[:min(len(text), fileheader.HeadBytes)]
	cut = cut || len(first) < len(text)
	layout, _, err := heads.LayoutOf(fileheader.CSVHead{Text: rawfile.EndLine(first), Cut: cut,
		Separator: heads.ExpectedSeparator(first)})
	t.begin = len(t.head) - len(text) + min(layout.Next, len(text))
	t.parser = csv.Parser{Dialect: layout.Dialect, Columns: layout.Columns}
	return err
}

// OpenRuns returns the text of a file's header and runs.
func (e *Plan) OpenRuns(ctx context.Context, p location.File, spooler *spool.Spooler) (*rawfile.File, error) {
	t, err := e.openRunReader(ctx, p, fileheader.HeadBytes)
	if err != nil {
		return nil, err
	}
	defer t.close()
	return spooler.Collect(p.Path, -1, func(w *bufio.Writer) error {
		w.Write(rawfile.EndLine(t.head[:t.begin])) // w keeps its errors
		if t.sequential {
			return t.streamRuns(w, p.Runs, e)
		}
		var lines rawfile.Lines
		var buffer []byte
		t.file.Begin = int64(t.begin)
		for _, r := range p.Runs {
			from := max(r.From, t.file.Begin)
			if r.To <= from {
				continue
			}
			if err := lines.Read(t.file, &buffer, from, r.To, e.heads.Sizes.Line); err != nil {
				return err
			}
			text := lines.Text
			if from > t.file.Begin {
				text = t.synchronize(text)
			}
			text = text[:csv.CompleteLength(text, t.parser.Dialect)]
			e.covered.Add(from - r.From + int64(len(text)))
			w.Write(text)
		}
		return nil
	})
}

// synchronize returns lines from the beginning of a row on. They may begin inside a quoted cell, where the parser finds
// false rows. It has recovered once several rows in succession have the right number of cells.
func (t *runReader) synchronize(text []byte) []byte {
	const streak = 16 // rows in succession
	const attempts = 4
	if t.parser.Quotes == csv.Plain || bytes.IndexByte(text, '"') < 0 {
		return text
	}
	var rows table.Batch
	var at table.RowOffsets
	for range attempts {
		t.parser.Parse(&rows, &at, text)
		first := streak
		for _, bad := range rows.Bad {
			if bad.Row <= first {
				first = bad.Row + 1 + streak
			}
		}
		if first < rows.Rows {
			return text[at.Starts[first]:]
		}
		// The parser may have taken every closing quote for an opening one, so it starts again after the next quote.
		_, text, _ = bytes.Cut(text, []byte{'"'})
		_, text, _ = bytes.Cut(text, []byte{'\n'})
	}
	return nil
}

// splitWholeRows returns a bufio.SplitFunc whose tokens are all complete rows that are buffered.
func splitWholeRows(dialect csv.Dialect) bufio.SplitFunc {
	searched := 0 // the length of a long text in which no row has ended
	return func(text []byte, atEOF bool) (int, []byte, error) {
		n := len(text)
		if !atEOF {
			if n < 2*searched { // searching a long row again after each read would take quadratic time
				return 0, nil, nil
			}
			n = csv.CompleteLength(text, dialect)
		}
		searched = 0
		if n > 0 {
			return n, text[:n], nil
		}
		if len(text) > fileheader.HeadBytes {
			searched = len(text)
		}
		return 0, nil, nil
	}
}

// streamRuns reads a file up to the end of its last run, and writes the runs. Each begins where the decompressor has
// reached its stored bytes. The last rows of the file are kept as well if a run ends there.
func (t *runReader) streamRuns(w *bufio.Writer, runs []columnar.Run, e *Plan) error {
	_, _ = t.text.Discard(t.begin) // readHead has buffered them
	toEnd := runs[len(runs)-1].To == t.file.Size
	var seen, kept, owed, reported int64
	rows := bufio.NewScanner(t.text)
	rows.Buffer(make([]byte, min(64<<10, 1+e.runBytes/4)), fileheader.HeadBytes*64)
	rows.Split(splitWholeRows(t.parser.Dialect))
	for (len(runs) > 0 || owed > 0 || toEnd) && rows.Scan() {
		// The decompressor is ahead by the text that is buffered.
		size := int64(len(rows.Bytes()))
		seen += size
		at := t.stored.n - t.stored.n*int64(t.text.Buffered())/(seen+int64(t.text.Buffered()))
		for ; len(runs) > 0 && runs[0].From <= at; runs = runs[1:] {
			owed += e.runBytes * (runs[0].To - runs[0].From) / e.runLength
		}
		if owed > 0 || len(runs) == 0 {
			w.Write(rows.Bytes())
			kept = kept + size
			owed = owed - size
		}
		e.progress(float64(e.done.Add(at-reported)) / float64(e.work))
		reported = at
		if at > t.file.Size { // the server has decompressed it
			return ErrNoExcerpt
		}
	}
	e.covered.Add(int64(float64(kept) / float64(max(1, seen)) * float64(reported)))
	return rows.Err()
}
