package coded

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"parley/internal/rows/batch"
	"parley/internal/storage/rowstore"
)

// naiveTable has a column and a value for each field and row.
type naiveTable struct {
	fields        []Cells
	rows, columns int
}

// randomTable has categories and numbers with few or many values, which few or all rows have.
func randomTable(g *rand.Rand, rows int) (t naiveTable) {
	t.rows = rows
	for range 1 + g.IntN(24) {
		distinct, density := []int{1, 3, 255, 256, 300, 100_000}[g.IntN(6)], []float64{0, 0.05, 0.7, 1, 1}[g.IntN(5)]
		f, first := Cells{Number: NoColumn}, uint32(t.columns)
		if g.IntN(2) == 0 {
			f.Number = first
		}
		for range rows {
			column, value := first+g.Uint32N(uint32(distinct)), float32(1)
			switch {
			case g.Float64() >= density:
				column = NoColumn
			case f.Number != NoColumn && g.IntN(9) == 0: // the missing indicator
				column = first + 1
			case f.Number != NoColumn:
				column, value = first, float32(column-first)/16-1.03
			}
			f.Columns, f.Values = append(f.Columns, column), append(f.Values, value)
		}
		t.fields, t.columns = append(t.fields, f), t.columns+distinct+1
	}
	return t
}

// build adds the rows in batches of a size.
func (t naiveTable) build(b *Builder, size int) *Block {
	b.Reset()
	b.Rows.Labels = make([]float32, t.rows)
	for first := 0; first < t.rows; first += size {
		for i, f := range t.fields {
			end := min(first+size, t.rows)
			b.Add(i, Cells{Columns: f.Columns[first:end], Values: f.Values[first:end], Number: f.Number}, nil)
		}
	}
	return b.Finish()
}

func (t naiveTable) row(i int) (columns []uint32, values []float32) {
	for _, f := range t.fields {
		if f.Columns[i] != NoColumn {
			columns, values = append(columns, f.Columns[i]), append(values, f.Values[i])
		}
	}
	return columns, values
}

func eachTable(check func(g *rand.Rand, table naiveTable, b *Block)) {
	var builder Builder
	for seed := range uint64(30) {
		g := rand.New(rand.NewPCG(seed, 1))
		table := randomTable(g, []int{1, 50, 3001}[seed%3])
		check(g, table, table.build(&builder, 1+g.IntN(table.rows)))
	}
}

func checkRows(t *testing.T, table naiveTable, b *Block, first int) {
	t.Helper()
	var rows batch.CSR
	new(Expander).Expand(&rows, b, first, table.rows)
	for i := range table.rows - first {
		columns, values, _ := rows.Known(i, math.MaxInt)
		wantColumns, wantValues := table.row(first + i)
		if !slices.Equal(columns, wantColumns) || !slices.Equal(values, wantValues) {
			t.Fatalf("row %d has %v and %v, want %v and %v", first+i, columns, values, wantColumns, wantValues)
		}
	}
}

func TestBlockHasItsRows(t *testing.T) {
	store := new(rowstore.Budget).NewStore(t.TempDir())
	defer store.Close()
	var buffer rowstore.Buffer[Block]
	eachTable(func(g *rand.Rand, table naiveTable, b *Block) {
		checkRows(t, table, b, g.IntN(table.rows))
		checkRows(t, table, b.WithColumns(b.AppendColumns(nil)), 0)
		if item := store.PutOnDisk(b); item != nil { // the temporary directory may be in memory
			checkRows(t, table, rowstore.Get(item, &buffer), 0)
		}
		if !reflect.DeepEqual(b, table.build(new(Builder), table.rows)) {
			t.Fatal("the block depends on the size of the batches")
		}
	})
}

// The codes of a full block suffice if each row has a category of its own, or all but one have.
func TestAllCodes(t *testing.T) {
	f := Cells{Number: NoColumn, Values: slices.Repeat([]float32{1}, MaxRows)}
	for column := range uint32(MaxRows) {
		f.Columns = append(f.Columns, MaxRows-column)
	}
	table := naiveTable{[]Cells{f}, MaxRows, MaxRows + 1}
	for range 2 {
		b := table.build(new(Builder), 5000)
		checkRows(t, table, b, 0)
		checkProducts(t, new(Multiplier), rand.New(rand.NewPCG(1, 1)), table, b)
		f.Columns[7] = NoColumn
	}
}

func checkProducts(t *testing.T, m *Multiplier, g *rand.Rand, table naiveTable, b *Block) {
	t.Helper()
	stride := 1 + g.IntN(2)
	weights, factors := make([]float32, table.columns*stride), make([]float64, table.rows)
	for i := range weights {
		weights[i] = g.Float32() - 0.5
	}
	var got, want [4][]float64 // margins, excess squares, sums and squares
	for i, n := range []int{table.rows, table.rows, len(weights), len(weights)} {
		got[i], want[i] = make([]float64, n), make([]float64, n)
	}
	for i := range factors {
		factors[i] = g.NormFloat64()
		columns, values := table.row(i)
		for j, column := range columns {
			key, x := int(column)*stride, float64(values[j])
			want[0][i] += x * float64(weights[key])
			want[1][i] += x*x - 1
			want[2][key] += factors[i] * x
			want[3][key] += factors[i] * x * x
		}
	}
	m.AddMargins(got[0], b.Fields, Vector[float32]{weights, stride})
	m.AddExcessSquares(got[1], b.Fields)
	sums, squares, none := Vector[float64]{got[2], stride}, Vector[float64]{got[3], stride}, Vector[float64]{}
	if g.IntN(2) == 0 {
		m.AddSums(sums, squares, b.Fields, factors)
	} else {
		m.AddSums(sums, none, b.Fields, factors)
		m.AddSums(none, squares, b.Fields, factors)
	}
	for i := range got {
		if !slices.EqualFunc(got[i], want[i], func(x, y float64) bool { return math.Abs(x-y) < 1e-9*(1+math.Abs(y)) }) {
			t.Fatalf("result %d differs from the naive one for %d rows", i, table.rows)
		}
	}
}

func TestProducts(t *testing.T) {
	var m Multiplier
	eachTable(func(g *rand.Rand, table naiveTable, b *Block) { checkProducts(t, &m, g, table, b) })
}

func TestPick(t *testing.T) {
	var x Expander
	var got batch.CSR
	eachTable(func(g *rand.Rand, table naiveTable, b *Block) {
		rows := slices.Sorted(slices.Values(g.Perm(table.rows)[:1+table.rows/9]))
		x.Pick(&got, b, rows)
		for at, row := range rows {
			columns, values, _ := got.Known(at, math.MaxInt)
			if c, v := table.row(row); !slices.Equal(columns, c) || !slices.Equal(values, v) {
				t.Fatalf("row %d has %v and %v, want %v and %v", row, columns, values, c, v)
			}
		}
	})
}

// The products of a Matrix and of the sparse rows that it leaves are those of the whole rows.
func TestMatrix(t *testing.T) {
	const outputs = 5
	var m Matrix
	eachTable(func(g *rand.Rand, table naiveTable, b *Block) {
		first := g.IntN(table.rows)
		n := min(MatrixRows, table.rows-first)
		rows, weights := g.Perm(n)[:1+n/2], make([]float32, table.columns*outputs)
		for i := range weights {
			weights[i] = float32(i%101-50) / 1e5
		}
		m.Begin(b, weights, outputs)
		rest, factors := m.Load(first, first+n), make([]float64, len(rows)*outputs)
		margins, sums := make([]float64, len(factors)), make([]float64, len(weights))
		add := func(i int, columns []uint32, values []float32, sign float64) {
			for j, column := range columns {
				key, x := int(column)*outputs+i%outputs, sign*float64(values[j])
				margins[i] += x * float64(weights[key])
				sums[key] += x * factors[i]
			}
		}
		for i := range factors {
			factors[i] = g.NormFloat64() / 1e4
			columns, values := table.row(first + rows[i/outputs])
			add(i, columns, values, -1)
			columns, values, _ = rest.Known(rows[i/outputs], math.MaxInt)
			add(i, columns, values, 1)
		}
		m.AddMargins(margins, rows)
		m.AddSums(sums, factors, rows)
		if slices.ContainsFunc(append(sums, margins...), func(x float64) bool { return !(math.Abs(x) < 1e-5) }) {
			t.Fatalf("the products of %d rows differ from the naive ones", n)
		}
	})
}

func TestLookup(t *testing.T) {
	eachTable(func(g *rand.Rand, table naiveTable, b *Block) {
		first := g.IntN(table.rows)
		got := make([]uint32, g.IntN(table.rows-first))
		for _, f := range b.Fields {
			if f.IsDense() {
				continue
			}
			Lookup(got, &f, first, append(slices.Clone(f.Columns), NoColumn))
			for i, column := range got {
				columns, _ := table.row(first + i)
				at := slices.IndexFunc(columns, func(c uint32) bool { return f.Columns[0] <= c && c <= f.Columns[len(f.Columns)-1] })
				if at < 0 && column != NoColumn || at >= 0 && column != columns[at] {
					t.Fatalf("row %d with the columns %v gets %d", first+i, columns, column)
				}
			}
		}
	})
}

func BenchmarkGradient65536(b *testing.B) {
	table := randomTable(rand.New(rand.NewPCG(3, 1)), MaxRows)
	block, m := table.build(new(Builder), MaxRows), new(Multiplier)
	margins, weights, sums := make([]float64, MaxRows), make([]float32, table.columns), make([]float64, table.columns)
	for b.Loop() {
		m.AddMargins(margins, block.Fields, Vector[float32]{weights, 1})
		m.AddSums(Vector[float64]{sums, 1}, Vector[float64]{}, block.Fields, margins)
	}
}
