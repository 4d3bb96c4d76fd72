package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// featureWindow is how many bytes of libsvm text are looked at for one feature.
const featureWindow = 32

// featureParser is the state of the kernel that parses libsvm features.
type featureParser struct {
	*kernel
	at     reg.Register  // the blank before the current feature
	others reg.GPVirtual // a bit for each byte of the window that is no digit, and has not been passed
	end    reg.GPVirtual // the place in the window of the last of these that was passed

	nibbles, tens, hundreds, myriads reg.VecVirtual
}

// features writes the parser of a run of plain libsvm features.
func features(ctx *build.Context) {
	k := begin(ctx, "featuresAVX2", "func(text *byte, n int, dst *uint64, room int, least uint64, powers *[9]float64) (count, used int)",
		"featuresAVX2 is plainFeatures for n bytes of text, with room in dst for so many features.")
	p := &featureParser{kernel: k, at: k.pointer("text"), others: k.GP64(), end: k.GP64()}
	dst, least, id, value := k.pointer("dst"), k.pointer("least"), k.GP64(), k.GP64()
	p.nibbles, p.tens, p.hundreds, p.myriads = k.all(0x0F0F0F0F), k.all(0x010A010A), k.all(0x00010064), k.all(0x00012710)
	// Adding 0x50 maps the ASCII digits to the 10 smallest signed bytes, so that one comparison finds all non-digits.
	toLeast, nine := k.all(0x50505050), k.all(0x89898989)
	k.LEAQ(operand.Mem{Base: p.at, Index: k.count, Scale: 1, Disp: -featureWindow}, k.count)
	k.XORQ(k.index, k.index)

	k.Label("loop")
	p.stopUnlessRoom()
	window := k.op(k.VPADDB, toLeast, operand.Mem{Base: p.at})
	k.VPCMPGTB(nine, window, window)
	k.VPMOVMSKB(window, p.others.As32())
	k.XORQ(p.end, p.end)
	p.compare(0, ' ')
	k.JNE(stop)
	p.digits(id)
	p.compare(0, ':')
	k.JNE(stop)
	k.CMPQ(id, least)
	k.JB(stop)
	p.value(value)
	k.LEAQ(operand.Mem{Base: id, Disp: 1}, least)
	k.MOVL(value.As32(), k.at(dst, 8))
	k.MOVL(id.As32(), k.at(dst, 8).Offset(4))
	k.INCQ(k.index)
	k.ADDQ(p.end, p.at)
	k.JMP(operand.LabelRef("loop"))

	k.Label("stop")
	k.SUBQ(k.pointer("text"), p.at)
	k.Store(k.index, k.ReturnIndex(0))
	k.Store(p.at, k.ReturnIndex(1))
	k.finish()
}

// stop is where the kernel ends, before a feature that it does not take.
const stop = operand.LabelRef("stop")

func (p *featureParser) stopUnlessRoom() {
	p.CMPQ(p.at, p.count)
	p.JA(stop)
	p.CMPQ(p.index, p.pointer("room"))
	p.JGE(stop)
}

// behind returns the address of the byte that is distance bytes after p.end.
func (p *featureParser) behind(distance int) operand.Mem {
	return operand.Mem{Base: p.at, Index: p.end, Scale: 1, Disp: distance}
}

func (p *featureParser) compare(distance int, c byte) { p.CMPB(p.behind(distance), operand.U8(c)) }

// digits parses the 1 to 8 digits that follow p.end into number, and advances p.end to the next non-digit. It returns
// the count of digits minus one.
func (p *featureParser) digits(number reg.GPVirtual) (more reg.GPVirtual) {
	more, shift, x := p.GP64(), p.GP64(), p.XMM()
	p.MOVQ(p.behind(1), number)
	p.LEAQ(operand.Mem{Base: p.end, Disp: 2}, shift)
	p.BLSRL(p.others.As32(), p.others.As32())
	p.TZCNTL(p.others.As32(), p.end.As32())
	p.MOVQ(p.end, more)
	p.SUBQ(shift, more)
	p.CMPQ(more, operand.U8(7))
	p.JA(stop)
	p.IMUL3Q(operand.I32(-8), more, shift)
	p.ADDQ(operand.U8(56), shift)
	p.SHLXQ(shift, number, number) // zeros in front
	p.VMOVQ(number, x)
	p.VPAND(p.nibbles.AsX(), x, x)
	p.VPMADDUBSW(p.tens.AsX(), x, x)
	p.VPMADDWD(p.hundreds.AsX(), x, x)
	p.VPACKUSDW(x, x, x)
	p.VPMADDWD(p.myriads.AsX(), x, x)
	p.VMOVD(x, number.As32())
	return more
}

// value sets bits to those of the float32 that follows end, and moves end behind it.
func (p *featureParser) value(bits reg.GPVirtual) {
	word := p.GP32()
	p.MOVL(p.behind(1), word)
	p.ANDL(operand.U32(0xFFFF), word)
	p.CMPL(word, operand.U32(' '<<8|'1'))
	p.JNE(operand.LabelRef("decimal"))
	p.MOVL(operand.U32(0x3F800000), bits.As32())
	p.ADDQ(operand.U8(2), p.end)
	p.JMP(operand.LabelRef("taken"))

	p.Label("decimal")
	p.XORL(bits.As32(), bits.As32())
	p.compare(1, '-')
	p.JNE(operand.LabelRef("unsigned"))
	p.MOVL(operand.U32(1<<31), bits.As32())
	p.BLSRL(p.others.As32(), p.others.As32())
	p.INCQ(p.end)
	p.Label("unsigned")
	p.ORL(p.rounded(p.decimal()), bits.As32())
	p.compare(0, ' ')
	p.JA(stop)
	p.Label("taken")
}

// decimal returns the float64 of digits with an optional fraction, as decimal.Float32 computes it.
func (p *featureParser) decimal() reg.VecVirtual {
	mantissa, fraction, power, d := p.GP64(), p.GP64(), p.XMM(), p.XMM()
	p.digits(mantissa)
	p.VMOVSD(operand.Mem{Base: p.pointer("powers")}, power)
	p.compare(0, '.')
	p.JNE(operand.LabelRef("whole"))
	more := p.digits(fraction)
	p.VMOVSD(operand.Mem{Base: p.pointer("powers"), Index: more, Scale: 8, Disp: 8}, power)
	p.VCVTTSD2SIQ(power, more)
	p.IMULQ(more, mantissa)
	p.ADDQ(fraction, mantissa)
	p.Label("whole")
	p.VCVTSI2SDQ(mantissa, power, d)
	p.VDIVSD(power, d, d)
	return d
}

// rounded returns the bits of a float64 as a float32. It stops near the midpoint of two float32, where
// rounding twice could err.
func (p *featureParser) rounded(d reg.VecVirtual) reg.GPVirtual {
	const middle = 1 << 28
	bits := p.GP32()
	p.VMOVD(d, bits)
	p.ANDL(operand.U32(2*middle-1), bits)
	p.SUBL(operand.U32(middle-4), bits)
	p.CMPL(bits, operand.U8(8))
	p.JBE(stop)
	p.VCVTSD2SS(d, d, d)
	p.VMOVD(d, bits)
	return bits
}
