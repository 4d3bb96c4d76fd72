package neon

import "fmt"

// Gemm adds the matrix product of package gemm.
func Gemm(f *File) { product{a: single, c: single}.addTo(f, "addProductNEON") }

// Products adds the dense matrix products of package linalg.
func Products(f *File) {
	product{a: single, c: single, fromZero: true}.addTo(f, "addProductSinglesNEON")
	product{a: single, c: double}.addTo(f, "addProductMixedNEON")
	product{a: double, c: double}.addTo(f, "addProductDoublesNEON")
}

// A product is a kernel for C += A·B. It keeps tiles of up to 4 rows of 4 registers.
type product struct {
	a, c     precision // B has that of C
	fromZero bool      // sums begin at 0 and are added to C, instead of beginning at C

	depth, cRow, aRow, aStep, bStep register
}

func (p product) addTo(f *File, name string) {
	params := fmt.Sprintf("(c *%s, a *%s, b *%[1]s, rows, columns, depth, cRow, aRow, aStep, bStep int)", p.c.name, p.a.name)
	doc := "adds a[i*aRow+p*aStep] * b[p*bStep+j] to c[i*cRow+j], for one p after the other."
	if p.fromZero {
		doc = "adds the sum over p of a[i*aRow+p*aStep] * b[p*bStep+j] to c[i*cRow+j]."
	}
	f.function(name, params, doc, func(k *kernel) {
		p.depth, p.cRow, p.bStep = k.param("depth"), k.stride("cRow", p.c), k.stride("bStep", p.c)
		p.aRow, p.aStep = k.stride("aRow", p.a), k.stride("aStep", p.a)
		c, a := k.param("c"), k.param("a")
		k.strips(k.param("rows"), []int{4, 1}, func(rows int) {
			cRows, b := k.rowStarts(c, p.cRow, rows), k.param("b")
			k.emit("ADD %s, %s, %s", p.cRow, cRows[rows-1], c)
			k.strips(k.param("columns"), []int{64 / p.c.size, 16 / p.c.size, 1}, func(columns int) {
				p.tile(k, cRows, k.rowStarts(a, p.aRow, rows), k.copy(b), columns*p.c.size)
				k.advance(b, columns*p.c.size)
			})
			k.emit("MADD %s, %s, %s, %[2]s", p.aRow, a, k.scalar("MOVD $%d", rows))
		})
	})
}

// rowStarts returns new pointers to n rows.
func (k *kernel) rowStarts(first, stride register, n int) []register {
	rows := []register{k.copy(first)}
	for i := range n - 1 {
		rows = append(rows, k.scalar("ADD %s, %s", stride, rows[i]))
	}
	return rows
}

// tile computes size bytes of some rows of C, and moves their pointers past them.
func (p product) tile(k *kernel, cRows, aRows []register, b register, size int) {
	sums := make([]vector, len(cRows))
	for i, c := range cRows {
		if p.fromZero {
			sums[i] = k.zeros(size)
		} else {
			sums[i] = k.peek(c, size)
		}
	}
	k.loop(p.depth, 1, func() {
		row := k.peek(b, size)
		k.emit("ADD %s, %s", p.bStep, b)
		for i, a := range aRows {
			x := k.set(k.newVector(16), assembled("VLD1R.P (%s)(%s), [Vd.%s]", a, p.aStep, p.a.lanes))
			k.addProduct(p.c, sums[i], row, k.convert(x, 2, p.a, p.c))
		}
	})
	for i, c := range cRows {
		if p.fromZero {
			k.update(p.c.add, sums[i], k.peek(c, size))
		}
		k.write(c, size, sums[i])
	}
}
