package feature

import (
	"math"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/rows/coded"
	"parley/internal/rows/table"
)

// A dictionary-encoded column has a short list of distinct values and a code for each row. Each value is parsed,
// profiled, hashed and looked up only once: a second batchParser presents the values as the rows of a plain column. The
// results are then weighted by the frequencies of the codes, or copied to the rows. This is only an optimization.
// Functions without such a fast path get the decoded column from batchParser.column.

// columnCodes holds the code of each row of a dictionary-encoded column. The codes stay available after the batch's
// column has been decoded to a plain one.
type columnCodes struct {
	codes       []uint16 // nil for a plain column
	values      int
	frequencies []int64 // of each code; empty until they are counted
}

// beginCodes notes which columns are dictionary-encoded, and gives their values to in.values.
func (in *batchParser) beginCodes() {
	columns := len(in.b.Columns)
	in.coded = buffer.Resize(in.coded, columns)
	for i := range columns {
		c, coded := &in.b.Columns[i], &in.coded[i]
		coded.codes = c.Codes
		coded.frequencies = coded.frequencies[:0]
		if c.Codes == nil {
			continue
		}
		if in.values == nil {
			in.values = &batchParser{b: new(table.Batch)}
		}
		v := in.values
		v.binding = in.binding
		v.b.Columns = buffer.Resize(v.b.Columns, columns)
		v.numbers = buffer.Resize(v.numbers, columns)
		v.b.Columns[i], v.numbers[i].fresh, coded.values = *c.Values, false, c.Values.Len()
	}
}

// column returns a plain column of the batch.
func (in *batchParser) column(i int) *table.Column {
	c := &in.b.Columns[i]
	if c.Codes != nil {
		c.Expand()
	}
	return c
}

// valuesOf returns a parser whose rows are the values of a dictionary-encoded column, and the codes. That parser is
// valid until the next call, and must neither parse datetimes nor mark rows. For a plain column it returns the receiver
// and nil.
func (in *batchParser) valuesOf(column int) (values *batchParser, codes []uint16) {
	if in.coded == nil || in.coded[column].codes == nil {
		return in, nil
	}
	c, v := &in.coded[column], in.values
	v.b.Rows = c.values
	v.bad = buffer.Resize(v.bad, c.values)
	return v, c.codes
}

// frequenciesOf is valuesOf, but returns how many rows have each value. If some rows are bad or
// hidden, it treats the column as a plain one.
func (in *batchParser) frequenciesOf(column int) (values *batchParser, rows frequencies) {
	values, codes := in.valuesOf(column)
	if codes == nil || !in.allGood() || in.binding.readings[column].IsTime() {
		return in, nil
	}
	c := &in.coded[column]
	if c.values == 1 {
		c.frequencies = append(c.frequencies[:0], int64(len(codes)))
	} else if len(c.frequencies) == 0 {
		counts := buffer.Zeros(c.frequencies, c.values)
		for _, code := range codes {
			counts[code]++
		}
		c.frequencies = counts
	}
	return values, c.frequencies
}

// frequencies say how many rows have each value of a column, perhaps none. nil means one each.
type frequencies []int64

func (f frequencies) of(i int) int64 {
	if f == nil {
		return 1
	}
	return f[i]
}

// isNumeric reports whether the rows or the values of a column have been parsed as numbers.
func (in *batchParser) isNumeric(column int) bool {
	values, _ := in.valuesOf(column)
	return in.numbers[column].fresh || values.numbers[column].fresh || in.numbers[column].dense.Values != nil
}

// countMissing returns how many rows of a column have no value, bad ones included.
func (in *batchParser) countMissing(column int) (n int64) {
	if c := &in.b.Columns[column]; c.Codes != nil && c.Values.Missing == nil {
		return 0
	}
	values, rows := in.frequenciesOf(column)
	if rows == nil {
		return in.column(column).CountMissing()
	}
	for i, is := range values.column(column).Missing {
		n += rows[i] * int64(bit(is))
	}
	return n
}

// expand fills n with one parsed number per row, given the parsed dictionary values and each row's code. Bad rows
// become absent.
func (n *numericCells) expand(values *numericCells, codes []uint16, in *batchParser) {
	n.values = buffer.Gather(n.values, values.values, codes)
	n.states = buffer.Gather(n.states, values.states, codes)
	n.typed = values.typed
	in.skipBad(n.states)
	if len(values.unusual) == 0 {
		return
	}
	unusual := make([]bool, len(values.states))
	for _, code := range values.unusual {
		unusual[code] = true
	}
	for row, code := range codes {
		if unusual[code] && !in.bad[row] {
			n.unusual = append(n.unusual, int32(row))
		}
	}
}

// setWeighted sets c to the counts of numbers that have frequencies.
func (c *valueCounts) setWeighted(n *numericCells, rows frequencies) {
	var states [wrong + 1]int64
	c.values = c.values[:0]
	for i, state := range n.states {
		states[state] += rows[i]
		if state == present && rows[i] > 0 {
			c.values = append(c.values, stats.ValueCount{Value: n.values[i], Rows: rows[i]})
		}
	}
	c.absent, c.wrong = states[absent], states[wrong]
}

// prepareValues is prepare for the values of a dictionary-encoded column. It returns no numbers if the
// column is plain, or some value would make a row bad.
func (f *featureSpec) prepareValues(in *batchParser, column int, out []float64) []float64 {
	values, codes := in.valuesOf(column)
	if codes == nil || f.Trend || f.isFlag() || in.binding.readings[column].IsTime() {
		return out[:0]
	}
	n := values.number(column)
	out = buffer.Resize(out, len(n.states))
	if !n.scaled(out, f.Scale) {
		return out[:0]
	}
	if len(f.Logs) == 0 && !f.Refuse {
		return out
	}
	for i, state := range n.states {
		if state == absent && !f.Refuse {
			continue
		}
		out[i] = f.Logarithms(out[i])
		if !(math.Abs(out[i]) <= math.MaxFloat32) {
			return out[:0]
		}
	}
	return out
}

// convertValues sets dst to the nonzeros that feature i gives the values of its column, and to the column's codes. It
// returns false if the column is not dictionary-encoded, or if the feature has to be computed row by row.
func (a *Applier) convertValues(dst *coded.Cells, in *batchParser, i int) bool {
	f, column := &a.binding.Features[i], a.binding.features[i]
	switch {
	case f.Kind == category && f.isPlain() && f.Parts[0].Bins == nil:
		column = a.binding.parts[i][0]
	case f.Kind != numeric || len(a.binding.preparedValues[i]) == 0:
		return false
	}
	values, codes := in.valuesOf(column)
	if codes == nil {
		return false
	}
	dst.Codes = codes
	dst.Columns, dst.Values = buffer.Resize(dst.Columns, values.b.Rows), buffer.Resize(dst.Values, values.b.Rows)
	if f.Kind == numeric {
		return a.t.fitted[i].fillOrdinary(f, a.binding.preparedValues[i], a.numberColumn(i), dst.Columns, dst.Values)
	}
	a.fillCategorical(values, i, dst.Columns)
	buffer.Fill(dst.Values, 1)
	return true
}
