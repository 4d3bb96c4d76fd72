// Package vw reads and writes Vowpal Wabbit's text format. Each line is a row, with a label and
// named features (docs/formats/vw.md). Feature hashing maps names to the same columns as in Vowpal
// Wabbit. The main type is Parser. datashard calls it with complete lines, and gets rows as
// batch.CSR. Only one goroutine at a time may use a Parser.
package vw

import (
	"bytes"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// DefaultBits is the number of hash bits that Vowpal Wabbit uses by default.
const DefaultBits = 18

// MaxBits is the maximum of Parser.Bits.
const MaxBits = param.MaxHashBits

// Parser parses vw text. Its fast path handles valid rows; explain finds the reason for an invalid
// one. The zero value is not usable.
type Parser struct {
	// Bits makes 2^Bits columns, 1 to MaxBits: Vowpal Wabbit's -b.
	Bits int
	// Unlabeled accepts rows without a label, and gives them the label 0.
	Unlabeled bool
	// Skips makes the parser skip lines without a label, since nothing can be learned from them. Without Skips and
	// Unlabeled, they are malformed rows.
	Skips bool

	sorter batch.RowSorter
}

// Parse appends the rows of text, whole lines that each end in a newline, to
// dst. Every line that is not blank is a row, unless it is skipped. A malformed one becomes a row
// without values, of label 0 and weight 1, and is marked in bad, by its number in
// dst. dst.Weights stays nil while all weights are 1. at may be nil. The constant
// feature that Vowpal Wabbit adds to each row is not added.
func (p *Parser) Parse(dst *batch.CSR, at *table.RowOffsets, bad *table.BadRows, text []byte) {
	reserve(dst, text)
	for i, line := 0, 1; i < len(text); line++ {
		first := decimal.SkipBlanks(text, i)
		next := blankEnd(text, first)
		if next < 0 && p.skips(text[first]) {
			next = first + bytes.IndexByte(text[first:], '\n') + 1
		}
		if next < 0 {
			if at != nil {
				at.Add(i, at.Total+1)
			}
			if next = p.row(dst, text, first); next < 0 {
				end := i + bytes.IndexByte(text[i:], '\n')
				code, reason := p.explain(text[i:end])
				bad.Mark(len(dst.Labels), code, reason)
				finish(dst, 0, 1)
				next = end + 1
			}
		}
		if at != nil {
			at.Total++
		}
		i = next
	}
}

// Rows notes where the rows of text begin, as Parse does, without parsing them. It
// returns how many lines were skipped since they have no label.
func (p *Parser) Rows(at *table.RowOffsets, text []byte) (skipped int64) {
	for i := 0; i < len(text); {
		at.Total++
		first := decimal.SkipBlanks(text, i)
		switch {
		case p.skips(text[first]):
			skipped++
		case blankEnd(text, first) < 0:
			at.Add(i, at.Total)
		}
		i += bytes.IndexByte(text[i:], '\n') + 1
	}
	return skipped
}

// skips reports whether a line is skipped for lack of a label. first is its first non-blank byte, which is then a bar
// or the start of a tag.
func (p *Parser) skips(first byte) bool { return p.Skips && (first == '|' || first == '\'') }

// reserve grows dst for all rows of text at once. It counts newlines for the rows and blanks for the features, which
// may overestimate.
func reserve(dst *batch.CSR, text []byte) {
	rows := min(bytes.Count(text, []byte{'\n'}), len(text)/2+1)
	features := bytes.Count(text, []byte{' '})
	dst.Reserve(rows, features)
}

// finish ends a row whose columns and values have been appended.
func finish(dst *batch.CSR, label, weight float32) {
	if dst.Weights == nil && weight != 1 {
		dst.Weights = make([]float32, len(dst.Labels), cap(dst.Labels))
		buffer.Fill(dst.Weights, 1)
	}
	if dst.Weights != nil {
		dst.Weights = append(dst.Weights, weight)
	}
	dst.Labels, dst.Offsets = append(dst.Labels, label), append(dst.Offsets, uint32(len(dst.Columns)))
}

// Label parses the number at the beginning of the row at text[i], which is its label unless the row is malformed. ok is
// false if there is no number. text must end in a newline.
func Label(text []byte, i int) (label float32, ok bool) {
	label, next := decimal.Float32(text, decimal.SkipBlanks(text, i))
	return label, next >= 0
}
