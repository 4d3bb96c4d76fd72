// Package bow reads the UCI bag-of-words format (docs/formats/uci-bow.md) and Matrix Market files
// (docs/formats/matrix-market.md), in which a row is a document and a column is a word. Package decoder calls OpenBags
// or OpenMatrix with an open file, and gets Entries, which makes rows of any sparse matrix, with its files of labels
// and words. One document is in memory at a time, besides a bounded number of a matrix's entries while they are sorted.
// Calls are independent of each other.
package bow

import (
	"cmp"
	"io"
	"slices"

	"parley/internal/param"
)

// maxDocuments limits the number of documents that a header may declare. The file's length is no such limit, since
// documents without words take no bytes in it.
const maxDocuments = 1<<31 - 1

// mostlyEmpty reports whether a matrix has so many rows for its entries that a tiny file could expand to billions.
func mostlyEmpty(rows, entries uint64) bool {
	const manyRows, rowsPerEntry = 1 << 20, 1024
	return rows > manyRows && rows/rowsPerEntry > entries
}

// OpenBags reads the header of a bag-of-words file. Malformed input gives param.Invalid with name and the line, and I/O
// errors are wrapped.
func OpenBags(docword io.Reader, name string) (*Entries, error) {
	c := &bagReader{in: newLineReader(docword, name), document: 1, ascending: true}
	if err := c.header(); err != nil {
		return nil, err
	}
	return &Entries{Name: name, Rows: int64(c.documents), Columns: int64(c.words), Count: int64(c.counts),
		Each: c.readEntries, ByRows: true}, nil
}

// bagReader reads a bag-of-words file.
type bagReader struct {
	in *lineReader

	documents, words, counts uint64 // the totals that the header declares

	document  uint64    // the number of the current document, from 1
	bag       []wordUse // its words so far
	ascending bool      // whether they are in ascending order
	read      uint64    // the number of word counts read so far
}

// wordUse says in which line of the file a word is counted.
type wordUse struct {
	word uint64
	line int64
}

func (c *bagReader) header() error {
	for _, h := range []struct {
		what string
		dst  *uint64
	}{{"documents", &c.documents}, {"words", &c.words}, {"counts", &c.counts}} {
		line, err := c.in.nextFull()
		if err == io.EOF {
			return c.in.errorf("ends within the header: the first three lines are the numbers of documents, words and counts")
		}
		if err != nil {
			return err
		}
		var numbers [1]uint64
		if !parse(line, numbers[:]) {
			return c.in.errorf("%s", explainHeader(line, h.what))
		}
		*h.dst = numbers[0]
	}
	if c.documents > maxDocuments {
		return c.in.errorf("the header declares %d documents, more than the limit of %d", c.documents, maxDocuments)
	}
	if c.words > param.MaxColumns {
		return c.in.errorf("the header declares %d words, more than the limit of %d", c.words, uint64(param.MaxColumns))
	}
	if mostlyEmpty(c.documents, c.counts) {
		return c.in.errorf("the header declares %d documents but only %d counts, so nearly all documents would be empty: correct the header", c.documents, c.counts)
	}
	return nil
}

// readEntries implements Entries.Each.
func (c *bagReader) readEntries(add func(row, column uint64, value float64) error) error {
	for {
		line, err := c.in.next()
		switch {
		case err == io.EOF && c.read < c.counts:
			return param.Errorf(param.Invalid, "%s: has %d counts, but the header declares %d: copy or download it "+
				"again, or correct the header", c.in.name, c.read, c.counts)
		case err == io.EOF:
			return c.checkRepeats()
		case err == nil && !blank(line):
			err = c.readEntry(line, add)
		}
		if err != nil {
			return err
		}
	}
}

// readEntry parses a non-blank line.
func (c *bagReader) readEntry(line []byte, add func(row, column uint64, value float64) error) error {
	var n [3]uint64
	parsed := parse(line, n[:])
	document, word, times := n[0], n[1], n[2]
	if !parsed || document < c.document || document > c.documents || word-1 >= c.words || times == 0 || c.read == c.counts {
		return c.in.errorf("%s", c.explain(line))
	}
	if c.document < document {
		if err := c.checkRepeats(); err != nil {
			return err
		}
		c.document = document
		c.bag = c.bag[:0]
		c.ascending = true
	}
	if n := len(c.bag); n > 0 && c.bag[n-1].word >= word {
		c.ascending = false
	}
	c.bag = append(c.bag, wordUse{word, c.in.number})
	c.read++
	if uint64(len(c.bag)) > c.words { // some word must be repeated, so stop before the bag grows further
		return c.checkRepeats()
	}
	return add(document-1, word-1, float64(times))
}

// checkRepeats fails if the current document has a word twice.
func (c *bagReader) checkRepeats() error {
	if c.ascending {
		return nil
	}
	slices.SortFunc(c.bag, func(a, b wordUse) int {
		return cmp.Or(cmp.Compare(a.word, b.word), cmp.Compare(a.line, b.line))
	})
	for i := 1; i < len(c.bag); i++ {
		if a, b := c.bag[i-1], c.bag[i]; a.word == b.word {
			return param.Errorf(param.Invalid, "%s:%d: word %d of document %d is repeated (also in line %d): sum the "+
				"two counts", c.in.name, b.line, b.word, c.document, a.line)
		}
	}
	return nil
}
