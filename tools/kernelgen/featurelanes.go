package main

import (
	"fmt"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// featureLanes writes the AVX-512 kernels of the libsvm parser.
func featureLanes(c *build.Context) {
	featureMarks(c)
	markedFeatures(c)
	hashedRow(c)
}

// featureMarks writes the search for the separators of features.
func featureMarks(ctx *build.Context) {
	k := begin(ctx, "marksAVX512", "func(text *byte, n int, marks *uint32) (count int)",
		"marksAVX512 finds the bytes of the text that are not from '!' to '9'. Each mark is a position above the byte itself.",
		"It writes up to 16 numbers behind the last mark.")
	text, marks, bytes, r := k.pointer("text"), k.pointer("marks"), k.XMM(), k.GP64()
	k.MOVQ(operand.U64(0x0706050403020100), r)
	k.VMOVQ(r, bytes)
	k.MOVQ(operand.U64(0x0F0E0D0C0B0A0908), r)
	k.VPINSRQ(operand.U8(1), r, bytes, bytes)
	positions := k.apply(k.VPSLLD, operand.U8(8), k.apply(k.VPMOVZXBD, bytes))
	step, first, others, found := k.words(16<<8), k.words('!'), k.words(':'-'!'), k.K()
	collect := func(chars reg.VecVirtual, among ...operand.Op) {
		k.VPCMPUD(append(append([]operand.Op{greaterEqual, others, k.apply(k.VPSUBD, first, chars)}, among...), found)...)
		some := k.apply(k.VPORD, positions, chars)
		k.VPCOMPRESSD(some, found, some)
		k.VMOVDQU32(some, k.at(marks, 4))
		k.KMOVW(found, r.As32())
		k.POPCNTL(r.As32(), r.As32())
		k.ADDQ(r, k.index)
	}
	k.XORQ(k.index, k.index)
	k.Label("loop")
	k.jumpIf(k.JLE, k.count, operand.U8(16), "rest")
	collect(k.apply(k.VPMOVZXBD, operand.Mem{Base: text}))
	k.VPADDD(step, positions, positions)
	k.ADDQ(operand.U8(16), text)
	k.SUBQ(operand.U8(16), k.count)
	k.JMP(operand.LabelRef("loop"))
	k.Label("rest")
	rest := k.firstLanes(k.count)
	k.VMOVDQU8_Z(operand.Mem{Base: text}, rest, bytes)
	collect(k.apply(k.VPMOVZXBD, bytes), rest)
	k.finishWith(k.index)
}

// laneParser is the state of the kernel that parses 8 features at a time, one in each 64-bit lane. A run of
// digits is read as the 8 bytes before its end. Lengths are in bits.
type laneParser struct {
	*kernel
	text  reg.Register
	valid reg.OpmaskVirtual // the features that have passed all checks so far

	ones, low, eight, sixtyFour, zeros, punctuation, tens, hundreds, myriad reg.VecVirtual
}

// markedFeatures writes the parser of the features between marks.
func markedFeatures(ctx *build.Context) {
	k := begin(ctx, "featuresAVX512", "func(text *byte, marks *uint32, n int, dst *uint64, least uint64, powers *[9]float64) (count int)",
		"featuresAVX512 is plainFeatures for n features, of which i lies between the marks 2i and 2i+2. It reads up to 8 bytes",
		"before the text and 16 marks behind the last, and writes up to 8 numbers behind the last feature.")
	p := &laneParser{kernel: k, text: k.pointer("text"), valid: k.K(), ones: k.quads(^uint64(0)), low: k.quads(0xFF), eight: k.quads(8), sixtyFour: k.quads(64),
		zeros: k.words(0x30303030), punctuation: k.words(0x10101010), tens: k.words(0x010A010A), hundreds: k.words(0x00010064), myriad: k.quads(10000)}
	marks, dst, least, left, taken := k.pointer("marks"), k.pointer("dst"), k.pointer("least"), k.GP64(), k.GP64()
	powers := k.apply(k.VMOVUPD, operand.Mem{Base: k.pointer("powers"), Disp: 8})
	k.DECQ(least)
	before, chars, wanted, blank := k.apply(k.VPBROADCASTQ, least), k.words(0xFF), k.quads(':'<<32|' '), k.quads(' ')
	position := k.quads(0xFFFFFF)
	minus, point, one := k.quads('-'), k.quads('.'), k.quads('1'<<8|':')
	k.XORQ(k.index, k.index)

	k.Label("loop")
	k.MOVQ(k.count, left)
	k.SUBQ(k.index, left)
	k.MOVL(operand.U32(8), taken.As32())
	k.CMPQ(left, taken)
	k.CMOVQGT(taken, left)
	all, pairs, next := k.firstLanes(left), k.apply(k.VMOVDQU64, k.at(marks, 8)), k.apply(k.VMOVDQU64, k.at(marks, 8).Offset(8))
	k.VPCMPUQ(equal, wanted, k.apply(k.VPANDQ, chars, pairs), all, p.valid)
	p.require(k.apply(k.VPANDQ, p.low, next), lessEqual, blank)
	positionOf := func(z reg.VecVirtual) reg.VecVirtual {
		return k.apply(k.VPANDQ, position, k.apply(k.VPSRLQ, operand.U8(8), z))
	}
	begin, colon, end, marked := positionOf(pairs), k.apply(k.VPSRLQ, operand.U8(40), pairs), positionOf(next), k.copyMask(p.valid)
	length := p.between(begin, colon)
	p.requireRun(length)
	id := p.checkedNumber(k.apply(k.VPXORQ, p.zeros, p.before(colon, marked)), length)
	k.VPCMPQ(greater, k.apply(k.VALIGNQ, operand.U8(7), before, id), id, p.valid, p.valid)
	k.VMOVDQA64(id, before)
	tail, value, others := p.before(end, marked), k.quads(0x3F800000), k.K()
	k.VPCMPUQ(notEqual, one, k.apply(k.VPSRLQ, operand.U8(48), tail), marked, others)
	k.KORTESTB(others, others)
	k.JEQ(operand.LabelRef("store")) // all values are 1
	k.VMOVDQA64(p.value(tail, colon, end, marked, powers, minus, point), value)
	k.Label("store")
	k.VMOVDQU64(k.apply(k.VPORQ, k.apply(k.VPSLLQ, operand.U8(32), id), value), k.at(dst, 8))
	k.KXORB(all, p.valid, all)
	k.KORTESTB(all, all)
	k.JNE(stop)
	k.ADDQ(operand.U8(8), k.index)
	k.jumpIf(k.JLT, k.index, k.count, "loop")
	k.MOVQ(k.count, k.index)
	k.JMP(operand.LabelRef("end"))

	k.Label("stop")
	k.KMOVB(all, taken.As32())
	k.TZCNTL(taken.As32(), taken.As32())
	k.ADDQ(taken, k.index)
	k.Label("end")
	k.finishWith(k.index)
}

// require marks the features as invalid for which the unsigned comparison of a with b fails.
func (p *laneParser) require(a reg.VecVirtual, predicate operand.U8, b reg.VecVirtual) {
	p.VPCMPUQ(predicate, b, a, p.valid, p.valid)
}

// requireRun marks the features as invalid whose length, given in bits, is not 1 to 8 bytes.
func (p *laneParser) requireRun(length reg.VecVirtual) {
	p.require(p.apply(p.VPSUBQ, p.eight, length), less, p.sixtyFour)
}

// between returns the length in bits of the text strictly between two positions.
func (p *laneParser) between(from, to reg.VecVirtual) reg.VecVirtual {
	return p.apply(p.VPSUBQ, p.eight, p.apply(p.VPSLLQ, operand.U8(3), p.apply(p.VPSUBQ, from, to)))
}

// before returns the 8 bytes before a position.
func (p *laneParser) before(position reg.VecVirtual, lanes reg.OpmaskVirtual) reg.VecVirtual {
	z := p.zero()
	p.VPGATHERQQ(operand.Mem{Base: p.text, Index: position, Scale: 1, Disp: -8}, p.copyMask(lanes), z)
	return z
}

// last returns the last bytes of a lane, with zeros in front of them.
func (p *laneParser) last(bytes, length reg.VecVirtual) reg.VecVirtual {
	return p.apply(p.VPANDNQ, bytes, p.apply(p.VPSRLVQ, length, p.ones))
}

// number returns the integer that the 8 digits of each lane spell. The digits are the bytes 0 to 9, not ASCII.
func (p *laneParser) number(digits reg.VecVirtual) reg.VecVirtual {
	halves := p.apply(p.VPMADDWD, p.hundreds, p.apply(p.VPMADDUBSW, p.tens, digits))
	return p.apply(p.VPADDQ, p.apply(p.VPMULUDQ, p.myriad, halves), p.apply(p.VPSRLQ, operand.U8(32), halves))
}

// checkedNumber is like number, for the last length bits of each lane. It marks a feature as invalid if these contain
// punctuation instead of digits.
func (p *laneParser) checkedNumber(bytes, length reg.VecVirtual) reg.VecVirtual {
	digits := p.last(bytes, length)
	p.VPTESTNMQ(p.punctuation, digits, p.valid, p.valid)
	return p.number(digits)
}

// value returns the bits of the float32 between colon and end: a sign, digits and a point, each of which may
// be absent, and then the last run of digits.
func (p *laneParser) value(tail, colon, end reg.VecVirtual, lanes reg.OpmaskVirtual, powers, minus, point reg.VecVirtual) reg.VecVirtual {
	tail = p.apply(p.VPXORQ, p.zeros, tail)
	others := p.apply(p.VPANDQ, p.words(0xF0F0F0F0), p.apply(p.VPORQ, tail, p.apply(p.VPADDB, p.words(0x06060606), tail)))
	digits := p.apply(p.VPSRLQ, operand.U8(3), p.apply(p.VPLZCNTQ, others))
	length := p.apply(p.VPSLLQ, operand.U8(3), digits)
	p.requireRun(length)
	mantissa := p.apply(p.VCVTQQ2PD, p.number(p.last(tail, length)))

	end = p.apply(p.VPSUBQ, digits, end)
	head, length := p.before(end, lanes), p.between(colon, end)
	p.require(length, lessEqual, p.sixtyFour)
	negative, fraction, some := p.K(), p.K(), p.K()
	p.VPCMPUQ(equal, minus, p.apply(p.VPANDQ, p.low, p.apply(p.VPSRLVQ, p.apply(p.VPSUBQ, length, p.sixtyFour), head)), negative)
	p.VPCMPUQ(equal, point, p.apply(p.VPSRLQ, operand.U8(56), head), fraction)
	p.VPSUBQ(p.eight, length, negative, length)
	p.VPSUBQ(p.eight, length, fraction, length)
	p.VPTESTMQ(length, length, some) // there are digits in front of a point, and only there
	p.KXORB(some, fraction, some)
	p.KANDNB(p.valid, some, p.valid)
	whole := p.checkedNumber(p.apply(p.VPSLLQ, operand.U8(8), p.apply(p.VPXORQ, p.zeros, head)), length)

	power := p.apply(p.VPERMPD, powers, p.apply(p.VPADDQ, p.ones, digits))
	p.VADDPD(p.apply(p.VMULPD, power, p.apply(p.VCVTQQ2PD, whole)), mantissa, mantissa) // exact
	p.VDIVPD(power, mantissa, fraction, mantissa)
	return p.rounded(mantissa, negative)
}

// rounded converts float64s to the bits of float32s, negated in the lanes of negative. Like featureParser.rounded, it
// rejects values near the midpoint of two float32s, where rounding twice could give the wrong one.
func (p *laneParser) rounded(d reg.VecVirtual, negative reg.OpmaskVirtual) reg.VecVirtual {
	const middle = 1 << 28
	p.require(p.apply(p.VPSUBQ, p.quads(middle-4), p.apply(p.VPANDQ, p.quads(2*middle-1), d)), greater, p.eight)
	y := p.ymm(p.VCVTPD2PS, d)
	bits := p.apply(p.VPMOVZXDQ, y)
	p.VPORQ(p.quads(1<<31), bits, negative, bits)
	return bits
}

// hashedRegisters is how many registers of 16 columns a row of hashedRowAVX512 may have.
const hashedRegisters = 4

// hashedRow writes the hashing and sorting of a short row. It ranks the columns by comparing each with all.
func hashedRow(ctx *build.Context) {
	k := begin(ctx, "hashedRowAVX512", "func(features *uint64, n int, shift uint64, columns *uint32, values *float32) (twice int)",
		"hashedRowAVX512 is appendHashed for up to 64 features. It returns 0 unless two of them have the same column.")
	features, hashed, bits := k.pointer("features"), k.AllocLocal(64*hashedRegisters), k.AllocLocal(64*hashedRegisters)
	shift, first, second := k.apply(k.VPBROADCASTQ, k.pointer("shift")), k.quads(0xFF51AFD7ED558CCD), k.quads(0xC4CEB9FE1A85EC53)
	hashedAt, bitsAt := k.integer(k.LEAQ, hashed), k.integer(k.LEAQ, bits)
	left := k.integer(k.MOVQ, k.count)
	k.XORQ(k.index, k.index)
	k.Label("hash")
	some := k.ZMM()
	k.VMOVDQU64_Z(k.at(features, 8), k.firstLanes(left), some)
	h := k.apply(k.VPSRLQ, operand.U8(32), some) // too short for the first shift of Hash to change it
	for _, factor := range []reg.VecVirtual{first, second} {
		k.VPMULLQ(factor, h, h)
		k.VPXORQ(k.apply(k.VPSRLQ, operand.U8(33), h), h, h)
	}
	k.VPMOVQD(k.apply(k.VPSRLVQ, shift, h), k.at(hashedAt, 4))
	k.VPMOVQD(some, k.at(bitsAt, 4))
	k.ADDQ(operand.U8(8), k.index)
	k.SUBQ(operand.U8(8), left)
	k.JGT(operand.LabelRef("hash"))
	for registers := 1; registers <= hashedRegisters; registers++ {
		more := fmt.Sprint("above", 16*registers)
		if registers < hashedRegisters {
			k.jumpIf(k.JGT, k.count, operand.U8(uint8(16*registers)), more)
		}
		k.scatterByRank(hashedAt, bitsAt, registers)
		if registers < hashedRegisters {
			k.Label(more)
		}
	}
}

// scatterByRank ends hashedRowAVX512 for a row that fills some registers.
func (k *kernel) scatterByRank(hashed, bits reg.Register, registers int) {
	own, ranks, one, loop := make([]reg.VecVirtual, registers), make([]reg.VecVirtual, registers), k.words(1), fmt.Sprint("rank", registers)
	for i := range own {
		own[i], ranks[i] = k.apply(k.VMOVDQU32, operand.Mem{Base: hashed, Disp: 64 * i}), k.zero()
	}
	k.XORQ(k.index, k.index)
	k.Label(loop)
	other := k.apply(k.VPBROADCASTD, k.at(hashed, 4))
	for i := range own {
		behind := k.K()
		k.VPCMPUD(greater, other, own[i], behind)
		k.VPADDD(one, ranks[i], behind, ranks[i])
	}
	k.countUp(k.index, k.count, loop)

	columns, values, present, sum := k.pointer("columns"), k.pointer("values"), k.firstLanes(k.count), k.zero()
	for i := range own {
		k.VPSCATTERDD(own[i], k.copyMask(present), operand.Mem{Base: columns, Index: ranks[i], Scale: 4})
		k.VPSCATTERDD(k.apply(k.VMOVDQU32, operand.Mem{Base: bits, Disp: 64 * i}), k.copyMask(present), operand.Mem{Base: values, Index: ranks[i], Scale: 4})
		k.VPADDD(ranks[i], sum, present, sum)
		k.KSHIFTRQ(operand.U8(16), present, present)
	}
	for lanes := 8; lanes > 0; lanes /= 2 {
		k.VPADDD(k.apply(k.VALIGND, operand.U8(uint8(lanes)), sum, sum), sum, sum)
	}
	total := k.GP64()
	k.VMOVD(sum.AsX(), total.As32())
	want := k.rankSum()
	k.SUBQ(total, want)
	k.finishWith(want)
}
