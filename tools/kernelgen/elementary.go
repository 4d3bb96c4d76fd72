package main

import (
	"math"

	"github.com/mmcloughlin/avo/attr"
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// formula writes arithmetic on 4 float64s as expressions. Its constants are in a table.
type formula struct {
	*kernel
	table operand.Mem
	size  int
}

// beginFormula starts a kernel and its table of constants.
func beginFormula(ctx *build.Context, name, signature, doc string) *formula {
	f := &formula{table: ctx.StaticGlobal(name + "Constants")}
	ctx.DataAttributes(attr.RODATA | attr.NOPTR)
	f.kernel = begin(ctx, name, signature, name+" "+doc)
	return f
}

// mapDoubles writes a kernel that replaces each element of a slice by a function of it.
func mapDoubles(ctx *build.Context, name, doc string, function func(f *formula, x operand.Op) operand.Op) {
	f := beginFormula(ctx, name, "func(x *float64, n int)", doc)
	x := f.pointer("x")
	f.loop(4, func() { f.set(x, function(f, f.get(x))) }, nil)
}

// get and set access the current 4 elements at a pointer.
func (f *formula) get(p reg.Register) operand.Op    { return f.ymm(f.VMOVUPD, f.at(p, 8)) }
func (f *formula) set(p reg.Register, x operand.Op) { f.VMOVUPD(x, f.at(p, 8)) }

func (f *formula) bits(x uint64) operand.Op {
	f.AddDatum(f.size, operand.U64(x))
	f.size += 8
	return f.ymm(f.VBROADCASTSD, f.table.Offset(f.size-8))
}

func (f *formula) number(x float64) operand.Op      { return f.bits(math.Float64bits(x)) }
func (f *formula) plus(a, b operand.Op) operand.Op  { return f.ymm(f.VADDPD, b, a) }
func (f *formula) minus(a, b operand.Op) operand.Op { return f.ymm(f.VSUBPD, b, a) }
func (f *formula) times(a, b operand.Op) operand.Op { return f.ymm(f.VMULPD, b, a) }

func (f *formula) floor(x operand.Op) operand.Op {
	y := f.YMM()
	f.VROUNDPD(operand.U8(9), x, y)
	return y
}

// estrin evaluates a polynomial of 10 or 12 coefficients as linalg's expTail and atanhTail do.
func (f *formula) estrin(x operand.Op, c []float64) operand.Op {
	x2 := f.times(x, x)
	x4 := f.times(x2, x2)
	two := func(c []float64) operand.Op { return f.plus(f.times(f.number(c[1]), x), f.number(c[0])) }
	four := func(c []float64) operand.Op {
		if len(c) == 2 {
			return two(c)
		}
		return f.plus(two(c), f.times(two(c[2:]), x2))
	}
	high := f.plus(f.times(four(c[8:]), x4), four(c[4:]))
	return f.plus(f.times(high, x4), four(c))
}

const (
	ln2High, ln2Low = 6.93147180369123816490e-01, 1.90821492927058770002e-10
	// exponentBias plus a small integer has that integer's biased exponent in its low bits.
	exponentBias = 1<<52 + 1023
)

// elementary writes linalg's Exp, Log and logistic loss for slices, operation by operation.
func elementary(c *build.Context) {
	mapDoubles(c, "expAVX2", "is ExpAll.", (*formula).exp)
	mapDoubles(c, "logAVX2", "is Log of positive normal numbers.", (*formula).log)
	beginFormula(c, "logisticAVX2", "func(losses, margins, curvatures *float64, labels *float32, positive float32, n int)",
		"is LogisticAll.").logistic()
	zipDoubles(c, "Add", (*formula).plus)
	zipDoubles(c, "Sub", (*formula).minus)
	zipDoubles(c, "Mul", (*formula).times)
	zipDoubles(c, "Div", func(f *formula, a, b operand.Op) operand.Op { return f.ymm(f.VDIVPD, b, a) })
	zipDoubles(c, "Sqrt", func(f *formula, a, _ operand.Op) operand.Op { return f.ymm(f.VSQRTPD, a) })
	const unordered, atLeast, above = operand.U8(3), operand.U8(13), operand.U8(14)
	zipDoubles(c, "Max", func(f *formula, a, b operand.Op) operand.Op { // a comparison gives the bits of NaN or of 0
		return f.plus(f.ymm(f.VMAXPD, b, a), f.ymm(f.VCMPPD, unordered, b, a))
	})
	zipDoubles(c, "Step", func(f *formula, a, b operand.Op) operand.Op {
		half := f.number(0.5)
		return f.plus(f.ymm(f.VANDPD, half, f.ymm(f.VCMPPD, above, b, a)),
			f.ymm(f.VANDPD, half, f.ymm(f.VCMPPD, atLeast, b, a)))
	})
}

// zipDoubles writes the kernel of a linalg.Operation.
func zipDoubles(ctx *build.Context, op string, function func(f *formula, a, b operand.Op) operand.Op) {
	f := beginFormula(ctx, "op"+op+"AVX2", "func(dst, a, b *float64, n int)", "is Op"+op+".All.")
	dst, a, b := f.pointer("dst"), f.pointer("a"), f.pointer("b")
	f.loop(4, func() { f.set(dst, function(f, f.get(a), f.at(b, 8))) }, nil)
}

// logistic has three loops, since the processor cannot overlap the iterations of a single long one.
func (f *formula) logistic() {
	const sign, equal = 1 << 63, 0
	losses, margins, curvatures, labels := f.pointer("losses"), f.pointer("margins"), f.pointer("curvatures"), f.pointer("labels")
	f.scan("exp", 4, func() { f.set(curvatures, f.exp(f.ymm(f.VORPD, f.get(margins), f.bits(sign)))) })
	f.scan("log", 4, func() { f.set(losses, f.log(f.plus(f.get(curvatures), f.number(1)))) })
	positive := f.ymm(f.VCVTPS2PD, f.broadcastSingle(f.stacked("positive")).AsX())
	f.loop(4, func() {
		isPositive := f.ymm(f.VCMPPD, operand.U8(equal), f.ymm(f.VCVTPS2PD, f.at(labels, 4)), positive)
		flip, e := f.ymm(f.VANDPD, isPositive, f.bits(sign)), f.get(curvatures)
		wrong, p := f.ymm(f.VXORPD, f.get(margins), flip), f.ymm(f.VDIVPD, f.plus(e, f.number(1)), f.number(1))
		q, size, gradient := f.times(e, p), f.ymm(f.VANDPD, wrong, f.bits(sign-1)), f.YMM()
		f.VBLENDVPD(wrong, q, p, gradient)
		f.set(losses, f.plus(f.get(losses), f.times(f.plus(wrong, size), f.number(0.5))))
		f.set(margins, f.ymm(f.VXORPD, gradient, flip))
		f.set(curvatures, f.times(p, q))
	}, nil)
}

func (f *formula) exp(x operand.Op) operand.Op {
	x = f.ymm(f.VMINPD, f.ymm(f.VMAXPD, x, f.number(-746)), f.number(710)) // in this order NaN stays
	k := f.floor(f.plus(f.times(x, f.number(math.Log2E)), f.number(0.5)))
	high, low := f.minus(x, f.times(k, f.number(ln2High))), f.times(k, f.number(ln2Low))
	r := f.minus(high, low)
	low = f.minus(f.minus(high, r), low)
	var series []float64
	for n, factorial := 2.0, 2.0; n <= 13; n, factorial = n+1, factorial*(n+1) {
		series = append(series, 1/factorial)
	}
	q := f.times(f.estrin(r, series), f.times(r, r))
	power := func(k operand.Op) operand.Op {
		return f.ymm(f.VPSLLQ, operand.U8(52), f.plus(k, f.number(exponentBias)))
	}
	half := f.floor(f.times(k, f.number(0.5)))
	y := f.plus(f.plus(r, f.plus(low, q)), f.number(1))
	return f.times(f.times(y, power(half)), power(f.minus(k, half)))
}

func (f *formula) log(x operand.Op) operand.Op {
	const sqrtHalf = 0x3fe6a09e667f3bcd
	b := f.ymm(f.VPADDQ, x, f.bits(math.Float64bits(1)-sqrtHalf))
	k := f.minus(f.ymm(f.VORPD, f.ymm(f.VPSRLQ, operand.U8(52), b), f.number(1<<52)), f.number(exponentBias))
	m := f.minus(f.ymm(f.VPADDQ, f.ymm(f.VANDPD, b, f.bits(1<<52-1)), f.bits(sqrtHalf)), f.number(1))
	s := f.ymm(f.VDIVPD, f.plus(m, f.number(2)), m)
	h, z := f.times(f.times(m, m), f.number(0.5)), f.times(s, s)
	var series []float64
	for n := 3.0; n <= 21; n += 2 {
		series = append(series, 2/n)
	}
	r := f.times(z, f.estrin(z, series))
	small := f.plus(f.times(s, f.plus(h, r)), f.times(k, f.number(ln2Low)))
	return f.minus(f.times(k, f.number(ln2High)), f.minus(f.minus(h, small), m))
}
