package decode

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"parley/datashard/format/jsonl"
	"parley/internal/parse/decimal"
	"parley/predict"
)

// Echo rewrites the rows of a request as JSON objects with their fields by name, for the record. These have the fields
// that the model ignores too. Each is strict JSON on one line, whatever the request had.
//
// A Source passes it the cells of a row, and the caller ends the row. A nil Echo ignores everything.
type Echo struct {
	// Rows are the rows since the last Clear. They may share the memory of the body.
	Rows [][]byte
	// Err says that some fields could not be read. They are ones that the model ignores, so the request goes on.
	Err error

	model    *predict.Model
	verbatim bool   // the JSON of the body can be copied as it is
	shared   bool   // the rows also get the fields of a context
	text     []byte // the rows that were rewritten
	begin    int    // where the current row begins in text
	object   []byte // the current row, if it is a verbatim object
	position int    // the number of values without a name in the current row
	fields   int    // the number of its fields
	keys     []echoKey
	keyText  []byte
}

// Reset prepares an Echo for the body of a request, and keeps its buffers. With nil for both, it forgets the last.
func (e *Echo) Reset(m *predict.Model, body []byte) {
	const keptBytes = 4 * echoBytes
	e.Clear()
	if cap(e.text) > keptBytes || cap(e.keyText) > echoBytes {
		*e = Echo{}
	}
	*e = Echo{Rows: e.Rows, text: e.text, keys: e.keys[:0], keyText: e.keyText[:0], model: m,
		verbatim: isVerbatim(body)}
}

// needRewriting is what a body must not contain if its JSON is to be copied: line breaks between values, which
// jsonl.Check has made carriage returns; what is not strict JSON; and the line separators of Unicode. If one of them is
// only part of a string, that only costs time.
var needRewriting = [][]byte{[]byte("\r"), []byte("NaN"), []byte("Infinity"),
	[]byte("\u0085"), []byte("\u2028"), []byte("\u2029")}

func isVerbatim(body []byte) bool {
	contains := func(text []byte) bool { return bytes.Contains(body, text) }
	return !slices.ContainsFunc(needRewriting, contains) && !containsB64(body)
}

// containsB64 is bytes.Contains(text, "b64"), which stops at every b and so would take 5% of a request's time. This
// compares eight positions at once: a byte of the differences is zero where all three characters match.
func containsB64(text []byte) bool {
	const lows, highs = 0x0101010101010101, 0x8080808080808080
	for ; len(text) >= 10; text = text[8:] {
		differences := binary.LittleEndian.Uint64(text) ^ lows*'b'
		differences |= binary.LittleEndian.Uint64(text[1:]) ^ lows*'6'
		differences |= binary.LittleEndian.Uint64(text[2:]) ^ lows*'4'
		if (differences-lows)&^differences&highs != 0 {
			return true
		}
	}
	return bytes.Contains(text, []byte("b64"))
}

// echoBytes is the size at which an Echo is full. The names of a csv are repeated in each row, so a small request may
// have a large echo.
const echoBytes = 64 << 10

// Full reports whether the caller should take the Rows and call Clear.
func (e *Echo) Full() bool { return e != nil && len(e.text) >= echoBytes }

// Clear forgets the Rows.
func (e *Echo) Clear() {
	clear(e.Rows)
	e.Rows = e.Rows[:0]
	e.text = e.text[:0]
	e.begin = 0
}

// EndRow adds the current row to Rows.
func (e *Echo) EndRow() {
	if e == nil {
		return
	}
	if e.object != nil {
		e.Rows = append(e.Rows, e.object)
		e.object = nil
		return
	}
	if len(e.text) == e.begin {
		e.text = append(e.text, '{')
	}
	if e.position > 0 && e.model.Sparse {
		e.text = append(e.text, ']')
	}
	e.text = append(e.text, '}')
	e.Rows = append(e.Rows, e.text[e.begin:])
	e.begin = len(e.text)
	e.position = 0
	e.fields = 0
}

// echoKey is a field of the first row, with its text in Echo.keyText. The rows of a table all have the same fields, and
// quoting their names or looking them up for each row would take as long as reading the row.
type echoKey struct {
	name, quoted []byte
	isNumber     bool
}

// key starts a field of the current row, and reports whether the model reads it as a plain number. It does not if the
// field has a notation of its own, in which 1.234 may be 1234.
func (e *Echo) key(name []byte) (isNumber bool) {
	separator := byte(',')
	if len(e.text) == e.begin {
		separator = '{'
	}
	e.text = append(e.text, separator)
	e.fields++
	if e.fields <= len(e.keys) && bytes.Equal(e.keys[e.fields-1].name, name) {
		k := &e.keys[e.fields-1]
		e.text = append(e.text, k.quoted...)
		return k.isNumber
	}
	start := len(e.text)
	e.text = append(jsonl.AppendQuoted(e.text, name), ':')
	if in := e.model.Input(name); in != nil {
		isNumber = in.Type == "number" && in.Written == ""
	} else {
		isNumber = e.model.Reads(name) // a feature id
	}
	if e.fields > len(e.keys) {
		e.keys = append(e.keys, echoKey{e.keep(name), e.keep(e.text[start:]), isNumber})
	}
	return isNumber
}

// keep returns a copy of a text that is valid until Reset.
func (e *Echo) keep(text []byte) []byte {
	e.keyText = append(e.keyText, text...)
	return e.keyText[len(e.keyText)-len(text):]
}

// nextPosition starts a value without a name, and returns the result of key. Those of a sparse row are the elements of
// one array.
func (e *Echo) nextPosition() (isNumber bool) {
	e.position++
	switch order := e.model.Order(); {
	case !e.model.Sparse && e.position > len(order): // the row will be rejected, and must not grow until then
		e.text = e.text[:e.begin]
	case !e.model.Sparse:
		return e.key([]byte(order[e.position-1]))
	case e.position == 1:
		e.key([]byte(predict.FeaturesField))
		e.text = append(e.text, '[')
	default:
		e.text = append(e.text, ',')
	}
	return e.model.Sparse
}

// instance adds a whole row of JSON, which lies between two cursors.
func (e *Echo) instance(start, end jsonl.Cursor) {
	switch {
	case e == nil:
	case start.Peek() == '{' && e.verbatim && !e.shared:
		e.object = end.Since(start)
	case start.Peek() == '{' && !isBase64(start):
		e.members(start, asField)
	case start.Peek() == '[' && onlyArray(e.model) != nil:
		e.field(onlyArray(e.model), &start)
	case e.model.Sparse:
		e.key([]byte(predict.FeaturesField))
		e.value(&start)
	default:
		e.leaves(&start)
	}
}

// leaves adds the values of nested arrays as values without names.
func (e *Echo) leaves(c *jsonl.Cursor) {
	if c.Peek() != '[' {
		e.nextPosition()
		e.value(c)
		return
	}
	for c.Enter(); c.More(); {
		e.leaves(c)
	}
}

// members adds the members of an object.
func (e *Echo) members(c jsonl.Cursor, form memberForm) {
	if e == nil {
		return
	}
	for c.Enter(); c.More(); {
		if form == asElement {
			e.element(c.Key(), &c)
		} else {
			e.field(c.Key(), &c)
		}
	}
}

// field adds the value at a cursor as a field, and moves the cursor past it.
func (e *Echo) field(name []byte, c *jsonl.Cursor) {
	if e == nil {
		return
	}
	e.key(name)
	if e.verbatim {
		start := *c
		c.Skip()
		e.text = append(e.text, c.Since(start)...)
	} else {
		e.value(c)
	}
}

// element is field for one row's value of a column. Like Sink.element, it unwraps arrays of one element.
func (e *Echo) element(name []byte, c *jsonl.Cursor) {
	if e == nil {
		return
	}
	if c.Peek() != '[' || e.model.ReadsWithin(name) || e.model.IsList(name) || e.model.TakesArray(name) ||
		length(*c) != 1 {
		e.field(name, c)
		return
	}
	c.Enter()
	c.More()
	e.element(name, c)
	c.More()
}

// value rewrites the JSON at a cursor, and moves the cursor past it.
func (e *Echo) value(c *jsonl.Cursor) {
	switch first := c.Peek(); first {
	case '"':
		e.text = jsonl.AppendQuoted(e.text, c.Text())
	case '{', '[':
		if text, ok := textInBase64(*c); ok {
			e.text = jsonl.AppendQuoted(e.text, text)
			c.Skip()
			return
		}
		e.container(c)
	case 't', 'f', 'n':
		e.text = append(e.text, c.Skip()...)
	default:
		e.number(c.Skip())
	}
}

func (e *Echo) container(c *jsonl.Cursor) {
	isObject := c.Peek() == '{'
	e.text = append(e.text, c.Peek())
	c.Enter()
	for i := 0; c.More(); i++ {
		if i > 0 {
			e.text = append(e.text, ',')
		}
		if isObject {
			e.text = append(jsonl.AppendQuoted(e.text, c.Key()), ':')
		}
		e.value(c)
	}
	if isObject {
		e.text = append(e.text, '}')
	} else {
		e.text = append(e.text, ']')
	}
}

// textInBase64 returns the content of {"b64": "…"}, if that is the value at a cursor and holds text.
func textInBase64(c jsonl.Cursor) (text []byte, ok bool) {
	if !isBase64(c) {
		return nil, false
	}
	text, err := base64.StdEncoding.DecodeString(c.Member("b64").String())
	return text, err == nil && utf8.Valid(text)
}

// number adds a value that the request has as a number. JSON has no NaN, which is a missing value, and no infinity.
func (e *Echo) number(text []byte) {
	if isJSONNumber(text) {
		e.text = append(e.text, text...)
		return
	}
	switch string(text) {
	case "NaN":
		e.text = append(e.text, "null"...)
	case "+Inf":
		e.text = append(e.text, `"Infinity"`...)
	case "-Inf":
		e.text = append(e.text, `"-Infinity"`...)
	default:
		e.text = jsonl.AppendQuoted(e.text, text)
	}
}

// isJSONNumber reports whether a text is a number in the notation of JSON, which has neither 007 nor +1 nor .5.
func isJSONNumber(text []byte) bool {
	digits, rest := decimal.CutDigits(bytes.TrimPrefix(text, []byte("-")))
	if len(digits) == 0 || len(digits) > 1 && digits[0] == '0' {
		return false
	}
	if len(rest) > 0 && rest[0] == '.' {
		if digits, rest = decimal.CutDigits(rest[1:]); len(digits) == 0 {
			return false
		}
	}
	if len(rest) > 1 && (rest[0] == 'e' || rest[0] == 'E') {
		if rest[1] == '+' || rest[1] == '-' {
			rest = rest[1:]
		}
		digits, rest = decimal.CutDigits(rest[1:])
	}
	return len(digits) > 0 && len(rest) == 0
}

// cell adds a typed value. isBool says that its column holds true and false.
func (e *Echo) cell(c predict.Cell, isBool bool) {
	switch {
	case c.Missing:
		e.text = append(e.text, "null"...)
	case c.Binary:
		var room [32]byte
		e.number(c.AppendText(room[:0]))
	case c.Plain:
		e.number(c.Text)
	case isBool && (string(c.Text) == "true" || string(c.Text) == "false"):
		e.text = append(e.text, c.Text...)
	default:
		e.text = jsonl.AppendQuoted(e.text, c.Text)
	}
}

// csvField adds a cell of a csv with names.
func (e *Echo) csvField(name []byte, c predict.Cell) {
	if e != nil {
		e.csvCell(c, e.key(name))
	}
}

// csvValue adds a cell of a csv without names.
func (e *Echo) csvValue(c predict.Cell) {
	if e != nil {
		e.csvCell(c, e.nextPosition())
	}
}

// csvCell adds a value that has no type. It becomes a number only if the model reads it as one, so that ids such as 1e5
// stay text.
func (e *Echo) csvCell(c predict.Cell, isNumeric bool) {
	if isNumeric && !c.Missing && isJSONNumber(c.Text) {
		e.text = append(e.text, c.Text...)
	} else {
		e.cell(c, false)
	}
}

// line adds a row of libsvm or vw.
func (e *Echo) line(text []byte) {
	if e != nil {
		e.key([]byte(predict.FeaturesField))
		e.text = jsonl.AppendQuoted(e.text, bytes.TrimSpace(text))
	}
}

// tensorCell adds value i of a tensor's row. isPositional says that the values stand for the model's fields.
func (e *Echo) tensorCell(t *tensor, i int, c predict.Cell, isPositional bool) {
	if e == nil {
		return
	}
	isArray := !isPositional && (t.width > 1 || t.matrix && e.model.ReadsWithin(t.name) || e.model.IsList(t.name))
	switch {
	case isPositional:
		e.nextPosition()
	case i > 0:
		e.text = append(e.text, ',')
	default:
		e.key(t.name)
		if isArray {
			e.text = append(e.text, '[')
		}
	}
	e.cell(c, t.datatype.family == booleans)
	if isArray && i == t.width-1 {
		e.text = append(e.text, ']')
	}
}
