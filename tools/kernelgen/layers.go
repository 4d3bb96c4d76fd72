package main

import (
	"fmt"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// layers writes the kernels of neural networks, and those that move rows of parameters.
func layers(c *build.Context) {
	for _, columns := range []int{128, 64, 32, 16} {
		mulRows(c, columns, true)
	}
	for _, columns := range []int{64, 32, 16, 8, 4, 1} {
		mulRows(c, columns, false)
	}
	relu(c)
	for _, m := range rowMoves {
		m.write(c)
	}
}

// stacked returns the address of a parameter, for kernels that have no register to spare for it.
func (k *kernel) stacked(name string) operand.Mem {
	b, err := k.Param(name).Resolve()
	if err != nil {
		panic(err)
	}
	return b.Addr
}

// mulRows keeps some columns of a row of the product in registers. Strides are in bytes.
func mulRows(c *build.Context, columns int, wide bool) {
	name := fmt.Sprintf("mulRows%d%s", columns, instructionSet(wide))
	k := begin(c, name, "func(dst *float32, dstStride, n int, bounds *uint32, step int, index *uint32, values *float32, nonzeros int, matrix *float32, stride, height int) (left int)",
		fmt.Sprintf("%s is MulRows for %d columns, with strides and step in bytes. It stops at a row that is out of bounds.", name, columns))
	dst, bounds, index, values := k.pointer("dst"), k.pointer("bounds"), k.pointer("index"), k.pointer("values")
	matrix, stride, height, end := k.pointer("matrix"), k.pointer("stride"), k.pointer("height"), k.GP64()
	v := newFloatVectors(k, columns, wide)
	k.Label("row")
	sums := v.zeros()
	k.MOVL(operand.Mem{Base: bounds}, k.index.As32())
	k.MOVL(operand.Mem{Base: bounds, Disp: 4}, end.As32())
	k.jumpIf(k.JGE, k.index, end, "store")
	k.jumpIf(k.JGT, end, k.stacked("nonzeros"), "end")
	k.Label("nonzero")
	from := k.column(index, 0)
	k.jumpIf(k.JGE, from, height, "end")
	k.IMULQ(stride, from)
	k.ADDQ(matrix, from)
	v.addMultiple(sums, k.at(values, 4), operand.Mem{Base: from})
	k.countUp(k.index, end, "nonzero")
	k.Label("store")
	k.storeAll(v.move, dst, sums...)
	k.ADDQ(k.stacked("dstStride"), dst)
	k.ADDQ(k.stacked("step"), bounds)
	k.countDown(k.count, "row")
	k.Label("end")
	k.finishWith(k.count)
}

// floatVectors are the registers and instructions for a fixed number of float32s.
type floatVectors struct {
	k                      *kernel
	count                  int
	wide                   bool
	register               func() reg.VecVirtual
	move, spread, mul, add func(...operand.Op)
}

func newFloatVectors(k *kernel, columns int, wide bool) floatVectors {
	v := floatVectors{k: k, count: 1, wide: wide, register: k.XMM, move: k.VMOVUPS, spread: k.VBROADCASTSS, mul: k.VMULPS, add: k.VADDPS}
	switch {
	case wide:
		v.count, v.register = columns/16, k.ZMM
	case columns >= 8:
		v.count, v.register = columns/8, k.YMM
	case columns == 1:
		v.move, v.spread, v.mul, v.add = k.VMOVSS, k.VMOVSS, k.VMULSS, k.VADDSS
	}
	return v
}

func (v floatVectors) zeros() []reg.VecVirtual {
	return v.k.cleared(v.k.clearing(v.wide), v.count, v.register)
}

// addMultiple adds a number times a row to the sums.
func (v floatVectors) addMultiple(sums []reg.VecVirtual, number, row operand.Mem) {
	x := into(v.register(), v.spread, number)
	for i, sum := range sums {
		y := v.register()
		v.mul(row.Offset(i*int(y.Size())), x, y)
		v.add(y, sum, sum)
	}
}

func relu(c *build.Context) {
	const notLessEqual, above = 0x16, 0x1e // quiet; NaN is the first and not the second
	for _, f := range []struct {
		name, of  string
		predicate uint8
	}{{"reluAVX2", "ReLU, with x and of the same", notLessEqual}, {"reluGradientAVX2", "ReLUGradient", above}} {
		k := begin(c, f.name, "func(dst, x, of *float32, n int)", f.name+" is "+f.of+".")
		dst, x, of, zero := k.pointer("dst"), k.pointer("x"), k.pointer("of"), k.all(0)
		k.loop(8, func() {
			y := k.load(of)
			k.VCMPPS(operand.U8(f.predicate), zero, y, y)
			k.VANDPS(k.at(x, 4), y, y)
			k.store(dst, y)
		}, nil)
	}
}

// A rowMove is a kernel between some rows of a table and a packed list of these. Its body moves the floats of
// one register.
type rowMove struct {
	name, of string
	body     func(v floatVectors, table, packed operand.Mem)
}

var rowMoves = []rowMove{
	{"gatherRowsAVX2", "Table.Gather", func(v floatVectors, table, packed operand.Mem) { v.copy(packed, table) }},
	{"putRowsAVX2", "Table.Put", func(v floatVectors, table, packed operand.Mem) { v.copy(table, packed) }},
	{"takeRowsAVX2", "Table.Take", func(v floatVectors, table, packed operand.Mem) {
		v.copy(packed, table)
		v.move(v.zeros()[0], table)
	}},
	{"addToRowsAVX2", "Table.Add", func(v floatVectors, table, packed operand.Mem) {
		x := into(v.register(), v.move, table)
		v.add(packed, x, x)
		v.move(x, table)
	}},
}

func (v floatVectors) copy(dst, src operand.Mem) {
	v.move(into(v.register(), v.move, src), dst)
}

// rowsAhead is how many rows ahead the table is prefetched.
const rowsAhead = 12

func (m rowMove) write(c *build.Context) {
	k := begin(c, m.name, "func(table *float32, height int, index *uint32, first uint32, packed *float32, width, n int) (taken int)",
		m.name+" is "+m.of+". It stops at a row that is out of bounds.")
	table, index, packed, width := k.pointer("table"), k.pointer("index"), k.pointer("packed"), k.strides("width", elementBytes)
	rowOf := func(i reg.Register) reg.GPVirtual {
		r := k.loadUint32(operand.Mem{Base: index, Index: i, Scale: 4})
		k.SUBL(k.stacked("first"), r.As32())
		return r
	}
	k.XORQ(k.index, k.index)
	k.Label("row")
	later := rowOf(k.ahead(rowsAhead))
	k.IMULQ(width, later)
	k.ADDQ(table, later)
	k.PREFETCHT0(operand.Mem{Base: later})
	k.PREFETCHT0(operand.Mem{Base: later, Index: width, Scale: 1, Disp: -1})
	row, left := rowOf(k.index), k.GP64()
	k.jumpIf(k.JGE, row, k.stacked("height"), "end")
	k.IMULQ(width, row)
	k.ADDQ(table, row)
	k.MOVQ(width, left)
	for _, columns := range []int{8, 1} {
		again, done, size := fmt.Sprint("by", columns), fmt.Sprint("after", columns), operand.U8(uint8(columns*elementBytes))
		k.jumpIf(k.JLT, left, size, done)
		k.Label(again)
		m.body(newFloatVectors(k, columns, false), operand.Mem{Base: row}, operand.Mem{Base: packed})
		k.ADDQ(size, row)
		k.ADDQ(size, packed)
		k.SUBQ(size, left)
		k.jumpIf(k.JGE, left, size, again)
		k.Label(done)
	}
	k.countUp(k.index, k.count, "row")
	k.Label("end")
	k.finishWith(k.index)
}

// ahead returns the index of a later element, or the current index near the end.
func (k *kernel) ahead(by int) reg.GPVirtual {
	i := k.integer(k.LEAQ, operand.Mem{Base: k.index, Disp: by})
	k.CMPQ(i, k.count)
	k.CMOVQGE(k.index, i)
	return i
}
