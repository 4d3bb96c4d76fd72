package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// treeSplits writes the kernel that evaluates the splits of a tree for a block of rows. A set of rows has 64 bytes.
func treeSplits(c *build.Context) {
	k := begin(c, "runSplitsAVX2", "func(sets, byCode *uint64, program *uint32, n int)",
		"runSplitsAVX2 executes the n words of the program of a blockTree.")
	sets, byCode, program := k.pointer("sets"), k.pointer("byCode"), k.pointer("program")
	set := func(base reg.Register, word int) operand.Mem {
		p := k.loadUint32(k.at(program, 4).Offset(4 * word))
		k.SHLQ(shift(64), p)
		k.ADDQ(base, p)
		return operand.Mem{Base: p}
	}
	const head = 5
	k.loop(head, func() {
		lo, hi, middle, plane := set(sets, 0), set(sets, 1), set(sets, 2), set(sets, 3)
		count := k.loadUint32(k.at(program, 4).Offset(4 * (head - 1))).As32()
		halves := []reg.VecVirtual{k.zeroIntegers(), k.zeroIntegers()}
		k.Label("union")
		rows := set(byCode, head)
		for h, y := range halves {
			k.VPOR(rows.Offset(32*h), y, y)
		}
		k.INCQ(k.index)
		k.DECL(count)
		k.JNZ(operand.LabelRef("union"))
		for h, y := range halves {
			k.VPANDN(lo.Offset(32*h), y, y)
			k.VPOR(hi.Offset(32*h), y, y)
			k.VMOVDQU(y, middle.Offset(32*h))
			k.VPXOR(plane.Offset(32*h), y, y)
			k.VMOVDQU(y, plane.Offset(32*h))
		}
	}, nil)
}

// treeLeaves writes the kernel that adds the leaves of a tree to the margins of a block.
func treeLeaves(c *build.Context) {
	k := begin(c, "addLeavesAVX2", "func(sums *float64, indexes *uint64, values *float64, n int)",
		"addLeavesAVX2 adds to each sum the value that its byte of indexes selects.")
	sums, indexes, values := k.pointer("sums"), k.pointer("indexes"), k.pointer("values")
	value := func(row int) operand.Mem {
		index := k.extend(k.MOVBLZX, k.at(indexes, 1).Offset(row))
		return operand.Mem{Base: values, Index: index, Scale: 8}
	}
	k.loop(8, func() {
		for row := 0; row < 8; row += 2 {
			pair := k.xmm(k.VMOVSD, value(row))
			k.VMOVHPD(value(row+1), pair, pair)
			k.VADDPD(k.at(sums, 8).Offset(8*row), pair, pair)
			k.VMOVUPD(pair, k.at(sums, 8).Offset(8*row))
		}
	}, nil)
}
