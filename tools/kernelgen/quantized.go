package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
)

// quantizedScores writes the kernel that estimates the scores of a panel of items.
func quantizedScores(c *build.Context) {
	k := begin(c, "mulCodesAVX2", "func(dst *[64]float32, x *float32, codes *int8, n int)",
		"mulCodesAVX2 sets dst to the product of a vector of n elements and a matrix [n, 64].")
	dst, x, row := k.pointer("dst"), k.pointer("x"), operand.Mem{Base: k.pointer("codes")}
	sums := k.zeros(8, k.YMM)
	k.loop(1, func() {
		factor := k.broadcastSingle(k.at(x, 4))
		k.PREFETCHT0(row.Offset(2048))
		for i, sum := range sums {
			y := k.ymm(k.VPMOVSXBD, row.Offset(8*i))
			k.VCVTDQ2PS(y, y)
			k.VMULPS(factor, y, y)
			k.VADDPS(y, sum, sum)
		}
		k.ADDQ(operand.U8(64), row.Base)
	}, func() { k.storeAll(k.VMOVUPS, dst, sums...) })
}
