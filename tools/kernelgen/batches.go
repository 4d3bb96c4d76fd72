package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// batches writes the kernels that copy the rows of a batch and number its columns.
func batches(c *build.Context) {
	copyRows(c)
	markColumns(c)
	listColumns(c)
	rankColumns(c)
}

// The sizes of a batch.rowSpan and a batch.bitmapWord, and batch.fetchRows.
const spanSize, wordSize, fetchRows = 24, 16, 8

func copyRows(ctx *build.Context) {
	k := begin(ctx, "copyRowsAVX2", "func(index *uint32, values *float32, spans *byte, n int, bias uint32)",
		"copyRowsAVX2 is copyRows for n spans. It writes up to 8 numbers behind the rows.")
	to, spans := []reg.Register{k.pointer("index"), k.pointer("values")}, k.pointer("spans")
	bias, from, left, r := k.Load(k.Param("bias"), k.GP32()), []reg.GPVirtual{k.GP64(), k.GP64()}, k.GP64(), k.GP64()
	x, y, lanes, mask := k.XMM(), k.YMM(), k.YMM(), k.YMM()
	k.MOVQ(operand.U64(0x0706050403020100), r)
	k.VMOVQ(r, x)
	k.VPMOVZXBD(x, lanes)
	k.Label("row")
	for i := range from {
		k.MOVQ(operand.Mem{Base: spans, Disp: fetchRows*spanSize + 8*i}, r)
		for line := range 3 { // the processor follows longer rows by itself
			k.PREFETCHT0(operand.Mem{Base: r, Disp: 64 * line})
		}
		k.MOVQ(operand.Mem{Base: spans, Disp: 8 * i}, from[i])
	}
	k.MOVQ(operand.Mem{Base: spans, Disp: 16}, left)
	k.XORQ(k.index, k.index)
	k.JMP(operand.LabelRef("test"))
	k.Label("loop")
	for i := range from {
		k.store(to[i], k.load(from[i]))
	}
	k.ADDQ(operand.U8(8), k.index)
	k.SUBQ(operand.U8(8), left)
	k.Label("test")
	k.jumpIf(k.JGT, left, operand.U8(8), "loop")
	k.VMOVQ(left, x)
	k.VPBROADCASTD(x, mask)
	k.VPCMPGTD(lanes, mask, mask)
	for i := range from {
		k.VPMASKMOVD(k.at(from[i], 4), mask, y)
		k.store(to[i], y)
	}
	k.ADDQ(left, k.index)
	k.MOVL(bias, k.at(to[0], 4))
	k.MOVL(operand.U32(0x3F800000), k.at(to[1], 4))
	for _, p := range to {
		k.LEAQ(k.at(p, 4).Offset(4), p)
	}
	k.ADDQ(operand.U8(spanSize), spans)
	k.DECQ(k.count)
	k.JNE(operand.LabelRef("row"))
	k.finish()
}

// eachWord loops over the columns, 8 at a time, and runs body with each column and the address of its bitmap word. It
// stops early at a column that is out of range.
func (k *kernel) eachWord(body func(lane int, column reg.GPVirtual, word operand.Mem)) {
	words, columns := k.pointer("words"), k.pointer("columns")
	k.checked(columns, func() {
		k.PREFETCHNTA(k.at(columns, 4).Offset(1024)) // the columns pass once, and must not evict the bitmap
		for lane := range 8 {
			column, at := k.column(columns, lane), k.GP64()
			k.RORXL(operand.U8(2), column.As32(), at.As32())
			k.ANDL(operand.U32((1<<26-1)*wordSize), at.As32())
			body(lane, column, operand.Mem{Base: words, Index: at, Scale: 1})
		}
	})
}

func markColumns(ctx *build.Context) {
	k := begin(ctx, "markAVX2", "func(words *uint64, columns *uint32, n int, last uint32) (taken int)", "markAVX2 sets the bits of columns.")
	k.eachWord(func(_ int, column reg.GPVirtual, word operand.Mem) {
		bits := k.integer(k.MOVQ, word)
		k.BTSQ(column, bits)
		k.MOVQ(bits, word)
	})
}

func rankColumns(ctx *build.Context) {
	k := begin(ctx, "rankAVX2", "func(dst *uint32, words *uint64, columns *uint32, n int, last uint32) (taken int)",
		"rankAVX2 sets dst, which may be columns, to the places of columns.")
	dst := k.pointer("dst")
	k.eachWord(func(lane int, column reg.GPVirtual, word operand.Mem) {
		k.ANDL(operand.U8(63), column.As32())
		k.BZHIQ(column, word, column)
		k.POPCNTQ(column, column)
		k.ADDL(word.Offset(8), column.As32())
		k.MOVL(column.As32(), k.at(dst, 4).Offset(4*lane))
	})
}

func listColumns(ctx *build.Context) {
	k := begin(ctx, "listAVX2", "func(dst *uint32, words *uint64, n int) (count int)",
		"listAVX2 is list for n words. It writes up to 2 numbers behind the columns.")
	dst, words, first, bits, n, column := k.pointer("dst"), k.pointer("words"), k.GP64(), k.GP64(), k.GP64(), k.GP64()
	take := func(to operand.Mem) {
		k.TZCNTQ(bits, column)
		k.ADDL(first.As32(), column.As32())
		k.MOVL(column.As32(), to)
		k.BLSRQ(bits, bits)
	}
	k.XORQ(k.index, k.index)
	k.XORQ(first, first)
	k.Label("loop")
	k.MOVQ(operand.Mem{Base: words}, bits)
	k.MOVL(k.index.As32(), operand.Mem{Base: words, Disp: 8})
	k.POPCNTQ(bits, n)
	take(k.at(dst, 4))
	take(k.at(dst, 4).Offset(4))
	k.JNE(operand.LabelRef("many"))
	k.ADDQ(n, k.index)
	k.Label("next")
	k.ADDQ(operand.U8(64), first)
	k.ADDQ(operand.U8(wordSize), words)
	k.DECQ(k.count)
	k.JNE(operand.LabelRef("loop"))
	k.Store(k.index, k.ReturnIndex(0))
	k.RET()

	k.Label("many")
	k.ADDQ(operand.U8(2), k.index)
	k.Label("more")
	k.INCQ(k.index)
	take(k.at(dst, 4).Offset(-4))
	k.JNE(operand.LabelRef("more"))
	k.JMP(operand.LabelRef("next"))
}

// scales writes the standardization of values by a table of pages.
func scales(ctx *build.Context) {
	k := begin(ctx, "scaleAVX2", "func(dst *float32, columns *uint32, values *float32, n int, last uint32, pages *uint16, inverses *float64)",
		"scaleAVX2 multiplies values by the inverse scales of their columns. Columns beyond last, which is below 2^24, count as last.")
	dst, columns, values, pages, inverses := k.pointer("dst"), k.pointer("columns"), k.pointer("values"), k.pointer("pages"), k.pointer("inverses")
	limit, y, clamped := k.limit(), k.YMM(), k.AllocLocal(32)
	k.loop(8, func() {
		k.VPMINUD(k.at(columns, 4), limit, y)
		k.VMOVDQU(y, clamped)
		for half := range 2 {
			factors, x, rounded := k.YMM(), k.YMM(), k.XMM()
			for lane := range 4 {
				column, at := clamped.Offset(16*half+4*lane), k.GP64()
				k.MOVWLZX(column.Offset(1), at.As32())
				k.MOVWLZX(operand.Mem{Base: pages, Index: at, Scale: 2}, at.As32())
				k.SHLL(operand.U8(8), at.As32())
				k.ORB(column, at.As8L())
				if inverse := (operand.Mem{Base: inverses, Index: at, Scale: 8}); lane == 0 {
					k.VBROADCASTSD(inverse, factors)
				} else {
					k.VBROADCASTSD(inverse, x)
					k.VBLENDPD(operand.U8(1<<lane), x, factors, factors)
				}
			}
			k.VCVTPS2PD(k.at(values, 4).Offset(16*half), x)
			k.VMULPD(factors, x, x)
			k.VCVTPD2PSY(x, rounded)
			k.VMOVUPS(rounded, k.at(dst, 4).Offset(16*half))
		}
	}, nil)
}
