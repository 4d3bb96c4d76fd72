package datashard

import (
	"bytes"

	"github.com/zeebo/xxh3"

	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/datashard/format/libsvm"
	"parley/datashard/format/vw"
	"parley/internal/rows/table"
)

// sizeLimits are the sizes that bound reading. Only tests use other values than defaultLimits.
type sizeLimits struct {
	// chunk is how much of a file is scanned at once. It fits the CPU cache.
	chunk int64
	// line is the longest row allowed: each core holds one at a time. It is no
	// less than chunk, so only the last row of a chunk can be longer.
	line int64
	// block is how much text is parsed and cached together if shards are smaller, since creating a cache file costs
	// as much as parsing a few hundred KB. Larger blocks would be wasted, as shards are read in random order.
	block int64
	// split is the size from which a file is divided into splits.
	split int64
	// bomb is the size up to which a file may decompress whatever its compression ratio. Beyond it, bombRatio applies.
	bomb int64
}

// MaxRowBytes is the length of the longest line or record of text that is read.
const MaxRowBytes = 64 << 20

var defaultLimits = sizeLimits{chunk: 256 << 10, line: MaxRowBytes, block: 512 << 10, split: 16 << 20, bomb: 1 << 30}

// scanChunk finds the row boundaries in one chunk of a split's text. It is reused for the following chunks.
type scanChunk struct {
	format *formatSpec
	csv    csv.Parser
	vw     vw.Parser

	lines     lineRange
	at        table.RowOffsets
	canonical []byte // the rows' text as the dataset's hash sees it
	ends      []int  // the end of each row in canonical
	peek      libsvm.RowPreview
	labels    labelCounts
	quotes    bool // the text has quote characters
	// unlabelled counts the lines that were skipped for lack of a label.
	unlabelled int64

	hash   rowsHash // of the rows
	buffer []byte   // the memory of lines
	copied []byte   // the memory of canonical, if that is not the text itself
}

func (ts *textScanner) newScanChunk(s *decodedSplit) *scanChunk {
	c := &scanChunk{format: s.header.Unpacked.formatOfRows(ts.stored),
		vw: ts.policy.newVWParser(), csv: ts.policy.newCSVParser()}
	c.csv.Dialect, c.csv.Columns = s.header.Dialect, s.header.Cells
	c.csv.Quotes, c.csv.Header = s.scan.Quotes, s.header.Header
	return c
}

// findRows finds the rows of c.lines.
func (c *scanChunk) findRows() {
	c.at.Reset()
	c.labels.reset()
	switch {
	case c.format.quotes:
		c.csv.Rows(&c.at, c.lines.text)
	case c.format.name == "jsonl":
		jsonl.Rows(&c.at, c.lines.text)
	case c.format.name == "text":
		lineRows(&c.at, c.lines.text)
	case c.format.name == "vw":
		vwRows(c)
	default:
		libsvmRows(c)
	}
}

// rowsOf returns where the rows of some whole lines begin. The result is valid until the next call.
func (c *scanChunk) rowsOf(text []byte) *table.RowOffsets {
	c.lines.text = endLine(text)
	c.findRows()
	return &c.at
}

// hashRows sets c.hash, once the rows are found.
func (c *scanChunk) hashRows() {
	c.canonicalize()
	hash, begin := rowsHash{}, 0
	for _, end := range c.ends {
		hash.add(xxh3.Hash(c.canonical[begin:end]))
		begin = end
	}
	c.hash = hash
}

// canonicalize sets the text that is hashed: the rows, each terminated by \n. Usually that needs no copy.
func (c *scanChunk) canonicalize() {
	text := c.lines.text
	c.quotes = c.format.quotes && c.csv.Quotes != csv.Plain && bytes.IndexByte(text, '"') >= 0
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
func (c *scanChunk) rowEnd(i int) int {
	if i+1 < len(c.at.Starts) {
		return int(c.at.Starts[i+1])
	}
	return len(c.lines.text)
}
