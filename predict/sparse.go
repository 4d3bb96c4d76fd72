package predict

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"unicode"

	"parley/datashard/format/libsvm"
	"parley/datashard/format/vw"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// sparseBuffer is the state of a RowEncoder for models with sparse input (libsvm, vw, bag of words). Each row
// becomes a line of text, whatever form it arrives in, so the training parser alone decides what ids and
// values mean.
type sparseBuffer struct {
	parser interface {
		Parse(dst *batch.CSR, at *table.RowOffsets, bad *table.BadRows, text []byte)
	}
	bad table.BadRows
	row sparseRowForm
}

// sparseRowForm records in which forms the current row's features were given.
type sparseRowForm struct {
	lines   int  // whole lines or documents
	ids     bool // values by their ids
	dense   bool // positional values
	ignored bool // fields that the model does not read
}

func (r *RowEncoder) prepareSparse() {
	s := r.schema
	r.maxRowBytes = maxSparseBytes
	r.sparse.parser = &libsvm.Parser{Base: libsvm.Base(s.firstID), HashBits: s.hashBits, Unlabeled: true, Queries: true}
	if s.vw {
		r.sparse.parser = &vw.Parser{Bits: cmp.Or(s.hashBits, vw.DefaultBits), Unlabeled: true}
	}
	if s.transform != nil {
		r.applier = s.bind(nil)
	}
}

func (r *RowEncoder) setSparse(name []byte, c Cell) {
	switch row := &r.sparse.row; {
	case isID(name):
		row.ids = true
		r.feature(name, c)
	case string(name) == FeaturesField:
		r.line(c)
	case string(name) == TextField && r.schema.words != nil:
		row.lines++
		r.bag(c.Text)
	default:
		if r.OnIgnored != nil {
			r.OnIgnored(name)
		}
		if !row.ignored && !row.ids && row.lines == 0 {
			row.ignored, r.unknown = true, r.unknown[:0]
			r.ignore(name)
		}
	}
}

func (r *RowEncoder) addSparse(c Cell) {
	if r.added == 0 && !c.Plain && !c.Missing {
		if _, number := decimal.Float64(c.Text); !number {
			r.line(c)
			return
		}
	}
	r.sparse.row.dense = true
	if !isZero(c) {
		var id [20]byte
		r.feature(strconv.AppendInt(id[:0], int64(r.schema.firstID+r.added), 10), c)
	}
}

func isZero(c Cell) bool { return c.Missing || string(c.Text) == "0" || string(c.Text) == "0.0" }

// feature adds an id:value pair to the current row. Zeros are left out, as in libsvm files.
func (r *RowEncoder) feature(id []byte, c Cell) {
	if r.schema.firstID == 1 && r.schema.hashBits == 0 && string(id) == "0" {
		r.Reject("it has the feature id 0, but the model's ids start at 1: count from 1")
	}
	if isZero(c) || r.fault != "" {
		return
	}
	if !c.Plain {
		if _, number := decimal.Float64(c.Text); !number {
			r.Reject("feature %.20s is %.40q: expected a number", string(id), string(c.Text))
		}
	}
	if r.fits(len(id) + len(c.Text)) {
		r.text = append(append(append(append(r.text, id...), ':'), c.Text...), ' ')
	}
}

// line adds a cell that holds a whole line of libsvm or vw to the current row.
func (r *RowEncoder) line(c Cell) {
	r.sparse.row.lines++
	text := bytes.TrimSpace(c.Text)
	switch {
	case c.Plain:
		r.Reject("field %q is a single number: expected %s", FeaturesField, r.example())
	case bytes.IndexByte(text, '\n') >= 0:
		r.Reject("field %q has several lines: send each as a separate row", FeaturesField)
	case len(text) > 0 && text[0] == '#':
		r.Reject("field %q is a comment: expected %s", FeaturesField, r.example())
	}
	if !r.schema.vw && isVector(text) {
		r.vector(text)
		return
	}
	if !r.schema.vw && libsvm.IsFFM(text) {
		text = libsvm.AppendWithoutFields(nil, text)
	}
	r.appendText(text)
}

// isVector reports whether a text is meant as a vector, which has brackets unlike a line of libsvm.
func isVector(text []byte) bool {
	return cell.IsSparseVector(text) || bytes.HasPrefix(bytes.TrimPrefix(text, []byte("DenseVector(")), []byte("["))
}

// vector adds a vector that is written as text, as Spark does it, to the current row.
func (r *RowEncoder) vector(text []byte) {
	var v cell.SparseVector
	if err := v.Parse(text); err != nil {
		r.Reject("%s", table.WhyNoVector(FeaturesField, err))
	} else if r.schema.hashBits == 0 && v.Size != r.schema.columns {
		r.Reject("%s", table.WhyBadLength(FeaturesField, v.Size, r.schema.columns))
	}
	var id, value [32]byte
	for _, e := range v.Elements {
		r.feature(strconv.AppendInt(id[:0], int64(r.schema.firstID+e.Index), 10),
			Cell{Text: strconv.AppendFloat(value[:0], e.Value, 'g', -1, 32)})
	}
}

func (r *RowEncoder) example() string {
	if r.schema.vw {
		return `a line such as "| price:0.5 red"`
	}
	return `a line such as "3:0.5 7:1"`
}

// bag adds the word counts of a document to the current row. A word counts if the vocabulary has it as it is written,
// or in lower case.
func (r *RowEncoder) bag(document []byte) {
	counts := map[int]int{}
	count := func(word []byte) bool {
		id, known := r.schema.words[string(word)]
		if !known {
			id, known = r.schema.words[string(bytes.ToLower(word))]
		}
		if known {
			counts[id]++
		}
		return known
	}
	for token := range bytes.FieldsSeq(document) {
		if count(token) || count(bytes.TrimFunc(token, unicode.IsPunct)) { // a vocabulary may have don't and new_york
			continue
		}
		for word := range bytes.FieldsFuncSeq(token, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }) {
			count(word)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(counts)) {
		r.appendText(fmt.Appendf(nil, "%d:%d ", id, counts[id]))
	}
}

func (r *RowEncoder) endSparse() {
	s, row := r.schema, r.sparse.row
	r.sparse.row = sparseRowForm{}
	switch numbered := row.ids || row.dense; {
	case row.lines > 1 || row.lines > 0 && numbered || row.ids && row.dense:
		r.Reject("it mixes input formats: pass either %s, or only numbers", r.example())
	case numbered && s.vw:
		r.Reject("the model identifies features by name: pass %s in the field %q", r.example(), FeaturesField)
	case row.dense && (s.hashBits == 0 || r.added == 1) && r.added != s.width && r.added != s.columns:
		r.Reject("it has %d positional values, but the model expects %d: pass all of them, or %s", r.added, s.columns, r.example())
	case row.ignored && !numbered && row.lines == 0:
		r.Reject("it lacks the field %q, with %s%s", FeaturesField, r.example(), r.ignoredFieldsHint())
	}
	switch { // the parser would skip an empty line
	case len(r.text) > r.begin:
	case s.vw:
		r.text = append(r.text, '|')
	default:
		r.text = append(r.text, '0')
	}
	r.text = append(r.text, '\n')
}

func (r *RowEncoder) makeSparse() table.BadRows {
	s := &r.sparse
	s.bad = s.bad[:0]
	s.parser.Parse(&r.encoded, nil, &s.bad, r.text)
	if r.applier != nil {
		r.applier.ApplySparse(&r.encoded, &s.bad)
	}
	if len(s.bad) > 0 {
		s.bad[0].Reason = FeaturesField + ": " + s.bad[0].Reason
	}
	return s.bad
}
