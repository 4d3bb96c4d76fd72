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

// InputColumn is a column of a batch that an input of a user's model reads.
type InputColumn struct {
	*ModuleInput
	ColumnName string // that of the input, or of one of its elements
	InputAt    int    // the position in Config.Inputs
	Column     int    // the position in a batch
	word       int    // the first of its words in a row
	FeatureAt  int    // the position of the feature that standardizes it, or -1
	fitted     *State // of that feature; nil in a Fit
	IDs        IDKeys // of the current batch, for the type ID
}

// WordEncoder makes the words of the rows of a user's model. A Fit and an Applier both use it, so that they reject the
// same rows for the same reasons.
type WordEncoder struct {
	Columns []InputColumn // in the order of their words
	width   int           // the words of a row
	absent  []int         // the words of a row that belong to optional inputs without a column
	Words   []uint32      // of the current batch, row by row. Those of bad rows are undefined
	List    cell.List     // the last result of ParseList
	text    []byte        // scratch for the text of a typed cell
}

// NewWordEncoder returns an encoder for the columns of a binding, or nil if these are not for a user's model.
func NewWordEncoder(b *Binding) *WordEncoder {
	if !b.HasModule() {
		return nil
	}
	e, index := new(WordEncoder), table.NewIndex(b.Names)
	features := table.NewIndex(buffer.Map(b.Features, func(f Feature) string { return f.Column }))
	for i := range b.Inputs {
		in := &b.Inputs[i]
		for k, name := range in.Columns() {
			e.Columns = append(e.Columns, InputColumn{ModuleInput: in, ColumnName: name, InputAt: i, Column: index.Of(name),
				word: e.width + k*in.Words()/in.Elements(), FeatureAt: features.Of(name)})
		}
		for k := 0; in.skipped && in.Optional && k < in.Words(); k++ {
			e.absent = append(e.absent, e.width+k)
		}
		e.width += in.Words()
	}
	return e
}

// useFitted gives the standardized columns their means and deviations.
func (e *WordEncoder) useFitted(t *Transform) {
	features := table.NewIndex(buffer.Map(t.def.Config.Features, func(f Feature) string { return f.Column }))
	for i := range e.Columns {
		if c := &e.Columns[i]; c.FeatureAt >= 0 {
			c.fitted = &t.def.States[features[c.ColumnName]]
		}
	}
}

// Read sets the words of all numbers, collects the ids, and marks the unusable rows. It follows Binding.Check.
func (e *WordEncoder) Read(in *Parser) {
	e.Words = buffer.Zeros(e.Words, in.Batch.Rows*e.width)
	for _, word := range e.absent {
		for row := range in.Batch.Rows {
			e.Words[row*e.width+word] = usermodel.AbsentWord
		}
	}
	for i := range e.Columns {
		switch c := &e.Columns[i]; {
		case c.Type == usermodel.ID && c.List:
			e.readIDLists(in, c)
		case c.Type == usermodel.ID:
			c.IDs.readSingles(in, c.Column)
		case c.List:
			e.readNumberLists(in, c)
		case c.FeatureAt >= 0:
			e.readStandardized(in, c)
		case c.Type == usermodel.Integer:
			e.readIntegers(in, c)
		default:
			e.readFloats(in, c)
		}
	}
}

// at returns the words of a row from those of a column on.
func (e *WordEncoder) at(c *InputColumn, row int) []uint32 { return e.Words[row*e.width+c.word:] }

// appendRows appends the rows of the batch to dst, after it has looked up their ids.
func (e *WordEncoder) appendRows(dst *batch.CSR, in *Parser, dictionaries []IDDictionary) {
	for i := range e.Columns {
		if c := &e.Columns[i]; c.Type == usermodel.ID {
			e.lookUpIDs(in, c, &dictionaries[c.Dictionary])
		}
	}
	dst.Reserve(0, 0)
	dst.Columns, dst.Values = slices.Grow(dst.Columns, len(e.Words)), slices.Grow(dst.Values, len(e.Words))
	columns, values := buffer.Sequence[uint32](e.width), buffer.View[float32](e.Words)
	for row, bad := range in.Bad {
		if !bad {
			dst.Columns = append(dst.Columns, columns...)
			dst.Values = append(dst.Values, values[row*e.width:][:e.width]...)
		}
		dst.Labels = append(dst.Labels, 0)
		dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
	}
}

// NumberFault says why a cell gives no word.
type NumberFault uint8

// The faults of cells.
const (
	NoFault NumberFault = iota
	NoValue             // the cell is missing, which an integer cannot express
	noNumber
	notWhole
	beyondFloats
	beyondIntegers
	maybeRounded // an element of a vector, which was read as a float64
)

// reject marks a row as bad. text is the cell, or the element of its list.
func (c *InputColumn) reject(in *Parser, row int, fault NumberFault, text []byte) {
	if in.Bad[row] {
		return
	}
	code, value := "number", c.ColumnName+" "+table.Quote(text)
	asFloats := fmt.Sprintf("train with data.read: {%s: number} to get floats", c.Name)
	var reason string
	switch fault {
	case NoValue:
		code = "missing"
		reason = fmt.Sprintf("%s is missing, but the model gets it as an integer: fill it in, or %s, with NaN for missing ones",
			c.ColumnName, asFloats)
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
		reason = fmt.Sprintf("%s is not a number%s", value, in.numberAdvice(c.Column, text))
	}
	in.mark(row, code, reason)
}

// floatWord rounds a number to a float32. Infinities stay what they are.
func floatWord(x float64) (uint32, NumberFault) {
	switch {
	case math.Abs(x) <= math.MaxFloat32 || math.IsInf(x, 0):
		return math.Float32bits(float32(x)), NoFault
	case x != x:
		return missingFloat, NoFault
	case math.Abs(x) < 0x1.ffffffp127: // such as 3.4028235e38, the shortest text of the largest float32
		return math.Float32bits(float32(math.Copysign(math.MaxFloat32, x))), NoFault
	}
	return 0, beyondFloats
}

// ParseFloat reads a number in plain digits, an infinity or a boolean. A missing number is NaN.
func ParseFloat(text []byte) (x float64, ok bool) {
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

// floatOfText returns the word of a text for ParseFloat.
func floatOfText(text []byte) (uint32, NumberFault) {
	if x, ok := ParseFloat(text); ok {
		return floatWord(x)
	}
	return 0, noNumber
}

func (e *WordEncoder) readFloats(in *Parser, c *InputColumn) {
	cells := in.Column(c.Column)
	var parsed *NumericCells
	if cells.Kind != table.Number {
		parsed = in.Numbers(c.Column)
	}
	for row := range in.Batch.Rows {
		word, fault := uint32(missingFloat), NoFault
		switch {
		case cells.IsMissing(row):
		case parsed == nil:
			word, fault = floatWord(cells.Numbers[row])
		case parsed.States[row] == CellPresent:
			word, fault = floatWord(parsed.Values[row])
		case parsed.States[row] == CellWrong:
			word, fault = c.unusualFloat(in, row)
		}
		if fault != NoFault {
			c.reject(in, row, fault, in.Cell(c.Column, row))
		}
		e.Words[row*e.width+c.word] = word
	}
}

// unusualFloat returns the word of a cell that is no number in the notation of its column.
func (c *InputColumn) unusualFloat(in *Parser, row int) (uint32, NumberFault) {
	text := in.Cell(c.Column, row)
	if _, inOtherNotation := decimal.Float64(text); !inOtherNotation {
		if word, fault := floatOfText(text); fault == NoFault {
			return word, NoFault
		}
	}
	if !in.Bad[row] && in.tolerates(c.Column, row) {
		return missingFloat, NoFault
	}
	return 0, noNumber
}

// readStandardized sets the words of a column that data.features lists. A missing number gets the mean, which is 0.
func (e *WordEncoder) readStandardized(in *Parser, c *InputColumn) {
	for row, x := range in.Binding.Prepared[c.FeatureAt][:in.Batch.Rows] {
		switch {
		case in.Bad[row] || x != x:
		case math.IsInf(x, 0):
			in.mark(row, "number", fmt.Sprintf("%s %s is not finite, so it cannot be standardized: correct it, or add it to "+
				"data.missing", c.ColumnName, table.Quote(in.Cell(c.Column, row))))
		case c.fitted != nil:
			word, fault := floatWord((x - c.fitted.Mean) / c.fitted.Deviation)
			if fault != NoFault {
				in.mark(row, "number", fmt.Sprintf("%s %s is too far outside the range of the training data",
					c.ColumnName, in.Cell(c.Column, row)))
			}
			e.Words[row*e.width+c.word] = word
		}
	}
}

// exactIntegers bounds the integers that are certain to survive as a float64.
const exactIntegers = 1 << 53

// integerOfFloat converts a whole number. rounded says that a large one may have lost digits on its way.
func integerOfFloat(x float64, rounded bool) (int64, NumberFault) {
	switch {
	case x != x:
		return 0, NoValue
	case x != math.Trunc(x):
		return 0, notWhole
	case rounded && math.Abs(x) >= exactIntegers:
		return 0, maybeRounded
	case x < -(1<<63) || x >= 1<<63:
		return 0, beyondIntegers
	}
	return int64(x), NoFault
}

// IntegerOfText reads a whole number, which may be written as 3.0 or 1e3 too.
func IntegerOfText(text []byte) (int64, NumberFault) {
	x, written, fits := cell.Integer(text)
	if !written {
		x, written, fits = cell.Integer(cell.TrimZeroFraction(bytes.TrimSpace(text)))
	}
	if fits {
		return x, NoFault
	} else if written {
		return 0, beyondIntegers
	}
	number, ok := ParseFloat(text)
	if !ok {
		return 0, noNumber
	}
	if math.Abs(number) >= exactIntegers && math.Abs(number) < 1<<63 { // its fraction may have been rounded away
		return 0, notWhole
	}
	return integerOfFloat(number, false)
}

// Integer returns a cell of the column as an integer.
func (c *InputColumn) Integer(cells *table.Column, row int) (int64, NumberFault) {
	switch {
	case cells.IsMissing(row):
		return 0, NoValue
	case cells.Kind == table.Number:
		return integerOfFloat(cells.Numbers[row], c.IsVector())
	case cells.Kind == table.Text:
		return IntegerOfText(cells.Cell(row))
	}
	return 0, noNumber
}

func putInteger(words []uint32, x int64) { words[0], words[1] = uint32(x), uint32(x>>32) }

func (e *WordEncoder) readIntegers(in *Parser, c *InputColumn) {
	cells := in.Column(c.Column)
	for row := range in.Batch.Rows {
		x, fault := c.Integer(cells, row)
		if fault != NoFault {
			c.reject(in, row, fault, in.Cell(c.Column, row))
		}
		putInteger(e.at(c, row), x)
	}
}

// ParseList sets e.List to the list of a row. It is empty if the cell is missing, and after an error.
func (e *WordEncoder) ParseList(cells *table.Column, row int, separator string) error {
	if cells.Kind == table.Text && !cells.IsMissing(row) {
		return e.List.ParseSeparated(cells.Cell(row), separator)
	}
	e.text = cells.AppendText(e.text[:0], row)
	return e.List.Parse(e.text)
}

// readList is ParseList, but marks the row as bad after an error. It returns the first of the elements that are kept.
func (e *WordEncoder) readList(in *Parser, c *InputColumn, row int) (first int) {
	if err := e.ParseList(in.Column(c.Column), row, c.Separator); err != nil && !in.Bad[row] {
		in.mark(row, "list", fmt.Sprintf("%s %s is not a list: %v", c.ColumnName, table.Quote(in.Cell(c.Column, row)), err))
	}
	return max(0, e.List.Len()-c.Length)
}

// Element returns an element of e.List, which is empty if it is null or if data.missing lists it.
func (e *WordEncoder) Element(in *Parser, i int) []byte {
	text := e.List.At(i)
	if len(in.Binding.Missing) == 0 {
		return text
	}
	x, isNumber := decimal.Float64(text)
	isCode := isNumber && slices.Contains(in.Binding.codes, x) && !cell.IsPadded(text)
	if isCode || slices.Contains(in.Binding.Missing, string(text)) {
		return nil
	}
	return text
}

// readNumberLists sets the words of lists that index no table. A null among integers is 0, like the padding.
func (e *WordEncoder) readNumberLists(in *Parser, c *InputColumn) {
	for row := range in.Batch.Rows {
		if cell.SpellsMissing(in.Cell(c.Column, row)) {
			continue
		}
		first, words := e.readList(in, c, row), e.at(c, row)
		for i := first; i < e.List.Len(); i++ {
			text := e.Element(in, i)
			at := c.Length - e.List.Len() + i
			fault := NoFault
			if c.Type == usermodel.Integer {
				var x int64
				x, fault = IntegerOfText(text)
				putInteger(words[2*at:], x)
			} else {
				words[at], fault = floatOfText(text)
			}
			if fault != NoFault && fault != NoValue {
				c.reject(in, row, fault, text)
			}
		}
	}
}
