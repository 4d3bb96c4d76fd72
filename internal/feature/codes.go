package feature

import (
	"math"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/coded"
	"parley/internal/rows/table"
)

// A dictionary-encoded column has a short list of distinct values and a code for each row. Each value is parsed,
// profiled, hashed and looked up only once: a second Parser presents the values as the rows of a plain column. The
// results are then weighted by the frequencies of the codes, or copied to the rows. This is only an optimization.
// Functions without such a fast path get the decoded column from Parser.Column.

// columnCodes holds the code of each row of a dictionary-encoded column. The codes stay available after the batch's
// column has been decoded to a plain one.
type columnCodes struct {
	codes  []uint16 // nil for a plain column
	values int
}

// beginCodes notes which columns are dictionary-encoded, and gives their values to in.values.
func (in *Parser) beginCodes() {
	columns := len(in.Batch.Columns)
	in.coded = buffer.Resize(in.coded, columns)
	for i := range columns {
		c, coded := &in.Batch.Columns[i], &in.coded[i]
		coded.codes = c.Codes
		if c.Codes == nil {
			continue
		}
		if in.values == nil {
			in.values = &Parser{Batch: new(table.Batch)}
		}
		v := in.values
		v.Binding = in.Binding
		v.Batch.Columns = buffer.Resize(v.Batch.Columns, columns)
		v.numbers = buffer.Resize(v.numbers, columns)
		v.Batch.Columns[i] = *c.Values
		v.numbers[i].fresh = false
		coded.values = c.Values.Len()
	}
}

// Column returns a plain column of the batch.
func (in *Parser) Column(i int) *table.Column {
	c := &in.Batch.Columns[i]
	if c.Codes != nil {
		c.Expand()
	}
	return c
}

// ValuesOf returns a parser whose rows are the values of a dictionary-encoded column, and the codes. That parser is
// valid until the next call, and must neither parse datetimes nor mark rows. For a plain column it returns the receiver
// and nil.
func (in *Parser) ValuesOf(column int) (values *Parser, codes []uint16) {
	if in.coded == nil || in.coded[column].codes == nil {
		return in, nil
	}
	c, v := &in.coded[column], in.values
	v.Batch.Rows = c.values
	v.Bad = buffer.Resize(v.Bad, c.values)
	return v, c.codes
}

// RowCounts says how many rows each value of a dictionary-encoded column, or each row of a batch, stands for. A count
// may be 0. nil means one each.
type RowCounts []int64

// Of returns the number of rows at position i.
func (f RowCounts) Of(i int) int64 {
	if f == nil {
		return 1
	}
	return f[i]
}

// ParsedAsNumbers reports whether the rows or the values of a column have been parsed as numbers.
func (in *Parser) ParsedAsNumbers(column int) bool {
	values, _ := in.ValuesOf(column)
	return in.numbers[column].fresh || values.numbers[column].fresh || in.numbers[column].dense.Values != nil
}

// ParsedAsTimes reports whether a column of the current batch has been parsed as datetimes.
func (in *Parser) ParsedAsTimes(column int) bool { return in.times[column].fresh }

// expand fills n with one parsed number per row, given the parsed dictionary values and each row's code. Bad rows
// become absent.
func (n *NumericCells) expand(values *NumericCells, codes []uint16, in *Parser) {
	n.Values = buffer.Gather(n.Values, values.Values, codes)
	n.States = buffer.Gather(n.States, values.States, codes)
	n.Typed = values.Typed
	in.skipBad(n.States)
	if len(values.Unusual) == 0 {
		return
	}
	unusual := make([]bool, len(values.States))
	for _, code := range values.Unusual {
		unusual[code] = true
	}
	for row, code := range codes {
		if unusual[code] && !in.Bad[row] {
			n.Unusual = append(n.Unusual, int32(row))
		}
	}
}

// prepareValues is prepare for the values of a dictionary-encoded column. It returns no numbers if the
// column is plain, or some value would make a row bad.
func (f *Feature) prepareValues(in *Parser, column int, out []float64) []float64 {
	values, codes := in.ValuesOf(column)
	if codes == nil || f.Trend || f.IsFlag() || in.Binding.Readings[column].IsTime() {
		return out[:0]
	}
	n := values.Numbers(column)
	out = buffer.Resize(out, len(n.States))
	if !n.scaled(out, f.Scale) {
		return out[:0]
	}
	if len(f.Logs) == 0 && !f.Refuse {
		return out
	}
	for i, state := range n.States {
		if state == CellAbsent && !f.Refuse {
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
func (a *Applier) convertValues(dst *coded.Cells, in *Parser, i int) bool {
	f, column := &a.binding.Features[i], a.binding.FeatureAt[i]
	switch {
	case f.Kind == CategoryKind && f.IsPlain() && f.Parts[0].Bins == nil:
		column = a.binding.PartsAt[i][0]
	case f.Kind != NumericKind || len(a.binding.preparedValues[i]) == 0:
		return false
	}
	values, codes := in.ValuesOf(column)
	if codes == nil {
		return false
	}
	dst.Codes = codes
	dst.Columns, dst.Values = buffer.Resize(dst.Columns, values.Batch.Rows), buffer.Resize(dst.Values, values.Batch.Rows)
	if f.Kind == NumericKind {
		return a.t.def.States[i].fillOrdinary(f, a.binding.preparedValues[i], a.numberColumn(i), dst.Columns, dst.Values)
	}
	a.fillCategorical(values, i, dst.Columns)
	buffer.Fill(dst.Values, 1)
	return true
}
