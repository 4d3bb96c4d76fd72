package predict

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// fieldBuffer is the state of a RowEncoder for models with named input fields.
type fieldBuffer struct {
	cells []table.Column // one for each input, with room for a batch
	last  []int          // for each input, the number of the last row that set it, counted from 1
	// spellings counts, for each input, the fields in another case that the current row has set instead of the exact
	// one.
	spellings []int
	// lacking counts, for each input, the rows that have not set it.
	lacking []int
	shared  sharedFields
	batch   table.Batch
	// hasLegacyNumbers is that of the transform, which takes too long to ask for each cell.
	hasLegacyNumbers bool
}

func (r *RowEncoder) prepareFields() {
	inputs := r.schema.Inputs
	r.fields = fieldBuffer{
		cells:     make([]table.Column, len(inputs)),
		last:      make([]int, len(inputs)),
		spellings: make([]int, len(inputs)),
		lacking:   make([]int, len(inputs)),
	}
	r.fields.hasLegacyNumbers = r.schema.transform.HasLegacyNumbers()
	r.fields.shared.lists = listWords(r.schema)
	r.applier = r.schema.bind(inputs)
}

func (r *RowEncoder) setField(sent []byte, c Cell) {
	if i, ok := r.schema.index[string(sent)]; ok {
		r.setInput(i, &c, true)
		return
	}
	name := r.schema.Spelling(sent)
	if i, ok := r.schema.index[string(name)]; ok {
		r.setInput(i, &c, false)
	} else if below := r.schema.within[string(name)]; below != nil && c.Missing {
		for _, i := range below {
			r.setInput(i, &c, bytes.Equal(name, sent))
		}
	} else if below != nil && r.schema.transform.VectorLength(string(name)) > 0 {
		vector, err := cell.AppendVector(nil, c.Text)
		if err != nil || c.Plain {
			r.Reject("%s", table.WhyNoVector(string(name), cmp.Or(err, cell.ErrNoVector)))
		}
		r.SetVector(string(sent), vector)
	} else {
		if r.OnIgnored != nil {
			r.OnIgnored(name)
		}
		if r.count == 0 {
			r.ignore(name)
		}
	}
}

// SetVector sets all elements of a vector in the current row.
func (r *RowEncoder) SetVector(name string, elements []float64) {
	for i, x := range elements {
		r.Set([]byte(table.Element(name, i)), Float(x))
	}
	r.EndVector([]byte(name), len(elements))
}

// EndVector checks the length of a list whose elements the current row has set. An empty list is a missing vector.
func (r *RowEncoder) EndVector(name []byte, length int) {
	if want := r.schema.transform.VectorLength(string(r.schema.Spelling(name))); length == 0 {
		r.Set(name, Cell{Missing: true})
	} else if want > 0 && length != want {
		r.Reject("%s", table.WhyBadLength(string(name), length, want))
	}
}

// setInput sets an input of the current row. A field with its exact name goes before those in another case.
func (r *RowEncoder) setInput(i int, c *Cell, exact bool) {
	f := &r.fields
	if f.shared.isReading {
		f.shared.note(i, *c, exact)
	}
	isSet := f.last[i] > r.count
	hasExact := isSet && f.spellings[i] == 0
	if r.first > 0 && r.omits(i) { // the rows of earlier batches have got the default
		r.Reject("it has the optional field %q, which the first rows lack: add it to all", r.schema.Inputs[i].Name)
	}
	switch {
	case hasExact && exact:
		r.Reject("duplicate field %q: remove one", r.schema.Inputs[i].Name)
	case hasExact:
		return
	case exact:
		f.spellings[i] = 0
	case isSet:
		f.spellings[i]++
	default:
		f.spellings[i] = 1
	}
	f.last[i] = r.count + 1
	r.put(i, c)
}

// put sets the cell of an input in the current row. The column of a numeric input holds numbers, as that of a typed
// file does, until the batch has a text in it.
func (r *RowEncoder) put(i int, c *Cell) {
	column := &r.fields.cells[i]
	row := r.count - r.first
	if row == 0 && r.schema.Inputs[i].Type == "number" {
		column.Kind = table.Number
	}
	if column.Kind == table.Number && !c.Binary && !c.Missing {
		r.printNumbers(column, row)
	}
	if column.Kind == table.Number {
		column.Numbers = append(column.Numbers[:row], c.Number)
		r.numbers++
	} else {
		r.putText(column, row, c)
	}
	column.Missing = append(column.Missing[:row], c.Missing)
	column.Plain = append(column.Plain[:row], c.Plain)
	column.Zone = c.Zone
}

// printNumbers makes a column of numbers a column of text.
func (r *RowEncoder) printNumbers(column *table.Column, rows int) {
	column.Kind = table.Text
	for row, x := range column.Numbers[:rows] {
		r.putText(column, row, &Cell{Number: x, Binary: !column.Missing[row]})
	}
}

// putText sets the last cell of a column of text.
func (r *RowEncoder) putText(column *table.Column, row int, c *Cell) {
	column.Start = append(column.Start[:row], uint32(len(r.text)))
	switch {
	case !c.Binary:
		r.appendText(c.Text)
	case r.fields.hasLegacyNumbers:
		r.text = table.AppendLegacyNumber(r.text, c.Number)
	default:
		r.text = table.AppendNumber(r.text, c.Number)
	}
	column.End = append(column.End[:row], uint32(len(r.text)))
}

func (r *RowEncoder) endFields() {
	f := &r.fields
	s := r.schema
	if r.added > 0 && r.added != len(s.order) {
		r.Reject("it has %d positional values, but the model expects %d: use field names, or pass %.400s",
			r.added, len(s.order), strings.Join(s.order, ", "))
	}
	for i, last := range f.last {
		if last <= r.count && s.Inputs[i].Exposure {
			r.Reject("it has no field %q, which is the exposure: add it (%s)", s.Inputs[i].Name, feature.RatesHint)
		} else if last <= r.count {
			r.put(i, &Cell{Missing: true})
			f.lacking[i]++
		} else if f.spellings[i] > 1 {
			r.Reject("several fields differ from %q only in case: give the right one exactly that name",
				s.Inputs[i].Name)
		}
	}
}

func (r *RowEncoder) makeFields() table.BadRows {
	b := &r.fields.batch
	applier, cells := r.sentFields()
	b.Rows = r.count - r.first
	b.Bad = b.Bad[:0]
	b.Columns = slices.Clip(cells[:len(applier.Want())])
	for i := range b.Columns {
		b.Columns[i].Text = r.text
	}
	applier.Apply(&r.encoded, b)
	if len(b.Bad) == 0 {
		r.fields.shared.copyLists(&r.encoded)
	}
	return b.Bad
}

// HasInput reports whether any row so far has had one of Schema.Inputs. The model must have named fields.
func (r *RowEncoder) HasInput(i int) bool { return r.fields.last[i] > 0 }

// omits reports whether a user's model gets the default of an argument in place of an input, since no row has had it.
func (r *RowEncoder) omits(input int) bool {
	inputs := r.schema.Inputs
	if in := &inputs[input]; !in.HasDefault || in.Rare || r.fields.last[input] > 0 {
		return false
	}
	vector := table.VectorOf(inputs[input].Name)
	return !slices.ContainsFunc(r.schema.within[vector], func(i int) bool { return r.fields.last[i] > 0 })
}

// sentFields returns the transform and the cells of the inputs that are not omitted.
func (r *RowEncoder) sentFields() (*feature.Applier, []table.Column) {
	if !slices.ContainsFunc(r.schema.Inputs, func(in feature.Input) bool { return in.HasDefault }) {
		return r.applier, r.fields.cells
	}
	var inputs []feature.Input
	var cells []table.Column
	for i, in := range r.schema.Inputs {
		if !r.omits(i) {
			inputs = append(inputs, in)
			cells = append(cells, r.fields.cells[i])
		}
	}
	if len(inputs) == len(r.schema.Inputs) {
		return r.applier, r.fields.cells
	}
	return r.schema.bind(inputs), cells
}
