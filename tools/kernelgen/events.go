package main

import (
	"fmt"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// eventKernel is addUserProduct or addItemProducts of method/als/alstrain, whose vectors are whole cache lines.
type eventKernel struct {
	*kernel
	vector  func() reg.VecVirtual
	size    int  // of a vector register in bytes
	scatter bool // each event has its own row of p and q
	bytes   reg.Register
}

func eventProducts(c *build.Context) {
	const shared = "func(q, p, table *float32, width int, index *uint32, weights *float32, n int, "
	for i, set := range []string{"AVX2", "AVX512"} {
		k := eventKernel{vector: []func() reg.VecVirtual{c.YMM, c.ZMM}[i], size: 32 << i}
		k.kernel = begin(c, "addUserProduct"+set, shared+"scores *float32)", "addUserProduct"+set+" is addUserProduct.")
		k.write()
		k.scatter = true
		k.kernel = begin(c, "addItemProducts"+set, shared+"rows *uint32, target float32)", "addItemProducts"+set+" is addItemProducts.")
		k.write()
	}
}

// write takes four events at a time, which share the horizontal sums, and then the rest singly.
func (k *eventKernel) write() {
	k.bytes = k.strides("width", 4)
	k.XORQ(k.index, k.index)
	for _, events := range []int{4, 1} {
		label := fmt.Sprint("by", events)
		k.Label(label)
		k.unlessLeft(events, label+"done")
		if events > 1 && k.scatter {
			k.prefetch(events)
		}
		x := k.rowsOf("table", "index", 0, events)
		k.accumulate(label+"add", x, k.factors(k.dots(label+"dot", x), events))
		k.ADDQ(operand.U8(events), k.index)
		k.JMP(operand.LabelRef(label))
		k.Label(label + "done")
	}
	k.finish()
}

// unlessLeft jumps to label if fewer than the given number of events remain.
func (k *eventKernel) unlessLeft(events int, label string) {
	end := k.integer(k.LEAQ, operand.Mem{Base: k.index, Disp: events})
	k.jumpIf(k.JGT, end, k.count, label)
}

// rowsOf returns the addresses of a matrix's rows for consecutive events. The first of these is ahead events after the
// current one.
func (k *eventKernel) rowsOf(matrix, index string, ahead, events int) (rows []reg.Register) {
	base := k.pointer(matrix)
	if index == "rows" && !k.scatter {
		return []reg.Register{base}
	}
	numbers := k.at(k.pointer(index), 4)
	for j := range events {
		row := k.loadUint32(numbers.Offset(4 * (ahead + j)))
		k.IMULQ(k.bytes, row)
		k.ADDQ(base, row)
		rows = append(rows, row)
	}
	return rows
}

// across loops over the cache lines of a row. body is called for each register of a line.
func (k *eventKernel) across(label string, body func(part int, at func(row reg.Register) operand.Mem)) {
	column := k.GP64()
	k.XORQ(column, column)
	k.Label(label)
	for part := range 64 / k.size {
		body(part, func(row reg.Register) operand.Mem {
			return operand.Mem{Base: row, Index: column, Scale: 1, Disp: part * k.size}
		})
	}
	k.ADDQ(operand.U8(64), column)
	k.jumpIf(k.JLT, column, k.bytes, label)
}

func (k *eventKernel) prefetch(events int) {
	const ahead = 16
	k.unlessLeft(ahead+events, "prefetched")
	rows := k.rowsOf("table", "index", ahead, events)
	k.across("prefetch", func(part int, at func(reg.Register) operand.Mem) {
		for _, row := range rows {
			if part == 0 {
				k.PREFETCHT1(at(row))
			}
		}
	})
	k.Label("prefetched")
}

// dots returns the dot products of the rows x with those of p, in the lanes of one register.
func (k *eventKernel) dots(label string, x []reg.Register) reg.VecVirtual {
	p, sums := k.rowsOf("p", "rows", 0, len(x)), make([][2]reg.VecVirtual, len(x))
	for j := range sums {
		copy(sums[j][:], k.zeros(64/k.size, k.vector))
	}
	k.across(label, func(part int, at func(reg.Register) operand.Mem) {
		own, product := k.vector(), k.vector()
		for j := range x {
			if j < len(p) {
				k.VMOVUPS(at(p[j]), own)
			}
			k.mul(product, own, at(x[j]))
			k.add(sums[j][part], sums[j][part], product)
		}
	})
	var eight []reg.VecVirtual
	for _, sum := range sums {
		if sum[1] == nil {
			sum[1] = k.YMM()
			k.VEXTRACTF32X8(operand.U8(1), sum[0], sum[1])
		}
		eight = append(eight, k.op(k.VADDPS, sum[0].AsY(), sum[1]))
	}
	for range 2 {
		for j := 0; j < len(eight); j += 2 {
			eight[j/2] = k.op3(k.VHADDPS, eight[j], eight[min(j+1, len(eight)-1)])
		}
		eight = eight[:(len(eight)+1)/2]
	}
	dots := k.XMM()
	k.VEXTRACTF128(operand.U8(1), eight[0], dots)
	k.add(dots, dots, eight[0].AsX())
	return dots
}

// factors returns a register for each event, with the factor of its row in all lanes.
func (k *eventKernel) factors(dots reg.VecVirtual, events int) (factors []reg.VecVirtual) {
	move, weights, stored := k.VMOVUPS, k.XMM(), k.AllocLocal(16)
	if events == 1 {
		move = k.VMOVSS
	}
	move(k.at(k.pointer("weights"), 4), weights)
	if k.scatter {
		target := k.xmm(k.VBROADCASTSS, k.stacked("target"))
		k.sub(dots, dots, target)
		k.mul(dots, dots, weights)
		k.sub(dots, dots, target)
	} else {
		move(dots, k.at(k.pointer("scores"), 4))
		k.mul(dots, dots, weights)
	}
	k.VMOVUPS(dots, stored)
	for j := range events {
		factors = append(factors, into(k.vector(), k.VBROADCASTSS, stored.Offset(4*j)))
	}
	return factors
}

// accumulate adds multiples of the rows x to those of q, in order, since events may share a row.
func (k *eventKernel) accumulate(label string, x []reg.Register, factors []reg.VecVirtual) {
	q := k.rowsOf("q", "rows", 0, len(x))
	k.across(label, func(_ int, at func(reg.Register) operand.Mem) {
		sum, product := k.vector(), k.vector()
		for j := range x {
			if j < len(q) {
				k.VMOVUPS(at(q[j]), sum)
			}
			k.mul(product, factors[j], at(x[j]))
			k.add(sum, sum, product)
			if k.scatter || j == len(x)-1 {
				k.VMOVUPS(sum, at(q[j%len(q)]))
			}
		}
	})
}
