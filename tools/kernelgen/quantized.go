package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
)

// quantizedScores writes the kernel that bounds the scores of a panel of items.
func quantizedScores(c *build.Context) {
	k := begin(c, "boundScoresAVX2", "func(dst *[64]float32, x *int16, codes *int8, steps *[64]float32, margin *float32, n int)",
		"boundScoresAVX2 is boundScoresPortable for n pairs of elements.")
	dst, x, row := k.pointer("dst"), k.pointer("x"), operand.Mem{Base: k.pointer("codes")}
	sums := k.zeros(8, k.YMM)
	k.loop(1, func() {
		pair := k.ymm(k.VPBROADCASTD, k.at(x, 4))
		k.PREFETCHT0(row.Offset(2048))
		k.PREFETCHT0(row.Offset(2048 + 64))
		for i, sum := range sums {
			y := k.ymm(k.VPMOVSXBW, row.Offset(16*i))
			k.VPMADDWD(pair, y, y)
			k.VPADDD(y, sum, sum)
		}
		k.ADDQ(operand.U32(128), row.Base)
	}, func() {
		steps := operand.Mem{Base: k.pointer("steps")}
		margin := k.broadcastSingle(operand.Mem{Base: k.pointer("margin")})
		for i, sum := range sums {
			k.VCVTDQ2PS(sum, sum)
			k.VADDPS(margin, sum, sum)
			k.VMULPS(steps.Offset(32*i), sum, sum)
		}
		k.storeAll(k.VMOVUPS, dst, sums...)
	})
}
