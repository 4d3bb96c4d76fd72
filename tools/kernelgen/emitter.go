package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// An emitter emits short sequences of instructions, most of which leave their result in a new virtual register. It knows
// nothing of a function's parameters or of its loop, which kernel adds.
type emitter struct {
	*build.Context // the assembly file that is being generated
}

// broadcastAll returns a register for each of the first n elements of an array, which have size bytes.
func (e emitter) broadcastAll(broadcast func(...operand.Op), array reg.Register, size, n int) (y []reg.VecVirtual) {
	for i := range n {
		y = append(y, e.ymm(broadcast, operand.Mem{Base: array, Disp: size * i}))
	}
	return y
}

// countUp ends a loop that begins at a label: it increments the counter, and repeats while that is below the limit.
func (e emitter) countUp(counter, limit operand.Op, label string) {
	e.INCQ(counter)
	e.jumpIf(e.JLT, counter, limit, label)
}

// countDown ends a loop that begins at a label: it decrements the counter, and repeats unless that is 0.
func (e emitter) countDown(counter operand.Op, label string) {
	e.DECQ(counter)
	e.JNZ(operand.LabelRef(label))
}

// jumpIf compares two integers of 64 bits, and emits a conditional jump to a label, such as JLT for a < b.
func (e emitter) jumpIf(jump func(operand.Op), a, b operand.Op, label string) {
	e.CMPQ(a, b)
	jump(operand.LabelRef(label))
}

// loadSingles returns the 8 float32 at an address.
func (e emitter) loadSingles(from operand.Mem) reg.VecVirtual { return e.ymm(e.VMOVUPS, from) }

// broadcastSingle returns a register with a float32 in all 8 lanes.
func (e emitter) broadcastSingle(from operand.Op) reg.VecVirtual {
	return e.ymm(e.VBROADCASTSS, from)
}

// loadIntegers returns the 32 bytes at an address, for integer instructions.
func (e emitter) loadIntegers(from operand.Mem) reg.VecVirtual {
	y := e.YMM()
	e.VMOVDQU(from, y)
	return y
}

// integer returns a new register of 64 bits with the result of an instruction, such as MOVQ or LEAQ.
func (e emitter) integer(instruction func(from, to operand.Op), from operand.Op) reg.GPVirtual {
	r := e.GP64()
	instruction(from, r)
	return r
}

// extend is integer for an instruction whose result has 32 bits. The processor clears the upper ones.
func (e emitter) extend(instruction func(from, to operand.Op), from operand.Op) reg.GPVirtual {
	r := e.GP64()
	instruction(from, r.As32())
	return r
}

// loadUint32 returns a register of 64 bits with a uint32, so that it can be used in addresses.
func (e emitter) loadUint32(from operand.Op) reg.GPVirtual { return e.extend(e.MOVL, from) }

// zeros returns n registers of one size whose float32 lanes are 0.
func (e emitter) zeros(n int, of func() reg.VecVirtual) []reg.VecVirtual {
	return e.cleared(e.VXORPS, n, of)
}

// cleared is zeros with the XOR instruction for any type of lanes.
func (e emitter) cleared(xor func(...operand.Op), n int, of func() reg.VecVirtual) (acc []reg.VecVirtual) {
	for i := range n {
		acc = append(acc, of())
		xor(acc[i], acc[i], acc[i])
	}
	return acc
}

// zeroIntegers returns a 256-bit register of zeros, for integer instructions.
func (e emitter) zeroIntegers() reg.VecVirtual {
	y := e.YMM()
	e.VPXOR(y, y, y)
	return y
}

// storeAll writes registers one after another to an array.
func (e emitter) storeAll(move func(...operand.Op), array reg.Register, registers ...reg.VecVirtual) {
	for i, y := range registers {
		move(y, operand.Mem{Base: array, Disp: i * int(y.Size())})
	}
}

// The arithmetic in the order in which formulas have it: dst = a op b.
func (e emitter) add(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { e.VADDPS(b, a, dst) }
func (e emitter) sub(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { e.VSUBPS(b, a, dst) }
func (e emitter) mul(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { e.VMULPS(b, a, dst) }
func (e emitter) div(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { e.VDIVPS(b, a, dst) }

// all returns a register of lanes that hold the bits.
func (e emitter) all(bits uint32) reg.VecVirtual {
	x, y, r := e.XMM(), e.YMM(), e.GP32()
	e.MOVL(operand.U32(bits), r)
	e.VMOVD(r, x)
	e.VPBROADCASTD(x, y)
	return y
}

// into emits an instruction whose result goes to dst, and returns dst. The operands are in the assembler's order.
func into(dst reg.VecVirtual, instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	instruction(append(operands, dst)...)
	return dst
}

// ymm returns a new 256-bit register with the result of an instruction.
func (e emitter) ymm(instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	return into(e.YMM(), instruction, operands...)
}

// xmm is ymm for 128 bits.
func (e emitter) xmm(instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	return into(e.XMM(), instruction, operands...)
}

// op returns a new register with a op b, for an instruction whose operands are b, a and the result.
func (e emitter) op(instruction func(...operand.Op), a, b operand.Op) reg.VecVirtual {
	return e.ymm(instruction, b, a)
}

// op3 is op for the instructions that have no masked form.
func (e emitter) op3(instruction func(b, a, dst operand.Op), a, b operand.Op) reg.VecVirtual {
	return e.op(func(o ...operand.Op) { instruction(o[0], o[1], o[2]) }, a, b)
}

func (e emitter) and(a, b operand.Op) reg.VecVirtual    { return e.op3(e.VPAND, a, b) }
func (e emitter) or(a, b operand.Op) reg.VecVirtual     { return e.op3(e.VPOR, a, b) }
func (e emitter) xor(a, b operand.Op) reg.VecVirtual    { return e.op3(e.VPXOR, a, b) }
func (e emitter) andNot(a, b operand.Op) reg.VecVirtual { return e.op3(e.VPANDN, b, a) }

// spill stores a register on the stack, for a kernel that has more constants than there are registers.
func (e emitter) spill(y reg.VecVirtual) operand.Mem {
	m := e.AllocLocal(32)
	e.VMOVDQU(y, m)
	return m
}

// each32 returns a place on the stack with x in all 8 lanes.
func (e emitter) each32(x uint32) operand.Mem { return e.spill(e.all(x)) }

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
