package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// A cellKernel works on the first 8 bytes of cells, which are text[starts[i]:ends[i]]. It reads
// no word that begins after limit.
type cellKernel struct {
	*kernel
	text, starts, ends, limit reg.Register
}

func beginCells(ctx *build.Context, name, results, doc string) *cellKernel {
	k := begin(ctx, name, "func("+results+", text *byte, starts, ends *uint32, limit uint32, n int)", doc)
	return &cellKernel{k, k.pointer("text"), k.pointer("starts"), k.pointer("ends"), k.Load(k.Param("limit"), k.GP32())}
}

// words returns the first 8 bytes of four cells, counted from the current one. Plain loads are
// faster than a gather on most processors.
func (k *cellKernel) words(cells ...int) reg.VecVirtual {
	address := func(cell int) operand.Mem {
		start := k.loadUint32(k.at(k.starts, 4).Offset(4 * cell))
		k.CMPL(start.As32(), k.limit)
		k.CMOVLHI(k.limit, start.As32())
		return operand.Mem{Base: k.text, Index: start, Scale: 1}
	}
	y, other := k.YMM(), k.YMM()
	k.VPBROADCASTQ(address(cells[0]), y)
	for lane := 1; lane < 4; lane++ {
		k.VPBROADCASTQ(address(cells[lane]), other)
		k.VPBLENDD(operand.U8(3<<(2*lane)), other, y, y)
	}
	return y
}

func (k *cellKernel) each8(x byte) operand.Mem { return k.each32(uint32(x) * 0x01010101) }

func (k *cellKernel) each64(x uint64) operand.Mem {
	r, y := k.integer(k.MOVQ, operand.U64(x)), k.YMM()
	k.VMOVQ(r, y.AsX())
	k.VPBROADCASTQ(y.AsX(), y)
	return k.spill(y)
}

func (k *cellKernel) eachLimit() reg.VecVirtual {
	y := k.YMM()
	k.VMOVD(k.limit, y.AsX())
	k.VPBROADCASTD(y.AsX(), y)
	return y
}

// murmurs writes feature.murmurPrefix.hashShortCells for 8 cells at a time.
func murmurs(ctx *build.Context) {
	k := beginCells(ctx, "murmurAVX2", "dst *uint32, c *[6]uint32",
		"murmurAVX2 is hashShortCells for a multiple of 8 cells. c has the prefix's hash, length and pending bytes, the number of their bits, 32 less that, and the mask.")
	dst := k.pointer("dst")
	var c []operand.Mem
	for _, y := range k.constants(6) {
		c = append(c, k.spill(y))
	}
	hash, length, pending, up, down, mask := c[0], c[1], c[2], c[3], c[4], c[5]
	m := newMurmurSteps(k)
	ones, limit, eight, sixtyFour := k.all(1<<32-1), k.spill(k.eachLimit()), k.each32(8), k.each32(64)
	points, highBits, small, true4, false4 := k.each8('.'), k.each8(0x80), k.each8(0x20), k.each32(0x65757274), k.each32(0x736C6166)
	zero, oneBlock, twoBlocks := k.each32(0), k.each32(31), k.each32(63)
	k.loop(8, func() {
		a, b := k.words(0, 1, 4, 5), k.words(2, 3, 6, 7)
		low, high := k.ymm(k.VSHUFPS, operand.U8(0x88), b, a), k.ymm(k.VSHUFPS, operand.U8(0xDD), b, a)
		start := k.loadIntegers(k.at(k.starts, 4))
		size := k.op(k.VPSUBD, k.loadIntegers(k.at(k.ends, 4)), start)
		bits := k.op(k.VPSLLD, size, operand.U8(3))
		low = k.andNot(low, k.op(k.VPSLLVD, ones, bits))
		high = k.and(high, k.op(k.VPSRLVD, ones, k.op(k.VPSUBD, k.loadIntegers(sixtyFour), bits)))

		lower := k.or(low, small)
		odd := k.or(k.and(k.or(low, high), highBits), k.or(k.op(k.VPCMPEQB, low, points), k.op(k.VPCMPEQB, high, points)))
		odd = k.or(odd, k.or(k.op(k.VPCMPEQD, lower, true4), k.op(k.VPCMPEQD, lower, false4)))
		odd = k.or(odd, k.or(k.xor(k.op(k.VPMINUD, size, eight), size), k.xor(k.op(k.VPMINUD, start, limit), start)))
		odd = k.xor(k.op(k.VPCMPEQD, odd, zero), ones)

		total := k.op(k.VPADDD, bits, up)
		h := k.xor(m.scramble(k.or(k.op(k.VPSLLVD, low, up), pending)), hash)
		second := k.xor(m.step(h), m.scramble(k.or(k.op(k.VPSRLVD, low, down), k.op(k.VPSLLVD, high, up))))
		third := k.xor(m.step(second), m.scramble(k.op(k.VPSRLVD, high, down)))
		k.VBLENDVPS(k.op(k.VPCMPGTD, total, oneBlock), second, h, h)
		k.VBLENDVPS(k.op(k.VPCMPGTD, total, twoBlocks), third, h, h)
		k.VMOVDQU(k.or(k.and(m.finish(k.xor(h, k.op(k.VPADDD, size, length))), mask), odd), k.at(dst, 4))
	}, nil)
}

// murmurSteps are the parts of MurmurHash3 (x86, 32 bits), with their constants.
type murmurSteps struct {
	*cellKernel
	c1, c2, added, f1, f2 operand.Mem
}

func newMurmurSteps(k *cellKernel) murmurSteps {
	return murmurSteps{k, k.each32(0xCC9E2D51), k.each32(0x1B873593), k.each32(0xE6546B64), k.each32(0x85EBCA6B), k.each32(0xC2B2AE35)}
}

func (m murmurSteps) rotate(x reg.VecVirtual, by uint8) reg.VecVirtual {
	return m.or(m.op(m.VPSLLD, x, operand.U8(by)), m.op(m.VPSRLD, x, operand.U8(32-by)))
}

func (m murmurSteps) scramble(x reg.VecVirtual) reg.VecVirtual {
	return m.op(m.VPMULLD, m.rotate(m.op(m.VPMULLD, x, m.c1), 15), m.c2)
}

// step mixes the hash after each whole block of 4 bytes: h = rotl(h, 13)*5 + a constant.
func (m murmurSteps) step(h reg.VecVirtual) reg.VecVirtual {
	h = m.rotate(h, 13)
	return m.op(m.VPADDD, m.op(m.VPADDD, h, m.added), m.op(m.VPSLLD, h, operand.U8(2)))
}

func (m murmurSteps) finish(h reg.VecVirtual) reg.VecVirtual {
	fold := func(x reg.VecVirtual, by uint8) reg.VecVirtual { return m.xor(x, m.op(m.VPSRLD, x, operand.U8(by))) }
	return fold(m.op(m.VPMULLD, fold(m.op(m.VPMULLD, fold(h, 16), m.f1), 13), m.f2), 16)
}

// shortCells writes the common cases of feature.NumericCells.parseShort for 4 cells at a time.
func shortCells(ctx *build.Context) {
	k := beginCells(ctx, "parseShortAVX2", "states *byte, values *float64",
		"parseShortAVX2 looks at a multiple of 4 cells. Of those whose state is unparsed, and that have up to 8 bytes, it makes integers present, and hexadecimal names wrong. It overwrites all values.")
	states, values := k.pointer("states"), k.pointer("values")
	ones, zero := k.all(1<<32-1), k.all(0)
	limit := k.spill(k.op(k.VPSRLQ, k.eachLimit(), operand.U8(32)))
	beforeDigits, lastDigit, beforeLetters, lastLetter, letterA, letterE := k.each8('0'-1), k.each8('9'), k.each8('a'-1), k.each8('j'), k.each8('a'), k.each8('e')
	eight, sixtyFour, firstByte, digitZero := k.each64(8), k.each64(64), k.each64(0xFF), k.each64('0')
	value := digitValues(k)
	k.loop(4, func() {
		start, end := k.ymm(k.VPMOVZXDQ, k.at(k.starts, 4)), k.ymm(k.VPMOVZXDQ, k.at(k.ends, 4))
		size := k.op(k.VPSUBD, end, start)
		unused := k.op(k.VPSUBQ, k.loadIntegers(sixtyFour), k.op(k.VPSLLQ, size, operand.U8(3)))
		used := k.op(k.VPSRLVQ, ones, unused)
		word := k.and(k.words(0, 1, 2, 3), used)
		odd := k.or(k.or(k.op(k.VPCMPGTQ, size, eight), k.op(k.VPCMPEQQ, size, zero)), k.op(k.VPCMPGTQ, start, limit))
		k.VMOVDQU(value(k.op(k.VPSLLVQ, word, unused)), k.at(values, 8))

		digits := k.andNot(k.op(k.VPCMPGTB, word, beforeDigits), k.op(k.VPCMPGTB, word, lastDigit))
		padded := k.andNot(k.op(k.VPCMPEQQ, k.and(word, firstByte), digitZero), k.op(k.VPCMPEQQ, word, digitZero))
		integer := k.andNot(k.op(k.VPCMPEQQ, digits, used), k.or(odd, padded))

		letters := k.andNot(k.op(k.VPCMPGTB, word, beforeLetters), k.op(k.VPCMPGTB, word, lastLetter))
		touching := k.or(k.and(k.op(k.VPSLLQ, letters, operand.U8(8)), digits),
			k.and(k.op(k.VPSLLQ, digits, operand.U8(8)), k.andNot(letters, k.op(k.VPCMPEQB, word, letterA))))
		odd = k.or(odd, k.or(k.op(k.VPCMPEQQ, touching, zero), k.op(k.VPCMPEQQ, k.andNot(letters, k.op(k.VPCMPEQB, word, letterE)), zero)))
		setStates(k, states, integer, k.andNot(k.op(k.VPCMPEQQ, k.or(digits, letters), used), odd))
	}, nil)
}

// digitValues returns a function that converts each 64-bit lane of up to 8 ASCII digits, padded in front with zero
// bytes, to a float64.
func digitValues(k *cellKernel) func(word reg.VecVirtual) reg.VecVirtual {
	nibbles, tens, hundreds, myriad, twoTo52 := k.each8(0xF), k.each32(0x010A010A), k.each32(1<<16|100), k.each64(10000), k.each64(0x433<<52)
	return func(word reg.VecVirtual) reg.VecVirtual {
		halves := k.op(k.VPMADDWD, k.op(k.VPMADDUBSW, k.and(word, nibbles), tens), hundreds)
		n := k.op(k.VPADDQ, k.op(k.VPMULUDQ, halves, myriad), k.op(k.VPSRLQ, halves, operand.U8(32)))
		return k.op(k.VSUBPD, k.or(n, twoTo52), twoTo52)
	}
}

// setStates turns the current states that are 3 (unparsed) into 0 (present) for an integer, and into 2
// (wrong) for a name. Those that are 1 (absent) stay.
func setStates(k *cellKernel, states reg.Register, integer, name reg.VecVirtual) {
	old, unparsed := k.GP32(), k.GP32()
	k.MOVL(k.at(states, 1), old)
	k.MOVL(old, unparsed)
	k.SHRL(operand.U8(1), unparsed)
	k.ANDL(operand.U32(0x01010101), unparsed)
	for i, lanes := range []reg.VecVirtual{name, integer} {
		bytes := k.extend(k.VMOVMSKPD, lanes).As32()
		k.IMUL3L(operand.U32(0x00204081), bytes, bytes) // bit i goes to byte i
		k.ANDL(unparsed, bytes)
		for range 1 + 2*i {
			k.SUBL(bytes, old)
		}
	}
	k.MOVL(old, k.at(states, 1))
}

// separators writes the search for the ends of csv cells.
func separators(ctx *build.Context) {
	k := begin(ctx, "separatorsAVX2", "func(bitmap *uint64, odd *uint32, text *byte, c *[2]uint32, n int)",
		"separatorsAVX2 sets a bit for each of n bytes, a multiple of 32, that is one of two. c has these, each four times. odd is 0 unless findSeparators calls some byte unusual.")
	bitmap, odd, text, c := k.pointer("bitmap"), k.pointer("odd"), k.pointer("text"), k.constants(2)
	kept, least := k.all(^uint32(0x22222222)), k.all(0x01010101)
	k.loop(32, func() {
		bytes := k.loadIntegers(k.at(text, 1))
		y := k.op(k.VPCMPEQB, c[0], bytes)
		k.VPOR(k.op(k.VPCMPEQB, c[1], bytes), y, y)
		k.MOVL(k.extend(k.VPMOVMSKB, y).As32(), operand.Mem{Base: bitmap})
		k.ADDQ(operand.U8(4), bitmap)
		k.VPAND(kept, bytes, bytes) // an unusual byte is now 0 or negative
		k.VPMINSB(bytes, least, least)
	}, func() {
		k.VPCMPGTB(least, k.all(0x01010101), least)
		k.MOVL(k.extend(k.VPMOVMSKB, least).As32(), operand.Mem{Base: odd})
	})

	k = begin(ctx, "fillCellsAVX2", "func(starts, ends *uint32, missing *bool, before, after *uint32, n int)",
		"fillCellsAVX2 is fillCells for a multiple of 8 cells.")
	starts, ends, missing, before, after := k.pointer("starts"), k.pointer("ends"), k.pointer("missing"), k.pointer("before"), k.pointer("after")
	one := k.all(1)
	k.loop(8, func() {
		start, end, high := k.YMM(), k.load(after), k.XMM()
		k.VPADDD(k.at(before, 4), one, start)
		k.store(starts, start)
		k.store(ends, end)
		k.VPCMPEQD(start, end, end)
		k.VPAND(one, end, end)
		k.VEXTRACTI128(operand.U8(1), end, high)
		k.VPACKUSDW(high, end.AsX(), high)
		k.VPACKUSWB(high, high, high)
		k.VMOVQ(high, k.at(missing, 1))
	}, nil)
}
