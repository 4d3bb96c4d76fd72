package convert

import (
	"io"

	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/rows/table"
)

// flushBytes is how much text is buffered before it is compressed or written.
const flushBytes = 64 << 10

// textBuffer buffers rows of text before they are written.
type textBuffer struct {
	w    io.Writer
	rows []byte
}

// flushIfFull writes what was gathered if there is enough of it.
func (t *textBuffer) flushIfFull() error {
	if len(t.rows) < flushBytes {
		return nil
	}
	return t.Close()
}

// Close writes the rest.
func (t *textBuffer) Close() error {
	_, err := t.w.Write(t.rows)
	t.rows = t.rows[:0]
	return err
}

// TextWriter writes the rows of a table as csv, tsv or jsonl, without a header. Close writes the last ones.
type TextWriter struct {
	// Value appends a cell of column i that is not missing: as JSON for jsonl, and otherwise as unquoted text. It may be
	// nil for Text columns in csv and tsv.
	Value func(dst []byte, i int, c *table.Column, row int) ([]byte, error)
	// OptionalLast omits the last member of a JSON object if it would be null.
	OptionalLast bool

	textBuffer
	comma   byte     // 0 for jsonl
	before  [][]byte // by column: the separator or the JSON key that precedes a cell
	end     string   // terminates a row
	scratch []byte
}

var separators = map[string]byte{"csv": ',', "tsv": '\t'}

// Header returns the first line of a csv or tsv file, and nil for other formats.
func Header(format string, names []string) []byte {
	if separators[format] == 0 {
		return nil
	}
	return csv.Header(names, separators[format])
}

// NewTextWriter returns a writer of rows with the named columns.
func NewTextWriter(w io.Writer, format string, names []string) *TextWriter {
	t := &TextWriter{textBuffer: textBuffer{w: w}, comma: separators[format], before: make([][]byte, len(names)), end: "\n"}
	for i, name := range names {
		if t.comma == 0 {
			t.before[i] = jsonl.AppendName(nil, name, i == 0)
			t.end = "}\n"
		} else if i > 0 {
			t.before[i] = []byte{t.comma}
		}
	}
	return t
}

// Table writes the rows of a batch.
func (t *TextWriter) Table(b *table.Batch) error {
	appendRow := t.appendCSV
	if t.comma == 0 {
		appendRow = t.appendJSON
	}
	for row := range b.Rows {
		text, err := appendRow(t.rows, b, row)
		if err != nil {
			return err
		}
		t.rows = append(text, t.end...)
		if err := t.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

func (t *TextWriter) appendCSV(dst []byte, b *table.Batch, row int) (_ []byte, err error) {
	for i := 0; i < len(b.Columns) && err == nil; i++ {
		if i > 0 {
			dst = append(dst, t.comma)
		}
		switch c := &b.Columns[i]; {
		case c.IsMissing(row):
		case t.Value == nil:
			dst = csv.AppendCell(dst, c.Cell(row), t.comma, false)
		default:
			t.scratch, err = t.Value(t.scratch[:0], i, c, row)
			dst = csv.AppendCell(dst, t.scratch, t.comma, false)
		}
	}
	return dst, err
}

func (t *TextWriter) appendJSON(dst []byte, b *table.Batch, row int) (_ []byte, err error) {
	for i := 0; i < len(b.Columns) && err == nil; i++ {
		if c := &b.Columns[i]; !c.IsMissing(row) {
			dst, err = t.Value(append(dst, t.before[i]...), i, c, row)
		} else if !t.OptionalLast || i < len(b.Columns)-1 {
			dst = append(append(dst, t.before[i]...), "null"...)
		}
	}
	return dst, err
}

// textWriter returns the writer of a text target, which begins with the header.
func (c *conversion) textWriter(names []string) *TextWriter {
	t := NewTextWriter(c.w, c.to.Format, names)
	t.rows = Header(c.to.Format, names)
	return t
}
