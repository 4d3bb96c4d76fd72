package neon

import (
	"math"
	"slices"
)

// Topics adds the kernels of package topicmath, with the names and parameters that they have on amd64.
func Topics(f *File) {
	f.function("expectSIMD",
		"(sums, ratios, table *float32, starts *uint32, counts, theta *float32, n, groups int, c *float32, lanes *[4]float32)",
		"is Expect for groups of 4 terms. c is the shift, and lanes are set to the partial sums of the ratios.", expect)
	f.function("gatherSIMD", "(sums, table *float32, starts *uint32, ratios *float32, n, groups int)",
		"is Gather for groups of 4 terms.", gather)
	f.function("scatterSIMD", "(table *float32, starts *uint32, values, x *float32, n, rows int)", "is Scatter.", scatter)
	f.function("prefetchSIMD", "(table *float32, starts *uint32, n, rows int)",
		"prefetches the first n floats of some rows.", prefetch)
	f.function("blendSIMD", "(dst, x, y *float32, n int, c *[3]float32)",
		"is Blend. c has a, b and the least value that is kept.", blend)
	f.function("assignSIMD", "(shares, topics, weights, table, counts, prior *float32, n, rows int)", "is Assign.", assign)
	f.function("sweepSIMD", "(x, b, gram, inverse *float32, n, rows int, largest *[2][8]float32)",
		"is Sweep for n = rows unknowns. largest is set to the largest change and value, by lane.", sweep)
	f.function("packSIMD", "(packed, table *float32, starts, windows *uint32, n, width, rows int, c *float32)",
		"is Pack for n windows. c is eta.", pack)
	f.function("unpackSIMD",
		"(packed, table *float32, starts, windows *uint32, counts *float32, n, width, rows int, c *float32)",
		"is Unpack for n windows. c is the weight.", unpack)
	f.function("roundSIMD", "(entries, counts *float32, topics *uint32, n int, c *float32, tables *uint32) (kept int)",
		"is Rounding.round. It writes up to 4 numbers behind the entries.", round)
}

// eachGroup runs the body with the rows of 4 terms at a time.
func (k *kernel) eachGroup(body func(rows [4]register)) {
	table, starts := k.param("table"), k.param("starts")
	k.loop(k.param("groups"), 1, func() {
		var rows [4]register
		for i := range rows {
			rows[i] = k.nextElement(table, starts)
		}
		body(rows)
	})
}

func expect(k *kernel) {
	ratios, counts, shift, total := k.param("ratios"), k.param("counts"), k.broadcast(k.param("c")), k.zeros(16)
	k.eachGroup(func(rows [4]register) {
		ratio := k.read(counts, 16)
		k.scope(func() { k.update(fdiv, ratio, k.update(fadd, groupDots(k, rows), shift)) })
		k.write(ratios, 16, ratio)
		k.update(fadd, total, ratio)
		addGroup(k, rows, ratio)
	})
	k.write(k.param("lanes"), 16, total)
}

// groupDots returns the dot products of 4 rows with theta.
func groupDots(k *kernel, rows [4]register) vector {
	theta, sums := k.param("theta"), k.zeros(4*32)
	for i, row := range rows {
		rows[i] = k.copy(row)
	}
	k.loop(k.param("n"), 8, func() {
		x := k.read(theta, 32)
		for i, row := range rows {
			k.addProduct(single, sums[2*i:2*i+2], k.read(row, 32), x)
		}
	})
	for ; len(sums) > 1; sums = sums[:len(sums)/2] { // in the order of topicmath's sumLanes
		for i := range len(sums) / 2 {
			k.set(sums[i:i+1], addPairs, sums[2*i:], sums[2*i+1:])
		}
	}
	return sums
}

// addGroup adds multiples of 4 rows to the sums.
func addGroup(k *kernel, rows [4]register, ratios vector) {
	var by [4]vector
	for i := range by {
		by[i] = k.apply(assembled("VDUP Vn.S[%d], Vd.S4", i), ratios)
	}
	sums := k.param("sums")
	term := func(i int) vector { return k.update(fmul, k.read(rows[i], 32), by[i]) }
	k.loop(k.param("n"), 8, func() {
		all := k.update(fadd, k.update(fadd, term(0), term(1)), k.update(fadd, term(2), term(3)))
		k.write(sums, 32, k.update(fadd, k.peek(sums, 32), all))
	})
}

func gather(k *kernel) {
	ratios := k.param("ratios")
	k.eachGroup(func(rows [4]register) { addGroup(k, rows, k.read(ratios, 16)) })
}

// eachTerm runs the body with the row of each term.
func (k *kernel) eachTerm(body func(row register)) {
	table, starts := k.param("table"), k.param("starts")
	k.loop(k.param("rows"), 1, func() { body(k.nextElement(table, starts)) })
}

func scatter(k *kernel) {
	values, n := k.param("values"), k.param("n")
	k.eachTerm(func(row register) {
		x, ratio := k.param("x"), k.broadcast(values)
		k.loop(n, 8, func() { k.write(row, 32, k.addProduct(single, k.peek(row, 32), k.read(x, 32), ratio)) })
	})
}

func prefetch(k *kernel) {
	n := k.scalar("ADD $15, %s", k.param("n"))
	k.eachTerm(func(row register) {
		k.loop(n, 16, func() {
			k.emit("PRFM (%s), PLDL1KEEP", row)
			k.advance(row, 64)
		})
	})
}

func blend(k *kernel) {
	c := k.param("c")
	a, b, least := k.broadcast(c), k.broadcast(c), k.broadcast(c)
	k.elementwise(func(x, y vector) vector {
		k.addProduct(single, k.update(fmul, x, a), y, b)
		return k.update(andNot, x, k.set(y, greater, least, x))
	})
}

func assign(k *kernel) {
	shares, weights, table, counts := k.param("shares"), k.param("weights"), k.param("table"), k.param("counts")
	n, zero, one := k.param("n"), k.zeros(16), k.constant(math.Float32bits(1))
	k.loop(k.param("rows"), 1, func() {
		count, sums := k.broadcast(counts), k.zeros(32)
		others := k.update(fmax, k.apply(fsub, count, one), zero)
		unscaled, topics, prior := k.copy(shares), k.param("topics"), k.param("prior")
		k.loop(n, 8, func() {
			share := k.peek(unscaled, 32)
			rest := k.update(fsub, k.peek(topics, 32), k.apply(fmul, share, count))
			k.write(topics, 32, k.update(fmax, rest, zero))
			share = k.update(fadd, k.addProduct(single, k.read(prior, 32), share, others), rest)
			k.write(unscaled, 32, k.update(fmul, share, k.read(table, 32)))
			k.update(fadd, sums, share)
		})
		weight := k.apply(addPairs, sums[:1], sums[1:])
		k.update(addPairs, weight, weight)
		k.write(weights, 4, k.update(addPairs, weight, weight))
		by, topics := k.apply(fdiv, one, weight), k.param("topics")
		k.loop(n, 8, func() {
			share := k.update(fmul, k.peek(shares, 32), by)
			k.write(shares, 32, share)
			k.write(topics, 32, k.addProduct(single, k.peek(topics, 32), share, count))
		})
	})
}

func sweep(k *kernel) {
	const problems = 64
	own, b, gram, inverse := k.param("x"), k.param("b"), k.param("gram"), k.param("inverse")
	zero, change, largest := k.zeros(16), k.zeros(32), k.zeros(32)
	k.loop(k.param("rows"), 1, func() {
		sums, other := k.zeros(4*problems), k.param("x")
		k.loop(k.param("n"), 1, func() {
			g := k.broadcast(gram)
			for sum := range slices.Chunk(sums, 4) {
				k.scope(func() { k.addProduct(single, sum, k.read(other, 64), g) })
			}
		})
		by := k.broadcast(inverse)
		for sum := range slices.Chunk(sums, 2) {
			k.scope(func() {
				next := k.update(fmul, k.update(fsub, k.read(b, 32), sum), by)
				k.update(and, next, k.apply(greater, next, zero)) // NaN becomes 0 too
				k.update(fmax, change, k.update(distance, k.peek(own, 32), next))
				k.update(fmax, largest, next)
				k.write(own, 32, next)
			})
		}
	})
	k.write(k.param("largest"), 64, slices.Concat(change, largest))
}
