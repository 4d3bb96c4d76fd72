package coded

import "parley/internal/linalg/buffer"

// Mapping computes a function of one feature, such as its bin, for the rows of a block. It calls the function once for
// each entry of a coded field, and not for each row. It does not suit hashed features, which share their columns.
type Mapping[T comparable] struct {
	First, End uint32 // the feature has the columns from First up to End
	// Of returns the result for a nonzero, and Absent is that of a row without one. If a row has both a number and its
	// missing indicator, the indicator's result counts, unless it is Absent.
	Of     func(column uint32, value float32) T
	Absent T

	fields []*Field
	tables [][]T // for each coded field, the results of its codes
	later  []T
}

// Begin prepares for the rows of a block.
func (m *Mapping[T]) Begin(b *Block) {
	m.fields = m.fields[:0]
	for i := range b.Fields {
		if f := &b.Fields[i]; m.First <= f.Columns[0] && f.Columns[0] < m.End {
			m.fields = append(m.fields, f)
		}
	}
	m.tables = buffer.Resize(m.tables, len(m.fields))
	for i, f := range m.fields {
		table := m.tables[i][:0]
		for code, column := range f.Columns {
			table = append(table, m.result(column, f.Value(code)))
		}
		m.tables[i] = append(table, m.Absent)
	}
}

func (m *Mapping[T]) result(column uint32, value float32) T {
	if value == 0 {
		return m.Absent
	}
	return m.Of(column, value)
}

// Fill sets dst to the results of the block's rows from first on.
func (m *Mapping[T]) Fill(dst []T, first int) {
	if len(m.fields) == 0 {
		buffer.Fill(dst, m.Absent)
		return
	}
	m.fillField(dst, 0, first)
	for field := 1; field < len(m.fields); field++ {
		m.later = buffer.Resize(m.later, len(dst))
		m.fillField(m.later, field, first)
		for i, x := range m.later {
			if x != m.Absent {
				dst[i] = x
			}
		}
	}
}

func (m *Mapping[T]) fillField(dst []T, field, first int) {
	f := m.fields[field]
	if !f.IsDense() {
		Lookup(dst, f, first, m.tables[field])
		return
	}
	last, result := float32(0), m.Absent
	for i, x := range f.Values[first:][:len(dst)] {
		if x != last {
			last, result = x, m.result(f.Columns[0], x)
		}
		dst[i] = result
	}
}
