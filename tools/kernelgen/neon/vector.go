package neon

import "slices"

// A vector has the numbers of the 128-bit registers that hold consecutive elements.
type vector []int

// newVector allocates consecutive registers for a size in bytes.
func (k *kernel) newVector(size int) (v vector) {
	for ; size > 0; size -= 16 {
		v = append(v, k.vectors)
		k.vectors++
	}
	if k.vectors > 32 {
		panic("neon: out of vector registers")
	}
	return v
}

// set computes dst register by register, and returns it. An operand of one register is repeated.
func (k *kernel) set(dst vector, in instruction, operands ...vector) vector {
	for i, d := range dst {
		var from [2]int
		for j, v := range operands {
			from[j] = v[i%len(v)]
		}
		k.emit("%s", in.text(d, from[0], from[1]))
	}
	return dst
}

// apply is set for a new vector as long as x.
func (k *kernel) apply(in instruction, x vector, y ...vector) vector {
	return k.set(k.newVector(16*len(x)), in, append([]vector{x}, y...)...)
}

// update is apply in place.
func (k *kernel) update(in instruction, x, y vector) vector { return k.set(x, in, x, y) }

// addProduct adds the rounded product of x and y to sum, and returns sum.
func (k *kernel) addProduct(p precision, sum, x, y vector) vector {
	k.scope(func() { k.update(p.add, sum, k.apply(p.mul, x, y)) })
	return sum
}

func (k *kernel) zeros(size int) vector {
	return k.set(k.newVector(size), assembled("VMOVI $0, Vd.B16"))
}

// constant returns a register whose four lanes have the bits.
func (k *kernel) constant(bits uint32) vector {
	v := k.newVector(16)
	k.scope(func() { k.set(v, assembled("VDUP %s, Vd.S4", k.scalar("MOVD $%#x", bits))) })
	return v
}

// broadcast reads a float32 into all lanes, and moves the pointer past it.
func (k *kernel) broadcast(p register) vector {
	return k.set(k.newVector(16), assembled("VLD1R.P 4(%s), [Vd.S4]", p))
}

// reduce returns the 32 bits that an instruction makes of the lanes of a register.
func (k *kernel) reduce(in instruction, x vector) register {
	return k.scalar("VMOV V%d.S[0]", k.apply(in, x)[0])
}

// convert returns the first n elements of x in the same or a higher precision.
func (k *kernel) convert(x vector, n int, from, to precision) vector {
	if from == to {
		return x
	}
	wide := k.newVector(8 * n)
	for i := range wide {
		k.set(wide[i:i+1], []instruction{widenLow, widenHigh}[i%2], x[i/2:])
	}
	return wide
}

// moves are the instructions that load or store one register, by size. Larger sizes are multiples of 32.
var moves = map[int]string{4: "FMOVS", 8: "FMOVD", 16: "FMOVQ"}

// peek loads size bytes. Lanes beyond them are 0.
func (k *kernel) peek(p register, size int) vector {
	v := k.newVector(size)
	if len(v) == 1 {
		k.emit("%s (%s), F%d", moves[size], p, v[0])
	}
	for i := 0; i+1 < len(v); i += 2 {
		k.emit("FLDPQ %d(%s), (F%d, F%d)", 16*i, p, v[i], v[i+1])
	}
	return v
}

// read is peek, and moves the pointer past the bytes.
func (k *kernel) read(p register, size int) vector {
	v := k.newVector(size)
	if len(v) == 1 {
		k.emit("%s.P %d(%s), F%d", moves[size], size, p, v[0])
		return v
	}
	for pair := range slices.Chunk(v, 2) {
		k.emit("FLDPQ.P 32(%s), (F%d, F%d)", p, pair[0], pair[1])
	}
	return v
}

// write stores size bytes, and moves the pointer past them.
func (k *kernel) write(p register, size int, v vector) {
	if len(v) == 1 {
		k.emit("%s.P F%d, %d(%s)", moves[size], v[0], size, p)
		return
	}
	for pair := range slices.Chunk(v, 2) {
		k.emit("FSTPQ.P (F%d, F%d), 32(%s)", pair[0], pair[1], p)
	}
}
