package main

import (
	"math"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// topics writes the kernels of LDA and NMF.
func topics(c *build.Context) {
	expect(c)
	gatherRows(c)
	scatterOuter(c)
	prefetchRows(c)
	blend(c)
	assign(c)
	pack(c)
	unpack(c)
	sweep(c)
	roundCounts(c)
	expandEntries(c)
	expandCodes(c)
	topicBits(c)
	setCodes(c)
}

// repeat runs the body as often as a parameter says, which is above 0, and returns.
func (k *kernel) repeat(times string, body, end func()) {
	left := k.pointer(times)
	k.Label("next")
	body()
	k.countDown(left, "next")
	if end != nil {
		end()
	}
	k.finish()
}

// A tableKernel visits some rows of a table of terms by topics.
type tableKernel struct {
	*kernel
	table  reg.Register // points to the table's first float32
	starts reg.Register // points to the offsets of the next rows, in elements; the kernel advances it
}

// loadTable loads the parameters table and starts.
func (k *tableKernel) loadTable() {
	k.table = k.pointer("table")
	k.starts = k.pointer("starts")
}

// rowAt returns the address of the row that starts[i] names.
func (k *tableKernel) rowAt(i int) reg.Register {
	row := k.loadUint32(operand.Mem{Base: k.starts, Disp: 4 * i})
	k.LEAQ(operand.Mem{Base: k.table, Index: row, Scale: 4}, row)
	return row
}

// group returns the addresses of the next 4 rows.
func (k *tableKernel) group() (rows []reg.Register) {
	for i := range 4 {
		rows = append(rows, k.rowAt(i))
	}
	return rows
}

// addRows adds 4 rows, each times its ratio, to sums.
func (k *tableKernel) addRows(sums, ratios reg.Register, rows []reg.Register) {
	each := k.broadcastAll(k.VBROADCASTSS, ratios, 4, 4)
	k.scan("sums", 8, func() {
		var y []reg.VecVirtual
		for i, row := range rows {
			y = append(y, k.op(k.VMULPS, each[i], k.at(row, 4)))
		}
		k.add(y[0], y[0], y[1])
		k.add(y[2], y[2], y[3])
		k.add(y[0], y[0], y[2])
		k.add(y[0], y[0], k.at(sums, 4))
		k.store(sums, y[0])
	})
}

func gatherRows(c *build.Context) {
	k := &tableKernel{kernel: begin(c, "gatherSIMD", "func(sums, table *float32, starts *uint32, ratios *float32, n, groups int)", "gatherSIMD is Gather for groups of 4 terms.")}
	sums := k.pointer("sums")
	k.loadTable()
	ratios := k.pointer("ratios")
	k.repeat("groups", func() {
		k.addRows(sums, ratios, k.group())
		k.ADDQ(operand.U8(16), k.starts)
		k.ADDQ(operand.U8(16), ratios)
	}, nil)
}

func prefetchRows(c *build.Context) {
	k := &tableKernel{kernel: begin(c, "prefetchSIMD", "func(table *float32, starts *uint32, n, rows int)", "prefetchSIMD prefetches the first n floats of some rows.")}
	k.loadTable()
	k.repeat("rows", func() {
		row := k.rowAt(0)
		k.scan("line", 16, func() { k.PREFETCHT1(k.at(row, 4)) })
		k.ADDQ(operand.U8(4), k.starts)
	}, nil)
}

func expect(c *build.Context) {
	k := &tableKernel{kernel: begin(c, "expectSIMD", "func(sums, ratios, table *float32, starts *uint32, counts, theta *float32, n, groups int, c *float32, lanes *[4]float32)",
		"expectSIMD is Expect for groups of 4 terms. c is the shift, and lanes are set to the partial sums of the ratios.")}
	sums, ratios := k.pointer("sums"), k.pointer("ratios")
	k.loadTable()
	counts, theta := k.pointer("counts"), k.pointer("theta")
	shift := k.constants(1)[0]
	total := k.zeros(1, k.YMM)[0]
	k.repeat("groups", func() {
		rows := k.group()
		dots := k.zeros(4, k.YMM)
		k.scan("dots", 8, func() {
			x := k.load(theta)
			for i, row := range rows {
				y := k.op(k.VMULPS, x, k.at(row, 4))
				k.add(dots[i], dots[i], y)
			}
		})
		k.VHADDPS(dots[1], dots[0], dots[0])
		k.VHADDPS(dots[3], dots[2], dots[2])
		k.VHADDPS(dots[2], dots[0], dots[0])
		dot := k.XMM()
		ratio := k.YMM()
		k.VEXTRACTF128(operand.U8(1), dots[0], dot)
		k.VADDPS(dots[0].AsX(), dot, dot)
		k.VADDPS(shift.AsX(), dot, dot)
		k.VMOVUPS(operand.Mem{Base: counts}, ratio.AsX())
		k.VDIVPS(dot, ratio.AsX(), ratio.AsX())
		k.VMOVUPS(ratio.AsX(), operand.Mem{Base: ratios})
		k.add(total, total, ratio)
		k.addRows(sums, ratios, rows)
		for _, p := range []reg.Register{k.starts, counts, ratios} {
			k.ADDQ(operand.U8(16), p)
		}
	}, func() { k.VMOVUPS(total.AsX(), operand.Mem{Base: k.pointer("lanes")}) })
}

func scatterOuter(c *build.Context) {
	k := &tableKernel{kernel: begin(c, "scatterSIMD", "func(table *float32, starts *uint32, values, x *float32, n, rows int)", "scatterSIMD is Scatter.")}
	k.loadTable()
	values, x := k.pointer("values"), k.pointer("x")
	k.repeat("rows", func() {
		row := k.rowAt(0)
		value := k.broadcastSingle(operand.Mem{Base: values})
		k.scan("row", 8, func() {
			y := k.op(k.VMULPS, value, k.at(x, 4))
			k.add(y, y, k.at(row, 4))
			k.store(row, y)
		})
		k.ADDQ(operand.U8(4), k.starts)
		k.ADDQ(operand.U8(4), values)
	}, nil)
}

func blend(c *build.Context) {
	k := begin(c, "blendSIMD", "func(dst, x, y *float32, n int, c *[3]float32)", "blendSIMD is Blend. c has a, b and the least value that is kept.")
	dst := k.pointer("dst")
	x := k.pointer("x")
	y := k.pointer("y")
	by := k.constants(3)
	k.loop(8, func() {
		sum := k.op(k.VMULPS, by[0], k.at(x, 4))
		other := k.op(k.VMULPS, by[1], k.at(y, 4))
		k.add(sum, sum, other)
		k.VCMPPS(operand.U8(0x15), by[2], sum, other) // not less than
		k.VANDPS(other, sum, sum)
		k.store(dst, sum)
	}, nil)
}

func assign(c *build.Context) {
	k := begin(c, "assignSIMD", "func(shares, topics, weights, table, counts, prior *float32, n, rows int)", "assignSIMD is Assign.")
	shares := k.pointer("shares")
	topics := k.pointer("topics")
	weights := k.pointer("weights")
	table := k.pointer("table")
	counts := k.pointer("counts")
	prior := k.pointer("prior")
	zero := k.zeros(1, k.YMM)[0]
	one := k.all(math.Float32bits(1))
	k.repeat("rows", func() {
		count := k.broadcastSingle(operand.Mem{Base: counts})
		others := k.YMM()
		sum := k.zeros(1, k.YMM)[0]
		k.sub(others, count, one)
		k.VMAXPS(zero, others, others)
		k.scan("weigh", 8, func() {
			share := k.load(shares)
			rest := k.load(topics)
			y := k.YMM()
			k.mul(y, count, share)
			k.sub(rest, rest, y)
			k.VMAXPS(zero, rest, rest)
			k.store(topics, rest)
			k.mul(y, others, share)
			k.add(y, y, k.at(prior, 4))
			k.add(y, y, rest)
			k.mul(y, y, k.at(table, 4))
			k.store(shares, y)
			k.add(sum, sum, y)
		})
		other := k.YMM()
		for _, swap := range []uint8{0xb1, 0x4e} {
			k.VPERMILPS(operand.U8(swap), sum, other)
			k.add(sum, sum, other)
		}
		k.VPERM2F128(operand.U8(1), sum, sum, other)
		k.add(sum, sum, other)
		k.VMOVSS(sum.AsX(), operand.Mem{Base: weights})
		k.VDIVPS(sum, one, sum)
		k.scan("divide", 8, func() {
			y := k.op(k.VMULPS, sum, k.at(shares, 4))
			k.store(shares, y)
			k.mul(y, y, count)
			k.add(y, y, k.at(topics, 4))
			k.store(topics, y)
		})
		for _, p := range []reg.Register{shares, table} {
			k.LEAQ(operand.Mem{Base: p, Index: k.count, Scale: 4}, p)
		}
		k.ADDQ(operand.U8(4), counts)
		k.ADDQ(operand.U8(4), weights)
	}, nil)
}

// The offsets of the fields of topicmath.window, and its size.
const (
	windowFirst  = 0
	windowPacked = 4
	windowPick   = 8
	windowScale  = 40
	windowPlace  = 72
	windowMask   = 104
	windowSize   = 136
)

// eachWindow runs the body for each of n windows, with its fields and its lanes in a row of the table and in a packed row.
func (k *tableKernel) eachWindow(row, packed reg.Register, body func(field func(int) operand.Mem, inRow, inPacked operand.Mem)) {
	w := k.pointer("windows")
	first := k.GP64()
	at := k.GP64()
	field := func(offset int) operand.Mem { return operand.Mem{Base: w, Disp: offset} }
	k.scan("window", 1, func() {
		k.MOVL(field(windowFirst), first.As32())
		k.MOVL(field(windowPacked), at.As32())
		body(field, operand.Mem{Base: row, Index: first, Scale: 4}, operand.Mem{Base: packed, Index: at, Scale: 4})
		k.ADDQ(operand.U32(windowSize), w)
	})
}

func pack(c *build.Context) {
	k := &tableKernel{kernel: begin(c, "packSIMD", "func(packed, table *float32, starts, windows *uint32, n, width, rows int, c *float32)", "packSIMD is Pack for n windows. c is eta.")}
	packed := k.pointer("packed")
	k.loadTable()
	width := k.pointer("width")
	eta := k.constants(1)[0]
	zero := k.zeros(1, k.YMM)[0]
	k.repeat("rows", func() {
		k.VMOVUPS(zero, operand.Mem{Base: packed, Index: width, Scale: 4, Disp: -32}) // the last window may end before the padding does
		k.eachWindow(k.rowAt(0), packed, func(field func(int) operand.Mem, inRow, inPacked operand.Mem) {
			y := k.loadIntegers(field(windowPick))
			k.VPERMPS(inRow, y, y)
			k.add(y, y, eta)
			k.mul(y, y, field(windowScale))
			k.VMOVUPS(y, inPacked)
		})
		k.LEAQ(operand.Mem{Base: packed, Index: width, Scale: 4}, packed)
		k.ADDQ(operand.U8(4), k.starts)
	}, nil)
}

func unpack(c *build.Context) {
	k := &tableKernel{kernel: begin(c, "unpackSIMD", "func(packed, table *float32, starts, windows *uint32, counts *float32, n, width, rows int, c *float32)", "unpackSIMD is Unpack for n windows. c is the weight.")}
	packed := k.pointer("packed")
	k.loadTable()
	counts, width := k.pointer("counts"), k.pointer("width")
	weight := k.constants(1)[0]
	k.repeat("rows", func() {
		count := k.broadcastSingle(operand.Mem{Base: counts})
		k.mul(count, count, weight)
		k.eachWindow(k.rowAt(0), packed, func(field func(int) operand.Mem, inRow, inPacked operand.Mem) {
			y := k.loadIntegers(field(windowPlace))
			k.VPERMPS(inPacked, y, y)
			k.mul(y, y, count)
			k.VANDPS(field(windowMask), y, y)
			k.add(y, y, inRow)
			k.VMOVUPS(y, inRow)
		})
		k.LEAQ(operand.Mem{Base: packed, Index: width, Scale: 4}, packed)
		k.ADDQ(operand.U8(4), k.starts)
		k.ADDQ(operand.U8(4), counts)
	}, nil)
}

func sweep(c *build.Context) {
	const vectors = 8
	const size = 32
	k := begin(c, "sweepSIMD", "func(x, b, gram, inverse *float32, n, rows int, largest *[2][8]float32)",
		"sweepSIMD is Sweep for n = rows unknowns. largest is set to the largest change and value, by lane.")
	x := k.pointer("x")
	b := k.pointer("b")
	gram := k.pointer("gram")
	inverse := k.pointer("inverse")
	own := k.pointer("x")
	y := k.zeros(3, k.YMM)
	zero := y[0]
	change := y[1]
	largest := y[2]
	magnitude := k.all(1<<31 - 1)
	k.repeat("rows", func() {
		sums := k.zeros(vectors, k.YMM)
		other := k.integer(k.MOVQ, x)
		k.scan("row", 1, func() {
			g := k.broadcastSingle(k.at(gram, 4))
			for i, sum := range sums {
				y := k.op(k.VMULPS, g, operand.Mem{Base: other, Disp: size * i})
				k.add(sum, sum, y)
			}
			k.ADDQ(operand.U32(size*vectors), other)
		})
		by := k.broadcastSingle(operand.Mem{Base: inverse})
		for i, sum := range sums {
			y := k.loadSingles(operand.Mem{Base: b, Disp: size * i})
			old := operand.Mem{Base: own, Disp: size * i}
			k.sub(y, y, sum)
			k.mul(y, y, by)
			k.VMAXPS(zero, y, y)
			k.sub(sum, y, old)
			k.VMOVUPS(y, old)
			k.VANDPS(magnitude, sum, sum)
			k.VMAXPS(sum, change, change)
			k.VMAXPS(y, largest, largest)
		}
		k.LEAQ(operand.Mem{Base: gram, Index: k.count, Scale: 4}, gram)
		k.ADDQ(operand.U8(4), inverse)
		k.ADDQ(operand.U32(size*vectors), own)
		k.ADDQ(operand.U32(size*vectors), b)
	}, func() { k.storeAll(k.VMOVUPS, k.pointer("largest"), change, largest) })
}

func roundCounts(c *build.Context) {
	const (
		topicMask   = 1<<11 - 1
		noiseStep   = 0x9e3779b9
		lanesTable  = 32
		topicsTable = 32 + 256*8
	)
	k := begin(c, "roundSIMD", "func(entries, counts *float32, topics *uint32, n int, c *float32, tables *uint32) (kept int)",
		"roundSIMD is Rounding.round. It writes up to 8 numbers behind the entries.")
	entries := k.pointer("entries")
	counts := k.pointer("counts")
	topics := k.pointer("topics")
	tables := k.pointer("tables")
	by := k.constants(4)
	scale, least, noise, cleared := by[0], by[1], by[2], by[3]
	one := k.all(math.Float32bits(1))
	mask := k.all(topicMask)
	step := k.all(8 * noiseStep % (1 << 32))
	eight := k.all(8)
	past := k.YMM()
	k.VPADDD(operand.Mem{Base: tables}, noise, noise)
	lanes := k.loadIntegers(operand.Mem{Base: tables, Disp: topicsTable})
	kept := k.GP64()
	k.VMOVQ(k.count, past.AsX())
	k.VPBROADCASTD(past.AsX(), past)
	k.VPSUBD(past, lanes, past) // negative in the lanes before the end
	k.XORQ(kept, kept)
	k.loop(8, func() {
		count := k.YMM()
		y := k.YMM()
		keeps := k.GP64()
		k.VMASKMOVPS(k.at(counts, 4), past, count)
		k.VPANDN(count, cleared, count)
		k.mul(count, count, scale)
		k.VPSRLD(operand.U8(9), noise, y)
		k.VPOR(one, y, y)
		k.sub(y, y, one)
		k.mul(y, y, least)
		k.VCMPPS(operand.U8(0x16), y, count, y) // not less or equal
		k.VPAND(past, y, y)
		k.VMOVMSKPS(y, keeps.As32())
		k.VPMAXUD(least, count, count)
		k.VPSRLD(operand.U8(21), noise, y)
		k.VPADDD(y, count, count)
		k.VPANDN(count, mask, count)
		k.VMASKMOVPS(k.at(topics, 4), past, y)
		k.VPAND(mask, y, y)
		k.VPOR(y, count, count)
		k.VPMOVZXBD(operand.Mem{Base: tables, Index: keeps, Scale: 8, Disp: lanesTable}, y)
		k.VPERMPS(count, y, y)
		k.VMOVUPS(y, operand.Mem{Base: entries, Index: kept, Scale: 4})
		k.POPCNTQ(keeps, keeps)
		k.ADDQ(keeps, kept)
		k.VPADDD(step, noise, noise)
		k.VPADDD(eight, past, past)
	}, func() { k.Store(kept, k.ReturnIndex(0)) })
}

// nextSixteen returns how many elements are left, but at most 16, and a register with a bit for each of 16 lanes.
func (k *kernel) nextSixteen() (left, lanes reg.GPVirtual) {
	left = k.integer(k.MOVQ, k.count)
	k.SUBQ(k.index, left)
	lanes = k.integer(k.MOVQ, operand.U32(16))
	k.CMPQ(left, lanes)
	k.CMOVQGT(lanes, left)
	k.MOVQ(operand.U32(0xFFFF), lanes)
	return left, lanes
}

// expandEntries writes the kernel that scatters sparse entries into a dense row, 16 at a time.
func expandEntries(c *build.Context) {
	k := begin(c, "expandAVX512", "func(row, entries *float32, n int, c *[2]uint32) (skipped uint32)",
		"expandAVX512 is Expand. c has the mask of an entry's topic and the length of the row. The result is 0 unless a topic is beyond the row.")
	row, entries, constants := k.pointer("row"), k.pointer("entries"), k.pointer("c")
	topicMask := k.ZMM()
	length := k.ZMM()
	skipped := k.K()
	k.VPBROADCASTD(operand.Mem{Base: constants}, topicMask)
	k.VPBROADCASTD(operand.Mem{Base: constants, Disp: 4}, length)
	k.KXORW(skipped, skipped, skipped)
	k.scan("loop", 16, func() {
		left, lanes := k.nextSixteen()
		present, valid := k.K(), k.K()
		k.BZHIQ(left, lanes, lanes)
		k.KMOVW(lanes.As32(), present)
		counts, topics := k.ZMM(), k.ZMM()
		k.VMOVDQU32_Z(k.at(entries, 4), present, counts)
		k.VPANDD(counts, topicMask, topics)
		k.VPXORD(counts, topics, counts)
		k.VPCMPGTD(topics, length, present, valid)
		k.KXORW(present, valid, present)
		k.KORW(present, skipped, skipped)
		k.VPSCATTERDD(counts, valid, operand.Mem{Base: row, Index: topics, Scale: 4})
	})
	k.finishWith(k.extend(k.KMOVW, skipped).As32())
}

// expandCodes writes the kernel that decodes a compact row with a bitmap, 16 topics at a time.
func expandCodes(c *build.Context) {
	k := begin(c, "expandCodesAVX512", "func(row *float32, bitmap, codes *byte, n int, c *[2]uint32)",
		"expandCodesAVX512 is expandCodes for n topics. c has the bits of the count of code 0, and those of the scale.")
	row, bitmap, codes, constants := k.pointer("row"), k.pointer("bitmap"), k.pointer("codes"), k.pointer("c")
	least := k.apply(k.VPBROADCASTD, operand.Mem{Base: constants})
	scale := k.apply(k.VPBROADCASTD, operand.Mem{Base: constants, Disp: 4})
	k.scan("loop", 16, func() {
		left, lanes := k.nextSixteen()
		bits := k.GP64()
		taken := k.GP64()
		inRow := k.K()
		present := k.K()
		loaded := k.K()
		k.MOVWQZX(operand.Mem{Base: bitmap}, bits)
		k.BZHIQ(left, bits, bits)
		k.KMOVW(bits.As32(), present)
		k.BZHIQ(left, lanes, left)
		k.KMOVW(left.As32(), inRow)
		k.POPCNTQ(bits, taken)
		k.BZHIQ(taken, lanes, lanes)
		k.KMOVW(lanes.As32(), loaded)
		counts := k.ZMM()
		k.VPMOVZXBD_Z(operand.Mem{Base: codes}, loaded, counts)
		k.VPSLLD(operand.U8(20), counts, counts)
		k.VPADDD(least, counts, counts)
		k.VMULPS(scale, counts, counts)
		k.VEXPANDPS_Z(counts, present, counts)
		k.VMOVUPS(counts, inRow, k.at(row, 4))
		k.ADDQ(taken, codes)
		k.ADDQ(operand.U8(2), bitmap)
	})
	k.finish()
}

// nextEntries returns up to 16 current entries, with 0 in the lanes beyond the last, and the mask of their lanes.
func (k *kernel) nextEntries(entries reg.Register) (words reg.VecVirtual, present reg.OpmaskVirtual) {
	left, lanes := k.nextSixteen()
	k.BZHIQ(left, lanes, lanes)
	present = k.K()
	k.KMOVW(lanes.As32(), present)
	words = k.ZMM()
	k.VMOVDQU32_Z(k.at(entries, 4), present, words)
	return words, present
}

// foldQuarters combines the four quarters of a 512-bit register by an instruction, and then the two halves of the result.
func (k *kernel) foldQuarters(combine func(...operand.Op), z reg.VecVirtual) reg.VecVirtual {
	const swapHalves, swapNeighbors = 0b01_00_11_10, 0b10_11_00_01
	combine(k.apply(k.VSHUFI32X4, operand.U8(swapHalves), z, z), z, z)
	combine(k.apply(k.VSHUFI32X4, operand.U8(swapNeighbors), z, z), z, z)
	combine(k.apply(k.VPSHUFD, operand.U8(swapHalves), z), z, z)
	return z
}

// topicBits writes the kernel that makes 64 bits of the bitmap of a compact row. A shift by 32 or more gives 0, and so
// leaves out the topics that belong to other bits.
func topicBits(c *build.Context) {
	k := begin(c, "topicBitsAVX512", "func(entries *float32, n int, c *[4]uint32) (bitmap uint64)",
		"topicBitsAVX512 returns a bit for each of 64 topics, which is set if an entry has it. c has the mask of an entry's",
		"topic, the first of the topics, 32 and 1.")
	entries := k.pointer("entries")
	constants := k.broadcastWords(4)
	mask, first, half, one := constants[0], constants[1], constants[2], constants[3]
	halves := k.cleared(k.VPXORD, 2, k.ZMM)
	k.scan("loop", 16, func() {
		words, present := k.nextEntries(entries)
		position := k.apply(k.VPSUBD, first, k.apply(k.VPANDD, mask, words))
		for _, bits := range halves {
			k.VPORD(k.apply(k.VPSLLVD, position, one), bits, present, bits)
			k.VPSUBD(half, position, position)
		}
	})
	joined := k.apply(k.VPORD, k.apply(k.VPUNPCKLDQ, halves[1], halves[0]), k.apply(k.VPUNPCKHDQ, halves[1], halves[0]))
	bitmap := k.GP64()
	k.VMOVQ(k.foldQuarters(k.VPORD, joined).AsX(), bitmap)
	k.finishWith(bitmap)
}

// broadcastWords broadcasts the first n uint32 of the array that the parameter c points to, each to 16 lanes.
func (k *kernel) broadcastWords(n int) (z []reg.VecVirtual) {
	array := k.pointer("c")
	for i := range n {
		z = append(z, k.apply(k.VPBROADCASTD, operand.Mem{Base: array, Disp: 4 * i}))
	}
	return z
}

// setCodes writes the kernel that encodes the counts of a compact row.
func setCodes(c *build.Context) {
	const codeShift = 20
	const mantissaBits = 23
	k := begin(c, "setCodesAVX512", "func(codes *byte, entries *float32, n int, c *[3]uint32) (exponent uint32)",
		"setCodesAVX512 is setCodes. c has the most that rounding adds to a count's bits, topExponent and noiseStep.")
	codes := k.pointer("codes")
	entries := k.pointer("entries")
	constants := k.broadcastWords(3)
	mostNoise, top, noiseStep := constants[0], constants[1], constants[2]
	zeros := k.cleared(k.VPXORD, 2, k.ZMM)
	zero, largest := zeros[0], zeros[1]
	k.scan("largest", 16, func() {
		words, _ := k.nextEntries(entries)
		k.VPMAXUD(words, largest, largest)
	})
	k.foldQuarters(k.VPMAXUD, largest)
	k.VPMAXUD(k.apply(k.VPSHUFD, operand.U8(0b10_11_00_01), largest), largest, largest) // every lane now has the maximum
	exponents := k.apply(k.VPSRLD, operand.U8(mantissaBits), k.apply(k.VPADDD, mostNoise, largest))
	offset := k.apply(k.VPSLLD, operand.U8(mantissaBits), k.apply(k.VPSUBD, top, exponents))
	k.scan("codes", 16, func() {
		words, present := k.nextEntries(entries)
		noise := k.apply(k.VPSRLD, operand.U8(32-codeShift), k.apply(k.VPMULLD, noiseStep, words))
		code := k.apply(k.VPSRAD, operand.U8(codeShift), k.apply(k.VPSUBD, offset, k.apply(k.VPADDD, noise, words)))
		k.VMOVDQU8(into(k.XMM(), k.VPMOVDB, k.apply(k.VPMAXSD, zero, code)), present, k.at(codes, 1))
	})
	exponent := k.GP32()
	k.VMOVD(exponents.AsX(), exponent)
	k.finishWith(exponent)
}
