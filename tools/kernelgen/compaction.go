package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// streamAhead is how many bytes ahead the kernels prefetch that are the first to read their input, in short calls. The
// processor's own prefetching starts anew on each page.
const streamAhead = 2048

// compaction writes the kernels of linalg's compact.go and fullrows.go.
func compaction(c *build.Context) {
	nonzeros(c)
	compact(c)
	markZeros(c)
	leadingWithin(c)
	maxIndex(c)
	dotRows(c)
	shiftAndScale(c)
}

// present returns a mask of those of the current 8 elements that are below n, which is below 2³¹.
func (k *kernel) present(positions reg.VecVirtual) reg.VecVirtual {
	return k.op(k.VPCMPGTD, k.ymm(k.VPBROADCASTD, addressOf(k.Param("n"))), positions)
}

// eachPosition is loop for any n, with a register that has the positions of the current 8 elements.
func (k *kernel) eachPosition(body func(positions reg.VecVirtual), end func()) {
	first := k.integer(k.MOVQ, operand.U64(0x0706050403020100))
	packed := k.XMM()
	k.VMOVQ(first, packed)
	positions, eight := k.ymm(k.VPMOVZXBD, packed), k.all(8)
	k.loop(8, func() {
		body(positions)
		k.VPADDD(eight, positions, positions)
	}, end)
}

// packer returns a function that appends the lanes of two registers that a mask does not drop to the parameters index
// and values, and the register that counts them. It writes 8 elements in any case.
func (k *kernel) packer() (pack func(columns, x, drop reg.VecVirtual), count reg.GPVirtual) {
	index, values, orders := k.pointer("index"), k.pointer("values"), k.pointer("orders")
	count = k.integer(k.MOVQ, operand.U32(0))
	return func(columns, x, drop reg.VecVirtual) {
		keep := k.GP64()
		k.VMOVMSKPS(drop, keep.As32())
		k.XORL(operand.U32(0xFF), keep.As32())
		order := k.ymm(k.VPMOVZXBD, operand.Mem{Base: orders, Index: keep, Scale: 8})
		k.VMOVDQU(k.ymm(k.VPERMD, columns, order), operand.Mem{Base: index, Index: count, Scale: 4})
		k.VMOVDQU(k.ymm(k.VPERMD, x, order), operand.Mem{Base: values, Index: count, Scale: 4})
		k.POPCNTQ(keep, keep)
		k.ADDQ(keep, count)
	}, count
}

func nonzeros(c *build.Context) {
	k := begin(c, "nonzerosAVX2", "func(index *uint32, values, row *float32, orders *[256][8]byte, n int) int",
		"nonzerosAVX2 is Nonzeros, for any n.")
	row, zero := k.pointer("row"), k.zeroIntegers()
	pack, count := k.packer()
	k.eachPosition(func(positions reg.VecVirtual) {
		x := k.YMM()
		k.PREFETCHT1(k.at(row, 4).Offset(streamAhead))
		k.VMASKMOVPS(k.at(row, 4), k.present(positions), x)
		pack(positions, x, k.op(k.VPCMPEQD, k.op(k.VPADDD, x, x), zero)) // doubling drops the sign
	}, func() { k.Store(count, k.ReturnIndex(0)) })
}

func compact(c *build.Context) {
	k := begin(c, "compactAVX2",
		"func(index *uint32, values *float32, columns *uint32, x *float32, orders *[256][8]byte, n int) int",
		"compactAVX2 is Compact.")
	columns, x, none := k.pointer("columns"), k.pointer("x"), k.all(0xFFFFFFFF)
	pack, count := k.packer()
	k.loop(8, func() {
		some := k.load(columns)
		pack(some, k.load(x), k.op(k.VPCMPEQD, some, none))
	}, func() { k.Store(count, k.ReturnIndex(0)) })
}

func markZeros(c *build.Context) {
	k := begin(c, "markZerosAVX2", "func(columns *uint32, x *float32, column uint32, missing float32, n int) uint32",
		"markZerosAVX2 is MarkZeros. It returns the bits of the largest magnitude, shifted left by one.")
	columns, x := k.pointer("columns"), k.pointer("x")
	column, missing := k.broadcastSingle(addressOf(k.Param("column"))), k.broadcastSingle(addressOf(k.Param("missing")))
	zero, largest := k.zeroIntegers(), k.zeroIntegers()
	k.loop(8, func() {
		const unordered = operand.U8(3)
		value := k.load(x)
		k.VBLENDVPS(k.ymm(k.VCMPPS, unordered, value, value), missing, value, value)
		magnitude := k.op(k.VPADDD, value, value)
		k.VPMAXUD(magnitude, largest, largest)
		k.store(x, value)
		k.store(columns, k.or(column, k.op(k.VPCMPEQD, magnitude, zero)))
	}, func() { k.returnLargest(largest) })
}

// returnLargest makes the largest of 8 uint32 the result.
func (k *kernel) returnLargest(y reg.VecVirtual) {
	x := k.xmm(k.VPMAXUD, y.AsX(), into(k.XMM(), func(o ...operand.Op) { k.VEXTRACTI128(operand.U8(1), y, o[0]) }))
	k.VPMAXUD(k.xmm(k.VPSHUFD, operand.U8(0b01001110), x), x, x)
	k.VPMAXUD(k.xmm(k.VPSHUFD, operand.U8(0b10110001), x), x, x)
	result := k.GP32()
	k.VMOVD(x, result)
	k.Store(result, k.ReturnIndex(0))
}

func leadingWithin(c *build.Context) {
	k := begin(c, "leadingWithinAVX2", "func(index *uint32, values *float32, columns *uint32, low, high *float32, n int) int",
		"leadingWithinAVX2 is Intervals.Leading.")
	index, values, columns := k.pointer("index"), k.pointer("values"), k.pointer("columns")
	low, high, failed := k.pointer("low"), k.pointer("high"), k.GP64()
	k.loop(8, func() {
		const less, greater = operand.U8(0x11), operand.U8(0x1e) // false for NaN
		x := k.load(values)
		within := k.and(k.ymm(k.VCMPPS, greater, k.at(low, 4), x), k.ymm(k.VCMPPS, less, k.at(high, 4), x))
		k.VMOVMSKPS(k.and(within, k.op(k.VPCMPEQD, k.load(index), k.at(columns, 4))), failed.As32())
		k.XORL(operand.U32(0xFF), failed.As32())
		k.JNZ(operand.LabelRef("found"))
	}, func() {
		k.finishWith(k.index)
		k.Label("found")
		k.BSFQ(failed, failed)
		k.ADDQ(failed, k.index)
		k.Store(k.index, k.ReturnIndex(0))
	})
}

func maxIndex(c *build.Context) {
	k := begin(c, "maxIndexAVX2", "func(index *uint32, n int) uint32", "maxIndexAVX2 returns the largest of at least 8 numbers.")
	index := k.pointer("index")
	k.SUBQ(operand.U8(8), k.count)
	largest := k.loadIntegers(operand.Mem{Base: index, Index: k.count, Scale: 4})
	k.loop(8, func() { k.VPMAXUD(k.at(index, 4), largest, largest) }, func() { k.returnLargest(largest) })
}

func dotRows(c *build.Context) {
	k := begin(c, "dotRowsAVX2", "func(dst *float64, matrix, weights *float32, mask *int32, rows, width, n int)",
		"dotRowsAVX2 is DotRows. n is the width rounded down to a multiple of 8, and mask selects the other columns.")
	dst, row, weights, rows := k.pointer("dst"), k.pointer("matrix"), k.pointer("weights"), k.pointer("rows")
	stride, mask := k.strides("width", 4), k.loadIntegers(operand.Mem{Base: k.pointer("mask")})
	k.Label("row")
	sums := k.cleared(k.VXORPD, 2, k.YMM)
	add := func(half int, x, w operand.Op) {
		k.VADDPD(k.op(k.VMULPD, k.ymm(k.VCVTPS2PD, x), k.ymm(k.VCVTPS2PD, w)), sums[half], sums[half])
	}
	k.scan("loop", 8, func() {
		for half := range sums {
			add(half, k.at(row, 4).Offset(16*half), k.at(weights, 4).Offset(16*half))
		}
	})
	k.jumpIf(k.JEQ, k.count, addressOf(k.Param("width")), "sum")
	x, w := k.YMM(), k.YMM() // no lane is ever -0, so adding +0 keeps its bits
	k.VMASKMOVPS(k.at(row, 4), mask, x)
	k.VMASKMOVPS(k.at(weights, 4), mask, w)
	for half := range sums {
		add(half, k.half(x, half), k.half(w, half))
	}
	k.Label("sum")
	k.VADDPD(sums[1], sums[0], sums[0])
	sum := k.xmm(k.VADDPD, k.half(sums[0], 1), sums[0].AsX())
	k.VHADDPD(sum, sum, sum)
	k.VMOVSD(sum, operand.Mem{Base: dst})
	k.ADDQ(operand.U8(8), dst)
	k.ADDQ(stride, row)
	k.countDown(rows, "row")
	k.finish()
}

func shiftAndScale(c *build.Context) {
	k := begin(c, "shiftAndScaleAVX2", "func(dst, x *float32, centers, factors *float64, n int)",
		"shiftAndScaleAVX2 is ShiftAndScale.")
	dst, x, centers, factors := k.pointer("dst"), k.pointer("x"), k.pointer("centers"), k.pointer("factors")
	k.loop(4, func() {
		shifted := k.op(k.VSUBPD, k.ymm(k.VCVTPS2PD, k.at(x, 4)), k.at(centers, 8))
		k.VMOVUPS(k.xmm(k.VCVTPD2PSY, k.op(k.VMULPD, shifted, k.at(factors, 8))), k.at(dst, 4))
	}, nil)
}
