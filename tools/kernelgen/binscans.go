package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// binScans writes the kernels that read the finished histograms of boosted trees. A bin has two words: the gradient,
// and the rows with the Hessian. The parameter n counts words.
func binScans(c *build.Context) {
	skipThresholds(c)
	describeBins(c)
}

// fourBins returns the first words and the second words of the four current bins.
func (k *kernel) fourBins(bins reg.Register) (gradients, packed reg.VecVirtual) {
	even, odd := k.YMM(), k.YMM()
	for i, y := range []reg.VecVirtual{even, odd} {
		k.VMOVDQU(k.at(bins, 8).Offset(16*i), y.AsX())
		k.VINSERTI128(operand.U8(1), k.at(bins, 8).Offset(16*i+32), y, y)
	}
	return k.op(k.VPUNPCKLQDQ, even, odd), k.op(k.VPUNPCKHQDQ, even, odd)
}

func skipThresholds(c *build.Context) {
	k := begin(c, "skipThresholdsAVX2", "func(bins, left *int64, n int, test *float64) int",
		"skipThresholdsAVX2 adds bins to left, four at a time, until one of four passes a gainTest. "+
			"It returns the words added.")
	bins, left, test := k.pointer("bins"), operand.Mem{Base: k.pointer("left")}, k.doubleConstants("test", 8)
	g, h, score, rounder, sum := test[0], test[1], test[5], test[6], k.XMM()
	// AVX2 has too few registers for all constants.
	gradientUnit, hessianUnit, l2, mask := k.spill(test[2]), k.spill(test[3]), k.spill(test[4]), k.spill(test[7])
	mul := func(a, b operand.Op) reg.VecVirtual { return k.op(k.VMULPD, a, b) }
	// AVX2 cannot convert integers of 64 bits. Those below 2⁵¹ can be added to the mantissa of rounder instead.
	toFloat := func(x operand.Op) reg.VecVirtual { return k.op(k.VSUBPD, k.op(k.VPADDQ, x, rounder), rounder) }
	k.VMOVDQU(left, sum)
	k.loop(8, func() {
		even, odd := k.YMM(), k.YMM()
		k.VPADDQ(k.at(bins, 8), sum, even.AsX())
		k.VPADDQ(k.at(bins, 8).Offset(16), even.AsX(), odd.AsX())
		k.VPADDQ(k.at(bins, 8).Offset(32), odd.AsX(), sum)
		k.VINSERTI128(operand.U8(1), sum, even, even)
		k.VPADDQ(k.at(bins, 8).Offset(48), sum, sum)
		k.VINSERTI128(operand.U8(1), sum, odd, odd)
		gl := mul(toFloat(k.op(k.VPUNPCKLQDQ, even, odd)), gradientUnit)
		hl := k.op(k.VADDPD, mul(toFloat(k.and(k.op(k.VPUNPCKHQDQ, even, odd), mask)), hessianUnit), l2)
		gr, hr := k.op(k.VSUBPD, g, gl), k.op(k.VSUBPD, h, hl)
		const greater = 0x1e
		gain := k.op(k.VADDPD, mul(mul(gl, gl), hr), mul(mul(gr, gr), hl))
		passes := k.ymm(k.VCMPPD, operand.U8(greater), mul(mul(score, hl), hr), gain)
		k.VTESTPD(passes, passes)
		k.JZ(operand.LabelRef("next"))
		_, packed := k.fourBins(bins)
		k.VPTEST(packed, passes) // an empty bin only repeats the threshold before it
		k.JNZ(operand.LabelRef("found"))
		k.Label("next")
		k.VMOVDQU(sum, left)
	}, func() {
		k.Label("found")
		k.Store(k.index, k.ReturnIndex(0))
	})
}

func describeBins(c *build.Context) {
	k := begin(c, "describeBinsAVX2", "func(bins *int64, n int, used *uint64) uint64",
		"describeBinsAVX2 ORs the magnitudes of the gradients into four words of used, and the rest into four more.",
		"The highest n/2 bits of its result say which bins are empty.")
	bins, used, empty := k.pointer("bins"), k.pointer("used"), k.GP64()
	y := k.zeros(3, k.YMM)
	k.XORQ(empty, empty)
	k.loop(8, func() {
		gradients, packed := k.fourBins(bins)
		k.VPOR(k.xor(gradients, k.op(k.VPADDQ, gradients, gradients)), y[0], y[0])
		k.VPOR(packed, y[1], y[1])
		k.ORQ(k.extend(k.VMOVMSKPD, k.op(k.VPCMPEQQ, packed, y[2])), empty)
		k.RORQ(operand.U8(4), empty)
	}, func() {
		k.storeAll(k.VMOVUPS, used, y[0], y[1])
		k.Store(empty, k.ReturnIndex(0))
	})
}
