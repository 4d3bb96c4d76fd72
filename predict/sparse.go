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

// sparseBuffer is the state of a RowEncoder for models with sparse input (libsvm, vw, bag of words). A row of binary
// numbers is kept as such, and any other becomes a line of text. The training parser gets both, so it alone decides
// what ids and values mean.
type sparseBuffer struct {
	parser interface {
		Parse(dst *batch.CSR, at *table.RowOffsets, bad *table.BadRows, text []byte)
	}
	libsvm libsvm.Parser // the parser, unless the model reads vw
	bad    table.BadRows
	row    sparseRowForm
	// features are the binary numbers of the batch.
	features []libsvm.Feature
	ends     []sparseRowEnd // of the complete rows
}

// sparseRowEnd says where a row ends in RowEncoder.text and in sparseBuffer.features. It has a part of only one.
type sparseRowEnd struct{ text, features int }

// reset drops all rows.
func (s *sparseBuffer) reset() {
	s.row = sparseRowForm{}
	s.features = s.features[:0]
	s.ends = s.ends[:0]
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
	r.sparse.libsvm = libsvm.Parser{Base: libsvm.Base(s.firstID), HashBits: s.hashBits, Unlabeled: true, Queries: true}
	r.sparse.parser = &r.sparse.libsvm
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
		r.namedFeature(name, c)
	case string(name) == FeaturesField:
		r.line(r.asText(c))
	case string(name) == TextField && r.schema.words != nil:
		row.lines++
		r.bag(r.asText(c).Text)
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
	if r.added == 0 && !c.Plain && !c.Binary && !c.Missing {
		if _, number := decimal.Float64(c.Text); !number {
			r.line(c)
			return
		}
	}
	r.sparse.row.dense = true
	if !isZero(c) {
		r.numberedFeature(uint64(r.schema.firstID+r.added), c)
	}
}

func isZero(c Cell) bool {
	return c.Missing || c.Binary && c.Number == 0 || string(c.Text) == "0" || string(c.Text) == "0.0"
}

// namedFeature adds a value to the current row, given the digits of its id.
func (r *RowEncoder) namedFeature(digits []byte, c Cell) {
	if c.Binary {
		if id, err := strconv.ParseUint(string(digits), 10, 64); err == nil {
			r.numberedFeature(id, c)
			return
		}
	}
	r.writeFeature(digits, r.asText(c))
}

// numberedFeature adds a value to the current row. One that is wrong is written, so that the parser explains it.
func (r *RowEncoder) numberedFeature(id uint64, c Cell) {
	value := float32(c.Number)
	switch isFinite := value-value == 0; {
	case !c.Binary || !isFinite || id < uint64(r.schema.firstID) && r.schema.hashBits == 0:
		var digits [20]byte
		r.writeFeature(strconv.AppendUint(digits[:0], id, 10), r.asText(c))
	case c.Number != 0 && r.fits(numberBytes):
		r.sparse.features = append(r.sparse.features, libsvm.Feature{ID: id, Value: value})
		r.numbers++
	}
}

// writeFeature adds an id:value pair to the text of the current row. Zeros are left out, as in libsvm files.
func (r *RowEncoder) writeFeature(id []byte, c Cell) {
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
	for _, e := range v.Elements {
		r.numberedFeature(uint64(r.schema.firstID+e.Index), Cell{Number: e.Value, Binary: true})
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
	b := &r.sparse
	var begin sparseRowEnd
	if len(b.ends) > 0 {
		begin = b.ends[len(b.ends)-1]
	}
	switch {
	case len(r.text) > begin.text: // any numbers join the text
		r.text = appendLine(r.text, b.features[begin.features:])
		b.features = b.features[:begin.features]
	case s.vw: // the parser would skip an empty line
		r.text = append(r.text, "|\n"...)
	}
	b.ends = append(b.ends, sparseRowEnd{len(r.text), len(b.features)})
}

// appendLine appends features in the format of libsvm, and ends the line.
func appendLine(dst []byte, features []libsvm.Feature) []byte {
	for _, f := range features {
		dst = append(strconv.AppendUint(dst, f.ID, 10), ':')
		dst = append(decimal.AppendFloat32(dst, f.Value), ' ')
	}
	return append(dst, '\n')
}

// parse appends the rows of some lines, if there are any.
func (s *sparseBuffer) parse(dst *batch.CSR, lines []byte) {
	if len(lines) > 0 {
		s.parser.Parse(dst, nil, &s.bad, lines)
	}
}

func (r *RowEncoder) makeSparse() table.BadRows {
	s := &r.sparse
	s.bad = s.bad[:0]
	r.encoded.Reserve(len(s.ends), len(s.features))
	var begin sparseRowEnd
	parsed := 0 // bytes of the text, whose consecutive lines are parsed at once
	for _, end := range s.ends {
		if features := s.features[begin.features:end.features]; end.text == begin.text {
			s.parse(&r.encoded, r.text[parsed:end.text])
			parsed = end.text
			if !s.libsvm.AppendUnsorted(&r.encoded, 0, features) {
				s.parse(&r.encoded, appendLine(nil, features)) // which says what is wrong
			}
		}
		begin = end
	}
	s.parse(&r.encoded, r.text[parsed:])
	s.reset()
	if r.applier != nil {
		r.applier.ApplySparse(&r.encoded, &s.bad)
	}
	if len(s.bad) > 0 {
		s.bad[0].Reason = FeaturesField + ": " + s.bad[0].Reason
	}
	return s.bad
}
