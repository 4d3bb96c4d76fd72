package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
)

// tileVectors is feature.tileRows in registers, and slotBits is feature.slotBits.
const tileVectors, slotBits = 4, 7

// networks writes the two steps of feature.tileSorter.sort.
func networks(ctx *build.Context) {
	k := begin(ctx, "slotKeysAVX2", "func(keys, columns *uint32, stride, n int)",
		"slotKeysAVX2 writes the sort keys of 32 rows for each of n slots, whose columns are stride bytes apart.")
	keys, columns, stride := k.pointer("keys"), k.pointer("columns"), k.pointer("stride")
	slot, one := k.all(0), k.all(1)
	k.loop(1, func() {
		for i := range tileVectors {
			y := k.loadIntegers(operand.Mem{Base: columns, Disp: 32 * i})
			k.VPSLLD(operand.U8(slotBits), y, y)
			k.VPOR(slot, y, y)
			k.VMOVDQU(y, operand.Mem{Base: keys, Disp: 32 * i})
		}
		k.VPADDD(one, slot, slot)
		k.ADDQ(stride, columns)
		k.ADDQ(operand.U32(32*tileVectors), keys)
	}, nil)

	k = begin(ctx, "exchangeAVX2", "func(keys *uint32, comparators *[2]uint32, n int)",
		"exchangeAVX2 applies n comparators. Each has the byte offsets of two arrays of 32 keys, of which the first gets the minima.")
	keys, comparators := k.pointer("keys"), k.pointer("comparators")
	k.loop(1, func() {
		first, second := k.loadUint32(k.at(comparators, 8)), k.loadUint32(k.at(comparators, 8).Offset(4))
		k.ADDQ(keys, first)
		k.ADDQ(keys, second)
		for i := range tileVectors {
			low, high := operand.Mem{Base: first, Disp: 32 * i}, operand.Mem{Base: second, Disp: 32 * i}
			a, b := k.loadIntegers(low), k.loadIntegers(high)
			least := k.ymm(k.VPMINUD, a, b)
			k.VPMAXUD(a, b, b)
			k.VMOVDQU(least, low)
			k.VMOVDQU(b, high)
		}
	}, nil)
}
