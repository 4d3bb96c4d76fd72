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
func (k *kernel) quads(bits uint64) reg.VecVirtual {
	return k.apply(k.VPBROADCASTQ, k.integer(k.MOVQ, operand.U64(bits)))
}

// words is quads for 32-bit lanes.
func (k *kernel) words(bits uint32) reg.VecVirtual { return k.quads(uint64(bits)<<32 | uint64(bits)) }

// apply returns a new 512-bit register with the result of an instruction.
func (k *kernel) apply(instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	return into(k.ZMM(), instruction, operands...)
}

// firstLanes returns a mask of the lanes below n, which is at most 255.
func (k *kernel) firstLanes(n reg.Register) reg.OpmaskVirtual {
	bits, mask := k.GP64(), k.K()
	k.MOVQ(operand.I32(-1), bits)
	k.BZHIQ(n, bits, bits)
	k.KMOVQ(bits, mask)
	return mask
}

// copyMask returns a copy of a mask, for a gather or scatter, which clears it.
func (k *kernel) copyMask(mask reg.OpmaskVirtual) reg.OpmaskVirtual {
	c := k.K()
	k.KMOVW(mask, c)
	return c
}

// zero returns a 512-bit register of zeros.
func (k *kernel) zero() reg.VecVirtual { return k.cleared(k.VPXORQ, 1, k.ZMM)[0] }
