package topk

import (
	"runtime"

	"parley/internal/linalg/buffer"
)

// CompactBuilder makes blocks that take 3 bytes for each element instead of 5, for vectors whose last bits do not matter.
// An element is rounded to 2⁻²⁴ of the largest one of its vector, and so changes a score about as little as float32 does.
// Its highest byte is then its 8-bit code, so the block needs only the other two besides. Searches are exact for the
// rounded vectors, which do not depend on their block. A builder is not safe for concurrent use.
type CompactBuilder struct {
	Dim int

	elements []int32 // in fixed point, vector by vector
	steps    []float32
}

// Len returns the number of vectors that wait for Finish.
func (c *CompactBuilder) Len() int { return len(c.steps) }

// Add adds a vector.
func (c *CompactBuilder) Add(vector []float32) {
	c.steps = append(c.steps, toFixedPoint(c.next(), vector))
}

// Copy adds vector i of a compact block, without rounding it again.
func (c *CompactBuilder) Copy(from *Block, i int) {
	q := from.quantized.Load()
	codes, elements := q.codesOf(i), c.next()
	for j, fraction := range from.fractionsOf(i) {
		elements[j] = fixedPoint(codes[codeOffset(j)], fraction)
	}
	c.steps = append(c.steps, q.steps[i])
	runtime.KeepAlive(from)
}

// next returns the memory for the elements of one more vector.
func (c *CompactBuilder) next() []int32 {
	c.elements = append(c.elements, make([]int32, c.Dim)...)
	return c.elements[len(c.elements)-c.Dim:]
}

// Finish returns a block of the vectors, of which there must be some, and empties the builder. store may be nil. It gets
// only the fractions, of which a search reads few.
func (c *CompactBuilder) Finish(store Store) *Block {
	n := c.Len()
	b := &Block{dim: c.Dim, norms: make([]float32, Slots(n)/panelSize), store: store}
	b.fractions = allocateFor[int16](b, len(c.elements))
	for at, element := range c.elements {
		b.fractions[at] = int16(element) // what rounding to the code leaves, from -2¹⁵ to 2¹⁵-1
	}
	q := newQuantized(b, n)
	b.quantized.Store(q)
	vector := make([]float32, c.Dim)
	for i, step := range c.steps {
		q.set(i, c.elements[i*c.Dim:][:c.Dim], step)
		b.Vector(vector, i)
		b.norms[i/panelSize] = max(b.norms[i/panelSize], Norm(vector))
	}
	if store != nil {
		b.fractions = buffer.View[int16](store(buffer.View[byte](b.fractions)))
	}
	c.elements = c.elements[:0]
	c.steps = c.steps[:0]
	return b
}

func (b *Block) fractionsOf(i int) []int16 { return b.fractions[i*b.dim:][:b.dim] }

func fixedPoint(code int8, fraction int16) int32 { return int32(code)<<fractionBits + int32(fraction) }

// compactVector is Block.Vector for a compact block.
func (b *Block) compactVector(dst []float32, i int) {
	q := b.quantized.Load()
	codes, unit := q.codesOf(i), q.steps[i]/(1<<fractionBits)
	for j, fraction := range b.fractionsOf(i) {
		dst[j] = float32(fixedPoint(codes[codeOffset(j)], fraction)) * unit
	}
}
