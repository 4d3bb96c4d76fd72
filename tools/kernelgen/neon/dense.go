package neon

// Dense adds the kernels for vectors of n elements, a multiple of 8. They are called like those for amd64.
func Dense(f *File) {
	f.function("addSIMD", "(dst, x, y *float32, n int)", "is Add.", func(k *kernel) {
		k.elementwise(func(x, y vector) vector { return k.update(fadd, x, y) })
	})
	f.function("axpySIMD", "(dst, y, x *float32, n int, c *[1]float32)", "is Axpy. c is the scale.", func(k *kernel) {
		scale := k.broadcast(k.param("c"))
		k.elementwise(func(x, y vector) vector { return k.addProduct(single, y, x, scale) })
	})
	f.function("dotSIMD", "(x, y *float64, n int, lanes *[8]float64)",
		"sets the lanes of Dot.", func(k *kernel) { dot(k, double) })
	f.function("dotSinglesSIMD", "(x, y *float32, n int, lanes *[8]float64)",
		"sets the lanes of DotSingles.", func(k *kernel) { dot(k, single) })
	f.function("finiteSIMD", "(x *float32, n int) (bits uint64)", "returns 0 if all elements are finite.", finite)
	f.function("adamSIMD", "(dst, src *[3]*float32, sum *float32, touched *uint32, n int, c *[10]float32)",
		"is Adam. simdAdam lists the constants c.", adam)
}

// elementwise sets dst to a function of x and y.
func (k *kernel) elementwise(f func(x, y vector) vector) {
	dst, x, y := k.param("dst"), k.param("x"), k.param("y")
	k.loop(k.param("n"), 8, func() { k.write(dst, 32, f(k.read(x, 32), k.read(y, 32))) })
}

func dot(k *kernel, p precision) {
	x, y, sums := k.param("x"), k.param("y"), k.zeros(64)
	next := func(from register) vector { return k.convert(k.read(from, 8*p.size), 8, p, double) }
	k.loop(k.param("n"), 8, func() { k.addProduct(double, sums, next(x), next(y)) })
	k.write(k.param("lanes"), 64, sums)
}

func finite(k *kernel) {
	x, bits := k.param("x"), k.zeros(32)
	k.loop(k.param("n"), 8, func() {
		v := k.read(x, 32)
		k.update(or, bits, k.update(fsub, v, v)) // 0 or NaN
	})
	k.result(k.reduce(maxOfLanes, k.apply(or, bits[:1], bits[1:])))
}

func adam(k *kernel) {
	var dst, src [3]register
	dsts, srcs, sum, touched, c := k.param("dst"), k.param("src"), k.param("sum"), k.param("touched"), k.param("c")
	for i := range dst {
		dst[i], src[i] = k.scalar("MOVD %d(%s)", 8*i, dsts), k.scalar("MOVD %d(%s)", 8*i, srcs)
	}
	scale, l2, mayRest := k.broadcast(c), k.broadcast(c), k.broadcast(c)
	keep1, take1, keep2, take2 := k.broadcast(c), k.broadcast(c), k.broadcast(c), k.broadcast(c)
	rate, root, epsilon, zero := k.broadcast(c), k.broadcast(c), k.broadcast(c), k.zeros(16)
	k.loop(k.param("n"), 4, func() {
		old := []vector{k.read(src[0], 16), k.read(src[1], 16), k.read(src[2], 16)}
		g := k.addProduct(single, k.update(fmul, k.read(sum, 16), scale), old[0], l2)
		m := k.addProduct(single, k.apply(fmul, old[1], keep1), g, take1)
		v := k.addProduct(single, k.apply(fmul, old[2], keep2), k.apply(fmul, g, g), take2)
		divisor := k.update(fadd, k.update(fmul, k.apply(fsqrt, v), root), epsilon)
		w := k.apply(fsub, old[0], k.update(fdiv, k.apply(fmul, m, rate), divisor))
		rests := k.update(and, k.update(intEqual, k.read(touched, 16), zero), mayRest)
		for i, next := range []vector{w, m, v} {
			k.write(dst[i], 16, k.set(next, insert, old[i], rests))
		}
	})
}
