package datashard

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"parley/internal/param"
	"parley/internal/plan"
)

// textFile gives random access to the bytes of one data file, which are either in mem or read through at.
type textFile struct {
	path   string // or URL, as messages name it
	size   int64
	mem    []byte
	at     io.ReaderAt
	end    io.Closer // nil where nothing is to be closed
	begin  int64     // the offset of the first row, after a byte order mark and a header
	cached bool      // at is a file of the cache
}

func (f *textFile) close() error {
	if f.end == nil {
		return nil
	}
	return f.end.Close()
}

// view returns the bytes [from, to), which must not be modified. They may be in *buf, which grows as needed.
func (f *textFile) view(buf *[]byte, from, to int64) ([]byte, error) {
	if f.at == nil {
		return f.mem[from:to:to], nil
	}
	if int64(cap(*buf)) < to-from { // slices.Grow would copy the old contents
		*buf = make([]byte, to-from)
	}
	*buf = (*buf)[:to-from]
	n, err := f.at.ReadAt(*buf, from)
	if n == len(*buf) {
		return *buf, nil
	}
	if errors.Is(err, io.EOF) {
		return nil, param.Errorf(param.Corrupt, "%s: was truncated after it was opened: do not modify it while a job reads it, and restart the job", f.path)
	}
	if kind := param.KindOf(err); kind == param.Corrupt || kind == param.Invalid { // a remote object's error is more specific
		return nil, err
	}
	return nil, openError(f.path, err)
}

// lookahead is read beyond a chunk to find the end of its last row.
const lookahead = 16 << 10

var byteOrderMark = []byte("\xEF\xBB\xBF")

// lineRange is a sequence of complete lines of a file. Its text is that of the file from offset on,
// with a newline added if the file's last line has none.
type lineRange struct {
	text    []byte
	offset  int64
	tooLong bool // the row that follows the text is longer than allowed
}

// read sets l to the lines that begin in [lo, hi), stopping at one that exceeds longest. Consecutive chunks therefore
// hold every row exactly once, wherever they are cut.
func (l *lineRange) read(f *textFile, buf *[]byte, lo, hi, longest int64) error {
	from := lo
	if lo > f.begin { // a row begins at lo if a newline is before it
		from = lo - 1
	}
	hi = min(hi, f.size)
	for to := min(hi+lookahead, f.size); ; to = min(2*to-from, f.size) {
		view, err := f.view(buf, from, to)
		if err != nil {
			return err
		}
		last, start := hi-from-1, 0 // the chunk's last row ends at the first newline in view[last:]
		if lo > f.begin {
			start = bytes.IndexByte(view[:last], '\n') + 1
			if start == 0 {
				*l = lineRange{offset: lo} // no row begins here
				return nil
			}
		}
		l.offset = from + int64(start)
		end := int(last) + bytes.IndexByte(view[last:], '\n') + 1
		if end == int(last) && to < f.size && to-hi <= longest {
			continue // the last row extends beyond the view, so read more
		}
		if end == int(last) {
			end = len(view)
		}
		l.cut(view[start:max(start, end)], longest)
		return nil
	}
}

// whole sets l to the bytes from lo to hi, which are whole rows.
func (l *lineRange) whole(f *textFile, buf *[]byte, lo, hi, longest int64) error {
	*l = lineRange{offset: lo, tooLong: hi-lo > longest}
	if l.tooLong {
		return nil
	}
	view, err := f.view(buf, lo, hi)
	l.text = endLine(view)
	return err
}

// cut sets l.text to text, without the last row if that exceeds longest. Earlier rows need no check, since they fit
// into a chunk.
func (l *lineRange) cut(text []byte, longest int64) {
	body := bytes.TrimSuffix(text, []byte{'\n'})
	last := bytes.LastIndexByte(body, '\n') + 1
	l.tooLong = int64(len(body)-last) > longest
	if l.tooLong {
		l.text = text[:last]
		return
	}
	l.text = endLine(text)
}

// endLine returns text with a newline at its end.
func endLine(text []byte) []byte {
	if len(text) > 0 && text[len(text)-1] != '\n' {
		return append(slices.Clip(text), '\n')
	}
	return text
}

// openLocal makes f read the local file at its path, which open opens.
func (f *textFile) openLocal(open func(path string) (*os.File, error)) error {
	disk, err := open(f.path)
	if err != nil {
		return openError(f.path, err)
	}
	info, err := disk.Stat()
	if err != nil {
		disk.Close()
		return openError(f.path, err)
	}
	f.size, f.at, f.end = info.Size(), disk, disk
	return nil
}

// reopenedFile reads a local file without keeping it open. If it is replaced meanwhile, the CRCs of its rows differ.
type reopenedFile func() (*os.File, error)

func (open reopenedFile) ReadAt(p []byte, offset int64) (int, error) {
	f, err := open()
	if err != nil {
		return 0, err
	}
	defer f.Close() // read only
	return f.ReadAt(p, offset)
}

// reader returns the whole text of a file in order.
func (f *textFile) reader(ctx context.Context) io.Reader {
	if f.at == nil {
		return bytes.NewReader(f.mem)
	}
	return bufio.NewReaderSize(readerWithContext(ctx, io.NewSectionReader(f.at, 0, f.size)), 1<<20)
}

// random returns random access to a file.
func (f *textFile) random() io.ReaderAt {
	if f.at == nil {
		return bytes.NewReader(f.mem)
	}
	return f.at
}

// eachChunk calls do with the lines of a split, a chunk at a time. cuts are the chunk boundaries of a file with quotes, or
// nil if every newline ends a row. The text is valid during the call.
func (f *textFile) eachChunk(ctx context.Context, id plan.SplitID, cuts []int64, sizes *sizeLimits, do func(lineRange) error) error {
	var lines lineRange
	var buffer []byte
	for _, read := range f.chunks(id, cuts, sizes) {
		if err := read(ctx, &lines, &buffer); err != nil {
			return err
		}
		if err := do(lines); err != nil {
			return err
		}
	}
	return nil
}

// chunkReader sets lines to those of one chunk. Their text may be in *buffer.
type chunkReader func(ctx context.Context, lines *lineRange, buffer *[]byte) error

// chunks returns a reader for each chunk of eachChunk. They may be called concurrently.
func (f *textFile) chunks(id plan.SplitID, cuts []int64, sizes *sizeLimits) (all []chunkReader) {
	for next, end := f.byteRange(id); next < end; {
		lo, hi, read := next, min(next+sizes.chunk, end), (*lineRange).read
		if cuts != nil {
			hi, read = cuts[len(all)+1], (*lineRange).whole
		}
		all = append(all, func(ctx context.Context, lines *lineRange, buffer *[]byte) error {
			return cmp.Or(context.Cause(ctx), read(lines, f, buffer, lo, hi, sizes.line))
		})
		next = hi
	}
	return all
}

// byteRange returns the bytes in which the lines of a split begin.
func (f *textFile) byteRange(id plan.SplitID) (lo, hi int64) {
	at := func(part int) int64 { return max(f.begin, f.size-f.size/int64(id.Parts)*int64(id.Parts-part)) }
	if id.Part == 0 {
		return f.begin, at(1)
	}
	return at(id.Part), at(id.Part + 1)
}
