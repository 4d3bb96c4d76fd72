package coded

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
	"parley/internal/rows/batch"
)

// Matrix multiplies a block with the weights of a model that has many outputs. It takes a few rows at a time, and copies
// their numeric columns into a dense matrix that stays in the processor's cache. The caller gets their other nonzeros
// as sparse rows. Products are summed in float32, as far as one such matrix goes. The zero value is ready.
type Matrix struct {
	fields  []*Field // those in the matrix
	others  Block    // has the remaining fields
	outputs int
	weights []float32 // for each of fields, the weights of all outputs

	rows     int
	values   []float32 // the loaded rows of field j begin at j*matrixStride
	factors  []float32
	product  []float32
	doubles  []float64
	table    []float32
	sparse   batch.CSR
	expander Expander
}

// MatrixRows is the most rows that Matrix.Load takes. Its columns are an odd number of cache lines apart, so that they
// do not evict each other.
const MatrixRows, matrixStride = 256, MatrixRows + 16

// Begin prepares for a block. weights has the outputs of each column next to each other, like all sums and margins.
func (m *Matrix) Begin(b *Block, weights []float32, outputs int) {
	m.fields, m.weights, m.outputs = m.fields[:0], m.weights[:0], outputs
	m.others = Block{CSR: b.CSR, Fields: m.others.Fields[:0]}
	for i := range b.Fields {
		if f := &b.Fields[i]; f.Rows == nil && f.Columns[0] == f.Columns[len(f.Columns)-1] {
			m.fields, m.weights = append(m.fields, f), append(m.weights, weights[int(f.Columns[0])*outputs:][:outputs]...)
		} else {
			m.others.Fields = append(m.others.Fields, *f)
		}
	}
	m.values = buffer.Resize(m.values, len(m.fields)*matrixStride)
}

func (m *Matrix) column(j int) []float32 { return m.values[j*matrixStride:][:m.rows] }

// Load copies the block's rows from first up to end, which the other methods then number from 0. It returns these rows
// without the columns of the matrix. They are valid until the next call.
func (m *Matrix) Load(first, end int) *batch.CSR {
	m.rows = end - first
	for j, f := range m.fields {
		if f.IsDense() {
			copy(m.column(j), f.Values[first:end])
			continue
		}
		m.table = append(m.table[:0], f.Values...)
		if f.Values == nil {
			m.table = append(m.table, 1)
		}
		m.table = append(m.table, 0)
		Lookup(m.column(j), f, first, m.table)
	}
	m.expander.Expand(&m.sparse, &m.others, first, end)
	return &m.sparse
}

// AddMargins adds the products of some rows and the weights to dst.
func (m *Matrix) AddMargins(dst []float64, rows []int) {
	n := m.outputs
	m.product = buffer.Resize(m.product, m.rows*n)
	gemm.Float32(gemm.Transposed, gemm.AsIs, m.rows, n, len(m.fields), m.values, matrixStride, m.weights, n, m.product, n)
	m.doubles = linalg.AppendDoubles(m.doubles[:0], m.product)
	for at, row := range rows {
		linalg.AddScaled(dst[at*n:][:n], m.doubles[row*n:][:n], 1)
	}
}

// AddSums adds to the sums of each column its values in some rows, times the factors of these rows.
func (m *Matrix) AddSums(sums, factors []float64, rows []int) {
	n := m.outputs
	m.factors, m.product = buffer.Zeros(m.factors, m.rows*n), buffer.Resize(m.product, len(m.fields)*n)
	for at, row := range rows {
		linalg.Round(m.factors[row*n:][:n], factors[at*n:][:n])
	}
	// The probabilities of unlikely classes would give subnormal products, which take a hundred times as long.
	largest := float32(0)
	if least, most := linalg.Bounds(factors[:len(rows)*n]); len(rows) > 0 {
		largest = float32(max(-least, most))
	}
	negligible := math.Float32bits(largest*0x1p-64) << 1
	for i, x := range m.factors {
		if math.Float32bits(x)<<1 < negligible {
			m.factors[i] = 0
		}
	}
	gemm.Float32(gemm.AsIs, gemm.AsIs, len(m.fields), n, m.rows, m.values, matrixStride, m.factors, n, m.product, n)
	m.doubles = linalg.AppendDoubles(m.doubles[:0], m.product)
	for j, f := range m.fields {
		linalg.AddScaled(sums[int(f.Columns[0])*n:][:n], m.doubles[j*n:][:n], 1)
	}
}

// Square replaces the loaded values by their squares. It sets each row's excess to their sum minus their number, which
// is about 0 for a typical row of standardized columns.
func (m *Matrix) Square(excess []float64) {
	m.product = buffer.Zeros(m.product, m.rows)
	for j := range m.fields {
		column := m.column(j)
		linalg.Multiply(column, column, column)
		if !linalg.Finite(column) { // AddSums multiplies the rows that it leaves out by 0, which must give 0
			for i, x := range column {
				column[i] = min(x, math.MaxFloat32)
			}
		}
		linalg.AddTo(m.product, column)
	}
	for i, sum := range m.product {
		excess[i] = float64(sum) - float64(len(m.fields))
	}
}
