package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// sparseVectors writes what goes over the nonzeros of one sparse row, 8 at a time. The kernels
// stop in front of an index that is too large, and return how many nonzeros they have taken.
func sparseVectors(c *build.Context) {
	gatherDot(c, "gatherDotAVX2", "GatherDot", 4)
	gatherDot(c, "scaledDotAVX2", "ScaledDot", scaledSize)
	scatterScaled(c)
	maxMagnitudes(c)
	scatterMultiple(c, "scatterAxpyAVX2", "ScatterAxpy", false)
	scatterMultiple(c, "scatterSquaresAVX2", "ScatterSquares", true)
}

// scaledSize is the bytes of a linalg.ScaledWeight.
const scaledSize = 16

// limit returns the parameter last in all lanes.
func (k *kernel) limit() reg.VecVirtual {
	limit, x := k.YMM(), k.XMM()
	k.VMOVD(k.Load(k.Param("last"), k.GP32()), x)
	k.VPBROADCASTD(x, limit)
	return limit
}

// check jumps to the label end unless all columns are within the limit.
func (k *kernel) check(columns, limit reg.VecVirtual) {
	within := k.op(k.VPMINUD, limit, columns)
	k.VPCMPEQD(columns, within, within)
	k.CMPL(k.extend(k.VMOVMSKPS, within).As32(), operand.U32(255))
	k.JNE(operand.LabelRef("end"))
}

// checked runs the body for 8 nonzeros at a time.
func (k *kernel) checked(index reg.Register, body func()) {
	limit := k.limit()
	k.scan("loop", 8, func() {
		k.check(k.load(index), limit)
		body()
	})
	k.Label("end")
	k.finishWith(k.index)
}

// A rowKernel reads or updates the elements of a dense array that the nonzeros of one sparse row name.
type rowKernel struct {
	*kernel
	columns reg.Register // points to the row's column indices, which are uint32
	values  reg.Register // points to the row's values, which are float32
}

// loadRow loads the parameters index and values.
func (k *rowKernel) loadRow() {
	k.columns = k.pointer("index")
	k.values = k.pointer("values")
}

// wholeRow is like the method checked, but handles any number of nonzeros. body gets the address of 8 columns, and
// their values. In its last call, the unused lanes repeat the row's last nonzero, and mask selects the used ones. In
// earlier calls mask is nil. The caller emits the function's return.
func (k *rowKernel) wholeRow(body func(columns operand.Mem, values, mask reg.VecVirtual)) {
	limit, left := k.limit(), k.GP64()
	k.XORQ(k.index, k.index)
	k.Label("loop")
	k.MOVQ(k.count, left)
	k.SUBQ(k.index, left)
	k.jumpIf(k.JLE, left, operand.U8(8), "rest")
	k.check(k.load(k.columns), limit)
	body(k.at(k.columns, 4), k.load(k.values), nil)
	k.ADDQ(operand.U8(8), k.index)
	k.JMP(operand.LabelRef("loop"))

	k.Label("rest")
	lanes, mask := k.lanesBelow(left)
	columns, x, spilled := k.YMM(), k.YMM(), k.AllocLocal(32)
	k.VPMASKMOVD(k.at(k.columns, 4), mask, columns)
	k.VPERMD(columns, lanes, columns)
	k.check(columns, limit)
	k.VMOVDQU(columns, spilled)
	k.VMASKMOVPS(k.at(k.values, 4), mask, x)
	k.VPERMPS(x, lanes, x)
	body(spilled, x, mask)
	k.MOVQ(k.count, k.index)
	k.Label("end")
	k.Store(k.index, k.ReturnIndex(0))
}

// lanesBelow returns min(i, n-1) for each lane i, and a mask of the lanes below n.
func (k *rowKernel) lanesBelow(n reg.GPVirtual) (lanes, mask reg.VecVirtual) {
	r, x, numbers := k.GP64(), k.XMM(), k.YMM()
	lanes, mask = k.YMM(), k.YMM()
	k.MOVQ(operand.U64(0x0706050403020100), r)
	k.VMOVQ(r, x)
	k.VPMOVZXBD(x, numbers)
	k.DECQ(n)
	k.VMOVQ(n, x)
	k.VPBROADCASTD(x, lanes)
	k.VPMINUD(numbers, lanes, lanes)
	k.VPCMPEQD(numbers, lanes, mask)
	return lanes, mask
}

// element returns the address of the element, of 4 or 16 bytes, of one of 8 columns.
func (k *rowKernel) element(array reg.Register, size int, columns operand.Mem, lane int) operand.Mem {
	r := k.loadUint32(columns.Offset(4 * lane))
	if size == 4 {
		return operand.Mem{Base: array, Index: r, Scale: 4}
	}
	k.ADDQ(r, r)
	return operand.Mem{Base: array, Index: r, Scale: 8}
}

// gather returns the first float32 of the elements of 4 columns.
func (k *rowKernel) gather(array reg.Register, size int, columns operand.Mem) reg.VecVirtual {
	x := k.xmm(k.VMOVSS, k.element(array, size, columns, 0))
	for lane := 1; lane < 4; lane++ {
		// A broadcast and a blend leave the shuffle unit to the conversions.
		other := k.xmm(k.VBROADCASTSS, k.element(array, size, columns, lane))
		k.VBLENDPS(operand.U8(1<<lane), other, x, x)
	}
	return x
}

// half returns the lower (0) or the upper (1) 4 lanes.
func (k *kernel) half(y reg.VecVirtual, i int) reg.Register {
	if i == 0 {
		return y.AsX()
	}
	x := k.XMM()
	k.VEXTRACTF128(operand.U8(1), y, x)
	return x
}

func gatherDot(ctx *build.Context, name, of string, size int) {
	k := &rowKernel{kernel: begin(ctx, name, "func(weights *float32, index *uint32, values *float32, n int, last uint32) (taken int, sum float64)",
		name+" is "+of+", if it has taken all nonzeros.")}
	weights := k.pointer("weights")
	k.loadRow()
	sums := k.cleared(k.VXORPD, 2, k.YMM)
	low, high := sums[0], sums[1]
	if size == scaledSize { // the rows that follow pass once, and must not evict the weights
		for line := range 3 {
			k.PREFETCHNTA(operand.Mem{Base: k.columns, Disp: 512 + 64*line})
			k.PREFETCHNTA(operand.Mem{Base: k.values, Disp: 512 + 64*line})
		}
	}
	k.wholeRow(func(columns operand.Mem, values, mask reg.VecVirtual) {
		for i, sum := range sums {
			x, y := k.YMM(), k.YMM()
			k.VCVTPS2PD(k.gather(weights, size, columns.Offset(16*i)), x)
			k.VCVTPS2PD(k.half(values, i), y)
			k.VMULPD(x, y, y)
			if mask != nil { // no lane is ever -0, so adding +0 keeps its bits
				k.VPMOVSXDQ(k.half(mask, i), x)
				k.VANDPD(x, y, y)
			}
			k.VADDPD(y, sum, sum)
		}
	})
	k.VADDPD(high, low, low)
	sum := into(k.XMM(), k.VADDPD, k.half(low, 1), low.AsX())
	k.VHADDPD(sum, sum, sum)
	k.VMOVSD(sum, addressOf(k.ReturnIndex(1)))
	k.finish()
}

// column loads the column of the nonzero that is behind positions after the current one.
func (k *kernel) column(index reg.Register, behind int) reg.GPVirtual {
	return k.loadUint32(k.at(index, 4).Offset(4 * behind))
}

func scatterScaled(ctx *build.Context) {
	k := &rowKernel{kernel: begin(ctx, "scatterScaledAVX2", "func(state *float32, index *uint32, values *float32, n int, last uint32, c *[3]float32) (taken int)",
		"scatterScaledAVX2 is ScatterScaled; c has gradient, rate and epsilon.")}
	state := k.pointer("state")
	k.loadRow()
	c := k.constants(3)
	gradient, rate, epsilon := c[0], c[1], c[2]
	// The mask is not needed: the lanes that repeat the last nonzero all store the same result.
	k.wholeRow(func(columns operand.Mem, g, _ reg.VecVirtual) {
		var places [8]operand.Mem
		for lane := range places {
			places[lane] = k.element(state, scaledSize, columns, lane)
		}
		w, squares, scales := k.loadScaled(places)
		s := k.YMM()
		k.mul(g, g, gradient)
		k.mul(s, g, g)
		k.mul(s, s, scales)
		k.add(squares, squares, s)
		k.mul(g, g, rate)
		k.VSQRTPS(squares, s)
		k.add(s, s, epsilon)
		k.div(g, g, s)
		k.sub(w, w, g)
		k.VUNPCKLPS(squares, w, s)
		k.VUNPCKHPS(squares, w, g)
		for i, pairs := range []reg.VecVirtual{s, g} {
			for upper := range 2 {
				x := k.half(pairs, upper)
				k.VMOVLPS(x, places[4*upper+2*i])
				k.VMOVHPS(x, places[4*upper+2*i+1])
			}
		}
	})
	k.finish()
}

// loadScaled loads 8 of linalg.ScaledWeight, and returns their fields.
func (k *rowKernel) loadScaled(places [8]operand.Mem) (weights, squares, scales reg.VecVirtual) {
	var fronts, backs [2]reg.VecVirtual
	for i := range 2 {
		var y [2]reg.VecVirtual
		for j := range y {
			y[j] = k.YMM()
			// Write the whole register first. If only its lower half were written, avo would consider it live from the
			// start of the function.
			k.VBROADCASTF128(places[2*i+j], y[j])
			k.VINSERTF128(operand.U8(1), places[2*i+j+4], y[j], y[j])
		}
		fronts[i], backs[i] = k.op(k.VUNPCKLPS, y[0], y[1]), k.op(k.VUNPCKHPS, y[0], y[1])
	}
	weights = k.op(k.VUNPCKLPD, fronts[0], fronts[1])
	squares = k.op(k.VUNPCKHPD, fronts[0], fronts[1])
	scales = k.op(k.VUNPCKLPD, backs[0], backs[1])
	return weights, squares, scales
}

func maxMagnitudes(ctx *build.Context) {
	k := &rowKernel{kernel: begin(ctx, "maxMagnitudesAVX2", "func(largest *uint32, index *uint32, values *float32, n int, last uint32) (taken int)", "maxMagnitudesAVX2 is MaxMagnitudes.")}
	largest := k.pointer("largest")
	k.loadRow()
	unsigned := k.all(1<<31 - 1)
	k.checked(k.columns, func() {
		magnitudes, known, other, rising := k.YMM(), k.YMM(), k.YMM(), k.GP32()
		for lane := range 8 {
			if element := k.element(largest, 4, k.at(k.columns, 4), lane); lane == 0 {
				k.VPBROADCASTD(element, known)
			} else {
				k.VPBROADCASTD(element, other)
				k.VPBLENDD(operand.U8(1<<lane), other, known, known)
			}
		}
		k.VPAND(k.at(k.values, 4), unsigned, magnitudes)
		k.VPCMPGTD(known, magnitudes, other)
		k.VMOVMSKPS(other, rising)
		k.TESTL(rising, rising)
		k.JEQ(operand.LabelRef("done"))
		for lane := range 8 { // one by one, since two may be of one column
			element, bits := k.element(largest, 4, k.at(k.columns, 4), lane), k.GP32()
			k.MOVL(k.at(k.values, 4).Offset(4*lane), bits)
			k.ANDL(operand.U32(1<<31-1), bits)
			k.CMPL(bits, element)
			k.CMOVLCS(element, bits)
			k.MOVL(bits, element)
		}
		k.Label("done")
	})
}

func scatterMultiple(ctx *build.Context, name, of string, squares bool) {
	k := begin(ctx, name, "func(dst *float64, index *uint32, values *float32, n int, last uint32, scale float64) (taken int)", name+" is "+of+".")
	dst, index, values := k.pointer("dst"), k.pointer("index"), k.pointer("values")
	scale := k.scalar("scale", false)
	k.checked(index, func() {
		here := k.at(values, 4)
		for i := range 2 {
			y := k.ymm(k.VCVTPS2PD, here.Offset(16*i))
			if squares {
				k.VMULPD(y, y, y)
			}
			k.VMULPD(scale, y, y)
			for half := range 2 {
				pair := k.XMM()
				k.VEXTRACTF128(operand.U8(uint8(half)), y, pair)
				for lane := range 2 {
					if lane == 1 {
						k.VPERMILPD(operand.U8(1), pair, pair)
					}
					place := operand.Mem{Base: dst, Index: k.column(index, 4*i+2*half+lane), Scale: 8}
					k.VMOVSD(k.xmm(k.VADDSD, place, pair), place)
				}
			}
		}
	})
}
