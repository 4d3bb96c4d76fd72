package main

import (
	"fmt"
	"math"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// lossKernel computes the derivatives of a loss for boosted trees, 8 rows at a time.
type lossKernel struct {
	*kernel
	margins, labels reg.Register
	positive        reg.VecVirtual
	numbers         map[uint32]operand.Mem // the constants of the file, by their bits
}

// lossDerivatives writes boost.fusedLoss.derive for each loss.
func lossDerivatives(c *build.Context) {
	k := &lossKernel{numbers: map[uint32]operand.Mem{}}
	k.write(c, "squaredAVX2", k.squared)
	k.write(c, "logisticAVX2", k.logistic)
	k.write(c, "poissonAVX2", k.poisson)
}

func (k *lossKernel) write(c *build.Context, name string, row func() (loss, gradient, hessian reg.VecVirtual)) {
	k.kernel = begin(c, name, "func(dst *float32, margins *float64, labels, weights, sums *float32, positive float32, n int)",
		name+" sets the derivatives of n rows, and their laneSums.")
	dst, weights, results := k.pointer("dst"), k.pointer("weights"), k.pointer("sums")
	k.margins, k.labels, k.positive = k.pointer("margins"), k.pointer("labels"), k.YMM()
	k.VBROADCASTSS(addressOf(k.Param("positive")), k.positive)
	sums := []reg.VecVirtual{k.all(0), k.all(0), k.all(0)}
	k.loop(8, func() {
		loss, gradient, hessian := row()
		weight := k.load(weights)
		loss, gradient, hessian = k.times(loss, weight), k.times(gradient, weight), k.times(hessian, weight)
		for i, term := range []reg.VecVirtual{loss, k.andNot(gradient, k.sign()), hessian} {
			k.add(sums[i], sums[i], term)
		}
		low, high, pairs := k.op(k.VUNPCKLPS, gradient, hessian), k.op(k.VUNPCKHPS, gradient, hessian), k.YMM()
		for i, halves := range []operand.U8{0x20, 0x31} {
			k.VPERM2F128(halves, high, low, pairs)
			k.VMOVUPS(pairs, k.at(dst, 8).Offset(32*i))
		}
	}, func() { k.storeAll(k.VMOVUPS, results, sums...) })
}

func (k *lossKernel) plus(a, b reg.VecVirtual) reg.VecVirtual  { return k.op(k.VADDPS, a, b) }
func (k *lossKernel) minus(a, b reg.VecVirtual) reg.VecVirtual { return k.op(k.VSUBPS, a, b) }
func (k *lossKernel) times(a, b reg.VecVirtual) reg.VecVirtual { return k.op(k.VMULPS, a, b) }
func (k *lossKernel) sign() reg.VecVirtual                     { return k.number(math.Float32frombits(1 << 31)) }

// number loads a constant into all lanes.
func (k *lossKernel) number(x float32) reg.VecVirtual {
	bits := math.Float32bits(x)
	if _, ok := k.numbers[bits]; !ok {
		k.numbers[bits] = k.ConstData(fmt.Sprintf("float%08x", bits), operand.U32(bits))
	}
	return k.broadcastSingle(k.numbers[bits])
}

// rounded returns the current margins as float32, or their residuals.
func (k *lossKernel) rounded(residuals bool) reg.VecVirtual {
	halves := []reg.VecVirtual{k.YMM(), k.YMM()}
	for i, y := range halves {
		k.VMOVUPD(k.at(k.margins, 8).Offset(32*i), y)
		if residuals {
			labels := k.ymm(k.VCVTPS2PD, k.at(k.labels, 4).Offset(16*i))
			k.VSUBPD(labels, y, y)
		}
		k.VCVTPD2PSY(y, y.AsX())
	}
	k.VINSERTF128(operand.U8(1), halves[1].AsX(), halves[0], halves[0])
	return halves[0]
}

func (k *lossKernel) squared() (loss, gradient, hessian reg.VecVirtual) {
	e := k.rounded(true)
	return k.times(e, k.times(e, k.number(0.5))), e, k.number(1)
}

func (k *lossKernel) poisson() (loss, gradient, hessian reg.VecVirtual) {
	margin, label := k.rounded(false), k.load(k.labels)
	mean := k.exp(k.op(k.VMINPS, margin, k.number(89)))
	return k.minus(mean, k.times(label, margin)), k.minus(mean, label), k.plus(mean, mean)
}

func (k *lossKernel) logistic() (loss, gradient, hessian reg.VecVirtual) {
	const equal = 0
	margin, flip, gradient := k.rounded(false), k.YMM(), k.YMM()
	k.VCMPPS(operand.U8(equal), k.at(k.labels, 4), k.positive, flip)
	flip = k.and(flip, k.sign())
	wrong, e := k.xor(margin, flip), k.exp(k.or(margin, k.sign()))
	p := k.op(k.VDIVPS, k.number(1), k.plus(e, k.number(1)))
	q, s := k.times(e, p), k.op(k.VDIVPS, e, k.plus(e, k.number(2)))
	loss = k.times(s, k.horner(k.times(s, s), 2./11, 2./9, 2./7, 2./5, 2./3, 2))
	k.VBLENDVPS(wrong, q, p, gradient)
	return k.plus(loss, k.op(k.VMAXPS, wrong, k.number(0))), k.xor(gradient, flip), k.times(p, q)
}

func (k *lossKernel) exp(x reg.VecVirtual) reg.VecVirtual {
	const shifter, ln2High = 0x1.8p23 + 127, 355. / 512
	x = k.op(k.VMAXPS, x, k.number(-80))
	shifted := k.plus(k.times(x, k.number(math.Log2E)), k.number(shifter))
	n := k.minus(shifted, k.number(shifter))
	r := k.minus(k.minus(x, k.times(n, k.number(ln2High))), k.times(n, k.number(math.Ln2-ln2High)))
	return k.times(k.horner(r, 1./720, 1./120, 1./24, 1./6, 1./2, 1, 1), k.op(k.VPSLLD, shifted, operand.U8(23)))
}

func (k *lossKernel) horner(x reg.VecVirtual, coefficients ...float32) reg.VecVirtual {
	y := k.number(coefficients[0])
	for _, c := range coefficients[1:] {
		y = k.plus(k.times(y, x), k.number(c))
	}
	return y
}
