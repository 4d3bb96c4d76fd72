package topk

import (
	"math"
	"runtime"

	"parley/internal/linalg"
)

// quantized has the vectors of a Block rounded to 8 bits. A single query is limited by memory bandwidth, so it bounds its
// scores from these first, and computes only those exactly that may be among the best.
type quantized struct {
	// codes has the shape [panels, pairs of elements, panelSize, 2], since one instruction multiplies and adds two
	// neighbors. Vectors of an odd length are padded with a zero.
	codes []int8
	steps []float32 // for each vector: an element is within step/2 of code·step
	even  int       // the padded length of a vector
}

// newQuantized returns the codes of n vectors of zeros, in memory that b owns.
func newQuantized(b *Block, n int) *quantized {
	even := b.dim + b.dim%2
	return &quantized{codes: allocate[int8](b, Slots(n)*even), steps: make([]float32, Slots(n)), even: even}
}

// codesOf returns the codes from the first one of vector i on. That of its element j is at codeOffset(j).
func (q *quantized) codesOf(i int) []int8 {
	return q.codes[i/panelSize*panelSize*q.even+i%panelSize*2:]
}

func codeOffset(j int) int { return (j&^1)*panelSize + j&1 }

// fractionBits is how many bits below the code a fixed-point element has.
const fractionBits = 16

// toFixedPoint sets dst to the values in units of step·2⁻¹⁶, and returns the step, by which the largest magnitude is 127.
func toFixedPoint(dst []int32, values []float32) (step float32) {
	largest := float32(underflow)
	for _, y := range values {
		if magnitude := float32(math.Abs(float64(y))); magnitude > largest {
			largest = magnitude
		}
	}
	step = largest / math.MaxInt8
	perUnit := (1 << fractionBits) / float64(step)
	for j, y := range values {
		dst[j] = int32(math.RoundToEven(float64(y) * perUnit))
	}
	return step
}

// set rounds the fixed-point elements of vector i to whole steps.
func (q *quantized) set(i int, elements []int32, step float32) {
	q.steps[i] = step
	codes := q.codesOf(i)
	for j, element := range elements {
		codes[codeOffset(j)] = int8((element + 1<<(fractionBits-1)) >> fractionBits)
	}
}

// Quantize speeds up searches with a single query. It adds an 8-bit copy of the vectors, which takes a quarter more
// memory. It does nothing on processors without the SIMD kernel, on which a matrix product of the exact vectors is
// faster. Searches may run meanwhile.
func (b *Block) Quantize() {
	if !useSIMD || b.quantized.Load() != nil {
		return
	}
	n := len(b.norms) * panelSize
	q := newQuantized(b, n)
	values, elements := make([]float32, b.dim), make([]int32, b.dim)
	for i := range n {
		b.Vector(values, i)
		q.set(i, elements, toFixedPoint(elements, values))
	}
	b.quantized.Store(q)
	runtime.KeepAlive(b)
}

// roundedQuery is a query in integers, by which codes are multiplied.
type roundedQuery struct {
	elements []int16 // the query times scale, padded to an even length
	scale    float64
	// margin is the most by which a score, times scale and in steps of its item, can exceed the product of the integers.
	margin float32
}

func roundQuery(x []float32) *roundedQuery {
	var largest, sum float64
	for _, element := range x {
		largest = max(largest, math.Abs(float64(element)))
		sum += math.Abs(float64(element))
	}
	// The scale is as large as it can be without overflowing an element, or the 32-bit sum of its products with codes.
	n := float64(len(x))
	q := &roundedQuery{elements: make([]int16, len(x)+len(x)%2), scale: 1}
	if largest > 0 {
		q.scale = min(math.MaxInt16/largest, (math.MaxInt32/math.MaxInt8-n)/sum)
	}
	for j, element := range x {
		q.elements[j] = int16(math.RoundToEven(float64(element) * q.scale))
	}
	// There are three errors. A code is off by half a step, weighted by |x|. An element of the query is off by a half,
	// weighted by a code of up to 127. And each of the n additions of the exact score, like the few operations of its
	// bound, can be off by 2⁻²⁴ of the sum of all magnitudes.
	ofCodes := 0.501 + float64(float64(math.MaxInt8*(n+8))*0x1p-24)
	ofQuery := float64(0.501 * math.MaxInt8 * n)
	q.margin = float32(float64(float64(ofCodes*sum)*q.scale) + ofQuery)
	return q
}

// boundScoresPortable sets dst to upper bounds of the scores of a panel, times the scale of the query x.
func boundScoresPortable(dst *[panelSize]float32, x []int16, codes []int8, steps *[panelSize]float32, margin float32) {
	var sums [panelSize]int32
	for j := 0; j < len(x); j += 2 {
		first, second := int32(x[j]), int32(x[j+1])
		pairs := (*[2 * panelSize]int8)(codes[j*panelSize:])
		for i := range sums {
			sums[i] += first*int32(pairs[2*i]) + second*int32(pairs[2*i+1])
		}
	}
	for i, sum := range sums {
		dst[i] = (float32(sum) + margin) * steps[i]
	}
}

// scan offers the selection those items of a quantized panel that it admits, and whose bounds reach its floor.
func (s *selection) scan(p *panel, q *quantized) {
	if s.rounded == nil {
		s.rounded = roundQuery(s.Vector)
		s.scratch = make([]float32, len(s.Vector))
	}
	first := p.at * panelSize
	var all [panelSize]float32
	bounds := all[:len(p.items)]
	if math.IsInf(float64(s.floor), -1) { // any score will do, as for long with a query that admits few items
		for i := range bounds {
			bounds[i] = float32(math.Inf(1))
		}
	} else {
		boundScores(&all, s.rounded.elements, q.codesOf(first), (*[panelSize]float32)(q.steps[first:]), s.rounded.margin)
	}
	least := float32((float64(s.floor) - underflow) * s.rounded.scale)
	for i := 0; i < len(bounds); i++ {
		if bounds[i] < least {
			i += linalg.FirstAtLeast(bounds[i:], least)
		}
		if i < len(bounds) && s.admits(p.items[i]) {
			p.block.Vector(s.scratch, first+i)
			s.add(Scored{p.items[i], dot(s.Vector, s.scratch)})
		}
	}
}

// dot adds the products in the order of package gemm, so that both give a score the same bits.
func dot(x, y []float32) (sum float32) {
	for j, element := range x {
		sum += float32(element * y[j])
	}
	return sum
}
