package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// factors writes the kernels of factorization machines. Each works on 8 factors of a column, which fill one register. A
// row of the parameters has the column's weight, which the kernels skip, and then its factors.
func factors(c *build.Context) {
	factorSums(c)
	factorsSGD(c)
	factorsAdaGrad(c)
	addCurvature(c)
	factorDerivatives(c)
}

// addCurvature is for 8 factors of a column, which two registers hold as float64.
func addCurvature(c *build.Context) {
	const name = "addCurvatureAVX2"
	k := &panel{begin(c, name, "func(sums *float64, stride int, h *float64, scales *[3]float64, n int)",
		name+" is AddCurvature for 8 factors, and n diagonals. The scales are slope, curve*x and curve."), false, false}
	sums, turned := k.pointer("sums"), k.pointer("h")
	stride := k.strides("stride", 8)
	scales := k.doubleConstants("scales", 3)
	low, high := k.pair(turned)
	add := func(i int, y, x operand.Op) {
		to, sum := operand.Mem{Base: sums, Disp: 32 * i}, k.ymm(k.VMULPD, y, x)
		k.VADDPD(to, sum, sum)
		k.VMOVUPD(sum, to)
	}
	for _, scale := range scales[:2] {
		add(0, scale, low)
		add(1, scale, high)
		k.ADDQ(stride, sums)
	}
	k.VMULPD(scales[2], low, low)
	k.VMULPD(scales[2], high, high)
	k.loop(1, func() {
		add(0, operand.Mem{Base: turned}, low)
		add(1, operand.Mem{Base: turned, Disp: 32}, high)
		k.ADDQ(stride, sums)
		k.ADDQ(operand.U8(8), turned)
	}, nil)
}

func factorSums(c *build.Context) {
	k := beginRow(c, "factorSumsAVX2", "sums, squares, parameters *float32", 4, false, "factorSumsAVX2 is FactorSums for 8 factors, from those of the first row of the parameters on, and n nonzeros.")
	sums, squares, parameters := k.pointer("sums"), k.pointer("squares"), k.pointer("parameters")
	zeros := k.zeros(2, k.YMM)
	sum, square := zeros[0], zeros[1]
	k.loop(1, func() {
		x, from := k.broadcastSingle(k.at(k.values, 4)), k.here(parameters)
		k.mul(x, x, operand.Mem{Base: from})
		k.add(sum, sum, x)
		k.mul(x, x, x)
		k.add(square, square, x)
	}, func() {
		k.VMOVUPS(sum, operand.Mem{Base: sums})
		k.VMOVUPS(square, operand.Mem{Base: squares})
	})
}

// slope sets dst = step * (sum - v*x), the derivatives with respect to the factors v of a column with the value x. step
// is the derivative with respect to the column's weight.
func (k *row) slope(dst, step, sum, v, x reg.VecVirtual) {
	k.mul(dst, v, x)
	k.sub(dst, sum, dst)
	k.mul(dst, step, dst)
}

func factorsSGD(c *build.Context) {
	k := beginRow(c, "factorsSGDAVX2", "parameters, sums, c *float32", 4, false, "factorsSGDAVX2 is FactorsSGD for 8 factors and n nonzeros; c is rate * gradient.")
	parameters, sums := k.pointer("parameters"), k.pointer("sums")
	scale := k.constants(1)[0]
	sum := k.loadSingles(operand.Mem{Base: sums})
	k.loop(1, func() {
		x, at := k.broadcastSingle(k.at(k.values, 4)), k.here(parameters)
		v, step, d := k.loadSingles(operand.Mem{Base: at}), k.YMM(), k.YMM()
		k.mul(step, scale, x)
		k.slope(d, step, sum, v, x)
		k.sub(v, v, d)
		k.VMOVUPS(v, operand.Mem{Base: at})
	}, nil)
}

func factorsAdaGrad(c *build.Context) {
	k := beginRow(c, "factorsAdaGradAVX2", "parameters, squares, sums, c *float32", 4, false, "factorsAdaGradAVX2 is FactorsAdaGrad for 8 factors and n nonzeros; c is gradient, rate and epsilon.")
	parameters, squares, sums := k.pointer("parameters"), k.pointer("squares"), k.pointer("sums")
	constants := k.constants(3)
	gradient, rate, epsilon := constants[0], constants[1], constants[2]
	sum := k.loadSingles(operand.Mem{Base: sums})
	k.loop(1, func() {
		x, at := k.broadcastSingle(k.at(k.values, 4)), k.here(parameters)
		apart := k.here(squares)
		v, g, s := k.loadSingles(operand.Mem{Base: at}), k.YMM(), k.YMM()
		k.mul(s, gradient, x)
		k.slope(g, s, sum, v, x)
		k.mul(s, g, g)
		k.add(s, s, operand.Mem{Base: apart})
		k.VMOVUPS(s, operand.Mem{Base: apart})
		k.VSQRTPS(s, s)
		k.add(s, s, epsilon)
		k.mul(g, rate, g)
		k.div(g, g, s)
		k.sub(v, v, g)
		k.VMOVUPS(v, operand.Mem{Base: at})
	}, nil)
}

func factorDerivatives(c *build.Context) {
	k := beginRow(c, "factorDerivativesAVX2", "gradient, diagonal *float64, factors, sums *float32, slope, curvature float64",
		4, false, "factorDerivativesAVX2 is FactorDerivatives.Add for 8 factors and n nonzeros. diagonal may be nil.")
	gradient, diagonal, factors := k.pointer("gradient"), k.pointer("diagonal"), k.pointer("factors")
	slope, curvature := k.scalar("slope", false), k.scalar("curvature", false)
	sum := k.loadSingles(operand.Mem{Base: k.pointer("sums")})
	k.loop(1, func() {
		x, at, d, upper := k.broadcastSingle(k.at(k.values, 4)), k.offset(k.columns), k.YMM(), k.XMM()
		k.slope(d, x, sum, k.loadSingles(operand.Mem{Base: factors, Index: at, Scale: 1}), x)
		k.VEXTRACTF128(operand.U8(1), d, upper)
		low, high := k.ymm(k.VCVTPS2PD, d.AsX()), k.ymm(k.VCVTPS2PD, upper)
		add := func(sums reg.Register, scale reg.VecVirtual, halves ...reg.VecVirtual) {
			for i, half := range halves {
				to := operand.Mem{Base: sums, Index: at, Scale: 2, Disp: 32 * i}
				k.VMOVUPD(k.op(k.VADDPD, k.op(k.VMULPD, scale, half), to), to)
			}
		}
		add(gradient, slope, low, high)
		k.TESTQ(diagonal, diagonal)
		k.JZ(operand.LabelRef("next"))
		add(diagonal, curvature, k.op(k.VMULPD, low, low), k.op(k.VMULPD, high, high))
		k.Label("next")
	}, nil)
}
