package main

import (
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// Predicates of AVX-512's integer comparisons, in Go's operand order: the second operand against the first.
const (
	equal, less, lessEqual          = operand.U8(0), operand.U8(1), operand.U8(2)
	notEqual, greaterEqual, greater = operand.U8(4), operand.U8(5), operand.U8(6)
)

// quads returns a 512-bit register whose 64-bit lanes hold the bits.
func (e emitter) quads(bits uint64) reg.VecVirtual {
	return e.apply(e.VPBROADCASTQ, e.integer(e.MOVQ, operand.U64(bits)))
}

// words is quads for 32-bit lanes.
func (e emitter) words(bits uint32) reg.VecVirtual { return e.quads(uint64(bits)<<32 | uint64(bits)) }

// apply returns a new 512-bit register with the result of an instruction.
func (e emitter) apply(instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	return into(e.ZMM(), instruction, operands...)
}

// firstLanes returns a mask of the lanes below n, which is at most 255.
func (e emitter) firstLanes(n reg.Register) reg.OpmaskVirtual {
	bits, mask := e.GP64(), e.K()
	e.MOVQ(operand.I32(-1), bits)
	e.BZHIQ(n, bits, bits)
	e.KMOVQ(bits, mask)
	return mask
}

// copyMask returns a copy of a mask, for a gather or scatter, which clears it.
func (e emitter) copyMask(mask reg.OpmaskVirtual) reg.OpmaskVirtual {
	c := e.K()
	e.KMOVW(mask, c)
	return c
}

// zero returns a 512-bit register of zeros.
func (e emitter) zero() reg.VecVirtual { return e.cleared(e.VPXORQ, 1, e.ZMM)[0] }
