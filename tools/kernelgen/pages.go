package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// The layout of ps.rowPage, which has 256 keys, and how many keys ahead it is prefetched.
const (
	pageRanks, pageGeneration, pageRows = 32, 36, 40
	pagesAhead                          = 24
)

// pages writes ps.pagedStore.locate.
func pages(c *build.Context) {
	k := begin(c, "locateAMD64", "func(rows **float32, pages *uint64, offsets *uint32, n, rowBytes int, none *float32, generation, check uint32)",
		"locateAMD64 is pagedStore.locate. check is 0 to accept pages of any generation, and else all ones.")
	rows, pages, offsets, none := k.pointer("rows"), k.pointer("pages"), k.pointer("offsets"), k.pointer("none")
	pageOf := func(i reg.Register) reg.GPVirtual {
		p := k.loadUint32(operand.Mem{Base: offsets, Index: i, Scale: 4})
		k.SHRL(operand.U8(8), p.As32())
		k.SHLQ(operand.U8(6), p)
		k.ADDQ(pages, p)
		return p
	}
	k.loop(1, func() {
		k.PREFETCHT0(operand.Mem{Base: pageOf(k.ahead(pagesAhead))})
		page, w, word, row, stale := pageOf(k.index), k.GP64(), k.GP64(), k.GP64(), k.GP32()
		k.MOVBLZX(k.at(offsets, 4), reg.ECX)
		k.MOVL(reg.ECX, w.As32())
		k.SHRL(operand.U8(6), w.As32())
		k.MOVQ(operand.Mem{Base: page, Index: w, Scale: 8}, word)
		k.NOTL(reg.ECX)
		k.SHLQ(reg.CL, word) // the key's bit is the highest, and the keys before it follow
		k.MOVBLZX(operand.Mem{Base: page, Index: w, Scale: 1, Disp: pageRanks}, row.As32())
		k.POPCNTQ(word, w)
		k.LEAQ(operand.Mem{Base: row, Index: w, Scale: 1, Disp: -1}, row)
		k.IMULQ(k.stacked("rowBytes"), row)
		k.ADDQ(operand.Mem{Base: page, Disp: pageRows}, row)
		k.TESTQ(word, word)
		k.CMOVQPL(none, row)
		k.MOVL(operand.Mem{Base: page, Disp: pageGeneration}, stale)
		k.XORL(k.stacked("generation"), stale)
		k.ANDL(k.stacked("check"), stale)
		k.CMOVQNE(none, row)
		k.PREFETCHT0(operand.Mem{Base: row})
		k.MOVQ(row, k.at(rows, 8))
	}, nil)
}
