package topk

import (
	"math"
	"runtime"
	"slices"

	"parley/internal/linalg"
)

// quantized has the panels of a Block rounded to 8 bits. A single query is limited by memory bandwidth, so it
// estimates its scores from these first, and reads the exact panel only if it may contain one of the best items. The
// estimates have a known error bound, so the result stays exact.
type quantized struct {
	codes []int8
	steps []float32 // each panel's quantization step: an element is within step/2 of code·step
}

// Quantize speeds up searches with a single query. It adds an 8-bit copy of the vectors, which takes a quarter more
// memory, and does nothing on processors without the SIMD kernel. Searches may run meanwhile.
func (b *Block) Quantize() {
	if !wide || b.quantized.Load() != nil {
		return
	}
	q := &quantized{codes: allocate[int8](b, len(b.panels)), steps: make([]float32, len(b.norms))}
	for at := range q.steps {
		panel := b.panel(at)
		q.steps[at] = quantize(q.codes[at*len(panel):][:len(panel)], panel)
	}
	b.quantized.Store(q)
	runtime.KeepAlive(b)
}

// quantize sets codes to the values in whole steps, and returns the step, by which the largest magnitude is 127.
func quantize(codes []int8, values []float32) (step float32) {
	const signBit = 1 << 31
	largest := math.Float32bits(underflow) // magnitudes are ordered like their bits, which are faster to compare
	for _, y := range values {
		largest = max(largest, math.Float32bits(y)&^signBit)
	}
	step = math.Float32frombits(largest) / math.MaxInt8
	// From 2²³ to 2²⁴ the float32 values are the integers. So adding 1.5·2²³ rounds to the nearest integer, and leaves it
	// in the lowest bits.
	const rounder = 3 << 22
	perStep := 1 / step
	for i, y := range values {
		codes[i] = int8(math.Float32bits(float32(y*perStep) + rounder))
	}
	return step
}

// estimateError returns the most by which an estimated score of the query x can be wrong, in steps: half a step for each
// element of the item, weighted by |x|. Rounding adds to that. Both the estimate and the score are float32 sums of len(x)
// products of up to 127 steps, and each addition can be off by 2⁻²⁴ of the whole.
func estimateError(x []float32) (steps float64) {
	codeError := 0.501 + float64(float64(2*math.MaxInt8*len(x))*0x1p-24)
	for _, element := range x {
		steps += float64(codeError * math.Abs(float64(element)))
	}
	return steps
}

// mayImprove reports whether a panel may have an item for the selection: one that it admits, and whose estimated score
// reaches its floor after adding the largest possible error.
func (s *selection) mayImprove(p *panel) bool {
	q := p.block.quantized.Load()
	if q == nil {
		return true
	}
	if math.IsInf(float64(s.floor), -1) { // any score will do, as for long with a query that admits few items
		return slices.ContainsFunc(p.items, s.admits)
	}
	var all [panelSize]float32
	size := panelSize * len(s.Vector)
	mulCodes(&all, s.Vector, q.codes[p.at*size:][:size])
	estimates := all[:len(p.items)]
	least := float32((float64(s.floor)-underflow)/float64(q.steps[p.at]) - s.estimateError)
	for i := 0; i < len(estimates); i++ {
		i += linalg.FirstAtLeast(estimates[i:], least)
		if i < len(estimates) && s.admits(p.items[i]) {
			return true
		}
	}
	return false
}
