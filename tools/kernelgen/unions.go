package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// unions writes the kernels for vectors whose columns are given by a bitmap.
func unions(c *build.Context) {
	addUnion(c)
	gatherMembers(c)
}

// takeLanes returns the row of a table of 256 permutations that the low byte of mask selects. It advances a pointer to
// float32s by the number of bits in that byte, and drops the byte from mask.
func (k *kernel) takeLanes(table, mask, pointer reg.Register) reg.VecVirtual {
	low := k.integer(k.MOVQ, mask)
	k.ANDQ(operand.U32(0xFF), low)
	lanes := k.ymm(k.VPMOVSXBD, operand.Mem{Base: table, Index: low, Scale: 8})
	k.POPCNTQ(low, low)
	k.LEAQ(operand.Mem{Base: pointer, Index: low, Scale: 4}, pointer)
	k.SHRQ(operand.U8(8), mask)
	return lanes
}

func addUnion(ctx *build.Context) {
	k := begin(ctx, "addUnionAVX2", "func(dst, a, b *float32, left, right *uint64, n int, table *int8)",
		"addUnionAVX2 adds the values of two sets of n words. It reads and writes up to 8 numbers behind the vectors.")
	dst, table := k.pointer("dst"), k.pointer("table")
	values, sets := []reg.Register{k.pointer("a"), k.pointer("b")}, []reg.Register{k.pointer("left"), k.pointer("right")}
	zero := k.zeros(1, k.YMM)[0]
	k.loop(1, func() {
		// Bit i of a mask says whether its side has the i-th member of the union.
		masks, end := []reg.GPVirtual{k.GP64(), k.GP64()}, k.GP64()
		k.MOVQ(k.at(sets[0], 8), end)
		k.ORQ(k.at(sets[1], 8), end)
		for side, mask := range masks {
			k.MOVQ(k.at(sets[side], 8), mask)
			k.PEXTQ(end, mask, mask)
		}
		k.POPCNTQ(end, end)
		k.LEAQ(operand.Mem{Base: dst, Index: end, Scale: 4}, end)
		k.Label("eight")
		sum := zero
		for side, mask := range masks {
			x := k.loadSingles(operand.Mem{Base: values[side]})
			lanes := k.takeLanes(table, mask, values[side])
			k.VPERMPS(x, lanes, x)
			k.VBLENDVPS(lanes, zero, x, x)
			sum = k.op(k.VADDPS, sum, x)
		}
		k.VMOVUPS(sum, operand.Mem{Base: dst})
		k.ADDQ(operand.U8(32), dst)
		k.jumpIf(k.JCS, dst, end, "eight")
		k.MOVQ(end, dst)
	}, nil)
}

func gatherMembers(ctx *build.Context) {
	k := begin(ctx, "gatherMembersAVX2", "func(dst, src *float32, set *uint64, n int, table *int8)",
		"gatherMembersAVX2 copies the values of the members of n words. It writes up to 8 numbers behind them.")
	dst, src, set, table := k.pointer("dst"), k.pointer("src"), k.pointer("set"), k.pointer("table")
	k.loop(1, func() {
		mask, to := k.integer(k.MOVQ, k.at(set, 8)), k.GP64()
		for part := range 8 {
			k.MOVQ(dst, to)
			x := k.takeLanes(table, mask, dst)
			k.VPERMPS(operand.Mem{Base: src, Disp: 32 * part}, x, x)
			k.VMOVUPS(x, operand.Mem{Base: to})
		}
		k.ADDQ(operand.U32(256), src)
	}, nil)
}
