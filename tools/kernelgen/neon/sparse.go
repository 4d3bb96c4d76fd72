package neon

// Sparse adds the kernels for a sparse row of n nonzeros.
func Sparse(f *File) {
	const row = "index *uint32, values *float32, n int"
	f.function("addRowsNEON", "(sums *float64, matrix *float32, width, stride int, "+row+")",
		"is Rows.AddProduct for one row.", func(k *kernel) { rowProduct(k, double) })
	f.function("mulRowsNEON", "(sums, matrix *float32, width, stride int, "+row+")",
		"is MulRows for one row.", func(k *kernel) { rowProduct(k, single) })
	f.function("scatterRowsNEON", "(matrix, gradients *float64, width int, "+row+")", "is ScatterRows.", scatterRows)

	const groups = " for groups of 8 nonzeros, up to the first with a column of size or more."
	f.function("gatherDotNEON", "(weights *float32, size int, "+row+", lanes *[8]float64) (done int)",
		"sets the lanes of GatherDot"+groups, gatherDot)
	f.function("scatterAxpyNEON", "(dst *float64, size int, "+row+", scale float64) (done int)",
		"is ScatterAxpy"+groups, scatterAxpy)
}

// rowWidths are the numbers of columns that a pass over the nonzeros takes.
var rowWidths = []int{16, 8, 4, 2, 1}

// eachNonzero runs the body with each nonzero's row of a matrix, and its value in all lanes.
func (k *kernel) eachNonzero(matrix, stride register, p precision, body func(row register, value vector)) {
	index, values := k.param("index"), k.param("values")
	k.loop(k.param("n"), 1, func() {
		row := k.scalar("MOVWU.P 4(%s)", index)
		k.emit("MADD %s, %s, %s, %[3]s", stride, matrix, row)
		body(row, k.convert(k.broadcast(values), 2, single, p))
	})
}

// rowProduct adds to sums of float64, and overwrites those of float32.
func rowProduct(k *kernel, p precision) {
	sums, matrix, stride := k.param("sums"), k.param("matrix"), k.stride("stride", single)
	k.strips(k.param("width"), rowWidths, func(width int) {
		var sum vector
		if p == double {
			sum = k.peek(sums, width*p.size)
		} else {
			sum = k.zeros(width * p.size)
		}
		k.eachNonzero(matrix, stride, p, func(row register, value vector) {
			weights := k.convert(k.peek(row, 4*width), width, single, p)
			k.addProduct(p, sum, weights, value)
		})
		k.write(sums, width*p.size, sum)
		k.advance(matrix, 4*width)
	})
}

func scatterRows(k *kernel) {
	matrix, gradients, stride := k.param("matrix"), k.param("gradients"), k.stride("width", double)
	k.strips(k.param("width"), rowWidths, func(width int) {
		g := k.read(gradients, 8*width)
		k.eachNonzero(matrix, stride, double, func(row register, value vector) {
			k.write(row, 8*width, k.addProduct(double, k.peek(row, 8*width), g, value))
		})
		k.advance(matrix, 8*width)
	})
}

// eachPair runs the body for the 4 pairs of each group of nonzeros, with their columns and their values in float64.
// It stops at a group with a column out of bounds, and sets the result to the number of nonzeros before that.
func (k *kernel) eachPair(body func(pair int, columns [2]register, values vector)) {
	index, values, size := k.param("index"), k.param("values"), k.param("size")
	k.loop(k.param("n"), 8, func() {
		all := k.peek(index, 32)
		k.emit("CMP %s, %s", size, k.reduce(maxOfLanes, k.apply(intMax, all[:1], all[1:])))
		k.emit("BHS stop")
		x := k.convert(k.read(values, 32), 8, single, double)
		for pair := range x {
			columns := [2]register{k.newRegister(), k.newRegister()}
			k.emit("LDPW.P 8(%s), (%s, %s)", index, columns[0], columns[1])
			body(pair, columns, x[pair:pair+1])
		}
	})
	k.label("stop")
	k.result(k.elementsSince("index", index))
}

// elementsSince returns by how many elements of 4 bytes a pointer is past a parameter.
func (k *kernel) elementsSince(param string, p register) register {
	return k.scalar("LSR $2, %s", k.scalar("SUB %s, %s", k.param(param), p))
}

func gatherDot(k *kernel) {
	weights, sums := k.param("weights"), k.zeros(64)
	k.eachPair(func(pair int, columns [2]register, values vector) {
		w := k.newVector(32)
		for i, column := range columns {
			k.emit("FMOVS (%s)(%s<<2), F%d", weights, column, w[i])
		}
		both := k.update(interleave, w[:1], w[1:])
		k.addProduct(double, sums[pair:pair+1], values, k.apply(widenLow, both))
	})
	k.write(k.param("lanes"), 64, sums)
}

func scatterAxpy(k *kernel) {
	dst, scale := k.param("dst"), k.set(k.newVector(16), assembled("VDUP %s, Vd.D2", k.param("scale")))
	k.eachPair(func(_ int, columns [2]register, values vector) {
		first := k.update(fmul64, values, scale)
		second, sum := k.apply(assembled("VDUP Vn.D[1], Vd.D2"), first), k.newVector(8)
		for i, term := range []vector{first, second} { // one at a time, since columns may repeat
			k.emit("FMOVD (%s)(%s<<3), F%d", dst, columns[i], sum[0])
			k.emit("FADDD F%d, F%d", term[0], sum[0])
			k.emit("FMOVD F%d, (%s)(%s<<3)", sum[0], dst, columns[i])
		}
	})
}
