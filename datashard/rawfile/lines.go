package rawfile

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"parley/internal/plan"
)

// lookahead is read beyond a chunk to find the end of its last row.
const lookahead = 16 << 10

// Lines is a sequence of complete lines of a file. Its text is that of the file from offset on,
// with a newline added if the file's last line has none.
type Lines struct {
	Text    []byte // may be in the buffer of the read
	Offset  int64  // of Text in the file
	TooLong bool   // the row that follows the text is longer than allowed
}

// Read sets l to the lines that begin in [lo, hi), stopping at one that exceeds longest. Consecutive chunks therefore
// hold every row exactly once, wherever they are cut.
func (l *Lines) Read(f *File, buf *[]byte, lo, hi, longest int64) error {
	from := lo
	if lo > f.Begin { // a row begins at lo if a newline is before it
		from = lo - 1
	}
	hi = min(hi, f.Size)
	for to := min(hi+lookahead, f.Size); ; to = min(2*to-from, f.Size) {
		view, err := f.View(buf, from, to)
		if err != nil {
			return err
		}
		// the chunk's last row ends at the first newline in view[last:]
		last := hi - from - 1
		start := 0
		if lo > f.Begin {
			start = bytes.IndexByte(view[:last], '\n') + 1
			if start == 0 {
				*l = Lines{Offset: lo} // no row begins here
				return nil
			}
		}
		l.Offset = from + int64(start)
		end := int(last) + bytes.IndexByte(view[last:], '\n') + 1
		if end == int(last) && to < f.Size && to-hi <= longest {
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
func (l *Lines) whole(f *File, buf *[]byte, lo, hi, longest int64) error {
	*l = Lines{Offset: lo, TooLong: hi-lo > longest}
	if l.TooLong {
		return nil
	}
	view, err := f.View(buf, lo, hi)
	l.Text = EndLine(view)
	return err
}

// cut sets l.text to text, without the last row if that exceeds longest. Earlier rows need no check, since they fit
// into a chunk.
func (l *Lines) cut(text []byte, longest int64) {
	body := bytes.TrimSuffix(text, []byte{'\n'})
	last := bytes.LastIndexByte(body, '\n') + 1
	l.TooLong = int64(len(body)-last) > longest
	if l.TooLong {
		l.Text = text[:last]
		return
	}
	l.Text = EndLine(text)
}

// EndLine returns text with a newline at its end.
func EndLine(text []byte) []byte {
	if len(text) > 0 && text[len(text)-1] != '\n' {
		return append(slices.Clip(text), '\n')
	}
	return text
}

// EachChunk calls do with the lines of a split, a chunk at a time. cuts are the chunk boundaries of a file with quotes,
// or nil if every newline ends a row. The text is valid during the call.
func (f *File) EachChunk(ctx context.Context, id plan.SplitID, cuts []int64, sizes *Limits,
	do func(Lines) error) error {
	var lines Lines
	var buffer []byte
	for _, read := range f.Chunks(id, cuts, sizes) {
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
type chunkReader func(ctx context.Context, lines *Lines, buffer *[]byte) error

// Chunks returns a reader for each chunk of EachChunk. They may be called concurrently.
func (f *File) Chunks(id plan.SplitID, cuts []int64, sizes *Limits) (all []chunkReader) {
	for next, end := f.byteRange(id); next < end; {
		lo := next
		hi := min(next+sizes.Chunk, end)
		read := (*Lines).Read
		if cuts != nil {
			hi = cuts[len(all)+1]
			read = (*Lines).whole
		}
		all = append(all, func(ctx context.Context, lines *Lines, buffer *[]byte) error {
			return cmp.Or(context.Cause(ctx), read(lines, f, buffer, lo, hi, sizes.Line))
		})
		next = hi
	}
	return all
}

// byteRange returns the bytes in which the lines of a split begin.
func (f *File) byteRange(id plan.SplitID) (lo, hi int64) {
	at := func(part int) int64 { return max(f.Begin, f.Size-f.Size/int64(id.Parts)*int64(id.Parts-part)) }
	if id.Part == 0 {
		return f.Begin, at(1)
	}
	return at(id.Part), at(id.Part + 1)
}
