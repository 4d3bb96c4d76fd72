package main

import (
	"fmt"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// elementBytes is the size of a float32.
const elementBytes = 4

// tileRows is gemm.tileRows. Without fused multiply-add, four independent sums keep the arithmetic units busy.
const tileRows = 4

// products writes the kernels of matrix products.
func products(c *build.Context) {
	for vectors := 1; vectors <= 2; vectors++ {
		writeTile(c, vectors, false)
	}
	for vectors := 1; vectors <= 4; vectors++ {
		writeTile(c, vectors, true)
	}
	transposeBlocks(c)
}

// A tile is the part of a product that a kernel keeps in registers: tileRows rows of some vectors each. The
// last vector of a row is masked.
type tile struct {
	*kernel
	wide bool // 512 bits instead of 256
	mask reg.Register
	sums [tileRows][]reg.VecVirtual
}

func writeTile(c *build.Context, vectors int, wide bool) {
	name := fmt.Sprintf("tiles%d%s", vectors, instructionSet(wide))
	t := &tile{wide: wide, kernel: begin(c, name, "func(n, depth int, a *float32, aRow, aStep int, b *float32, bStep int, c *float32, cRow int, mask *int32, add bool)",
		fmt.Sprintf("%s is a tileFunc for rows of %d vectors.", name, vectors))}
	a, dst := t.pointer("a"), t.pointer("c")
	aRow, cRow := t.strides("aRow", elementBytes), t.strides("cRow", elementBytes)
	aStep, bStep := t.strides("aStep", elementBytes), t.strides("bStep", elementBytes)
	t.loadMask()
	t.Label("tile")
	t.beginSums(vectors, dst, cRow)
	upper, lower, b, depth := t.GP64(), t.GP64(), t.pointer("b"), t.pointer("depth")
	t.MOVQ(a, upper)
	t.LEAQ(operand.Mem{Base: a, Index: aRow, Scale: 2}, lower)
	t.Label("step")
	t.step([tileRows]operand.Mem{{Base: upper}, {Base: upper, Index: aRow, Scale: 1}, {Base: lower}, {Base: lower, Index: aRow, Scale: 1}}, b)
	t.ADDQ(aStep, upper)
	t.ADDQ(aStep, lower)
	t.ADDQ(bStep, b)
	t.countDown(depth, "step")
	for _, row := range t.sums {
		t.storeRow(operand.Mem{Base: dst}, row)
		t.ADDQ(cRow, dst)
	}
	t.LEAQ(operand.Mem{Base: a, Index: aRow, Scale: tileRows}, a)
	t.countDown(t.count, "tile")
	t.finish()
}

// vector returns a register of 512 or 256 bits.
func (k *kernel) vector(wide bool) reg.VecVirtual {
	if wide {
		return k.ZMM()
	}
	return k.YMM()
}

func (t *tile) loadMask() {
	lanes := into(t.vector(t.wide), t.VMOVUPS, operand.Mem{Base: t.pointer("mask")})
	if t.mask = lanes; t.wide {
		t.mask = t.K()
		t.VPTESTMD(lanes, lanes, t.mask)
	}
}

// beginSums sets the sums to 0, or to what is in memory if the parameter add says so.
func (t *tile) beginSums(vectors int, dst, stride reg.Register) {
	for i := range t.sums {
		t.sums[i] = t.cleared(t.clearing(t.wide), vectors, func() reg.VecVirtual { return t.vector(t.wide) })
	}
	add, p := t.Load(t.Param("add"), t.GP8()), t.GP64()
	t.TESTB(add, add)
	t.JZ(operand.LabelRef("begun"))
	t.MOVQ(dst, p)
	for _, row := range t.sums {
		t.loadRow(row, operand.Mem{Base: p})
		t.ADDQ(stride, p)
	}
	t.Label("begun")
}

// clearing returns the XOR instruction that clears a register of 512 or 256 bits.
func (k *kernel) clearing(wide bool) func(...operand.Op) {
	if wide {
		return k.VPXORQ
	}
	return k.VXORPS
}

func (t *tile) loadRow(row []reg.VecVirtual, from operand.Mem) {
	for j, v := range row {
		switch at := from.Offset(j * int(v.Size())); {
		case j < len(row)-1:
			t.VMOVUPS(at, v)
		case t.wide:
			t.VMOVUPS_Z(at, t.mask, v)
		default:
			t.VMASKMOVPS(at, t.mask, v)
		}
	}
}

func (t *tile) storeRow(to operand.Mem, row []reg.VecVirtual) {
	for j, v := range row {
		switch at := to.Offset(j * int(v.Size())); {
		case j < len(row)-1:
			t.VMOVUPS(v, at)
		case t.wide:
			t.VMOVUPS(v, t.mask, at)
		default:
			t.VMASKMOVPS(v, t.mask, at)
		}
	}
}

// step adds the products of one column of A and one row of B.
func (t *tile) step(a [tileRows]operand.Mem, b reg.Register) {
	var row []reg.VecVirtual
	for range t.sums[0] {
		row = append(row, t.vector(t.wide))
	}
	t.loadRow(row, operand.Mem{Base: b})
	for i, sums := range t.sums {
		x := into(t.vector(t.wide), t.VBROADCASTSS, a[i])
		for j, sum := range sums {
			product := into(t.vector(t.wide), t.VMULPS, x, row[j])
			t.VADDPS(product, sum, sum)
		}
	}
}

func transposeBlocks(c *build.Context) {
	k := begin(c, "transposeAVX2", "func(dst *float32, dstRow int, src *float32, srcRow, n int)",
		"transposeAVX2 transposes 8 rows of n elements, a multiple of 4.")
	dst, dstRow, src, srcRow := k.pointer("dst"), k.strides("dstRow", elementBytes), k.pointer("src"), k.strides("srcRow", elementBytes)
	k.loop(4, func() {
		var y, pairs [4]reg.VecVirtual
		p := k.integer(k.LEAQ, k.at(src, elementBytes))
		for i := range y { // rows i and i+4
			y[i], pairs[i] = k.YMM(), k.YMM()
			k.VMOVUPS(operand.Mem{Base: p}, y[i].AsX())
			k.VINSERTF128(operand.U8(1), operand.Mem{Base: p, Index: srcRow, Scale: 4}, y[i], y[i])
			k.ADDQ(srcRow, p)
		}
		for i := 0; i < 4; i += 2 {
			k.VUNPCKLPS(y[i+1], y[i], pairs[i/2])
			k.VUNPCKHPS(y[i+1], y[i], pairs[2+i/2])
		}
		for i := 0; i < 4; i += 2 {
			k.VUNPCKLPD(pairs[i+1], pairs[i], y[i])
			k.VUNPCKHPD(pairs[i+1], pairs[i], y[i+1])
		}
		for _, column := range y {
			k.VMOVUPS(column, operand.Mem{Base: dst})
			k.ADDQ(dstRow, dst)
		}
	}, nil)
}
