// Package bow converts the UCI bag-of-words format (docs/formats/uci-bow.md) and Matrix Market files
// (docs/formats/matrix-market.md) to libsvm text, in which a row is a document and a column is a word. datashard calls
// Convert or OpenMatrix with open files, and keeps the text. One document is in memory at a time, besides a bounded
// number of a matrix's entries while they are sorted. Entries makes rows of a matrix that needs no parsing, with the
// same files of labels and words. Calls are independent of each other.
package bow

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"

	"parley/internal/param"
	"parley/internal/parse/decimal"
)

// maxDocuments limits the number of documents that a header may declare. The file's length is no such limit, since
// documents without words take no bytes in it.
const maxDocuments = 1<<31 - 1

// A header that declares more than manyDocuments must declare at least one word count for every emptyDocuments of them.
// Otherwise a tiny file could expand to billions of empty rows.
const (
	manyDocuments  = 1 << 20
	emptyDocuments = 1024
)

// flushBytes is how much text is collected before it is written.
const flushBytes = 1 << 16

// Convert reads the bag-of-words file docword, and writes a line of libsvm text to dst for each document, even one
// without words. A line has the label, and word:count pairs in ascending order of the words, from 1.
//
// labels has a line for each document; if it is nil, all labels are 0. number, if not nil, appends the number for a
// label that is a name, or returns why it has none. numbers, if not nil, has the id to write for each word.
//
// name and labelsName name the files in errors. Malformed input gives param.Invalid with the line, and I/O errors are
// wrapped. After an error, dst has some of the rows.
func Convert(dst io.Writer, docword io.Reader, name string, labels io.Reader, labelsName string, number func(dst, label []byte) ([]byte, string), numbers []uint64) error {
	c := &converter{dst: dst, number: number, numbers: numbers, in: newLineReader(docword, name), document: 1, ascending: true}
	if labels != nil {
		c.labels = newLineReader(labels, labelsName)
	}
	if err := c.header(); err != nil {
		return err
	}
	for {
		line, err := c.in.next()
		if err == io.EOF {
			return c.finish()
		}
		if err == nil && !blank(line) {
			err = c.add(line)
		}
		if err != nil {
			return err
		}
	}
}

// converter holds the state of one call of Convert.
type converter struct {
	dst     io.Writer
	out     []byte // output that has not been written to dst yet
	in      *lineReader
	labels  *lineReader                              // nil without a file of labels
	number  func(dst, label []byte) ([]byte, string) // converts a label that is a name; may be nil
	numbers []uint64                                 // the id to write for each word; may be nil

	documents, words, counts uint64 // the totals that the header declares

	document  uint64 // the number of the current document, from 1
	bag       []wordCount
	pairs     []byte // the text of a matrix's current row, which has no bag
	ascending bool   // whether the words in bag are in ascending order
	read      uint64 // the number of word counts read so far
}

// wordCount is one line of a docword file.
type wordCount struct {
	word, times uint64
	line        int64
}

func (c *converter) header() error {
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
	if c.documents > manyDocuments && c.documents/emptyDocuments > c.counts {
		return c.in.errorf("the header declares %d documents but only %d counts, so nearly all documents would be empty: correct the header", c.documents, c.counts)
	}
	return nil
}

// add parses a non-blank line of the docword file, and adds its count to its document.
func (c *converter) add(line []byte) error {
	var n [3]uint64
	parsed := parse(line, n[:])
	document, word, times := n[0], n[1], n[2]
	if !parsed || document < c.document || document > c.documents || word-1 >= c.words || times == 0 || c.read == c.counts {
		return c.in.errorf("%s", c.explain(line))
	}
	for c.document < document {
		if err := c.row(); err != nil {
			return err
		}
	}
	if c.numbers != nil {
		word = c.numbers[word-1]
	}
	if n := len(c.bag); n > 0 && c.bag[n-1].word >= word {
		c.ascending = false
	}
	c.bag = append(c.bag, wordCount{word, times, c.in.number})
	c.read++
	if uint64(len(c.bag)) > c.words { // some word must be repeated, so stop before the bag grows further
		return c.sort()
	}
	return nil
}

// finish writes the documents that are left.
func (c *converter) finish() error {
	if c.read < c.counts {
		return param.Errorf(param.Invalid, "%s: has %d counts, but the header declares %d: copy or download it again, or correct the header", c.in.name, c.read, c.counts)
	}
	for c.document <= c.documents {
		if err := c.row(); err != nil {
			return err
		}
	}
	if err := c.checkNoMoreLabels(); err != nil {
		return err
	}
	return c.flush()
}

// checkNoMoreLabels fails if the file of labels goes on after that of the last document.
func (c *converter) checkNoMoreLabels() error {
	if c.labels == nil {
		return nil
	}
	_, err := c.labels.nextFull()
	if err == nil {
		return c.labels.errorf("has more labels than %s has documents (%d)", c.in.name, c.documents)
	}
	if err == io.EOF {
		return nil
	}
	return err
}

// row writes the current document as a row, and moves on to the next document.
func (c *converter) row() error {
	if !c.ascending {
		if err := c.sort(); err != nil {
			return err
		}
	}
	if err := c.label(); err != nil {
		return err
	}
	for _, e := range c.bag {
		c.out = strconv.AppendUint(append(c.out, ' '), e.word, 10)
		if e.times < 10 { // most counts have one digit
			c.out = append(c.out, ':', '0'+byte(e.times))
		} else {
			c.out = strconv.AppendUint(append(c.out, ':'), e.times, 10)
		}
	}
	c.out = append(append(c.out, c.pairs...), '\n')
	c.pairs = c.pairs[:0]
	c.document, c.bag, c.ascending = c.document+1, c.bag[:0], true
	if len(c.out) >= flushBytes {
		return c.flush()
	}
	return nil
}

// sort sorts the words of the current document, and returns an error if one is repeated.
func (c *converter) sort() error {
	slices.SortFunc(c.bag, func(a, b wordCount) int {
		return cmp.Or(cmp.Compare(a.word, b.word), cmp.Compare(a.line, b.line))
	})
	for i := 1; i < len(c.bag); i++ {
		if a, b := c.bag[i-1], c.bag[i]; a.word == b.word {
			if c.numbers != nil {
				b.word = uint64(slices.Index(c.numbers, b.word)) + 1
			}
			return param.Errorf(param.Invalid, "%s:%d: word %d of document %d is repeated (also in line %d): sum the two counts", c.in.name, b.line, b.word, c.document, a.line)
		}
	}
	return nil
}

// label appends the document's label.
func (c *converter) label() error {
	if c.labels == nil {
		c.out = append(c.out, '0')
		return nil
	}
	line, err := c.labels.nextEntry("label")
	if err == io.EOF {
		return param.Errorf(param.Invalid, "%s: has %d labels, but %s has %d documents: give one label per document", c.labels.name, c.document-1, c.in.name, c.documents)
	}
	if err != nil {
		return err
	}
	if c.number != nil {
		var reason string
		if c.out, reason = c.number(c.out, line); reason != "" {
			return c.labels.errorf("%s", reason)
		}
		return nil
	}
	begin := len(c.out)
	c.out = append(append(c.out, line...), '\n')
	end := len(c.out) - 1
	if _, next := decimal.Float32(c.out, begin); next != end {
		return c.labels.errorf("%s", explainLabel(string(line)))
	}
	c.out = c.out[:end]
	return nil
}

func (c *converter) flush() error {
	_, err := c.dst.Write(c.out)
	c.out = c.out[:0]
	if err != nil {
		return fmt.Errorf("write the rows of %s: %w", c.in.name, err)
	}
	return nil
}
