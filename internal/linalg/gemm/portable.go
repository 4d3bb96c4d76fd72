package gemm

// portableSingle is the kernel in Go.
var portableSingle = &kernel{multiply: portable, transpose: transpose}

func portable(b block, add bool) {
	if !add {
		b.clearProduct()
	}
	for i := 0; i < b.rows; i += 2 {
		below, j := min(i+1, b.rows-1), 0
		for ; j+4 <= b.columns; j += 4 {
			b.addTile(i, below, j)
		}
		for ; j < b.columns; j++ {
			b.addColumn(i, below, j)
		}
	}
}

func (b *block) clearProduct() {
	for i := range b.rows {
		clear(b.c[i*b.cRow:][:b.columns])
	}
}

// addTile adds to four columns of two rows, which may be the same. Go's code has registers for no more.
func (b *block) addTile(i, below, j int) {
	upper, lower := (*[4]float32)(b.c[i*b.cRow+j:]), (*[4]float32)(b.c[below*b.cRow+j:])
	c00, c01, c02, c03 := upper[0], upper[1], upper[2], upper[3]
	c10, c11, c12, c13 := lower[0], lower[1], lower[2], lower[3]
	xs, ys, bs, aStep, bStep := b.a[i*b.aRow:], b.a[below*b.aRow:], b.b, b.aStep, b.bStep
	for p, end := 0, b.depth*aStep; p < end; p, j = p+aStep, j+bStep {
		x, y, row := xs[p], ys[p], bs[j:j+4:j+4]
		c00 += float32(x * row[0])
		c01 += float32(x * row[1])
		c02 += float32(x * row[2])
		c03 += float32(x * row[3])
		c10 += float32(y * row[0])
		c11 += float32(y * row[1])
		c12 += float32(y * row[2])
		c13 += float32(y * row[3])
	}
	*upper, *lower = [4]float32{c00, c01, c02, c03}, [4]float32{c10, c11, c12, c13}
}

// addColumn is addTile for one column.
func (b *block) addColumn(i, below, j int) {
	upper, lower := b.c[i*b.cRow+j], b.c[below*b.cRow+j]
	for p := range b.depth {
		w := b.b[p*b.bStep+j]
		upper += float32(b.a[i*b.aRow+p*b.aStep] * w)
		lower += float32(b.a[below*b.aRow+p*b.aStep] * w)
	}
	b.c[i*b.cRow+j], b.c[below*b.cRow+j] = upper, lower
}

func transpose(dst []float32, dstStride int, src []float32, stride, columns, depth int) {
	j := 0
	for ; j+4 <= columns; j += 4 {
		a, b := src[j*stride:][:depth], src[(j+1)*stride:][:depth]
		c, d := src[(j+2)*stride:][:depth], src[(j+3)*stride:][:depth]
		for p := range depth {
			*(*[4]float32)(dst[p*dstStride+j:]) = [4]float32{a[p], b[p], c[p], d[p]}
		}
	}
	for ; j < columns; j++ {
		for p, v := range src[j*stride:][:depth] {
			dst[p*dstStride+j] = v
		}
	}
}
