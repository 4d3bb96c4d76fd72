package topk

import (
	"math"
	"runtime"
	"sync/atomic"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/process/offheap"
)

// panelSize is the number of vectors in a panel, which is scored against up to as many queries by one matrix product.
// Package gemm computes a product of that size on a single core.
const panelSize = 64

// BlockSize returns how many vectors of a length a full Block should have: whole panels, with about a million elements.
func BlockSize(dim int) int {
	const elements = 1 << 20
	return (1 + elements/(dim*panelSize)) * panelSize
}

// Slots returns the number of vectors for which a Block of n vectors takes memory.
func Slots(n int) int { return (n + panelSize - 1) / panelSize * panelSize }

// Store keeps the vectors of blocks somewhere else than in ordinary memory, such as in a temporary file. It returns a
// lasting copy of data, aligned like it. A Block refers to its Store, and thus keeps alive whatever owns the copy.
type Store func(data []byte) []byte

// Block holds some vectors in the layout of the search. Its vectors never change, so several indexes can share it. They
// are stored as they were given, by NewBlock, or in less memory by a CompactBuilder.
type Block struct {
	dim   int
	norms []float32 // the largest norm in each panel
	store Store

	// Only one of these is set.
	panels    []float32 // a [dim, panelSize] matrix for each panel; the last one is padded with zeros
	fractions []int16   // of a compact block: [vectors, dim], what its elements have beyond their codes

	quantized atomic.Pointer[quantized] // nil before Quantize, unless the block is compact
}

// NewBlock copies n ≥ 1 vectors of the length dim. The result of vector needs to be valid only until its next call.
// store may be nil.
func NewBlock(dim, n int, vector func(i int) []float32, store Store) *Block {
	b := &Block{dim: dim, norms: make([]float32, Slots(n)/panelSize), store: store}
	b.panels = allocateFor[float32](b, Slots(n)*dim)
	for i := range n {
		values, column := vector(i), b.panel(i / panelSize)[i%panelSize:]
		for j, y := range values {
			column[j*panelSize] = y
		}
		b.norms[i/panelSize] = max(b.norms[i/panelSize], Norm(values))
	}
	if store != nil {
		b.panels = buffer.View[float32](store(buffer.View[byte](b.panels)))
	}
	return b
}

// allocateFor returns n zeros for the vectors of b. If b has a store, they are on the heap, and garbage once it has copied
// them.
func allocateFor[T float32 | int16](b *Block, n int) []T {
	if b.store != nil {
		return make([]T, n)
	}
	return allocate[T](b, n)
}

// allocate returns n zeros that are valid while b is reachable. Few are on the heap, since a mapping takes whole pages
// and two system calls.
func allocate[T float32 | int16 | int8](b *Block, n int) []T {
	const small = 1 << 18
	if n <= small {
		return make([]T, n)
	}
	return offheap.Make[T](b, n)
}

func (b *Block) panel(at int) []float32 { return b.panels[at*b.dim*panelSize:][:b.dim*panelSize] }

// Vector copies vector i into dst.
func (b *Block) Vector(dst []float32, i int) {
	defer runtime.KeepAlive(b)
	if b.panels == nil {
		b.compactVector(dst, i)
		return
	}
	column := b.panel(i / panelSize)[i%panelSize:]
	for j := range b.dim {
		dst[j] = column[j*panelSize]
	}
}

// Norm returns the Euclidean norm of a vector.
func Norm(x []float32) float32 { return float32(math.Sqrt(linalg.DotSingles(x, x))) }
