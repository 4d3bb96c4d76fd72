package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// rankedRegisters is how many registers of keys are ranked at a time. It is limited by the register file, since each
// needs a second register for its ranks.
const rankedRegisters = 5

// ranks writes the ranking of few keys by comparing each with all.
func ranks(ctx *build.Context) {
	k := begin(ctx, "ranksAVX2", "func(keys *[80]int32, ranks *[80]uint32, n int)",
		"ranksAVX2 sets ranks to how many of the first n keys are less than each. What is in keys behind them does not matter.")
	k.rankAll(k.pointer("keys"), k.pointer("ranks"))
	k.finish()
}

// rankAll is the body of ranksAVX2.
func (k *kernel) rankAll(keys, ranks reg.Register) {
	var own, less [rankedRegisters]reg.VecVirtual
	key, greater, other := k.YMM(), k.YMM(), k.GP64()
	k.scan("loop", 8*rankedRegisters, func() {
		for i := range own {
			own[i], less[i] = k.loadIntegers(k.at(keys, 4).Offset(32*i)), k.zeroIntegers()
		}
		k.XORQ(other, other)
		k.Label("others")
		k.VPBROADCASTD(operand.Mem{Base: keys, Index: other, Scale: 4}, key)
		for i := range own {
			k.VPCMPGTD(key, own[i], greater) // -1 in the lanes where own[i] > key
			k.VPSUBD(greater, less[i], less[i])
		}
		k.countUp(other, k.count, "others")
		for i := range less {
			k.VMOVDQU(less[i], k.at(ranks, 4).Offset(32*i))
		}
	})
}

// hashedRowRanks writes the twin of hashedRowAVX512 for AVX2.
func hashedRowRanks(ctx *build.Context) {
	k := begin(ctx, "hashedRowAVX2", "func(features *uint64, n int, shift uint64, columns *uint32, values *float32) (twice int)",
		"hashedRowAVX2 is hashedRowAVX512 for hashes of up to 31 bits. It reads up to 7 numbers behind the features.")
	const room = 2 * 32 * rankedRegisters
	features := k.pointer("features")
	hashed, ranks := k.integer(k.LEAQ, k.AllocLocal(room)), k.integer(k.LEAQ, k.AllocLocal(room))
	k.hashIDs(features, hashed)
	k.rankAll(hashed, ranks)

	columns, values, twice, rank, word := k.pointer("columns"), k.pointer("values"), k.rankSum(), k.GP64(), k.GP32()
	k.XORQ(k.index, k.index)
	k.Label("scatter")
	k.MOVL(k.at(ranks, 4), rank.As32())
	k.MOVL(k.at(hashed, 4), word)
	k.MOVL(word, operand.Mem{Base: columns, Index: rank, Scale: 4})
	k.MOVL(k.at(features, 8), word)
	k.MOVL(word, operand.Mem{Base: values, Index: rank, Scale: 4})
	k.SUBQ(rank, twice)
	k.countUp(k.index, k.count, "scatter")
	k.finishWith(twice)
}

// rankSum returns n(n-1)/2, the sum of the ranks of n distinct columns. Equal columns share the lower rank.
func (k *kernel) rankSum() reg.GPVirtual {
	sum := k.integer(k.LEAQ, operand.Mem{Base: k.count, Disp: -1})
	k.IMULQ(k.count, sum)
	k.SHRQ(operand.U8(1), sum)
	return sum
}

// hashIDs writes the columns of features. AVX2 multiplies only 32 bits by 32, so each product of libsvm.Hash is a sum
// of partial ones. Its first and last shift change no bit that is used.
func (k *kernel) hashIDs(features, hashed reg.Register) {
	const first, second = 0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53
	op := k.ymm
	firstLow, firstHigh, secondLow, secondHigh := k.all(first&0xFFFFFFFF), k.all(first>>32), k.all(second&0xFFFFFFFF), k.all(second>>32)
	half, shift, r := operand.U8(32), k.XMM(), k.pointer("shift")
	k.SUBQ(half, r)
	k.VMOVQ(r, shift)
	k.scan("hash", 8, func() {
		var upper [2]reg.VecVirtual // the upper half of each hash, in the lower half of a lane
		for i := range upper {
			id := k.loadIntegers(k.at(features, 8).Offset(32 * i))
			k.VPSRLQ(half, id, id)
			h := op(k.VPADDQ, op(k.VPMULUDQ, firstLow, id), op(k.VPSLLQ, half, op(k.VPMULUDQ, firstHigh, id)))
			k.VPXOR(op(k.VPSRLQ, operand.U8(33), h), h, h)
			crossed := op(k.VPADDQ, op(k.VPMULUDQ, secondHigh, h), op(k.VPMULUDQ, secondLow, op(k.VPSRLQ, half, h)))
			upper[i] = op(k.VPADDQ, crossed, op(k.VPSRLQ, half, op(k.VPMULUDQ, secondLow, h)))
		}
		k.VSHUFPS(operand.U8(0b10_00_10_00), upper[1], upper[0], upper[0])
		k.VMOVDQU(op(k.VPSRLD, shift, op(k.VPERMQ, operand.U8(0b11_01_10_00), upper[0])), k.at(hashed, 4))
	})
}
