package main

import (
	"math/bits"

	"github.com/mmcloughlin/avo/attr"
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// A kernel is an assembly function that is being generated. It takes pointers and a number of elements n, which is a
// multiple of its loop's width. It must not use fused multiply-add: the portable Go version rounds every product, and
// both must give the same bits.
type kernel struct {
	*build.Context
	index, count reg.GPVirtual
}

// begin starts a function. Its parameter n is the number of elements, above 0.
func begin(c *build.Context, name, signature string, doc ...string) *kernel {
	c.Function(name)
	c.Attributes(attr.NOSPLIT)
	c.SignatureExpr(signature)
	c.Pragma("noescape")
	c.Doc(doc...)
	k := &kernel{Context: c, index: c.GP64(), count: c.GP64()}
	c.Load(c.Param("n"), k.count)
	return k
}

// shift returns log2(size): the left shift that converts a number of elements of that size to bytes.
func shift(size int) operand.U8 { return operand.U8(bits.Len(uint(size)) - 1) }

// pointer loads a parameter.
func (k *kernel) pointer(name string) reg.Register { return k.Load(k.Param(name), k.GP64()) }

// slots loads the pointers of a parameter that points to an array of them.
func (k *kernel) slots(name string, n int) (p []reg.Register) {
	array := k.pointer(name)
	for s := range n {
		p = append(p, k.integer(k.MOVQ, operand.Mem{Base: array, Disp: 8 * s}))
	}
	return p
}

// broadcastAll returns a register for each of the first n elements of an array, which have size bytes.
func (k *kernel) broadcastAll(broadcast func(...operand.Op), array reg.Register, size, n int) (y []reg.VecVirtual) {
	for i := range n {
		y = append(y, k.ymm(broadcast, operand.Mem{Base: array, Disp: size * i}))
	}
	return y
}

// constants broadcasts the first n float32 of the array that the parameter c points to.
func (k *kernel) constants(n int) []reg.VecVirtual {
	return k.broadcastAll(k.VBROADCASTSS, k.pointer("c"), 4, n)
}

// doubleConstants broadcasts the first n float64 of the array that a parameter points to.
func (k *kernel) doubleConstants(name string, n int) []reg.VecVirtual {
	return k.broadcastAll(k.VBROADCASTSD, k.pointer(name), 8, n)
}

// scalar broadcasts a parameter, a float64, to a register of 512 bits if wide is set, and otherwise of 256.
func (k *kernel) scalar(name string, wide bool) reg.VecVirtual {
	x := k.Load(k.Param(name), k.XMM())
	return into(k.vector(wide), k.VBROADCASTSD, x)
}

// loop emits a loop that runs body for the indices 0, step, 2·step, … below n. It then emits end, unless that is nil,
// and the function's return.
func (k *kernel) loop(step int, body func(), end func()) {
	k.scan("loop", step, body)
	if end != nil {
		end()
	}
	k.finish()
}

// scan is a loop within a kernel, over n elements.
func (k *kernel) scan(label string, step int, body func()) {
	k.XORQ(k.index, k.index)
	k.Label(label)
	body()
	k.ADDQ(operand.U8(uint8(step)), k.index)
	k.jumpIf(k.JLT, k.index, k.count, label)
}

// countUp ends a loop that begins at a label: it increments the counter, and repeats while that is below the limit.
func (k *kernel) countUp(counter, limit operand.Op, label string) {
	k.INCQ(counter)
	k.jumpIf(k.JLT, counter, limit, label)
}

// countDown ends a loop that begins at a label: it decrements the counter, and repeats unless that is 0.
func (k *kernel) countDown(counter operand.Op, label string) {
	k.DECQ(counter)
	k.JNZ(operand.LabelRef(label))
}

// finish returns from the function. It clears the upper lanes first, which would slow down SSE code.
func (k *kernel) finish() {
	k.VZEROUPPER()
	k.RET()
}

// finishWith is finish for a function with one result.
func (k *kernel) finishWith(result reg.Register) {
	k.Store(result, k.ReturnIndex(0))
	k.finish()
}

// strides returns the bytes between rows of a matrix, from a parameter that counts
// elements.
func (k *kernel) strides(name string, size int) reg.Register {
	r := k.pointer(name)
	k.SHLQ(shift(size), r)
	return r
}

// at addresses the current elements, of the given size, at a pointer.
func (k *kernel) at(p reg.Register, size uint8) operand.Mem {
	return operand.Mem{Base: p, Index: k.index, Scale: size}
}

// load returns the 8 current float32 at a pointer.
func (k *kernel) load(p reg.Register) reg.VecVirtual { return k.loadSingles(k.at(p, 4)) }

// loadSingles returns the 8 float32 at an address.
func (k *kernel) loadSingles(from operand.Mem) reg.VecVirtual { return k.ymm(k.VMOVUPS, from) }

// broadcastSingle returns a register with a float32 in all 8 lanes.
func (k *kernel) broadcastSingle(from operand.Op) reg.VecVirtual {
	return k.ymm(k.VBROADCASTSS, from)
}

// loadIntegers returns the 32 bytes at an address, for integer instructions.
func (k *kernel) loadIntegers(from operand.Mem) reg.VecVirtual {
	y := k.YMM()
	k.VMOVDQU(from, y)
	return y
}

// integer returns a new register of 64 bits with the result of an instruction, such as MOVQ or LEAQ.
func (k *kernel) integer(instruction func(from, to operand.Op), from operand.Op) reg.GPVirtual {
	r := k.GP64()
	instruction(from, r)
	return r
}

// extend is integer for an instruction whose result has 32 bits. The processor clears the upper ones.
func (k *kernel) extend(instruction func(from, to operand.Op), from operand.Op) reg.GPVirtual {
	r := k.GP64()
	instruction(from, r.As32())
	return r
}

// loadUint32 returns a register of 64 bits with a uint32, so that it can be used in addresses.
func (k *kernel) loadUint32(from operand.Op) reg.GPVirtual { return k.extend(k.MOVL, from) }

// zeros returns n registers of one size whose float32 lanes are 0.
func (k *kernel) zeros(n int, of func() reg.VecVirtual) []reg.VecVirtual {
	return k.cleared(k.VXORPS, n, of)
}

// cleared is zeros with the XOR instruction for any type of lanes.
func (k *kernel) cleared(xor func(...operand.Op), n int, of func() reg.VecVirtual) (acc []reg.VecVirtual) {
	for i := range n {
		acc = append(acc, of())
		xor(acc[i], acc[i], acc[i])
	}
	return acc
}

// zeroIntegers returns a 256-bit register of zeros, for integer instructions.
func (k *kernel) zeroIntegers() reg.VecVirtual {
	y := k.YMM()
	k.VPXOR(y, y, y)
	return y
}

// storeAll writes registers one after another to an array.
func (k *kernel) storeAll(move func(...operand.Op), array reg.Register, registers ...reg.VecVirtual) {
	for i, y := range registers {
		move(y, operand.Mem{Base: array, Disp: i * int(y.Size())})
	}
}

// store writes the 8 current float32 at a pointer.
func (k *kernel) store(p reg.Register, y reg.VecVirtual) { k.VMOVUPS(y, k.at(p, 4)) }

// The arithmetic in the order in which formulas have it: dst = a op b.
func (k *kernel) add(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { k.VADDPS(b, a, dst) }
func (k *kernel) sub(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { k.VSUBPS(b, a, dst) }
func (k *kernel) mul(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { k.VMULPS(b, a, dst) }
func (k *kernel) div(dst reg.VecVirtual, a reg.VecVirtual, b operand.Op) { k.VDIVPS(b, a, dst) }

// all returns a register of lanes that hold the bits.
func (k *kernel) all(bits uint32) reg.VecVirtual {
	x, y, r := k.XMM(), k.YMM(), k.GP32()
	k.MOVL(operand.U32(bits), r)
	k.VMOVD(r, x)
	k.VPBROADCASTD(x, y)
	return y
}

// untouched returns a mask of the current 8 keys whose touch counts, in the array at p, are 0.
func (k *kernel) untouched(p reg.Register) reg.VecVirtual {
	y := k.zeroIntegers()
	k.VPCMPEQD(k.at(p, 4), y, y)
	return y
}

// keep resets the lanes of y that are set in mask to their values in the array at old.
func (k *kernel) keep(y, mask reg.VecVirtual, old reg.Register) {
	k.VBLENDVPS(mask, k.at(old, 4), y, y)
}

// into emits an instruction whose result goes to dst, and returns dst. The operands are in the assembler's order.
func into(dst reg.VecVirtual, instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	instruction(append(operands, dst)...)
	return dst
}

// ymm returns a new 256-bit register with the result of an instruction.
func (k *kernel) ymm(instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	return into(k.YMM(), instruction, operands...)
}

// xmm is ymm for 128 bits.
func (k *kernel) xmm(instruction func(...operand.Op), operands ...operand.Op) reg.VecVirtual {
	return into(k.XMM(), instruction, operands...)
}

// op returns a new register with a op b, for an instruction whose operands are b, a and the result.
func (k *kernel) op(instruction func(...operand.Op), a, b operand.Op) reg.VecVirtual {
	return k.ymm(instruction, b, a)
}

// op3 is op for the instructions that have no masked form.
func (k *kernel) op3(instruction func(b, a, dst operand.Op), a, b operand.Op) reg.VecVirtual {
	return k.op(func(o ...operand.Op) { instruction(o[0], o[1], o[2]) }, a, b)
}

func (k *kernel) and(a, b operand.Op) reg.VecVirtual    { return k.op3(k.VPAND, a, b) }
func (k *kernel) or(a, b operand.Op) reg.VecVirtual     { return k.op3(k.VPOR, a, b) }
func (k *kernel) xor(a, b operand.Op) reg.VecVirtual    { return k.op3(k.VPXOR, a, b) }
func (k *kernel) andNot(a, b operand.Op) reg.VecVirtual { return k.op3(k.VPANDN, b, a) }

// spill stores a register on the stack, for a kernel that has more constants than there are registers.
func (k *kernel) spill(y reg.VecVirtual) operand.Mem {
	m := k.AllocLocal(32)
	k.VMOVDQU(y, m)
	return m
}

func (k *kernel) each32(x uint32) operand.Mem { return k.spill(k.all(x)) }

// jumpIf compares two integers of 64 bits, and emits a conditional jump to a label, such as JLT for a < b.
func (k *kernel) jumpIf(jump func(operand.Op), a, b operand.Op, label string) {
	k.CMPQ(a, b)
	jump(operand.LabelRef(label))
}
