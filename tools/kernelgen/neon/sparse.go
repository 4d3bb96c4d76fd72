package neon

// Sparse adds the kernels for a sparse row of n nonzeros.
func Sparse(f *File) {
	const row = "index *uint32, values *float32, n int"
	f.function("addRowsNEON", "(sums *float64, matrix *float32, width int, "+row+")",
		"is Rows.AddProduct for one row.", addRows)
	f.function("scatterRowsNEON", "(matrix, gradients *float64, width int, "+row+")", "is ScatterRows.", scatterRows)
}

// rowWidths are the numbers of columns that a pass over the nonzeros takes.
var rowWidths = []int{16, 8, 4, 2, 1}

// eachNonzero runs the body with each nonzero's row of a matrix, and its value in all lanes.
func (k *kernel) eachNonzero(matrix, stride register, body func(row register, value vector)) {
	index, values := k.param("index"), k.param("values")
	k.loop(k.param("n"), 1, func() {
		row := k.scalar("MOVWU.P 4(%s)", index)
		k.emit("MADD %s, %s, %s, %[3]s", stride, matrix, row)
		body(row, k.convert(k.broadcast(values), 2, single, double))
	})
}

func addRows(k *kernel) {
	sums, matrix, stride := k.param("sums"), k.param("matrix"), k.stride("width", single)
	k.strips(k.param("width"), rowWidths, func(width int) {
		sum := k.peek(sums, 8*width)
		k.eachNonzero(matrix, stride, func(row register, value vector) {
			weights := k.convert(k.peek(row, 4*width), width, single, double)
			k.addProduct(double, sum, weights, value)
		})
		k.write(sums, 8*width, sum)
		k.advance(matrix, 4*width)
	})
}

func scatterRows(k *kernel) {
	matrix, gradients, stride := k.param("matrix"), k.param("gradients"), k.stride("width", double)
	k.strips(k.param("width"), rowWidths, func(width int) {
		g := k.read(gradients, 8*width)
		k.eachNonzero(matrix, stride, func(row register, value vector) {
			k.write(row, 8*width, k.addProduct(double, k.peek(row, 8*width), g, value))
		})
		k.advance(matrix, 8*width)
	})
}
