package main

import (
	"fmt"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

// panels writes the kernels of linalg.AddMul and AddMulTransposed, which multiply by a panel: a tall float64 matrix
// with few columns. Each takes two registers of the panel's columns at a time: 8 with AVX2, and 16 with AVX-512.
func panels(c *build.Context) {
	for _, single := range []bool{true, false} {
		mulTransposed(c, 4, single, false)
		mulTransposed(c, 1, single, false)
		mulTransposed(c, 12, single, true)
		mul(c, 4, single, false)
		mul(c, 1, single, false)
		mul(c, 12, single, true)
	}
}

// element returns the suffix of a kernel's name, the pointer type and the element size for the matrix that is
// multiplied with the panel. Its elements are float32 if single is set, and else float64.
func element(single bool) (suffix, goType string, size int) {
	if single {
		return "F32", "*float32", 4
	}
	return "F64", "*float64", 8
}

// panel is a kernel of a product with a panel.
type panel struct {
	*kernel
	single bool
	wide   bool // 512 bits
}

// instructionSet returns the suffix of the name of a kernel with registers of 512 or 256 bits.
func instructionSet(wide bool) string {
	if wide {
		return "AVX512"
	}
	return "AVX2"
}

func (p *panel) register() reg.VecVirtual { return p.vector(p.wide) }

// broadcast returns a register that has the element at m, as a float64, in all lanes.
func (p *panel) broadcast(m operand.Mem) reg.VecVirtual {
	y := p.register()
	if p.single && p.wide {
		return into(y, p.VCVTPS2PD_BCST, m)
	}
	if !p.single {
		return into(y, p.VBROADCASTSD, m)
	}
	return into(y, p.VCVTPS2PD, p.xmm(p.VBROADCASTSS, m))
}

// mulTransposed writes a kernel of linalg.AddMulTransposed that handles the given number of columns of a.
func mulTransposed(c *build.Context, columns int, single, wide bool) {
	suffix, goType, size := element(single)
	registers, of := instructionSet(wide), 2*vectorBytes(wide)/8 // two registers of float64s
	name := fmt.Sprintf("mulTransposed%d%s%s", columns, suffix, registers)
	k := &panel{begin(c, name, "func(sum *float64, a "+goType+", stride int, b *float64, width, n int)",
		fmt.Sprintf("%s is AddMulTransposed for %d columns of a, %d of a panel b of some width, and n rows.", name, columns, of)), single, wide}
	sum, a, b := k.pointer("sum"), k.pointer("a"), k.pointer("b")
	stride, width := k.strides("stride", size), k.strides("width", 8)
	acc := k.accumulators(sum, width, columns)
	k.loop(1, func() {
		low, high := k.pair(b)
		for i := range columns {
			k.addProducts(acc[2*i:], operand.Mem{Base: a, Disp: size * i}, low, high)
		}
		k.ADDQ(stride, a)
		k.ADDQ(width, b)
	}, func() { k.put(sum, width, acc) })
}

// mul writes a kernel of linalg.AddMul that handles the given number of rows.
func mul(c *build.Context, rows int, single, wide bool) {
	suffix, goType, size := element(single)
	registers, of := instructionSet(wide), 2*vectorBytes(wide)/8 // two registers of float64s
	name := fmt.Sprintf("mul%d%s%s", rows, suffix, registers)
	k := &panel{begin(c, name, "func(b *float64, a "+goType+", stride int, h *float64, width, n int)",
		fmt.Sprintf("%s is AddMul for %d rows, %d columns of a panel b of some width, and n rows of h.", name, rows, of)), single, wide}
	b, h := k.pointer("b"), k.pointer("h")
	at := []reg.Register{k.pointer("a")} // pointers to every third row of a
	stride, width := k.strides("stride", size), k.strides("width", 8)
	for r := 3; r < rows; r += 3 {
		next := k.integer(k.LEAQ, operand.Mem{Base: at[len(at)-1], Index: stride, Scale: 2})
		k.ADDQ(stride, next)
		at = append(at, next)
	}
	acc := k.accumulators(b, width, rows)
	k.loop(1, func() {
		low, high := k.pair(h)
		for r := range rows {
			element := operand.Mem{Base: at[r/3]}
			if r%3 > 0 {
				element.Index, element.Scale = stride, uint8(r%3)
			}
			k.addProducts(acc[2*r:], element, low, high)
		}
		for _, a := range at {
			k.ADDQ(operand.U8(uint8(size)), a)
		}
		k.ADDQ(width, h)
	}, func() { k.put(b, width, acc) })
}

// addProducts multiplies low and high by the element at the address at, and adds the products to acc[0] and acc[1].
func (p *panel) addProducts(acc []reg.VecVirtual, at operand.Mem, low, high reg.VecVirtual) {
	x, y := p.broadcast(at), p.register()
	p.VMULPD(low, x, y)
	p.VADDPD(y, acc[0], acc[0])
	p.VMULPD(high, x, x)
	p.VADDPD(x, acc[1], acc[1])
}

// vectorBytes returns the size of a register of 512 or 256 bits.
func vectorBytes(wide bool) int {
	if wide {
		return 64
	}
	return 32
}

// bytes is the size of a register.
func (p *panel) bytes() int { return vectorBytes(p.wide) }

// loadDoubles loads n float64s at an address to as many registers as they fill.
func (k *panel) loadDoubles(at reg.Register, n int) (y []reg.VecVirtual) {
	for i := range 8 * n / k.bytes() {
		y = append(y, into(k.register(), k.VMOVUPD, operand.Mem{Base: at, Disp: k.bytes() * i}))
	}
	return y
}

// pair loads the float64s at an address to two registers.
func (k *panel) pair(at reg.Register) (low, high reg.VecVirtual) {
	y := k.loadDoubles(at, 2*k.bytes()/8)
	return y[0], y[1]
}

// accumulators loads two registers of each of some rows.
func (k *panel) accumulators(at, width reg.Register, rows int) (acc []reg.VecVirtual) {
	k.eachRow(at, width, rows, func(row reg.Register) {
		low, high := k.pair(row)
		acc = append(acc, low, high)
	})
	return acc
}

// put stores what accumulators has loaded.
func (k *panel) put(at, width reg.Register, acc []reg.VecVirtual) {
	k.eachRow(at, width, len(acc)/2, func(row reg.Register) {
		k.storeAll(k.VMOVUPD, row, acc[:2]...)
		acc = acc[2:]
	})
}

// eachRow calls f with the address of each of some rows.
func (k *panel) eachRow(at, width reg.Register, rows int, f func(row reg.Register)) {
	row := k.integer(k.MOVQ, at)
	for r := range rows {
		f(row)
		if r+1 < rows {
			k.ADDQ(width, row)
		}
	}
}

// sparseRows writes the products of a sparse row and a matrix of as many columns as
// some registers hold.
func sparseRows(c *build.Context) {
	for _, columns := range []int{16, 4} {
		addRows(c, columns, false)
		scatterRows(c, columns, false)
	}
	addRows(c, 16, true)
	scatterRows(c, 16, true)
	addTransposed(c, false)
	addTransposed(c, true)
	prefetchMatrixRows(c)
}

// row is a kernel over the nonzeros of a sparse row.
type row struct {
	*panel
	columns, values reg.Register
	stride          reg.Register // bytes of a row of the matrix
}

func beginRow(c *build.Context, name, params string, size int, wide bool, doc string) *row {
	k := &row{panel: &panel{begin(c, name, "func("+params+", index *uint32, values *float32, stride, n int)", doc), true, wide}}
	k.columns, k.values = k.pointer("index"), k.pointer("values")
	k.stride = k.strides("stride", size)
	return k
}

// here returns the address of the current nonzero's row in a matrix.
func (k *row) here(matrix reg.Register) reg.Register {
	r := k.offset(k.columns)
	k.ADDQ(matrix, r)
	return r
}

// offset returns the byte offset of the matrix row whose number is the current element of index.
func (k *row) offset(index reg.Register) reg.Register {
	r := k.loadUint32(k.at(index, 4))
	k.IMULQ(k.stride, r)
	return r
}

// gather adds the current value times a row of float32s to registers.
func (k *row) gather(acc []reg.VecVirtual, from operand.Mem) {
	x := k.broadcast(k.at(k.values, 4))
	for i := range acc {
		y := into(k.register(), k.VCVTPS2PD, from.Offset(k.bytes()/2*i))
		k.VMULPD(x, y, y)
		k.VADDPD(y, acc[i], acc[i])
	}
}

// scatter adds the current value times registers to a row of float64s.
func (k *row) scatter(to operand.Mem, y []reg.VecVirtual) {
	x := k.broadcast(k.at(k.values, 4))
	for i := range y {
		z, place := into(k.register(), k.VMULPD, x, y[i]), to.Offset(k.bytes()*i)
		k.VADDPD(place, z, z)
		k.VMOVUPD(z, place)
	}
}

// rows is a kernel over several sparse rows, with a matrix of float32s and sums of float64s of the same width.
type rows struct {
	*row
	sums, matrix, offsets reg.Register
}

func beginRows(c *build.Context, name string, wide bool, doc string) *rows {
	const signature = "func(sums *float64, matrix *float32, offsets, index *uint32, values *float32, stride, n int)"
	k := &rows{row: &row{panel: &panel{begin(c, name, signature, doc), true, wide}}}
	k.columns, k.values = k.pointer("index"), k.pointer("values")
	k.sums, k.matrix, k.offsets = k.pointer("sums"), k.pointer("matrix"), k.pointer("offsets")
	k.stride = k.strides("stride", 4)
	return k
}

// prefetchDistance is how many nonzeros ahead eachRow prefetches.
const prefetchDistance = 48

// eachRow writes the loops over rows and nonzeros. prefetch gets the offset in the matrix for a later nonzero.
func (k *rows) eachRow(begin func(), prefetch func(ahead reg.Register), nonzero, end func()) {
	last := k.GP64()
	k.MOVL(operand.Mem{Base: k.offsets}, k.index.As32())
	// The nonzeros before this one have another prefetchDistance after them.
	prefetched := k.loadUint32(operand.Mem{Base: k.offsets, Index: k.count, Scale: 4})
	k.SUBQ(operand.U8(prefetchDistance), prefetched)
	k.Label("row")
	k.MOVL(operand.Mem{Base: k.offsets, Disp: 4}, last.As32())
	begin()
	k.jumpIf(k.JGE, k.index, last, "end")
	k.Label("nonzero")
	k.jumpIf(k.JGE, k.index, prefetched, "add")
	ahead := k.loadUint32(k.at(k.columns, 4).Offset(4 * prefetchDistance))
	k.IMULQ(k.stride, ahead)
	prefetch(ahead)
	k.Label("add")
	nonzero()
	k.countUp(k.index, last, "nonzero")
	k.Label("end")
	end()
	k.ADDQ(operand.U8(4), k.offsets)
	k.countDown(k.count, "row")
	k.finish()
}

func addRows(c *build.Context, columns int, wide bool) {
	name := fmt.Sprintf("addRows%d%s", columns, instructionSet(wide))
	k := beginRows(c, name, wide, fmt.Sprintf("%s is Rows.AddProduct for %d columns of a matrix and n rows.", name, columns))
	var acc []reg.VecVirtual
	k.eachRow(func() {
		acc = k.loadDoubles(k.sums, columns)
	}, func(ahead reg.Register) {
		k.PREFETCHT0(operand.Mem{Base: k.matrix, Index: ahead, Scale: 1})
	}, func() {
		k.gather(acc, operand.Mem{Base: k.here(k.matrix)})
	}, func() {
		k.storeAll(k.VMOVUPD, k.sums, acc...)
		k.LEAQ(operand.Mem{Base: k.sums, Index: k.stride, Scale: 2}, k.sums)
	})
}

func scatterRows(c *build.Context, columns int, wide bool) {
	name := fmt.Sprintf("scatterRows%d%s", columns, instructionSet(wide))
	k := beginRow(c, name, "sum, row *float64", 8, wide, fmt.Sprintf("%s is ScatterRows for %d columns of the sum and n nonzeros.", name, columns))
	sum, y := k.pointer("sum"), k.loadDoubles(k.pointer("row"), columns)
	k.loop(1, func() { k.scatter(operand.Mem{Base: k.here(sum)}, y) }, nil)
}

func addTransposed(c *build.Context, wide bool) {
	name := "addTransposed" + instructionSet(wide)
	k := beginRows(c, name, wide, name+" is Rows.AddTransposedProduct for 16 columns of a matrix and n rows.")
	y := make([]reg.VecVirtual, 16*8/k.bytes())
	k.eachRow(func() {
		for i := range y {
			y[i] = into(k.register(), k.VCVTPS2PD, operand.Mem{Base: k.matrix, Disp: k.bytes() / 2 * i})
		}
	}, func(ahead reg.Register) {
		k.PREFETCHT0(operand.Mem{Base: k.sums, Index: ahead, Scale: 2})
		k.PREFETCHT0(operand.Mem{Base: k.sums, Index: ahead, Scale: 2, Disp: 64})
	}, func() {
		k.scatter(operand.Mem{Base: k.sums, Index: k.offset(k.columns), Scale: 2}, y)
	}, func() {
		k.ADDQ(k.stride, k.matrix)
	})
}

func prefetchMatrixRows(c *build.Context) {
	k := &row{panel: &panel{kernel: begin(c, "prefetchRowsAVX2", "func(matrix *float32, index *uint32, stride, n int)",
		"prefetchRowsAVX2 is PrefetchRows for n rows.")}}
	k.columns, k.stride = k.pointer("index"), k.strides("stride", 4)
	matrix, end := k.pointer("matrix"), k.GP64()
	k.loop(1, func() {
		at := k.here(matrix)
		k.LEAQ(operand.Mem{Base: at, Index: k.stride, Scale: 1}, end)
		k.ANDQ(operand.I8(-64), at)
		k.Label("line")
		k.PREFETCHT1(operand.Mem{Base: at})
		k.ADDQ(operand.U8(64), at)
		k.jumpIf(k.JCS, at, end, "line")
	}, nil)
}

// spectra writes the inner loops of linalg.Spectrum, the symmetric eigensolver.
func spectra(c *build.Context) {
	for _, wide := range []bool{false, true} {
		turnRows(c, wide)
		reflectRows(c, wide)
		reduceRow(c, wide)
	}
}

// turnedColumns is the width of the rows that turnRows rotates.
const turnedColumns = 32

func turnRows(c *build.Context, wide bool) {
	name := "turnRows" + instructionSet(wide)
	k := &panel{begin(c, name, "func(row, turns *float64, n int)", name+" is Turn for n/2 rotations, the first of which is of a row and the one above it."), false, wide}
	row, turns := k.pointer("row"), k.pointer("turns")
	above := -8 * turnedColumns
	lower := k.loadDoubles(row, turnedColumns)
	k.loop(2, func() {
		cosine, sine := k.broadcast(k.at(turns, 8)), k.broadcast(k.at(turns, 8).Offset(8))
		for i, y := range lower {
			x := into(k.register(), k.VMOVUPD, operand.Mem{Base: row, Disp: above + k.bytes()*i})
			a := into(k.register(), k.VMULPD, x, sine)
			b := into(k.register(), k.VMULPD, y, cosine)
			k.VADDPD(b, a, a)
			k.VMOVUPD(a, operand.Mem{Base: row, Disp: k.bytes() * i})
			k.VMULPD(x, cosine, x)
			k.VMULPD(y, sine, y)
			k.VSUBPD(y, x, y)
		}
		k.ADDQ(operand.I32(above), row)
	}, func() { k.storeAll(k.VMOVUPD, row, lower...) })
}

func reflectRows(c *build.Context, wide bool) {
	name := "reflectRows" + instructionSet(wide)
	k := &panel{begin(c, name, "func(rows, v, next, scales, sums *float64, n int)", name+" is reflectRows for n rows."), false, wide}
	row, v, next, scales, to := k.pointer("rows"), k.pointer("v"), k.pointer("next"), k.pointer("scales"), k.pointer("sums")
	var scale, sums []reg.VecVirtual
	for i := range 8 * turnedColumns / k.bytes() {
		sums = append(sums, k.register())
		k.VXORPD(sums[i], sums[i], sums[i])
		if wide { // only AVX-512 has enough registers to hold the scales too
			scale = append(scale, into(k.register(), k.VMOVUPD, operand.Mem{Base: scales, Disp: k.bytes() * i}))
		}
	}
	k.loop(1, func() {
		x, y := k.broadcast(k.at(v, 8)), k.broadcast(k.at(next, 8))
		for i, sum := range sums {
			z := k.register()
			if wide {
				k.VMULPD(x, scale[i], z)
			} else {
				k.VMULPD(operand.Mem{Base: scales, Disp: k.bytes() * i}, x, z)
			}
			k.VADDPD(operand.Mem{Base: row, Disp: k.bytes() * i}, z, z)
			k.VMOVUPD(z, operand.Mem{Base: row, Disp: k.bytes() * i})
			k.VMULPD(y, z, z)
			k.VADDPD(z, sum, sum)
		}
		k.ADDQ(operand.I32(8*turnedColumns), row)
	}, func() { k.storeAll(k.VMOVUPD, to, sums...) })
}

func reduceRow(c *build.Context, wide bool) {
	name := "reduceRow" + instructionSet(wide)
	k := &panel{begin(c, name, "func(row, v, w, x *float64, a, b float64, n int, lanes *[8]float64)", name+" is changedDot, with the 8 partial sums of Dot in lanes."), false, wide}
	row, v, w, x, lanes := k.pointer("row"), k.pointer("v"), k.pointer("w"), k.pointer("x"), k.pointer("lanes")
	a, b := k.scalar("a", wide), k.scalar("b", wide)
	sums := k.cleared(k.VXORPD, 8*8/k.bytes(), k.register)
	k.loop(8, func() {
		for i, sum := range sums {
			y := into(k.register(), k.VMULPD, k.at(w, 8).Offset(k.bytes()*i), a)
			z := into(k.register(), k.VMULPD, k.at(v, 8).Offset(k.bytes()*i), b)
			k.VADDPD(k.at(row, 8).Offset(k.bytes()*i), y, y)
			k.VADDPD(z, y, y)
			k.VMOVUPD(y, k.at(row, 8).Offset(k.bytes()*i))
			k.VMULPD(k.at(x, 8).Offset(k.bytes()*i), y, y)
			k.VADDPD(y, sum, sum)
		}
	}, func() { k.storeAll(k.VMOVUPD, lanes, sums...) })
}

// doubles writes kernels of float64 vectors, of a multiple of 4 or 8 elements.
func doubles(c *build.Context) {
	k := begin(c, "addScaledAVX2", "func(dst, x *float64, scale float64, n int)", "addScaledAVX2 is AddScaled.")
	dst, x := k.pointer("dst"), k.pointer("x")
	scale := k.scalar("scale", false)
	k.loop(4, func() {
		y := k.ymm(k.VMULPD, k.at(x, 8), scale)
		k.VADDPD(k.at(dst, 8), y, y)
		k.VMOVUPD(y, k.at(dst, 8))
	}, nil)

	k = begin(c, "multiplyDoublesAVX2", "func(dst, x, y *float64, n int)", "multiplyDoublesAVX2 is MultiplyDoubles.")
	dst, x = k.pointer("dst"), k.pointer("x")
	factors := k.pointer("y")
	k.loop(8, func() {
		for i := range 2 {
			y := k.ymm(k.VMULPD, k.at(x, 8).Offset(32*i), k.ymm(k.VMOVUPD, k.at(factors, 8).Offset(32*i)))
			k.VMOVUPD(y, k.at(dst, 8).Offset(32*i))
		}
	}, nil)

	k = begin(c, "roundAVX2", "func(dst *float32, x *float64, n int)", "roundAVX2 is Round.")
	to, from := k.pointer("dst"), k.pointer("x")
	k.loop(8, func() {
		for i := range 2 {
			y := k.xmm(k.VCVTPD2PSY, k.at(from, 8).Offset(32*i))
			k.VMOVUPS(y, k.at(to, 4).Offset(16*i))
		}
	}, nil)

	k = begin(c, "doublesAVX2", "func(dst *float64, x *float32, n int)", "doublesAVX2 sets float64s to float32s.")
	to, from = k.pointer("dst"), k.pointer("x")
	k.loop(8, func() {
		k.PREFETCHT1(k.at(from, 4).Offset(streamAhead))
		for i := range 2 {
			y := k.ymm(k.VCVTPS2PD, k.at(from, 4).Offset(16*i))
			k.VMOVUPD(y, k.at(to, 8).Offset(32*i))
		}
	}, nil)

	k = begin(c, "dotSIMD", "func(x, y *float64, n int, lanes *[8]float64)", "dotSIMD sets lanes to the 8 partial sums of Dot.")
	x, second, lanes := k.pointer("x"), k.pointer("y"), k.pointer("lanes")
	k.partialSums(lanes, func(a, b reg.VecVirtual) {
		k.VMOVUPD(k.at(x, 8), a)
		k.VMOVUPD(k.at(x, 8).Offset(32), b)
		k.VMULPD(k.at(second, 8), a, a)
		k.VMULPD(k.at(second, 8).Offset(32), b, b)
	})
}
