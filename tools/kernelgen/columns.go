package main

import (
	"slices"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// denseColumns writes the kernels of linalg's columns.go.
func denseColumns(c *build.Context) {
	columnBounds(c)
	cutHighParts(c)
	splitSquares(c)
	standardizeColumn(c)
	countAbove(c)
	leadingBetween(c)
	leadingWithMoreDecimals(c)
	withScalar(c, "subtractScalarAVX2", "subtracts y from each x", c.VSUBPD)
	withScalar(c, "divideScalarAVX2", "divides each x by y", c.VDIVPD)
	addColumns(c)
	dotColumns(c, "dotColumnsAVX2", 1)
	dotColumns(c, "dotSquaresAVX2", 2)
}

func columnBounds(c *build.Context) {
	k := begin(c, "boundsAVX2", "func(lanes *[12]float64, x *float64, n int)",
		"boundsAVX2 returns four lanes each of minima, of maxima, and of flags that are NaN if an element is.")
	x, unordered := k.pointer("x"), k.zeros(1, k.YMM)[0]
	least, most := k.ymm(k.VMOVUPD, operand.Mem{Base: x}), k.ymm(k.VMOVUPD, operand.Mem{Base: x})
	k.loop(8, func() {
		a, b := k.ymm(k.VMOVUPD, k.at(x, 8)), k.ymm(k.VMOVUPD, k.at(x, 8).Offset(32))
		k.VMINPD(k.op(k.VMINPD, a, b), least, least)
		k.VMAXPD(k.op(k.VMAXPD, a, b), most, most)
		k.VCMPPD(operand.U8(3), a, b, a) // sets all bits if either is NaN
		k.VORPD(a, unordered, unordered)
	}, func() { k.storeAll(k.VMOVUPD, k.pointer("lanes"), least, most, unordered) })
}

func cutHighParts(c *build.Context) {
	k := begin(c, "cutHighAVX2", "func(lanes *[12]float64, rest, x *float64, pivot float64, n int)",
		"cutHighAVX2 is CutHigh. It returns eight lanes of sums, and four with the bitwise or of the remainders.")
	rest, x, pivot, lanes := k.pointer("rest"), k.pointer("x"), k.scalar("pivot", false), k.zeros(3, k.YMM)
	k.loop(8, func() {
		for i, sum := range lanes[:2] {
			value := k.ymm(k.VMOVUPD, k.at(x, 8).Offset(32*i))
			high := k.op(k.VSUBPD, k.op(k.VADDPD, value, pivot), pivot)
			k.VADDPD(high, sum, sum)
			k.VSUBPD(high, value, value)
			k.VORPD(value, lanes[2], lanes[2])
			k.VMOVUPD(value, k.at(rest, 8).Offset(32*i))
		}
	}, func() { k.storeAll(k.VMOVUPD, k.pointer("lanes"), lanes...) })
}

func splitSquares(c *build.Context) {
	k := begin(c, "splitSquaresAVX2", "func(high, low, x *float64, n int)", "splitSquaresAVX2 is SplitSquares.")
	high, low, x := k.pointer("high"), k.pointer("low"), k.pointer("x")
	k.loop(4, func() {
		value := k.ymm(k.VMOVUPD, k.at(x, 8))
		square := k.op(k.VMULPD, value, value)
		k.VMOVUPD(square, k.at(high, 8))
		k.VFMSUB231PD(value, value, square) // the portable version fuses too, with math.FMA
		k.VMOVUPD(square, k.at(low, 8))
	}, nil)
}

func standardizeColumn(c *build.Context) {
	k := begin(c, "standardizeAVX2", "func(dst *float32, x *float64, center, scale float64, n int)",
		"standardizeAVX2 is Standardize.")
	dst, x, center, scale := k.pointer("dst"), k.pointer("x"), k.scalar("center", false), k.scalar("scale", false)
	zero, rounded := k.zeros(1, k.XMM)[0], k.XMM()
	k.loop(4, func() {
		k.VCVTPD2PSY(k.op(k.VDIVPD, k.op(k.VSUBPD, k.ymm(k.VMOVUPD, k.at(x, 8)), center), scale), rounded)
		k.VADDPS(zero, rounded, rounded)
		k.VMOVUPS(rounded, k.at(dst, 4))
	}, nil)
}

func countAbove(c *build.Context) {
	k := begin(c, "countAboveAVX2", "func(lanes *[8]int64, x *float64, edge float64, n int)",
		"countAboveAVX2 is CountAbove, in eight lanes.")
	const less = 0x11 // false for NaN
	x, edge, counts := k.pointer("x"), k.scalar("edge", false), k.zeros(2, k.YMM)
	k.loop(8, func() {
		for i, count := range counts {
			k.VPSUBQ(k.ymm(k.VCMPPD, operand.U8(less), k.at(x, 8).Offset(32*i), edge), count, count)
		}
	}, func() { k.storeAll(k.VMOVUPD, k.pointer("lanes"), counts...) })
}

// countLeading ends a kernel that tests the numbers of x, eight at a time. The kernel returns the start of the first
// eight that do not all pass, or n. test returns a > b as the pair a, b, or several such pairs that must all hold.
func (k *kernel) countLeading(test func(x reg.VecVirtual) []reg.VecVirtual) {
	const greater = 0x1e // false for NaN
	x, mask := k.pointer("x"), k.GP32()
	k.loop(8, func() {
		var all reg.VecVirtual
		for half := range 2 {
			for pair := range slices.Chunk(test(k.ymm(k.VMOVUPD, k.at(x, 8).Offset(32*half))), 2) {
				passed := k.ymm(k.VCMPPD, operand.U8(greater), pair[1], pair[0])
				if all != nil {
					passed = k.and(all, passed)
				}
				all = passed
			}
		}
		k.VMOVMSKPD(all, mask)
		k.CMPL(mask, operand.U8(0b1111))
		k.JNE(operand.LabelRef("done"))
	}, func() {
		k.Label("done")
		k.Store(k.index, k.ReturnIndex(0))
	})
}

func leadingBetween(c *build.Context) {
	k := begin(c, "leadingBetweenAVX2", "func(x *float64, low, high float64, n int) int",
		"leadingBetweenAVX2 is LeadingBetween, rounded down to a multiple of 8.")
	low, high := k.scalar("low", false), k.scalar("high", false)
	k.countLeading(func(x reg.VecVirtual) []reg.VecVirtual { return []reg.VecVirtual{x, low, high, x} })
}

func leadingWithMoreDecimals(c *build.Context) {
	k := begin(c, "leadingWithMoreDecimalsAVX2", "func(x *float64, power, rounding, noise float64, n int) int",
		"leadingWithMoreDecimalsAVX2 is LeadingWithMoreDecimals, rounded down to a multiple of 8.")
	power, rounding, noise := k.scalar("power", false), k.scalar("rounding", false), k.scalar("noise", false)
	k.countLeading(func(x reg.VecVirtual) []reg.VecVirtual {
		scaled := k.op(k.VMULPD, x, power)
		fraction := k.op(k.VSUBPD, scaled, k.op(k.VSUBPD, k.op(k.VADDPD, scaled, rounding), rounding))
		return []reg.VecVirtual{k.op(k.VMULPD, fraction, fraction), k.op(k.VMULPD, k.op(k.VMULPD, scaled, scaled), noise)}
	})
}

func withScalar(c *build.Context, name, what string, instruction func(...operand.Op)) {
	k := begin(c, name, "func(dst, x *float64, y float64, n int)", name+" "+what+", and stores the results in dst.")
	dst, x, y := k.pointer("dst"), k.pointer("x"), k.scalar("y", false)
	k.loop(4, func() { k.VMOVUPD(k.op(instruction, k.ymm(k.VMOVUPD, k.at(x, 8)), y), k.at(dst, 8)) }, nil)
}

// eachFourRows ends a kernel with a loop over columns of float32. body gets the offset of its rows from the index. The
// columns are prefetched, since the processor's own prefetching starts anew on each of their few pages.
func (k *kernel) eachFourRows(columns []reg.Register, body func(row int), end func()) {
	const aheadBytes = 512
	k.loop(8, func() {
		for _, column := range columns {
			k.PREFETCHT0(k.at(column, 4).Offset(aheadBytes))
		}
		body(0)
		body(4)
	}, end)
}

func addColumns(c *build.Context) {
	k := begin(c, "addColumnsAVX2", "func(dst *float64, columns *[4]*float32, weights *[4]float64, n int)",
		"addColumnsAVX2 is AddColumns for four columns.")
	dst, columns, weights := k.pointer("dst"), k.slots("columns", 4), k.doubleConstants("weights", 4)
	k.eachFourRows(columns, func(row int) {
		sum := k.ymm(k.VMOVUPD, k.at(dst, 8).Offset(8*row))
		for i, column := range columns {
			k.VADDPD(k.op(k.VMULPD, k.ymm(k.VCVTPS2PD, k.at(column, 4).Offset(4*row)), weights[i]), sum, sum)
		}
		k.VMOVUPD(sum, k.at(dst, 8).Offset(8*row))
	}, nil)
}

func dotColumns(c *build.Context, name string, power int) {
	k := begin(c, name, "func(lanes *[4][4]float64, factors *float64, columns *[4]*float32, n int)",
		name+" computes the lanes of DotColumns for four columns.")
	factors, columns, sums := k.pointer("factors"), k.slots("columns", 4), k.zeros(4, k.YMM)
	k.eachFourRows(columns, func(row int) {
		factor := k.ymm(k.VMOVUPD, k.at(factors, 8).Offset(8*row))
		for i, column := range columns {
			product, x := factor, k.ymm(k.VCVTPS2PD, k.at(column, 4).Offset(4*row))
			for range power {
				product = k.op(k.VMULPD, product, x)
			}
			k.VADDPD(product, sums[i], sums[i])
		}
	}, func() { k.storeAll(k.VMOVUPD, k.pointer("lanes"), sums...) })
}
