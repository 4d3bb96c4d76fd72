package linalg

// Table is a row-major matrix whose rows are numbered from First on. Its methods move some rows, named by an
// index, from or to a packed list of these. They prefetch the rows.
type Table struct {
	Data  []float32
	Width int
	First uint32
}

func (t Table) row(i uint32) []float32 { return rowOf(t.Data, i-t.First, t.Width) }

// Gather copies rows to dst.
func (t Table) Gather(dst []float32, index []uint32) {
	for i := t.begin(gatherRows, index, dst); i < len(index); i++ {
		copy(dst[i*t.Width:], t.row(index[i]))
	}
}

// Take is Gather, and then sets the rows to 0.
func (t Table) Take(dst []float32, index []uint32) {
	for i := t.begin(takeRows, index, dst); i < len(index); i++ {
		copy(dst[i*t.Width:], t.row(index[i]))
		clear(t.row(index[i]))
	}
}

// Put sets rows to those of src.
func (t Table) Put(index []uint32, src []float32) {
	for i := t.begin(putRows, index, src); i < len(index); i++ {
		copy(t.row(index[i]), src[i*t.Width:])
	}
}

// Add adds the rows of src to rows.
func (t Table) Add(index []uint32, src []float32) {
	for i := t.begin(addToRows, index, src); i < len(index); i++ {
		AddTo(t.row(index[i]), src[i*t.Width:][:t.Width])
	}
}

// rowOperation names a method of Table for simdMoveRows. Passing its kernel as a function value instead would make the
// compiler put the callers' buffers on the heap, since it could not tell that the kernel does not keep them.
type rowOperation int

const (
	gatherRows rowOperation = iota
	takeRows
	putRows
	addToRows
)

// begin checks the lengths, and returns how many rows a kernel has taken. It stops at a row that is out of bounds.
func (t Table) begin(operation rowOperation, index []uint32, packed []float32) int {
	if t.Width < 1 || len(packed) != len(index)*t.Width {
		panic(badLength)
	}
	if !useSIMD || len(index) == 0 || len(t.Data) == 0 {
		return 0
	}
	return simdMoveRows(operation, t, index, packed)
}
