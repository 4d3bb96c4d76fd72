package bow

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"parley/internal/param"
)

// maxLine is the maximum length of a line in bytes, including its newline.
const maxLine = 1 << 20

// lineReader reads a file by lines.
type lineReader struct {
	r            *bufio.Reader
	name         string
	number       int64 // the number of the last line read, from 1
	unterminated bool  // the last line read has no newline
}

func newLineReader(r io.Reader, name string) *lineReader {
	return &lineReader{r: bufio.NewReaderSize(r, maxLine), name: name}
}

// next returns the next line without its end, valid until the next call, or
// io.EOF after the last one.
func (l *lineReader) next() ([]byte, error) {
	line, err := l.r.ReadSlice('\n')
	if len(line) == 0 && err == io.EOF {
		return nil, io.EOF
	}
	l.number++
	l.unterminated = err == io.EOF
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return nil, l.errorf("is longer than %d bytes: is it the right file?", maxLine)
	case err != nil && err != io.EOF:
		return nil, fmt.Errorf("%s:%d: %w", l.name, l.number, err)
	}
	if l.number == 1 {
		line = bytes.TrimPrefix(line, []byte("\xEF\xBB\xBF"))
	}
	line = bytes.TrimSuffix(line, []byte("\n"))
	return bytes.TrimSuffix(line, []byte("\r")), nil
}

// nextFull returns the next line that is not blank, without blanks around it.
func (l *lineReader) nextFull() ([]byte, error) {
	for {
		line, err := l.next()
		if line = bytes.Trim(line, " \t"); err != nil || len(line) > 0 {
			return line, err
		}
	}
}

// nextEntry returns the next line, without blanks around it. Blank lines are allowed only at the end of the file, since
// elsewhere they would shift the entries that follow.
func (l *lineReader) nextEntry(what string) ([]byte, error) {
	before := l.number
	line, err := l.nextFull()
	if err == nil && l.number > before+1 {
		l.number = before + 1
		return nil, l.errorf("is blank: write one %s per line", what)
	}
	return line, err
}

// errorf returns an error that names the file and the last line read.
func (l *lineReader) errorf(format string, args ...any) error {
	return param.Errorf(param.Invalid, "%s:%d: %s", l.name, max(l.number, 1), fmt.Sprintf(format, args...))
}

// parse reads len(n) integers, separated by blanks, from a line into n, and reports whether the line is valid. An
// integer may have at most 18 digits, so that it cannot overflow.
func parse(line []byte, n []uint64) bool {
	i := 0
	for field := range n {
		for i < len(line) && (line[i] == ' ' || line[i] == '\t') {
			i++
		}
		begin, x := i, uint64(0)
		for ; i < len(line) && line[i]-'0' <= 9; i++ {
			x = x*10 + uint64(line[i]-'0')
		}
		if i == begin || i-begin > 18 {
			return false
		}
		n[field] = x
	}
	return blank(line[i:])
}

func blank(line []byte) bool {
	return len(bytes.TrimLeft(line, " \t")) == 0
}
