package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// blockTile is the side of the tiles that the products of blocks are cut into: as many
// float32 as a register of 512 bits holds.
const blockTile = 16

// blocks writes the products of tall matrices of float32, a tile at a time.
func blocks(c *build.Context) {
	mulTransposedTile(c)
	mulTransposedStrip(c)
	addMulTile(c)
	addMulStrip(c)
}

func mulTransposedTile(c *build.Context) {
	k := begin(c, "mulTransposedTileAVX512", "func(product, a, b *float32, m, width, n int)",
		"mulTransposedTileAVX512 is MulTransposedSingles for 16 columns of a, whose rows have m, 16 of b, whose rows have width, and n rows.")
	product, a, b := k.pointer("product"), k.pointer("a"), k.pointer("b")
	m, width := k.byteStrides()
	acc := k.zeros(blockTile, k.ZMM)
	k.loop(1, func() {
		row := k.apply(k.VMOVUPS, operand.Mem{Base: b})
		for i := range acc {
			y := k.apply(k.VMULPS_BCST, operand.Mem{Base: a, Disp: 4 * i}, row)
			k.VADDPS(y, acc[i], acc[i])
		}
		k.ADDQ(m, a)
		k.ADDQ(width, b)
	}, func() {
		for _, x := range acc {
			k.VMOVUPS(x, operand.Mem{Base: product})
			k.ADDQ(width, product)
		}
	})
}

func mulTransposedStrip(c *build.Context) {
	k := begin(c, "mulTransposedStripAVX2", "func(product, a, b *float32, m, width, n int)",
		"mulTransposedStripAVX2 is mulTransposedTileAVX512 for 4 columns of a.")
	product, a, b := k.pointer("product"), k.pointer("a"), k.pointer("b")
	m, width := k.byteStrides()
	acc := k.zeros(8, k.YMM)
	k.loop(1, func() {
		low := k.loadSingles(operand.Mem{Base: b})
		high := k.loadSingles(operand.Mem{Base: b, Disp: 32})
		for i := range 4 {
			k.addSingles(acc[2*i:], operand.Mem{Base: a, Disp: 4 * i}, low, high)
		}
		k.ADDQ(m, a)
		k.ADDQ(width, b)
	}, func() {
		for i := range 4 {
			k.storeAll(k.VMOVUPS, product, acc[2*i], acc[2*i+1])
			k.ADDQ(width, product)
		}
	})
}

// addSingles multiplies low and high by the float32 at the address at, and adds the products to acc[0] and acc[1].
func (k *kernel) addSingles(acc []reg.VecVirtual, at operand.Mem, low, high reg.VecVirtual) {
	x := k.broadcastSingle(at)
	y := k.ymm(k.VMULPS, low, x)
	k.VADDPS(y, acc[0], acc[0])
	k.VMULPS(high, x, x)
	k.VADDPS(x, acc[1], acc[1])
}

func addMulTile(c *build.Context) {
	k := begin(c, "addMulTileAVX512", "func(b, a, h *float32, m, width, n int)",
		"addMulTileAVX512 is AddMulSingles for 16 columns of a, whose rows have m, 16 of b and h, whose rows have width, and n rows.")
	b, a, h := k.pointer("b"), k.pointer("a"), k.pointer("h")
	m, width := k.byteStrides()
	var tile []reg.VecVirtual
	for range blockTile {
		tile = append(tile, k.apply(k.VMOVUPS, operand.Mem{Base: h}))
		k.ADDQ(width, h)
	}
	k.loop(1, func() {
		sum := k.zeros(1, k.ZMM)[0]
		for i := range tile {
			y := k.apply(k.VMULPS_BCST, operand.Mem{Base: a, Disp: 4 * i}, tile[i])
			k.VADDPS(y, sum, sum)
		}
		k.VADDPS(operand.Mem{Base: b}, sum, sum)
		k.VMOVUPS(sum, operand.Mem{Base: b})
		k.ADDQ(m, a)
		k.ADDQ(width, b)
	}, nil)
}

func addMulStrip(c *build.Context) {
	k := begin(c, "addMulStripAVX2", "func(b, a, h *float32, m, width, n int)",
		"addMulStripAVX2 is addMulTileAVX512 for 4 rows; n is 16.")
	b, a, h := k.pointer("b"), k.pointer("a"), k.pointer("h")
	m, width := k.byteStrides()
	last := k.integer(k.LEAQ, operand.Mem{Base: a, Index: m, Scale: 2})
	k.ADDQ(m, last)
	at := []operand.Mem{{Base: a}, {Base: a, Index: m, Scale: 1}, {Base: a, Index: m, Scale: 2}, {Base: last}}
	acc := k.zeros(8, k.YMM)
	k.loop(1, func() {
		low := k.loadSingles(operand.Mem{Base: h})
		high := k.loadSingles(operand.Mem{Base: h, Disp: 32})
		for r := range at {
			k.addSingles(acc[2*r:], at[r], low, high)
		}
		k.ADDQ(operand.U8(4), a)
		k.ADDQ(operand.U8(4), last)
		k.ADDQ(width, h)
	}, func() {
		for r := range at {
			for i := range 2 {
				place := operand.Mem{Base: b, Disp: 32 * i}
				k.VADDPS(place, acc[2*r+i], acc[2*r+i])
				k.VMOVUPS(acc[2*r+i], place)
			}
			k.ADDQ(width, b)
		}
	})
}

// byteStrides loads the parameters m and width, which count the float32 of a row, as numbers of bytes.
func (k *kernel) byteStrides() (m, width reg.Register) {
	m, width = k.pointer("m"), k.pointer("width")
	k.SHLQ(shift(elementBytes), m)
	k.SHLQ(shift(elementBytes), width)
	return m, width
}
