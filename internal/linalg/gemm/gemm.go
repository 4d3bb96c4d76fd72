// Package gemm multiplies dense matrices of float32. It gives the same bits
// on every machine and with any number of cores. The element in row i and column j of the
// product of op(A) [m, k] and op(B) [k, n] is
//
//	x = 0
//	for p < k { x += a[i][p] * b[p][j] }
//
// where each product and each sum is rounded, one after the other. So it changes nothing
// how a matrix is cut into blocks, and who multiplies which.
//
// A kernel keeps a tile of the product in registers, and reads both factors where they are. Only a transposed
// B is copied first. tools/kernelgen writes kernels for AVX2, AVX-512 and NEON. The portable kernel is Go, and the
// tests compare them with ==.
//
// The kernels have no fused multiply-add. In float32 only hardware has one, so the portable kernel would have
// to emulate it. Arithmetic therefore limits them, and not memory, so packing the factors would gain nothing.
//
// The functions hold no state, and any goroutine may call
// them. A product uses as many goroutines of its own as there are cores, and returns after the
// last one.
package gemm

import (
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// Op says how a factor stands in memory.
type Op bool

const (
	AsIs       Op = false // [rows, columns], row by row
	Transposed Op = true  // its transpose does
)

const badLength = "gemm: a matrix is outside of its slice"

// Float32 sets c [m, n] to op(a)·op(b); op(a) is [m, k] and op(b) [k, n]. Rows of what is in memory are lda,
// ldb and ldc elements apart.
func Float32(opA, opB Op, m, n, k int, a []float32, lda int, b []float32, ldb int, c []float32, ldc int) {
	multiply(single, opA, opB, m, n, k, a, lda, b, ldb, c, ldc)
}

// Transpose copies the bits of src[j*stride+p] to dst[p*dstStride+j], for j < columns and p < depth. Both are above 0.
func Transpose(dst []float32, dstStride int, src []float32, stride, columns, depth int) {
	check(AsIs, depth, columns, dstStride, len(dst))
	check(AsIs, columns, depth, stride, len(src))
	single.transpose(dst, dstStride, src, stride, columns, depth)
}

// kernel is the code for one instruction set.
type kernel struct {
	// multiply sets a block of at most taskColumns columns to the product, or adds to it. No dimension is 0.
	multiply func(b block, add bool)
	// transpose is Transpose without its checks.
	transpose func(dst []float32, dstStride int, src []float32, stride, columns, depth int)
}

// block is a product of matrices that are parts of others: a[i*aRow+p*aStep], b[p*bStep+j] and c[i*cRow+j].
type block struct {
	rows, columns, depth     int
	a, b, c                  []float32
	aRow, aStep, bStep, cRow int
}

const (
	// A task, which one goroutine does, is so many rows and columns of the product.
	taskRows, taskColumns = 64, 64
	// depthBlock rows of a task's part of B stay in the first-level cache.
	depthBlock = 96
	// packedFloats bounds the part of a transposed B that is copied at a time, unless one task needs more.
	packedFloats = 1 << 18
)

// panelPool keeps the memory of panels.
var panelPool = sync.Pool{New: func() any { return new([]float32) }}

// check panics unless a matrix is within its slice.
func check(op Op, rows, columns, stride, length int) {
	if op == Transposed {
		rows, columns = columns, rows
	}
	if rows < 0 || columns < 0 || stride < columns || rows > 0 && columns > 0 && (rows-1)*stride+columns > length {
		panic(badLength)
	}
}

func multiply(kernel *kernel, opA, opB Op, m, n, k int, a []float32, lda int, b []float32, ldb int, c []float32, ldc int) {
	check(opA, m, k, lda, len(a))
	check(opB, k, n, ldb, len(b))
	check(AsIs, m, n, ldc, len(c))
	all := block{rows: m, columns: n, depth: k, a: a, b: b, c: c, aRow: lda, aStep: 1, bStep: ldb, cRow: ldc}
	if opA == Transposed {
		all.aRow, all.aStep = 1, lda
	}
	switch {
	case m == 0 || n == 0:
	case k == 0:
		for i := range m {
			clear(c[i*ldc:][:n])
		}
	case opB == AsIs:
		kernel.runTasks(all, taskColumns)
	default:
		kernel.multiplyTransposed(all)
	}
}

// multiplyTransposed multiplies by a B whose rows in memory are the columns. It copies them to panels of
// taskColumns columns.
func (k *kernel) multiplyTransposed(all block) {
	panel := taskColumns * all.depth
	most := taskColumns * min(ceilDiv(all.columns, taskColumns), max(1, packedFloats/panel))
	packed := panelPool.Get().(*[]float32)
	defer panelPool.Put(packed)
	*packed = buffer.Resize(*packed, most*all.depth)
	for from := 0; from < all.columns; from += most {
		some := all
		some.columns, some.b, some.bStep, some.c = min(most, all.columns-from), *packed, taskColumns, all.c[from:]
		for j := 0; j < some.columns; j += taskColumns {
			k.transpose(some.b[j*all.depth:][:panel], taskColumns, all.b[(from+j)*all.bStep:], all.bStep, min(taskColumns, some.columns-j), all.depth)
		}
		k.runTasks(some, panel)
	}
}

// runTasks multiplies on all cores. The columns of B for neighbouring tasks begin panel elements apart.
func (k *kernel) runTasks(all block, panel int) {
	across := ceilDiv(all.columns, taskColumns)
	parallel.Do(ceilDiv(all.rows, taskRows)*across, all.rows*all.columns*all.depth/128, func(task int) {
		i, j, some := task/across*taskRows, task%across*taskColumns, all
		some.rows, some.columns, some.c = min(taskRows, all.rows-i), min(taskColumns, all.columns-j), all.c[i*all.cRow+j:]
		for p := 0; p < all.depth; p += depthBlock {
			some.depth, some.a, some.b = min(depthBlock, all.depth-p), all.a[i*all.aRow+p*all.aStep:], all.b[task%across*panel+p*all.bStep:]
			k.multiply(some, p > 0)
		}
	})
}

func ceilDiv(n, by int) int { return (n + by - 1) / by }
