package feature

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// missingFloat is the word of a missing number. It is the same NaN on all processors.
const missingFloat = 0x7FC00000

// inputColumn is a column of a batch that an input of a user's model reads.
type inputColumn struct {
	*moduleInput
	name    string // that of the input, or of one of its elements
	input   int    // the position in featureConfig.Inputs
	column  int
	word    int            // the first of its words in a row
	feature int            // the position of the feature that standardizes it, or -1
	fitted  *fittedFeature // of that feature; nil in a Fit
	ids     idKeys         // of the current batch, for the type ID
}

// wordEncoder makes the words of the rows of a user's model. A Fit and an Applier both use it, so that they reject the same
// rows for the same reasons.
type wordEncoder struct {
	columns []inputColumn
	width   int      // the words of a row
	words   []uint32 // of the current batch, row by row. Those of bad rows are undefined
	list    cell.List
	text    []byte
}

// newWordEncoder returns an encoder for the columns of a binding, or nil if these are not for a user's model.
func newWordEncoder(b *columnBinding) *wordEncoder {
	if !b.hasModule() {
		return nil
	}
	e, index := new(wordEncoder), table.NewIndex(b.names)
	features := table.NewIndex(buffer.Map(b.Features, func(f featureSpec) string { return f.Column }))
	for i := range b.Inputs {
		in := &b.Inputs[i]
		for k, name := range in.columns() {
			e.columns = append(e.columns, inputColumn{moduleInput: in, name: name, input: i, column: index.Of(name),
				word: e.width + k*in.Words()/in.Elements(), feature: features.Of(name)})
		}
		e.width += in.Words()
	}
	return e
}

// useFitted gives the standardized columns their means and deviations.
func (e *wordEncoder) useFitted(t *Transform) {
	features := table.NewIndex(buffer.Map(t.config.Features, func(f featureSpec) string { return f.Column }))
	for i := range e.columns {
		if c := &e.columns[i]; c.feature >= 0 {
			c.fitted = &t.fitted[features[c.name]]
		}
	}
}

// read sets the words of all numbers, collects the ids, and marks the unusable rows. It follows columnBinding.check.
func (e *wordEncoder) read(in *batchParser) {
	e.words = buffer.Zeros(e.words, in.b.Rows*e.width)
	for i := range e.columns {
		switch c := &e.columns[i]; {
		case c.Type == usermodel.ID && c.List:
			e.readIDLists(in, c)
		case c.Type == usermodel.ID:
			c.ids.readSingles(in, c.column)
		case c.List:
			e.readNumberLists(in, c)
		case c.feature >= 0:
			e.readStandardized(in, c)
		case c.Type == usermodel.Integer:
			e.readIntegers(in, c)
		default:
			e.readFloats(in, c)
		}
	}
}

// at returns the words of a row from those of a column on.
func (e *wordEncoder) at(c *inputColumn, row int) []uint32 { return e.words[row*e.width+c.word:] }

// appendRows appends the rows of the batch to dst, after it has looked up their ids.
func (e *wordEncoder) appendRows(dst *batch.CSR, in *batchParser, dictionaries []idDictionary) {
	for i := range e.columns {
		if c := &e.columns[i]; c.Type == usermodel.ID {
			e.lookUpIDs(in, c, dictionaries[c.Dictionary].index())
		}
	}
	dst.Reserve(0, 0)
	dst.Columns, dst.Values = slices.Grow(dst.Columns, len(e.words)), slices.Grow(dst.Values, len(e.words))
	columns, values := buffer.Sequence[uint32](e.width), buffer.View[float32](e.words)
	for row, bad := range in.bad {
		if !bad {
			dst.Columns = append(dst.Columns, columns...)
			dst.Values = append(dst.Values, values[row*e.width:][:e.width]...)
		}
		dst.Labels = append(dst.Labels, 0)
		dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
	}
}

// numberFault says why a cell gives no word.
type numberFault uint8

const (
	noFault numberFault = iota
	noValue
	noNumber
	notWhole
	beyondFloats
	beyondIntegers
	maybeRounded // an element of a vector, which was read as a float64
)

// reject marks a row as bad. text is the cell, or the element of its list.
func (c *inputColumn) reject(in *batchParser, row int, fault numberFault, text []byte) {
	if in.bad[row] {
		return
	}
	code, value := "number", c.name+" "+table.Quote(text)
	asFloats := fmt.Sprintf("train with data.read: {%s: number} to get floats", c.Name)
	var reason string
	switch fault {
	case noValue:
		code = "missing"
		reason = fmt.Sprintf("%s is missing, but the model gets it as an integer: fill it in, or %s, with NaN for missing ones",
			c.name, asFloats)
	case notWhole:
		reason = fmt.Sprintf("%s is not an integer, as the values of the training data are: correct it, or %s", value, asFloats)
	case beyondFloats:
		reason = value + " is beyond the range of 32-bit floats"
	case beyondIntegers:
		reason = fmt.Sprintf("%s is beyond the range of 64-bit integers: name the column in model.tables if it has ids, or %s",
			value, asFloats)
	case maybeRounded:
		reason = fmt.Sprintf("%s is too large for a vector, which would round it: train with model.lengths: {%s: %d} to "+
			"keep all digits", value, c.Name, c.Length)
	case noNumber:
		reason = fmt.Sprintf("%s is not a number%s", value, in.numberAdvice(c.column, text))
	}
	in.mark(row, code, reason)
}

// floatWord rounds a number to a float32. Infinities stay what they are.
func floatWord(x float64) (uint32, numberFault) {
	switch {
	case math.Abs(x) <= math.MaxFloat32 || math.IsInf(x, 0):
		return math.Float32bits(float32(x)), noFault
	case x != x:
		return missingFloat, noFault
	case math.Abs(x) < 0x1.ffffffp127: // such as 3.4028235e38, the shortest text of the largest float32
		return math.Float32bits(float32(math.Copysign(math.MaxFloat32, x))), noFault
	}
	return 0, beyondFloats
}

// parseFloat reads a number in plain digits, an infinity or a boolean. A missing number is NaN.
func parseFloat(text []byte) (x float64, ok bool) {
	if x, ok = decimal.Float64(text); ok {
		return x, true
	}
	if sign := cell.Infinity(text); sign != 0 {
		return math.Inf(sign), true
	}
	if cell.SpellsMissing(text) {
		return math.NaN(), true
	}
	isTrue := bytes.EqualFold(text, []byte("true"))
	return float64(bit(isTrue)), isTrue || bytes.EqualFold(text, []byte("false"))
}

// floatOfText returns the word of a text for parseFloat.
func floatOfText(text []byte) (uint32, numberFault) {
	if x, ok := parseFloat(text); ok {
		return floatWord(x)
	}
	return 0, noNumber
}

func (e *wordEncoder) readFloats(in *batchParser, c *inputColumn) {
	cells := in.column(c.column)
	var parsed *numericCells
	if cells.Kind != table.Number {
		parsed = in.number(c.column)
	}
	for row := range in.b.Rows {
		word, fault := uint32(missingFloat), noFault
		switch {
		case cells.IsMissing(row):
		case parsed == nil:
			word, fault = floatWord(cells.Numbers[row])
		case parsed.states[row] == present:
			word, fault = floatWord(parsed.values[row])
		case parsed.states[row] == wrong:
			word, fault = c.unusualFloat(in, row)
		}
		if fault != noFault {
			c.reject(in, row, fault, in.cell(c.column, row))
		}
		e.words[row*e.width+c.word] = word
	}
}

// unusualFloat returns the word of a cell that is no number in the notation of its column.
func (c *inputColumn) unusualFloat(in *batchParser, row int) (uint32, numberFault) {
	text := in.cell(c.column, row)
	if _, inOtherNotation := decimal.Float64(text); !inOtherNotation {
		if word, fault := floatOfText(text); fault == noFault {
			return word, noFault
		}
	}
	if !in.bad[row] && in.tolerates(c.column, row) {
		return missingFloat, noFault
	}
	return 0, noNumber
}

// readStandardized sets the words of a column that data.features lists. A missing number gets the mean, which is 0.
func (e *wordEncoder) readStandardized(in *batchParser, c *inputColumn) {
	for row, x := range in.binding.prepared[c.feature][:in.b.Rows] {
		switch {
		case in.bad[row] || x != x:
		case math.IsInf(x, 0):
			in.mark(row, "number", fmt.Sprintf("%s %s is not finite, so it cannot be standardized: correct it, or add it to "+
				"data.missing", c.name, table.Quote(in.cell(c.column, row))))
		case c.fitted != nil:
			word, fault := floatWord((x - c.fitted.Mean) / c.fitted.Deviation)
			if fault != noFault {
				in.mark(row, "number", fmt.Sprintf("%s %s is too far outside the range of the training data",
					c.name, in.cell(c.column, row)))
			}
			e.words[row*e.width+c.word] = word
		}
	}
}

// exactIntegers bounds the integers that are certain to survive as a float64.
const exactIntegers = 1 << 53

// integerOfFloat converts a whole number. rounded says that a large one may have lost digits on its way.
func integerOfFloat(x float64, rounded bool) (int64, numberFault) {
	switch {
	case x != x:
		return 0, noValue
	case x != math.Trunc(x):
		return 0, notWhole
	case rounded && math.Abs(x) >= exactIntegers:
		return 0, maybeRounded
	case x < -(1<<63) || x >= 1<<63:
		return 0, beyondIntegers
	}
	return int64(x), noFault
}

// integerOfText reads a whole number, which may be written as 3.0 or 1e3 too.
func integerOfText(text []byte) (int64, numberFault) {
	x, written, fits := cell.Integer(text)
	if !written {
		x, written, fits = cell.Integer(cell.TrimZeroFraction(bytes.TrimSpace(text)))
	}
	if fits {
		return x, noFault
	} else if written {
		return 0, beyondIntegers
	}
	number, ok := parseFloat(text)
	if !ok {
		return 0, noNumber
	}
	if math.Abs(number) >= exactIntegers && math.Abs(number) < 1<<63 { // its fraction may have been rounded away
		return 0, notWhole
	}
	return integerOfFloat(number, false)
}

// integer returns a cell of the column as an integer.
func (c *inputColumn) integer(cells *table.Column, row int) (int64, numberFault) {
	switch {
	case cells.IsMissing(row):
		return 0, noValue
	case cells.Kind == table.Number:
		return integerOfFloat(cells.Numbers[row], c.isVector())
	case cells.Kind == table.Text:
		return integerOfText(cells.Cell(row))
	}
	return 0, noNumber
}

func putInteger(words []uint32, x int64) { words[0], words[1] = uint32(x), uint32(x>>32) }

func (e *wordEncoder) readIntegers(in *batchParser, c *inputColumn) {
	cells := in.column(c.column)
	for row := range in.b.Rows {
		x, fault := c.integer(cells, row)
		if fault != noFault {
			c.reject(in, row, fault, in.cell(c.column, row))
		}
		putInteger(e.at(c, row), x)
	}
}

// parseList sets e.list to the list of a row. It is empty if the cell is missing, and after an error.
func (e *wordEncoder) parseList(cells *table.Column, row int) error {
	if cells.Kind == table.Text && !cells.IsMissing(row) {
		return e.list.Parse(cells.Cell(row))
	}
	e.text = cells.AppendText(e.text[:0], row)
	return e.list.Parse(e.text)
}

// readList is parseList, but marks the row as bad after an error. It returns the first of the elements that are kept.
func (e *wordEncoder) readList(in *batchParser, c *inputColumn, row int) (first int) {
	if err := e.parseList(in.column(c.column), row); err != nil && !in.bad[row] {
		in.mark(row, "list", fmt.Sprintf("%s %s is not a list: %v", c.name, table.Quote(in.cell(c.column, row)), err))
	}
	return max(0, e.list.Len()-c.Length)
}

// element returns an element of e.list, which is empty if it is null or if data.missing lists it.
func (e *wordEncoder) element(in *batchParser, i int) []byte {
	text := e.list.At(i)
	if len(in.binding.Missing) == 0 {
		return text
	}
	x, isNumber := decimal.Float64(text)
	isCode := isNumber && slices.Contains(in.binding.codes, x) && !cell.IsPadded(text)
	if isCode || slices.Contains(in.binding.Missing, string(text)) {
		return nil
	}
	return text
}

// readNumberLists sets the words of lists that index no table. A null among integers is 0, like the padding.
func (e *wordEncoder) readNumberLists(in *batchParser, c *inputColumn) {
	for row := range in.b.Rows {
		if cell.SpellsMissing(in.cell(c.column, row)) {
			continue
		}
		first, words := e.readList(in, c, row), e.at(c, row)
		for i := first; i < e.list.Len(); i++ {
			text, at, fault := e.element(in, i), c.Length-e.list.Len()+i, noFault
			if c.Type == usermodel.Integer {
				var x int64
				x, fault = integerOfText(text)
				putInteger(words[2*at:], x)
			} else {
				words[at], fault = floatOfText(text)
			}
			if fault != noFault && fault != noValue {
				c.reject(in, row, fault, text)
			}
		}
	}
}
