package neon

import "math"

// These kernels of package topicmath move numbers between lanes. They depend on the layouts of its window,
// Rounding and roundingTables.

// permuter returns a function that replaces lane numbers by those lanes of x, which is one or two consecutive registers.
func (k *kernel) permuter() func(lanes, x vector) vector {
	spread, offsets := k.constant(0x04040404), k.constant(0x03020100)
	return func(lanes, x vector) vector {
		k.update(intAdd, k.update(intMul, lanes, spread), offsets) // TBL takes the numbers of bytes
		if len(x) == 1 {
			return k.update(assembled("VTBL Vn.B16, [Vm.B16], Vd.B16"), lanes, x)
		}
		return k.set(lanes, assembled("VTBL Vn.B16, [V%d.B16, V%d.B16], Vd.B16", x[0], x[1]), lanes)
	}
}

func pack(k *kernel) {
	packed, width, n := k.param("packed"), k.stride("width", single), k.param("n")
	eta, zero, permute := k.broadcast(k.param("c")), k.zeros(32), k.permuter()
	k.eachTerm(func(row register) {
		window, start := k.param("windows"), k.copy(packed)
		k.emit("ADD %s, %s", width, packed)
		k.write(k.scalar("SUB $32, %s", packed), 32, zero) // the padding
		k.loop(n, 1, func() {
			from, to := k.nextElement(row, window), k.nextElement(start, window)
			pick, scale := k.read(window, 32), k.read(window, 32)
			k.advance(window, 64)
			x := k.update(fadd, permute(pick, k.peek(from, 32)), eta)
			k.write(to, 32, k.update(fmul, x, scale))
		})
	})
}

func unpack(k *kernel) {
	packed, width, n, counts := k.param("packed"), k.stride("width", single), k.param("n"), k.param("counts")
	weight, permute := k.broadcast(k.param("c")), k.permuter()
	k.eachTerm(func(row register) {
		window, by := k.param("windows"), k.update(fmul, k.broadcast(counts), weight)
		k.loop(n, 1, func() {
			to, from := k.nextElement(row, window), k.nextElement(packed, window)
			k.advance(window, 64)
			place, mask, old := k.read(window, 32), k.read(window, 32), k.peek(to, 32)
			x := k.update(fmul, permute(place, k.peek(from, 32)), by)
			k.write(to, 32, k.set(old, insert, k.update(fadd, x, old), mask))
		})
		k.emit("ADD %s, %s", width, packed)
	})
}

func round(k *kernel) {
	const topicMask, noiseStep = 1<<11 - 1, 0x9e3779b9
	entries, counts, topics, tables, c := k.param("entries"), k.param("counts"), k.param("topics"), k.param("tables"), k.param("c")
	scale, least, noise, cleared := k.broadcast(c), k.broadcast(c), k.broadcast(c), k.broadcast(c)
	k.update(intAdd, noise, k.read(tables, 32))
	one, mask, permute := k.constant(math.Float32bits(1)), k.constant(topicMask), k.permuter()
	steps := map[int]vector{4: k.constant(4 * noiseStep % (1 << 32)), 1: k.constant(noiseStep)}
	// Lane i has the constant 0x40 + 1<<i. Their sum over the kept lanes has a mask of these lanes in bits 0 to 3, and
	// their size in bytes from bit 4 on.
	flags := map[int]vector{
		4: k.set(k.newVector(16), assembled("VMOVQ $0x4200000041, $0x4800000044, Vd")),
		1: k.set(k.newVector(16), assembled("VMOVS $0x41, Vd")),
	}
	noiseOver := func(bits int) vector { return k.apply(assembled("VUSHR $%d, Vn.S4, Vd.S4", bits), noise) }
	k.strips(k.param("n"), []int{4, 1}, func(n int) {
		count := k.update(fmul, k.update(andNot, k.read(counts, 4*n), cleared), scale)
		uniform := k.update(fsub, k.update(or, noiseOver(9), one), one)
		dropped := k.update(greaterEqual, k.update(fmul, uniform, least), count)
		kept := k.reduce(sumOfLanes, k.apply(andNot, flags[n], dropped))

		entry := k.update(intAdd, k.update(intMax, count, least), noiseOver(21))
		k.set(entry, insert, k.read(topics, 4*n), mask)
		k.update(intAdd, noise, steps[n])

		lanes := k.newVector(16)
		k.emit("FMOVD (%s)(%s<<3), F%d", tables, k.scalar("AND $15, %s", kept), lanes[0])
		k.set(lanes, assembled("VUXTL Vd.B8, Vd.H8"))
		k.set(lanes, assembled("VUXTL Vd.H4, Vd.S4"))
		k.emit("FMOVQ F%d, (%s)", permute(lanes, entry)[0], entries)
		k.emit("ADD %s>>4, %s", kept, entries)
	})
	k.emit("SUB %s, %s", k.param("entries"), entries)
	k.result(k.scalar("LSR $2, %s", entries))
}
