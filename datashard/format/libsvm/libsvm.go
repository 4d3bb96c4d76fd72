// Package libsvm reads and writes the libsvm text format. Each line is a row, with a label and
// id:value pairs (docs/formats/libsvm.md). The main type is Parser. datashard calls it with
// complete lines, and gets rows as batch.CSR. Only one goroutine at a time may use a Parser.
package libsvm

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"parley/internal/parse/decimal"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// Base says which feature id the first column has.
type Base int

// The bases of ids.
const (
	ZeroBased Base = iota
	OneBased
)

// MaxID is the largest feature id without hashing. It is only valid with one-based ids, since zero-based ones would
// need one column too many.
const MaxID = plan.MaxColumns

// Parser parses libsvm text. Its fast path handles valid rows; explain finds the reason for an
// invalid one.
type Parser struct {
	Base Base
	// SkipsZero drops the feature id 0 from OneBased rows, which otherwise makes them bad.
	SkipsZero bool
	// HashBits, if not 0, hashes the features to 2^HashBits columns: the column is the top bits of the id's hash. Ids
	// may then have up to 63 bits. Values whose columns collide are summed.
	HashBits int
	// Unlabeled accepts rows without a label, and gives them the label 0.
	Unlabeled bool
	// Queries accepts and skips a token qid:DIGITS before the features.
	Queries bool

	order    []uint64 // a row's features, with the id or hashed column in the high bits and the value in the low
	sorter   batch.RowSorter
	features []Feature // scratch space for a row whose ids are not in ascending order
	plainScratch
}

// Parse appends the rows of text, whole lines that each end in a newline, to
// dst. Every line with more than blanks and a comment is a row. A malformed one
// becomes a row without values and is marked in bad, by its number in dst. at
// may be nil.
func (p *Parser) Parse(dst *batch.CSR, at *table.RowOffsets, bad *table.BadRows, text []byte) {
	reserve(dst, text)
	p.order = slices.Grow(p.order[:0], min(plainRoom, len(text)/16))
	for i, line := 0, 1; i < len(text); line++ {
		rows := len(dst.Labels)
		next := p.row(dst, text, i)
		if next == outOfOrder {
			next = p.reparse(dst, text, i)
		}
		if next < 0 {
			end := bytes.IndexByte(text[i:], '\n')
			code, reason := p.explain(text[i : i+end])
			bad.Mark(rows, code, reason)
			dst.Labels, dst.Offsets = append(dst.Labels, 0), append(dst.Offsets, uint32(len(dst.Columns)))
			next = i + end + 1
		}
		if at != nil {
			at.Total++
			if len(dst.Labels) > rows {
				at.Add(i, at.Total)
			}
		}
		i = next
	}
}

// reserve grows dst for all rows of text at once. It counts newlines for the rows and colons for the nonzeros, which
// overestimates if there are comments. A reused dst is usually large enough, and is not worth these two passes.
func reserve(dst *batch.CSR, text []byte) {
	if len(dst.Offsets) == 0 && cap(dst.Columns) > 0 {
		dst.Offsets = append(dst.Offsets, 0)
		return
	}
	rows := min(bytes.Count(text, []byte{'\n'}), len(text)/2+1)
	nonzeros := min(bytes.Count(text, []byte{':'}), len(text)/4+1)
	dst.Reserve(rows, nonzeros)
}

// plainRoom is the maximum number of features that the fast path, plainFeatures, parses in one row.
const plainRoom = 2048

// outOfOrder is what row returns for a line whose ids do not ascend, or that is malformed.
const outOfOrder = -2

// row parses the line at text[i], and returns the index of the next line, or a negative number if this one is
// malformed. A blank or comment line appends nothing. Every loop stops at the newline that ends the text, so none has
// to check the text's length.
func (p *Parser) row(dst *batch.CSR, text []byte, i int) int {
	i = decimal.SkipBlanks(text, i)
	if next := lineEnd(text, i); next >= 0 {
		return next
	}
	label, i := p.label(text, i)
	if i < 0 {
		return -1
	}
	if p.HashBits > 0 {
		return p.hashed(dst, label, text, i)
	}
	columns, values := dst.Columns, dst.Values
	least, base := uint64(p.Base), uint64(p.Base) // least is the smallest id that keeps the row ascending
	p.order, i = p.plainFeatures(p.order, text, i, least)
	for _, feature := range p.order {
		least = feature>>32 + 1
		columns, values = append(columns, uint32(feature>>32-base)), append(values, math.Float32frombits(uint32(feature)))
	}
	for {
		if i = decimal.SkipBlanks(text, i); text[i]-'0' > 9 {
			break
		}
		begin, id := i, uint64(0)
		for ; text[i]-'0' <= 9; i++ {
			id = id*10 + uint64(text[i]-'0')
		}
		if i-begin > 18 { // may have wrapped around, or have leading zeros
			id = longID(text[begin:i])
		}
		if text[i] != ':' || id < least || id > MaxID {
			return outOfOrder
		}
		least = id + 1
		var value float32
		if digit := text[i+1] - '0'; digit <= 9 && text[i+2] <= ' ' { // fast path for a value of one digit, usually 1
			value, i = float32(digit), i+2
		} else if value, i = decimal.Float32(text, i+1); i < 0 {
			return -1
		}
		columns, values = append(columns, uint32(id-base)), append(values, value)
	}
	next := lineEnd(text, i)
	if next >= 0 {
		dst.Columns, dst.Values = columns, values
		dst.Labels, dst.Offsets = append(dst.Labels, label), append(dst.Offsets, uint32(len(columns)))
	}
	return next
}

// label parses the label at text[i], and returns it with the index after it. With Unlabeled, it may be absent.
// With Queries, the index is after the qid.
func (p *Parser) label(text []byte, i int) (label float32, next int) {
	if p.Unlabeled && text[i] == 'q' {
		next = i
	} else {
		label, next = p.bareLabel(text, i)
	}
	if p.Queries && next >= 0 {
		_, next = queryAt(text, next)
	}
	return label, next
}

func (p *Parser) bareLabel(text []byte, i int) (float32, int) {
	if p.Unlabeled {
		j := i
		for text[j]-'0' <= 9 {
			j++
		}
		if j > i && text[j] == ':' {
			return 0, i
		}
	}
	return decimal.Float32(text, i)
}

// lineEnd returns the start of the next line if nothing but a comment is left
// of this one, else -1.
func lineEnd(text []byte, i int) int {
	switch {
	case text[i] == '\n':
		return i + 1
	case text[i] == '\r' && text[i+1] == '\n':
		return i + 2
	case text[i] == '#':
		return i + bytes.IndexByte(text[i:], '\n') + 1
	}
	return -1
}

// longID parses an id of many digits. On overflow it returns a value that exceeds every limit on ids.
func longID(digits []byte) uint64 {
	id, err := strconv.ParseUint(string(digits), 10, 63)
	if err != nil {
		return math.MaxUint64
	}
	return id
}
