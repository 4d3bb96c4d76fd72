package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/ir"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// folds writes the kernel that reduces long data to 256 bytes with the same CRC, by carry-less multiplication.
func folds(ctx *build.Context) {
	k := begin(ctx, "foldAVX512", "func(state *[256]byte, x *byte, n int, powers *[2]uint64)",
		"foldAVX512 replaces state by 256 bytes with the remainder of state and the n bytes of x behind it, a multiple of 256.")
	state, x := k.pointer("state"), k.pointer("x")
	powers := k.ZMM()
	k.VBROADCASTI32X4(operand.Mem{Base: k.pointer("powers")}, powers)
	var sums [4]reg.VecVirtual
	for i := range sums {
		sums[i] = k.apply(k.VMOVDQU64, operand.Mem{Base: state, Disp: 64 * i})
	}
	k.XORQ(k.index, k.index)
	k.Label("loop")
	for i, sum := range sums {
		high := k.ZMM()
		k.multiply(0x11, powers, sum, high)
		k.multiply(0x00, powers, sum, sum)
		k.VPTERNLOGQ(operand.U8(0x96), k.at(x, 1).Offset(64*i), high, sum) // the XOR of all three
	}
	k.ADDQ(operand.U32(256), k.index)
	k.jumpIf(k.JLT, k.index, k.count, "loop")
	k.storeAll(k.VMOVDQU64, state, sums[:]...)
	k.finish()
}

// multiply is VPCLMULQDQ of 512 bits, which avo does not know.
func (k *kernel) multiply(halves uint8, a, b, dst reg.VecVirtual) {
	k.Instruction(&ir.Instruction{Opcode: "VPCLMULQDQ", Operands: []operand.Op{operand.U8(halves), a, b, dst},
		Inputs: []operand.Op{a, b}, Outputs: []operand.Op{dst}, ISA: []string{"AVX512F", "VPCLMULQDQ"}})
}
