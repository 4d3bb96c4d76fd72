package survey

import (
	"encoding/binary"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// The sample has as many rows as make sampleCells cells, within these bounds.
const (
	sampleCells                     = 500_000
	leastSampleRows, mostSampleRows = 100, 20_000
)

// A reservoir chooses a uniform sample of rows (Vitter 1985), with a hash of the row number as the random number.
type reservoir struct {
	size, seen uint64
	rows       []int64 // the position of each sampled row in the dataset
}

// offer returns the place of the next row in the sample, or -1.
func (r *reservoir) offer(position int64) int {
	r.seen++
	if r.seen <= r.size {
		r.rows = append(r.rows, position)
		return len(r.rows) - 1
	}
	at := scramble(r.seen-1) % r.seen
	if at >= r.size {
		return -1
	}
	r.rows[at] = position
	return int(at)
}

// A reservoirSampler keeps a sample of whole rows, to tell how columns relate to the label.
type reservoirSampler struct {
	reservoir
	cellBytes int      // longer cells are cut
	packed    []string // by row, since a string for each cell would keep the garbage collector busy
	buffer    []byte
}

func newSampler(columns int) *reservoirSampler {
	size := min(max(sampleCells/max(columns, 1), leastSampleRows), mostSampleRows)
	return &reservoirSampler{reservoir: reservoir{size: uint64(size)}, cellBytes: shownBytes}
}

// add offers the rows of a batch that are not to be skipped. first is the position of its row 0.
func (s *reservoirSampler) add(b *table.Batch, first int64, skip []bool) {
	for row, skipped := range skip {
		if skipped {
			continue
		}
		if at := s.offer(first + int64(row)); at == len(s.packed) {
			s.packed = append(s.packed, s.pack(b, row))
		} else if at >= 0 {
			s.packed[at] = s.pack(b, row)
		}
	}
}

// binaryCell is set in the end offset of a cell that holds the bits of a number. Most sampled cells are never read, so
// they are only formatted on demand.
const binaryCell = 1 << 31

// pack returns the cells of a row, preceded by the offsets of their boundaries. A missing cell is empty.
func (s *reservoirSampler) pack(b *table.Batch, row int) string {
	text := append(s.buffer[:0], make([]byte, 4*(len(b.Columns)+1))...)
	binary.LittleEndian.PutUint32(text, uint32(len(text)))
	for i := range b.Columns {
		flag := uint32(0)
		switch c := &b.Columns[i]; {
		case c.IsMissing(row):
		case c.Kind == table.Number:
			text, flag = binary.LittleEndian.AppendUint64(text, math.Float64bits(c.Numbers[row])), binaryCell
		default:
			cell := c.Cell(row)
			text = append(text, cell[:min(len(cell), s.cellBytes)]...)
		}
		binary.LittleEndian.PutUint32(text[4*(i+1):], uint32(len(text))|flag)
	}
	s.buffer = text
	return string(text)
}

// cell returns a cell of a sampled row.
func (s *reservoirSampler) cell(row, column int) string {
	bounds := []byte(s.packed[row][4*column:][:8])
	start, end := binary.LittleEndian.Uint32(bounds), binary.LittleEndian.Uint32(bounds[4:])
	text := s.packed[row][start&^binaryCell : end&^binaryCell]
	if end&binaryCell == 0 {
		return text
	}
	var digits [32]byte
	return string(table.AppendNumber(digits[:0], math.Float64frombits(binary.LittleEndian.Uint64([]byte(text)))))
}

// column returns the cells of a column in all sampled rows.
func (s *reservoirSampler) column(column int) []string {
	cells := make([]string, len(s.rows))
	for row := range cells {
		cells[row] = s.cell(row, column)
	}
	return cells
}

func scramble(n uint64) uint64 {
	return fold(fold(n+1, 0xa0761d6478bd642f), 0xe7037ed1a0b428db)
}

// shuffled returns the numbers from 0 to n - 1 in a fixed random order.
func shuffled(n int) []int {
	order := make([]int, n)
	for i := range order {
		at := scramble(uint64(i)) % uint64(i+1)
		order[i], order[at] = order[at], i
	}
	return order
}

// sampledColumn holds the values of a column in the sampled rows.
type sampledColumn struct {
	cells   []string
	numbers []float64 // of numbers and times, else nil; NaN is missing
	// distinct is Column.sampledValues, which each variant of a draft asks for again.
	distinct func() []string
}

func newSample(cells []string, r cell.Reading) sampledColumn {
	s := sampledColumn{cells: cells, distinct: distinctValues(cells)}
	if !r.IsNumber() && !r.IsTime() {
		return s
	}
	s.numbers = make([]float64, len(cells))
	for i, text := range cells {
		a := cellInfo{number: math.NaN()}
		if text != "" {
			a.read([]byte(text), r)
		}
		s.numbers[i] = a.number
	}
	return s
}

// present returns the rows that have a value.
func (s *sampledColumn) present() (rows []int) {
	for row, text := range s.cells {
		if text != "" && (s.numbers == nil || !math.IsNaN(s.numbers[row])) {
			rows = append(rows, row)
		}
	}
	return rows
}

// standardized returns numbers with mean 0 and variance 1. NaN becomes 0, as in training.
func standardized(xs []float64) []float64 {
	mean, variance := stat.PopMeanVariance(slices.DeleteFunc(slices.Clone(xs), math.IsNaN), nil)
	out := make([]float64, len(xs))
	for i, x := range xs {
		if !math.IsNaN(x) && variance > 0 {
			out[i] = (x - mean) / math.Sqrt(variance)
		}
	}
	return out
}

// pick returns the values of some rows.
func pick[T any](values []T, rows []int) []T { return buffer.Gather([]T{}, values, rows) }
