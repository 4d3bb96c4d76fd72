package coded

import "parley/internal/linalg"

// A product with a coded field has two steps. A table with an element for each entry is filled from the weights, or is
// added to the gradient. And each row reads or adds to the element of its code. So the model, which may be far larger
// than the processor's caches, is touched once for each entry, and not once for each row.
//
// The loops over the rows take several fields at a time, which saves loads and stores of the rows' numbers, and lets the
// additions to a frequent code overlap. They do not use vector instructions, since on most processors those gather and
// scatter no faster than single loads and stores do.

// groupFields is the number of fields that one loop over the rows takes.
const groupFields = linalg.ColumnGroup

// tables has a table for each field of a group. Any code is a valid index, so the loops need no bounds checks. The
// padding puts the tables' first elements into different sets of the cache.
type tables [groupFields][MaxRows + 136]float64

// Multiplier multiplies the fields of blocks with vectors. It ignores the nonzeros in Block.CSR. The zero value is ready.
type Multiplier struct {
	tables  *tables
	columns [groupFields][]float32
}

// Vector is a vector with an element for each column, at Data[column*Stride].
type Vector[T float32 | float64] struct {
	Data   []T
	Stride int
}

// eachGroup calls visit with each field once: with groupFields at a time that are dense or have codes of the same width
// for all rows, and with the others alone.
func (m *Multiplier) eachGroup(fields []Field, visit func(group []*Field)) {
	if m.tables == nil {
		m.tables = new(tables)
	}
	var narrow, wide, dense, single []*Field
	for i := range fields {
		f, group := &fields[i], &wide
		switch {
		case f.IsDense():
			group = &dense
		case f.Rows != nil:
			group = &single
		case f.Narrow != nil:
			group = &narrow
		}
		*group = append(*group, f)
		if group == &single || len(*group) == groupFields {
			visit(*group)
			*group = (*group)[:0]
		}
	}
	for _, f := range append(narrow, wide...) {
		visit(append(single, f))
	}
	if len(dense) > 0 {
		visit(dense)
	}
}

// valuesOf returns the columns of a group of dense fields, which are valid until the next call.
func (m *Multiplier) valuesOf(group []*Field) [][]float32 {
	for i, f := range group {
		m.columns[i] = f.Values
	}
	return m.columns[:len(group)]
}

// AddMargins adds to each row's margin the dot product of the row and the weights.
func (m *Multiplier) AddMargins(margins []float64, fields []Field, weights Vector[float32]) {
	m.eachGroup(fields, func(group []*Field) {
		if group[0].IsDense() {
			var own [groupFields]float32
			for i, f := range group {
				own[i] = weights.Data[int(f.Columns[0])*weights.Stride]
			}
			linalg.AddColumns(margins, m.valuesOf(group), own[:])
			return
		}
		for i, f := range group {
			fillTable(m.tables[i][:], f, weights)
		}
		m.gather(margins, group)
	})
}

// fillTable sets each entry's element to its value times the weight of its column.
func fillTable(table []float64, f *Field, weights Vector[float32]) {
	table = table[:len(f.Columns)]
	for code, column := range f.Columns {
		table[code] = float64(weights.Data[int(column)*weights.Stride])
	}
	for code, x := range f.Values {
		table[code] *= float64(x)
	}
}

// AddExcessSquares adds to each row's element the sum of x² - 1 over its nonzeros x, which is 0 for one-hot features.
func (m *Multiplier) AddExcessSquares(dst []float64, fields []Field) {
	excess := func(x float32) float64 {
		if x == 0 {
			return 0
		}
		return float64(float64(x)*float64(x)) - 1
	}
	m.eachGroup(fields, func(group []*Field) {
		if group[0].IsDense() {
			for _, f := range group {
				for i, x := range f.Values {
					dst[i] += excess(x)
				}
			}
			return
		}
		for i, f := range group {
			for code := range f.Columns {
				m.tables[i][code] = excess(f.Value(code))
			}
		}
		m.gather(dst, group)
	})
}

// gather adds to each row's element the table elements of its codes.
func (m *Multiplier) gather(dst []float64, g []*Field) {
	for i, f := range g {
		m.tables[i][len(f.Columns)] = 0
	}
	switch f := g[0]; {
	case len(g) > 1 && f.Narrow != nil:
		gatherFour(dst, m.tables, f.Narrow, g[1].Narrow, g[2].Narrow, g[3].Narrow)
	case len(g) > 1:
		gatherFour(dst, m.tables, f.Wide, g[1].Wide, g[2].Wide, g[3].Wide)
	case f.Rows != nil:
		for at, row := range f.Rows {
			dst[row] += m.tables[0][f.Wide[at]]
		}
	case f.Narrow != nil:
		gatherOne(dst, m.tables, f.Narrow)
	default:
		gatherOne(dst, m.tables, f.Wide)
	}
}

// The loops over rows are not inlined, since their variables would then no longer fit into registers.
//
//go:noinline
func gatherFour[C uint8 | uint16](dst []float64, t *tables, a, b, c, d []C) {
	a, b, c, d, _ = a[:len(dst)], b[:len(dst)], c[:len(dst)], d[:len(dst)], t[0][0]
	for i := range dst {
		dst[i] += t[0][a[i]] + t[1][b[i]] + t[2][c[i]] + t[3][d[i]]
	}
}

//go:noinline
func gatherOne[C uint8 | uint16](dst []float64, t *tables, codes []C) {
	for i, code := range codes[:len(dst)] {
		dst[i] += t[0][code]
	}
}

// AddSums adds to each column's element of sums the sum over the rows of factor times value, and to its element of
// squares the sum of factor times value². Either may be without Data.
func (m *Multiplier) AddSums(sums, squares Vector[float64], fields []Field, factors []float64) {
	m.eachGroup(fields, func(group []*Field) {
		if group[0].IsDense() {
			m.addDenseSums(sums, group, factors, false)
			m.addDenseSums(squares, group, factors, true)
			return
		}
		m.scatter(factors, group)
		for i, f := range group {
			addTable(sums, f, m.tables[i][:])
			if squares.Data != nil {
				addTable(squares, f, m.tables[i][:])
			}
		}
	})
}

// addTable multiplies each entry's element of a table by its value, in place, and adds the product to its column.
func addTable(dst Vector[float64], f *Field, table []float64) {
	table = table[:len(f.Columns)]
	for code, x := range f.Values {
		table[code] *= float64(x)
	}
	if dst.Data == nil {
		return
	}
	for code, column := range f.Columns {
		dst.Data[int(column)*dst.Stride] += table[code]
	}
}

func (m *Multiplier) addDenseSums(dst Vector[float64], group []*Field, factors []float64, squared bool) {
	if dst.Data == nil {
		return
	}
	sums := linalg.DotColumns(factors, m.valuesOf(group), squared)
	for i, f := range group {
		dst.Data[int(f.Columns[0])*dst.Stride] += sums[i]
	}
}

// scatter sets each code's table element to the sum of the factors of its rows.
func (m *Multiplier) scatter(factors []float64, g []*Field) {
	for i, f := range g {
		clear(m.tables[i][:len(f.Columns)+1])
	}
	switch f := g[0]; {
	case len(g) > 1 && f.Narrow != nil:
		scatterFour(m.tables, factors, f.Narrow, g[1].Narrow, g[2].Narrow, g[3].Narrow)
	case len(g) > 1:
		scatterFour(m.tables, factors, f.Wide, g[1].Wide, g[2].Wide, g[3].Wide)
	case f.Rows != nil:
		for at, row := range f.Rows {
			m.tables[0][f.Wide[at]] += factors[row]
		}
	case f.Narrow != nil:
		scatterOne(m.tables, factors, f.Narrow)
	default:
		scatterOne(m.tables, factors, f.Wide)
	}
}

//go:noinline
func scatterFour[C uint8 | uint16](t *tables, factors []float64, a, b, c, d []C) {
	a, b, c, d, _ = a[:len(factors)], b[:len(factors)], c[:len(factors)], d[:len(factors)], t[0][0]
	for i, x := range factors {
		p, q, r, s := a[i], b[i], c[i], d[i]
		t[0][p] += x
		t[1][q] += x
		t[2][r] += x
		t[3][s] += x
	}
}

//go:noinline
func scatterOne[C uint8 | uint16](t *tables, factors []float64, codes []C) {
	for i, code := range codes[:len(factors)] {
		t[0][code] += factors[i]
	}
}
