package main

import (
	"fmt"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// histograms writes the kernels that build the histograms of boosted trees.
func histograms(c *build.Context) {
	gatherWords(c)
	gatherFourWords(c)
	prefetchWords(c)
	quantizeDerivatives(c)
	for columns := 1; columns <= 8; columns++ {
		accumulateBins(c, columns, false)
	}
	for columns := 1; columns <= 4; columns++ {
		accumulateBins(c, columns, true)
	}
	combineIntegers(c, "addAVX2", "x + y", c.VPADDQ)
	combineIntegers(c, "subtractAVX2", "x - y", c.VPSUBQ)
}

func combineIntegers(c *build.Context, name, result string, instruction func(...operand.Op)) {
	k := begin(c, name, "func(dst, x, y *int64, n int)", name+" sets dst to "+result+".")
	dst, x, y, first := k.pointer("dst"), k.pointer("x"), k.pointer("y"), k.YMM()
	k.loop(4, func() {
		k.VMOVDQU(k.at(x, 8), first)
		k.VMOVDQU(k.op(instruction, first, k.at(y, 8)), k.at(dst, 8))
	}, nil)
}

// wordOfRow returns the address of src[row·stride], for the row that is i after the current one of rows.
func (k *kernel) wordOfRow(src, rows, stride reg.Register, i int) operand.Mem {
	x := k.extend(k.MOVWLZX, k.at(rows, 2).Offset(2*i))
	k.IMULQ(stride, x)
	return operand.Mem{Base: src, Index: x, Scale: 8}
}

// gatherWords uses plain loads, which are faster than the gather instructions of most processors.
func gatherWords(c *build.Context) {
	k := begin(c, "gatherAVX2", "func(dst, src *uint64, rows *uint16, n, stride int)", "gatherAVX2 sets dst[i] to src[rows[i]·stride].")
	dst, src, rows, stride := k.pointer("dst"), k.pointer("src"), k.pointer("rows"), k.pointer("stride")
	k.loop(4, func() {
		for i := range 4 {
			word := k.wordOfRow(src, rows, stride, i)
			k.MOVQ(word, word.Index) // the register is free once the word is loaded
			k.MOVQ(word.Index, k.at(dst, 8).Offset(8*i))
		}
	}, nil)
}

// gatherFourWords transposes four words of four rows at a time.
func gatherFourWords(c *build.Context) {
	k := begin(c, "gatherFourAVX2", "func(a, b, c, d, src *uint64, rows *uint16, n, stride int)",
		"gatherFourAVX2 sets a[i], b[i], c[i] and d[i] to the four words from src[rows[i]·stride] on.")
	var dst [4]operand.Mem
	for i, name := range []string{"a", "b", "c", "d"} {
		dst[i] = k.at(k.pointer(name), 8)
	}
	src, rows, stride := k.pointer("src"), k.pointer("rows"), k.pointer("stride")
	k.loop(4, func() {
		var from [4]operand.Mem
		for i := range from {
			from[i] = k.wordOfRow(src, rows, stride, i)
		}
		for half := range 2 {
			even, odd := k.YMM(), k.YMM()
			for i, y := range []reg.VecVirtual{even, odd} {
				k.VMOVDQU(from[i].Offset(16*half), y.AsX())
				k.VINSERTI128(operand.U8(1), from[i+2].Offset(16*half), y, y)
			}
			k.VMOVDQU(k.op(k.VPUNPCKLQDQ, even, odd), dst[2*half])
			k.VMOVDQU(k.op(k.VPUNPCKHQDQ, even, odd), dst[2*half+1])
		}
	}, nil)
}

func prefetchWords(c *build.Context) {
	k := begin(c, "prefetchAVX2", "func(src *uint64, rows *uint16, n, stride int)",
		"prefetchAVX2 begins to load src[rows[i]·stride] into the L2 cache.")
	src, rows, stride := k.pointer("src"), k.pointer("rows"), k.pointer("stride")
	k.loop(1, func() {
		k.PREFETCHT1(k.wordOfRow(src, rows, stride, 0))
	}, nil)
}

func quantizeDerivatives(c *build.Context) {
	k := begin(c, "quantizeAVX2", "func(dst *int64, src *float32, n int, c *float64)",
		"quantizeAVX2 converts pairs of floats to integers, with the three pairs of constants of a quantizer.")
	dst, src, array := k.pointer("dst"), k.pointer("src"), k.pointer("c")
	factors, rounders, offsets := k.YMM(), k.YMM(), k.YMM()
	for i, y := range []reg.VecVirtual{factors, rounders, offsets} {
		k.VBROADCASTF128(operand.Mem{Base: array, Disp: 16 * i}, y)
	}
	k.loop(8, func() {
		for half := range 2 {
			y := k.ymm(k.VCVTPS2PD, k.at(src, 4).Offset(16*half))
			k.VMULPD(factors, y, y)
			k.VADDPD(rounders, y, y)
			k.VPADDQ(offsets, y, y)
			k.VMOVDQU(y, k.at(dst, 8).Offset(32*half))
		}
	}, nil)
}

// accumulateBins writes a kernel for codes of one byte, or for those of bundles. These have two bytes, and are already
// multiplied by the size of a bin.
func accumulateBins(c *build.Context, columns int, bundles bool) {
	name := fmt.Sprint("accumulate", columns)
	if bundles {
		name = fmt.Sprint("accumulateBundles", columns)
	}
	k := begin(c, name, "func(histogram *int64, offsets *int, words *uint64, values *int64, n int)",
		name+" adds n/2 pairs of values to the bins that the low bytes of their words select, in histograms at offsets.")
	histogram, offsets := k.pointer("histogram"), k.pointer("offsets")
	bases := make([]reg.GPVirtual, columns)
	for j := range bases {
		bases[j] = k.integer(k.MOVQ, operand.Mem{Base: offsets, Disp: 8 * j})
		k.SHLQ(shift(16), bases[j])
		k.ADDQ(histogram, bases[j])
	}
	words, values := k.pointer("words"), k.pointer("values")
	add := func(row int, value reg.Register) {
		for j, base := range bases {
			bin, sum := k.GP64(), k.XMM()
			if bundles {
				k.MOVWLZX(k.at(words, 4).Offset(8*row+2*j), bin.As32())
			} else {
				k.MOVBLZX(k.at(words, 4).Offset(8*row+j), bin.As32())
				k.SHLL(shift(16), bin.As32())
			}
			k.ADDQ(base, bin) // an address without an index takes fewer micro-operations
			k.VPADDQ(operand.Mem{Base: bin}, value, sum)
			k.VMOVDQU(sum, operand.Mem{Base: bin})
		}
	}
	k.loop(8, func() { accumulateFour(k, k.at(words, 4), k.at(values, 8), add) }, nil)
}

// accumulateFour adds four rows. If their words are equal, as is common in sparse or sorted data, it adds their sum once.
func accumulateFour(k *kernel, words, values operand.Mem, add func(row int, value reg.Register)) {
	differences, value := k.YMM(), k.XMM()
	k.VMOVDQU(values, value)
	k.VPBROADCASTQ(words, differences)
	k.VPXOR(words, differences, differences)
	k.VPTEST(differences, differences)
	k.JNZ(operand.LabelRef("each"))
	for row := 1; row < 4; row++ {
		k.VPADDQ(values.Offset(16*row), value, value)
	}
	k.JMP(operand.LabelRef("last"))
	k.Label("each")
	for row := range 3 {
		add(row, value)
		k.VMOVDQU(values.Offset(16*(row+1)), value)
	}
	k.Label("last")
	add(3, value)
}

// partitions writes the kernel that divides the rows of a tree's node.
func partitions(c *build.Context) {
	k := begin(c, "partitionAVX2", "func(rows, right *uint16, n int, codes *uint8, goesLeft *uint32, shuffles *byte) int",
		"partitionAVX2 moves the rows whose codes go left to the front, and the others to right. It returns the number of the former.")
	rows, right, codes, goesLeft, shuffles := k.pointer("rows"), k.pointer("right"), k.pointer("codes"), k.pointer("goesLeft"), k.pointer("shuffles")
	left := k.GP64()
	k.XORQ(left, left)
	k.loop(8, func() {
		mask, x, all, side := k.GP64(), k.GP64(), k.XMM(), k.XMM()
		k.XORL(mask.As32(), mask.As32())
		for i := 7; i >= 0; i-- {
			k.MOVWLZX(k.at(rows, 2).Offset(2*i), x.As32())
			k.MOVBLZX(operand.Mem{Base: codes, Index: x, Scale: 1}, x.As32())
			k.ADDL(mask.As32(), mask.As32())
			k.ORL(operand.Mem{Base: goesLeft, Index: x, Scale: 4}, mask.As32())
		}
		k.SHLL(shift(32), mask.As32())
		k.VMOVDQU(k.at(rows, 2), all)
		k.MOVQ(k.index, x)
		k.SUBQ(left, x)
		for s, to := range []operand.Mem{{Base: right, Index: x, Scale: 2}, {Base: rows, Index: left, Scale: 2}} {
			k.VPSHUFB(operand.Mem{Base: shuffles, Index: mask, Scale: 1, Disp: 16 * s}, all, side)
			k.VMOVDQU(side, to)
		}
		k.POPCNTQ(mask, mask)
		k.ADDQ(mask, left)
	}, func() { k.Store(left, k.ReturnIndex(0)) })
}
