package stream

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"parley/datashard/connector/objectstore"
	"parley/datashard/format/csv"
	"parley/datashard/rawfile"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/charset"
	"parley/internal/storage/datafile"
)

// fileMark is the decoded form of an Offset in a file: how far the file was read, and a checksum that recognizes the
// file again.
type fileMark struct {
	at    int64
	time  int64  // when the file was modified, as in fileOrder
	crc   uint32 // of the bytes just before at; for remote files listedFile.tag
	lines int64  // before at
	// skip is set if the file was compressed after part of it had been read. It is the length of that part in the
	// decompressed text. at is then 0, and crc and lines refer to the text.
	skip int64
	// copied says that a copy of the file was seen, so that truncation, as by logrotate's copytruncate, is no error.
	copied bool
}

// end returns the offset that crc belongs to.
func (m fileMark) end() int64 { return max(m.at, m.skip) }

// describes reports whether the listing shows that a file has not changed since it got the mark.
func (m fileMark) describes(f listedFile) bool {
	return m.time == f.Time && (m.at == f.size || m.skip > 0)
}

// isIn reports whether a file has the bytes before the mark.
func (m fileMark) isIn(file objectstore.Object) (bool, error) {
	if file.Size() < m.end() {
		return false, nil
	}
	crc, err := crcBefore(file, m.end())
	return err == nil && crc == m.crc, err
}

func markOf(o Offset) fileMark {
	m := fileMark{at: o.At}
	_, _ = fmt.Sscanf(o.Token, "%d:%x:%d:%d:%t", &m.time, &m.crc, &m.lines, &m.skip, &m.copied) // it may be shorter
	return m
}

func (m fileMark) offset() Offset {
	token := fmt.Sprintf("%d:%x:%d", m.time, m.crc, m.lines)
	if m.skip > 0 || m.copied {
		token += fmt.Sprintf(":%d:%t", m.skip, m.copied)
	}
	return Offset{At: m.at, Token: token}
}

// bytesAt returns the bytes of a file in [from, to), or fewer at its end.
func bytesAt(f io.ReaderAt, from, to int64) ([]byte, error) {
	from = max(from, 0)
	b := make([]byte, to-from)
	n, err := f.ReadAt(b, from)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], err
}

// crcBefore returns the checksum of the bytes just before an offset. It stays the same if the file is appended to, and
// changes if it is rewritten.
func crcBefore(f io.ReaderAt, at int64) (uint32, error) {
	b, err := bytesAt(f, at-datafile.HeadBytes, at)
	return crc32.ChecksumIEEE(b), err
}

// lineFormat returns the format of a file whose lines can be read in parts, and "" for all others.
func (c *Config) lineFormat(name string, head []byte) string {
	format := cmp.Or(c.Format, job.FormatOf(name), datafile.Guess(head), "libsvm")
	from := charset.Of(head, c.Encoding)
	isOpaque := bytes.IndexByte(head, 0) >= 0 || from != "" && !charset.KeepsASCII(from)
	hasLines := job.IsDelimited(format) || slices.Contains([]string{"jsonl", "libsvm", "vw", "text"}, format)
	if isOpaque || isCompressed(name) || datafile.TypeOf(head) != nil || !hasLines {
		return ""
	}
	return format
}

// rowScanner finds the ends of rows in text.
type rowScanner struct {
	r      *bufio.Reader
	quotes bool   // a newline in quotes ends no row
	row    []byte // the last one, or at the end what follows it
}

func newRowScanner(f io.ReaderAt, from, to int64, format string) *rowScanner {
	r := bufio.NewReaderSize(io.NewSectionReader(f, from, to-from), int(min(to-from, 256<<10)))
	return &rowScanner{r: r, quotes: job.IsDelimited(format)}
}

var errLongLine = param.Errorf(param.Invalid, "the line is longer than %d bytes: split it, or correct its line endings",
	rawfile.MaxRowBytes)

// next reads a row, and returns its number of lines. At the end it returns io.EOF.
func (s *rowScanner) next() (lines int64, err error) {
	s.row = s.row[:0]
	for quoted, begin := false, 0; ; {
		line, err := s.r.ReadSlice('\n')
		if len(s.row)-begin > rawfile.MaxRowBytes {
			return lines, errLongLine
		}
		if s.row = append(s.row, line...); errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if err != nil {
			return lines, err
		}
		if lines++; s.quotes {
			quoted, begin = endsQuoted(s.row[begin:], quoted), len(s.row)
		}
		if !quoted || len(s.row) > rawfile.MaxRowBytes { // the reader refuses it, or takes the quote for text
			return lines, nil
		}
	}
}

// endsQuoted reports whether a line of csv ends inside quotes, given whether it begins there. A quote opens
// only at the beginning of a cell.
func endsQuoted(line []byte, quoted bool) bool {
	for i, closed := 0, -2; ; i++ {
		n := bytes.IndexByte(line[i:], '"')
		if n < 0 {
			return quoted
		}
		if i += n; quoted {
			quoted, closed = false, i
		} else {
			quoted = i == 0 || closed == i-1 || bytes.IndexByte([]byte(",;|\t"), line[i-1]) >= 0
		}
	}
}

// cutLines advances a mark over the complete rows before end, until the budget is used up, and subtracts them from it.
// If it stops at a last row without a newline, it returns that as rest.
func cutLines(f io.ReaderAt, m *fileMark, end int64, format string, budget *Limit) (rest []byte, err error) {
	s := newRowScanner(f, m.at, end, format)
	for budget.Rows > 0 && budget.Bytes > 0 {
		lines, err := s.next()
		if errors.Is(err, io.EOF) {
			if format == "jsonl" && bytes.HasSuffix(s.row, []byte("}")) && json.Valid(s.row) {
				m.at = end
				return nil, nil
			}
			return s.row, nil
		}
		if err != nil {
			return nil, err
		}
		m.at, m.lines = m.at+int64(len(s.row)), m.lines+lines
		budget.Rows, budget.Bytes = budget.Rows-1, budget.Bytes-int64(len(s.row))
	}
	return nil, nil
}

// isTorn reports whether rest, the unterminated last row from cutLines, is certainly incomplete. head is the beginning
// of the file.
func isTorn(rest, head []byte, format string) bool {
	switch text := bytes.TrimSpace(rest); {
	case len(text) == 0 || format == "text":
		return false
	case format == "jsonl":
		return !json.Valid(text)
	case format == "libsvm": // it ends in a label, or in an id without a value
		return !bytes.Contains(bytes.TrimRight(text[bytes.LastIndexAny(text, " \t")+1:], ":"), []byte{':'}) && !bytes.Contains(text, []byte{'#'})
	case format == "vw":
		return !bytes.Contains(text, []byte{'|'}) || bytes.HasSuffix(text, []byte{':'})
	}
	first, _, _ := bytes.Cut(head, []byte{'\n'})
	comma := slices.MaxFunc([][]byte{{','}, {';'}, {'\t'}, {'|'}}, func(a, b []byte) int { return bytes.Count(first, a) - bytes.Count(first, b) })
	return endsQuoted(rest, false) || !bytes.Contains(first, []byte{'"'}) && bytes.Count(rest, comma) < bytes.Count(first, comma)
}

// headerOf returns the beginning of a csv file up to its first row.
func (c *Config) headerOf(f io.ReaderAt, end int64) (header []byte, err error) {
	s := newRowScanner(f, 0, end, "csv")
	for {
		if _, err := s.next(); errors.Is(err, io.EOF) {
			return append(append(header, s.row...), '\n'), nil
		} else if err != nil {
			return nil, err
		}
		text := bytes.ToLower(bytes.Trim(s.row, "\xEF\xBB\xBF\" \r\n"))
		above := len(text) == 0 || bytes.HasPrefix(text, []byte("sep="))
		if above || len(c.Columns) == 0 || c.beginsWithHeader(f, end) {
			header = append(header, s.row...)
		}
		if !above {
			return header, nil
		}
	}
}

// beginsWithHeader reports whether a csv file has a header with some of Columns. It looks at the bytes up to end.
func (c *Config) beginsWithHeader(f io.ReaderAt, end int64) bool {
	const enough = 64 << 10                    // for the header and some rows; this is read for each segment
	head, _ := bytesAt(f, 0, min(end, enough)) // the caller has just read them
	head = append(bytes.TrimPrefix(charset.Decode(head, c.Encoding), []byte("\uFEFF")), '\n')
	return csv.ReadFirstLine(head, end > enough, 0, c.Columns).Kind == csv.KnownHeader
}

// looksComplete reports whether a file that is read as a whole has the end that its format requires. It is
// false for formats that have none.
func looksComplete(f objectstore.Object, head []byte) bool {
	tail, _ := bytesAt(f, f.Size()-8, f.Size())
	t := datafile.TypeOf(head)
	switch {
	case t == nil || f.Size() < 12:
		return false
	case t.Format == "parquet":
		return bytes.HasSuffix(tail, []byte("PAR1"))
	case t.Format == "arrow":
		return bytes.HasSuffix(tail, []byte("ARROW1")) || string(tail) == "\xFF\xFF\xFF\xFF\x00\x00\x00\x00"
	case isCompressed(t.Suffix):
		_, err := decompress(io.Discard, f, t.Suffix)
		return err == nil
	}
	return true // the reader says what it is
}

// prefixed reads some bytes, and then a file from an offset on.
type prefixed struct {
	prefix []byte
	file   io.ReaderAt
	from   int64
}

func (p prefixed) ReadAt(b []byte, at int64) (n int, err error) {
	if at < int64(len(p.prefix)) {
		n = copy(b, p.prefix[at:])
	}
	if n == len(b) {
		return n, nil
	}
	more, err := p.file.ReadAt(b[n:], p.from+at+int64(n-len(p.prefix)))
	return n + more, err
}
