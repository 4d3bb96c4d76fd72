package rowindex

import (
	"bytes"

	"github.com/zeebo/xxh3"

	"parley/datashard/format"
	"parley/datashard/format/csv"
	"parley/datashard/format/document"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/vw"
	"parley/datashard/rawfile"
	"parley/datashard/rowhash"
	"parley/internal/rows/table"
)

// Chunk finds the row boundaries in one chunk of a split's text. It is reused for the following chunks.
type Chunk struct {
	format *format.Spec // of the rows
	csv    csv.Parser
	vw     vw.Parser

	lines     rawfile.Lines     // the text of the current chunk
	at        table.RowOffsets  // where its rows begin
	canonical []byte            // the rows' text as the dataset's hash sees it
	ends      []int             // the end of each row in canonical
	peek      libsvm.RowPreview // the labels and zero ids of its libsvm rows
	labels    LabelCounts       // of its libsvm or vw rows
	quotes    bool              // the text has quote characters
	invalid   int64             // the first line that is not UTF-8, from 1; 0 if none is known
	// unlabelled counts the lines that were skipped for lack of a label.
	unlabelled int64

	hash   rowhash.Hash // of the rows
	buffer []byte       // the memory of lines
	copied []byte       // the memory of canonical, if that is not the text itself
}

// NewChunk returns a Chunk that finds rows under the format and the quoting of a split.
func (ts *TextScanner) NewChunk(s *DecodedSplit) *Chunk {
	c := &Chunk{format: s.Header.Unpacked.FormatOfRows(ts.Stored),
		vw: ts.Policy.NewVWParser(), csv: ts.Policy.NewCSVParser()}
	c.csv.Dialect = s.Header.Dialect
	c.csv.Columns = s.Header.Cells
	c.csv.Quotes = s.Scan.Quotes
	c.csv.Header = s.Header.Pattern
	return c
}

// findRows finds the rows of c.lines.
func (c *Chunk) findRows() {
	c.at.Reset()
	c.labels.reset()
	switch {
	case c.format.Quotes:
		c.csv.Rows(&c.at, c.lines.Text)
	case c.format.Name == "jsonl":
		jsonl.Rows(&c.at, c.lines.Text)
	case c.format.Name == "text":
		document.LineRows(&c.at, c.lines.Text)
	case c.format.Name == "vw":
		vwRows(c)
	default:
		libsvmRows(c)
	}
}

// RowsOf returns where the rows of some whole lines begin. The result is valid until the next call.
func (c *Chunk) RowsOf(text []byte) *table.RowOffsets {
	c.lines.Text = rawfile.EndLine(text)
	c.findRows()
	return &c.at
}

// hashRows sets c.hash, once the rows are found.
func (c *Chunk) hashRows() {
	c.canonicalize()
	hash := rowhash.Hash{}
	begin := 0
	for _, end := range c.ends {
		hash.Add(xxh3.Hash(c.canonical[begin:end]))
		begin = end
	}
	c.hash = hash
}

// canonicalize sets the text that is hashed: the rows, each terminated by \n. Usually that needs no copy.
func (c *Chunk) canonicalize() {
	text := c.lines.Text
	c.quotes = c.format.Quotes && c.csv.Quotes != csv.Plain && bytes.IndexByte(text, '"') >= 0
	c.ends = c.ends[:0]
	if len(c.at.Starts) == c.at.Total && bytes.IndexByte(text, '\r') < 0 {
		c.canonical = text
		for i := range c.at.Starts {
			c.ends = append(c.ends, c.rowEnd(i))
		}
		return
	}
	c.copied = c.copied[:0]
	for i, start := range c.at.Starts {
		row := text[start:c.rowEnd(i)]
		if c.quotes { // a row may have several lines, and blank ones after it
			row = bytes.TrimRight(row, "\r\n")
		} else {
			row = bytes.TrimSuffix(row[:bytes.IndexByte(row, '\n')], []byte{'\r'})
		}
		c.copied = append(append(c.copied, row...), '\n')
		c.ends = append(c.ends, len(c.copied))
	}
	c.canonical = c.copied
}

// rowEnd returns the end of row i, including the blank or comment lines after it.
func (c *Chunk) rowEnd(i int) int {
	if i+1 < len(c.at.Starts) {
		return int(c.at.Starts[i+1])
	}
	return len(c.lines.Text)
}

func libsvmRows(c *Chunk) {
	c.peek.Labels = c.peek.Labels[:0]
	c.peek.Zeros = 0
	libsvm.Rows(&c.at, &c.peek, c.lines.Text)
	for i, label := range c.peek.Labels {
		c.labels.add(label, 1, 0, int64(c.at.Lines[i]))
	}
}

// vwRows reads the labels of rows that begin with one.
func vwRows(c *Chunk) {
	c.unlabelled = c.vw.Rows(&c.at, c.lines.Text)
	for i, start := range c.at.Starts {
		if label, ok := vw.Label(c.lines.Text, int(start)); ok {
			c.labels.add(label, 1, 0, int64(c.at.Lines[i]))
		}
	}
}
