package fileheader

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"parley/datashard/columnuse"
	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/rawfile"
	"parley/datashard/rowhash"
	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
)

// readLayout reads the header of a csv or tsv file.
func (hr *Reader) readLayout(f *rawfile.File, h *Header, head []byte, separator byte) error {
	text := CSVHead{rawfile.EndLine(head), int64(len(head)) < f.Size-f.Begin, separator}
	l, doubt, err := hr.LayoutOf(text)
	if p := hr.Policy; err == nil && p.Fitted != nil && p.Unlabeled && !p.Evaluation {
		// Predictions are matched to the rows by position, so a line is a row exactly if other programs take it for one.
		l.EmptyRows = true
		err = l.CheckUnits(text.Text, text.Cut, hr.isMissing)
	}
	if err != nil && h.Colons {
		return fmt.Errorf(`%w; its cells are separated by "::", and such MovieLens files have no header: for ratings.dat, set columns: [user, item, rating, timestamp]`, err)
	}
	if err != nil {
		return err
	}
	if len(hr.Policy.Columns) == 0 {
		l.Names = hr.withoutCommentMark(l.Names)
	}
	rename, err := columnuse.Renamer(hr.Policy.Speller(), l.Names)
	if err != nil {
		return err
	}
	if rename != nil {
		l.Names = buffer.Map(l.Names, rename)
	}
	h.AllColumns = l
	h.Pattern = l.Header
	h.Doubt = doubt
	h.Dropped = hr.dropColumns(&l)
	h.Names = l.Names
	h.Dialect = l.Dialect
	h.Cells = l.Columns
	h.Positions = l.Cells
	h.Blanks = int64(bytes.Count(head[:len(head)-len(bytes.TrimLeft(head, "\r\n"))], []byte{'\n'}))
	if next := min(l.Next, len(head)); next > 0 {
		h.skip(f, head[:next])
		h.Lines = int64(bytes.Count(head[:next], []byte{'\n'}))
	}
	hr.measureCSV(h, head[min(l.Next, len(head)):])
	return nil
}

// isMissing reports whether the model takes a text for a missing value.
func (hr *Reader) isMissing(text []byte) bool {
	t := hr.Policy.Transform()
	return t != nil && slices.Contains(t.CellRules().Markers, string(text))
}

// dropColumns removes unselected columns, and pandas index columns that the job does not name. It returns their kinds.
func (hr *Reader) dropColumns(l *csv.Layout) map[string]string {
	s := hr.Policy
	var names []string
	var cells []int
	dropped := map[string]string{}
	for i, name := range l.Names {
		if !s.Selects(name) {
			dropped[name] = string(cell.Undecided)
			continue
		}
		if slices.Contains(l.Index, name) && s.IsOptIn(columnar.Field{Name: name, Index: true}) && !s.Ignores(name) {
			dropped[name] = string(cell.OfIndex)
			continue
		}
		names = append(names, name)
		cells = append(cells, CellOrder(l.Cells).Of(i))
	}
	if 0 < len(names) && len(names) < len(l.Names) {
		l.Names = names
		l.Cells = cells
	}
	return dropped
}

// skip makes the rows of a file begin after its header.
func (h *Header) skip(f *rawfile.File, header []byte) {
	f.Begin += int64(len(header))
	h.CRC = crc32.Checksum(header, rowhash.Castagnoli)
}

// ExpectedSeparator returns the separator that a text file probably has, or 0 if only its rows can tell. head is its
// beginning. A header such as "user item" may name one column or two, so the names that the job or the model uses
// decide.
func (hr *Reader) ExpectedSeparator(head []byte) byte {
	line, _, _ := bytes.Cut(bytes.TrimLeft(head, "\r\n"), []byte("\n"))
	first := strings.TrimSpace(string(line))
	isUsed := func(name string) bool {
		return hr.Policy.NeedsColumn(name) || slices.Contains(hr.Policy.Spellings, name)
	}
	switch {
	case !strings.Contains(first, " ") || strings.ContainsAny(first, ",;|\t") || len(hr.Policy.Columns) > 0:
	case isUsed(strings.Trim(first, `"`)):
		return cmp.Or(hr.Stored.Comma, ',')
	case slices.ContainsFunc(strings.Fields(first), isUsed):
		return ' '
	}
	return hr.Stored.Comma
}

// withoutCommentMark returns the names of a header without the "# " that numpy.savetxt puts before the first, if only
// the bare name is needed. Otherwise the mark is part of the name, as in "# of rooms".
func (hr *Reader) withoutCommentMark(names []string) []string {
	if len(names) == 0 {
		return names
	}
	bare, marked := strings.CutPrefix(names[0], "# ")
	if !marked || !hr.Policy.NeedsColumn(bare) || hr.Policy.NeedsColumn(names[0]) || slices.Contains(names, bare) {
		return names
	}
	return slices.Concat([]string{bare}, names[1:])
}

// CutQuoted reads f, a csv file with this header and with quotes, sequentially, and returns offsets that cut it into
// chunks of whole rows, or none for csv.Plain. If detect is set, it also infers the quoting style, and starts over if a
// chunk shows that it is not csv.Doubled.
func (h *Header) CutQuoted(ctx context.Context, f *rawfile.File, s *rawfile.Limits, quotes csv.Quotes,
	detect bool) (csv.Quotes, []int64, error) {
	if quotes == csv.Plain {
		return quotes, nil, nil
	}
	var buffer []byte
	dialect := h.Dialect
	dialect.Quotes = quotes
	cuts := []int64{f.Begin}
	for lo, size := f.Begin, s.Chunk; lo < f.Size; {
		if ctx.Err() != nil {
			return quotes, nil, context.Cause(ctx)
		}
		// Detection looks beyond the chunk, to judge the row in which that ends.
		hi := min(lo+size, f.Size)
		ahead := min(lo+size+s.Chunk/4, f.Size)
		view, err := f.View(&buffer, lo, ahead)
		if err != nil {
			return quotes, nil, err
		}
		if detect {
			cut := ahead < f.Size && size <= s.Line // a longer row is bad wherever it ends
			if ahead == f.Size {
				view = rawfile.EndLine(view)
			}
			found, sure := csv.DetectQuotes(view, dialect.Comma, h.Cells, cut)
			detect = !sure
			if found != csv.Doubled {
				return h.CutQuoted(ctx, f, s, found, false)
			}
		}
		n := int64(csv.CompleteLength(view[:hi-lo], dialect))
		switch {
		case hi == f.Size: // the last row may lack its newline, or the end of its quotes
			n = hi - lo
		case n == 0 && size <= s.Line:
			size *= 2
			continue
		case n == 0:
			n = f.Size - lo // too long, which is reported when it is read
		}
		lo = lo + n
		size = s.Chunk
		cuts = append(cuts, lo)
	}
	return quotes, cuts, nil
}

// LocaleRows returns how many rows of a file with so many columns are examined for its decimal mark.
func LocaleRows(columns int) int {
	const sampleCells = 50_000
	return min(max(100, sampleCells/max(1, columns)), 2000)
}
