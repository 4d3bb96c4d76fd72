package main

import (
	"math"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// vectors writes sums and checks of slices.
func vectors(c *build.Context) {
	elementwise(c, "addSIMD", "addSIMD is Add: dst[i] = a[i] + b[i].", (*kernel).add)
	elementwise(c, "subAVX2", "subAVX2 is dst[i] = a[i] - b[i].", (*kernel).sub)
	elementwise(c, "multiplyAVX2", "multiplyAVX2 is Multiply.", (*kernel).mul)
	axpy(c)
	invert(c)
	dotSingles(c)
	finite(c)
	isSum(c)
	beginSum(c)
	ascending(c)
	sumSquares(c)
}

func elementwise(ctx *build.Context, name, doc string, op func(*kernel, reg.VecVirtual, reg.VecVirtual, operand.Op)) {
	k := begin(ctx, name, "func(dst, a, b *float32, n int)", doc)
	dst, a, b := k.pointer("dst"), k.pointer("a"), k.pointer("b")
	k.loop(8, func() {
		y := k.load(a)
		op(k, y, y, k.at(b, 4))
		k.store(dst, y)
	}, nil)
}

func finite(ctx *build.Context) {
	k := begin(ctx, "finiteSIMD", "func(x *float32, n int) (bad uint32)",
		"finiteSIMD returns 0 if, and only if, all of x are finite.")
	x := k.pointer("x")
	exponent, carry, bad := k.all(0x7f800000), k.all(1<<23), k.zeroIntegers()
	k.loop(8, func() {
		y := k.and(exponent, k.at(x, 4))
		k.VPADDD(carry, y, y)
		k.VPOR(y, bad, bad)
	}, func() { k.returnBad(bad) })
}

func isSum(ctx *build.Context) {
	k := begin(ctx, "isSumAVX2", "func(x *float32, n int) (bad uint32)",
		"isSumAVX2 returns 0 if, and only if, all of x are finite and none is -0.")
	x := k.pointer("x")
	exponent, carry, sign, bad := k.all(0x7f800000), k.all(1<<23), k.all(1<<31), k.all(0)
	k.loop(8, func() {
		v, y := k.load(x), k.YMM()
		k.VPAND(v, exponent, y)
		k.VPADDD(carry, y, y)
		k.VPCMPEQD(v, sign, v)
		k.VPOR(v, y, y)
		k.VPOR(y, bad, bad)
	}, func() { k.returnBad(bad) })
}

func beginSum(ctx *build.Context) {
	k := begin(ctx, "beginSumAVX2", "func(dst, x *float32, n int) (bad uint32)",
		"beginSumAVX2 is dst[i] = 0 + x[i], and returns 0 if, and only if, all of x are finite.")
	dst, x := k.pointer("dst"), k.pointer("x")
	exponent, carry, bad, zero := k.all(0x7f800000), k.all(1<<23), k.zeroIntegers(), k.zeroIntegers()
	k.loop(8, func() {
		v, y := k.load(x), k.YMM()
		k.VPAND(v, exponent, y)
		k.VPADDD(carry, y, y)
		k.VPOR(y, bad, bad)
		k.add(v, zero, v)
		k.store(dst, v)
	}, func() { k.returnBad(bad) })
}

func ascending(ctx *build.Context) {
	k := begin(ctx, "ascendingAVX2", "func(x *uint32, n int) (bad uint32)",
		"ascendingAVX2 returns 0 if, and only if, each of x is below 2^30 and below the next one, of which there must be one more.")
	x := k.pointer("x")
	one, bad, y := k.all(1), k.zeroIntegers(), k.YMM()
	k.loop(8, func() {
		here, next := k.loadIntegers(k.at(x, 4)), k.loadIntegers(k.at(x, 4).Offset(4))
		k.VPSUBD(here, next, next)
		k.VPSUBD(one, next, next) // the top bit says that it falls
		k.VPOR(next, bad, bad)
		k.VPOR(here, bad, bad)
		k.VPSLLD(operand.U8(1), here, y)
		k.VPOR(y, bad, bad)
	}, func() { k.returnBad(bad) })
}

func sumSquares(ctx *build.Context) {
	k := begin(ctx, "sumSquaresAVX2", "func(x *float32, n int, lanes *[8]float64)",
		"sumSquaresAVX2 sets lanes to the 8 partial sums of SumSquares.")
	x, lanes := k.pointer("x"), k.pointer("lanes")
	k.partialSums(lanes, func(a, b reg.VecVirtual) {
		here := k.at(x, 4)
		k.VCVTPS2PD(here, a)
		k.VCVTPS2PD(here.Offset(16), b)
		k.VMULPD(a, a, a)
		k.VMULPD(b, b, b)
	})
}

func axpy(ctx *build.Context) {
	k := begin(ctx, "axpySIMD", "func(dst, y, x *float32, n int, c *[1]float32)", "axpySIMD is Axpy.")
	dst, y, x, scale := k.pointer("dst"), k.pointer("y"), k.pointer("x"), k.constants(1)[0]
	k.loop(8, func() {
		v := k.op(k.VMULPS, scale, k.at(x, 4))
		k.add(v, v, k.at(y, 4))
		k.store(dst, v)
	}, nil)
}

func invert(ctx *build.Context) {
	k := begin(ctx, "invertAVX2", "func(x *float32, n int)", "invertAVX2 is Invert.")
	x, one := k.pointer("x"), k.all(math.Float32bits(1))
	k.loop(8, func() {
		k.store(x, k.op(k.VDIVPS, one, k.at(x, 4)))
	}, nil)
}

func dotSingles(ctx *build.Context) {
	k := begin(ctx, "dotSinglesSIMD", "func(x, y *float32, n int, lanes *[8]float64)",
		"dotSinglesSIMD sets lanes to the 8 partial sums of DotSingles.")
	x, y, lanes := k.pointer("x"), k.pointer("y"), k.pointer("lanes")
	sums := []reg.VecVirtual{k.all(0), k.all(0)}
	k.loop(8, func() {
		for half, sum := range sums {
			a := k.ymm(k.VCVTPS2PD, k.at(x, 4).Offset(16*half))
			b := k.ymm(k.VCVTPS2PD, k.at(y, 4).Offset(16*half))
			k.VMULPD(a, b, a)
			k.VADDPD(a, sum, sum)
		}
	}, func() { k.storeAll(k.VMOVUPD, lanes, sums...) })
}

// returnBad sets the result bad to the top bits of the lanes.
func (k *kernel) returnBad(lanes reg.VecVirtual) {
	k.Store(k.extend(k.VMOVMSKPS, lanes).As32(), k.Return("bad"))
}

// partialSums is a loop that sums 8 float64 at a time, which terms puts into a and b, and stores the 8 sums at lanes.
func (k *kernel) partialSums(lanes reg.Register, terms func(a, b reg.VecVirtual)) {
	sums := k.cleared(k.VXORPD, 2, k.YMM)
	k.loop(8, func() {
		a, b := k.YMM(), k.YMM()
		terms(a, b)
		k.VADDPD(a, sums[0], sums[0])
		k.VADDPD(b, sums[1], sums[1])
	}, func() { k.storeAll(k.VMOVUPD, lanes, sums...) })
}
