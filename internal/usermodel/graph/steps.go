package graph

import (
	"errors"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
	"parley/internal/usermodel/message"
)

// mostOperands counts the result and the three arguments of "where".
const mostOperands = 4

var errOperands = errors.New("its operands do not fit it")

func (p *Program) compile(s message.GraphStep) (step, error) {
	isOutside := func(v message.View) bool { return !p.hasBuffer(v.Buffer) || v.Offset < 0 || v.Offset > mostValues }
	isBadLength := func(n int) bool { return n < 1 || n > mostValues }
	if len(s.Operands) < 2 || slices.ContainsFunc(s.Operands, isOutside) || slices.ContainsFunc(s.Shape, isBadLength) ||
		!p.slots[s.Operands[0].Buffer].isWritable() {
		return nil, errOperands
	}
	switch s.Op {
	case "matmul":
		return p.compileProduct(s)
	case "gather":
		return p.compileGather(s)
	}
	return p.compileLoop(s)
}

// holds reports whether a view has room for a contiguous tensor.
func (p *Program) holds(v message.View, shape ...int) bool {
	room := p.slots[v.Buffer].length - v.Offset
	for _, n := range shape {
		room /= n
	}
	return room >= 1
}

func (r *run) from(v *message.View) []float32 { return r.buffers[v.Buffer][v.Offset:] }

func (p *Program) compileProduct(s message.GraphStep) (step, error) {
	if len(s.Shape) != 4 || len(s.Operands) != 3 {
		return nil, errOperands
	}
	products := s.Shape[0]
	m, n, k := s.Shape[1], s.Shape[2], s.Shape[3]
	v := s.Operands
	if !p.holds(v[0], products, m, n) || !p.holds(v[1], products, m, k) || !p.holds(v[2], products, k, n) {
		return nil, errOperands
	}
	return func(r *run) bool {
		dst := r.from(&v[0])
		a, b := r.from(&v[1]), r.from(&v[2])
		for i := range products {
			gemm.Float32(gemm.AsIs, gemm.AsIs, m, n, k, a[i*m*k:], k, b[i*k*n:], n, dst[i*m*n:], n)
		}
		return true
	}, nil
}

func (p *Program) compileGather(s message.GraphStep) (step, error) {
	v := s.Operands
	if len(s.Shape) != 2 || len(v) != 3 || !p.holds(v[0], s.Shape...) || !p.holds(v[1], s.Shape[0]) || v[2].Offset != 0 {
		return nil, errOperands
	}
	count, width := s.Shape[0], s.Shape[1]
	return func(r *run) bool {
		dst := r.from(&v[0])
		table := r.from(&v[2])
		rows := float32(len(table) / width)
		for i, id := range r.from(&v[1])[:count] {
			if !(0 <= id && id < rows) {
				return false
			}
			copy(dst[i*width:][:width], table[int(id)*width:])
		}
		return true
	}, nil
}

// loop is an elementwise operation or a reduction. It calls its kernel for each line of its innermost dimension.
type loop struct {
	kernel
	operands []message.View
	outer    []dimension // at least one
	inner    dimension
	integer  bool
}

// dimension has the stride of each operand.
type dimension struct {
	length  int
	strides positions
}

type positions [mostOperands]int

func (p *Program) compileLoop(s message.GraphStep) (step, error) {
	k, known := kernels[s.Op]
	if !known {
		return nil, errors.New("the operation is unknown")
	}
	isOutside := func(v message.View) bool { return !p.holdsStrided(v, s.Shape) }
	if len(s.Operands) != 1+k.arguments || slices.ContainsFunc(s.Operands, isOutside) {
		return nil, errOperands
	}
	dimensions := mergeDimensions(s)
	last := len(dimensions) - 1
	l := &loop{kernel: k, operands: s.Operands, outer: dimensions[:last], inner: dimensions[last], integer: s.Integer}
	if l.inner.length > mostValues {
		return nil, ErrTooLarge
	}
	return func(r *run) bool {
		var at positions
		for i, v := range l.operands {
			at[i] = v.Offset
			if l.inner.strides[i] != 1 {
				r.scratch[i] = buffer.Resize(r.scratch[i], l.inner.length)
			}
		}
		return l.walk(r, l.outer, at)
	}, nil
}

func (p *Program) holdsStrided(v message.View, shape []int) bool {
	if len(v.Strides) != len(shape) {
		return false
	}
	last := v.Offset
	for i, stride := range v.Strides {
		if stride < 0 || stride > mostValues {
			return false
		}
		last = min(last+stride*(shape[i]-1), mostValues)
	}
	return last < p.slots[v.Buffer].length
}

// mergeDimensions returns the fewest dimensions that visit the same elements in the same order, but at least two.
func mergeDimensions(s message.GraphStep) []dimension {
	var merged []dimension
	for i, length := range s.Shape {
		d := dimension{length: length}
		var spans positions
		for j, v := range s.Operands {
			d.strides[j] = v.Strides[i]
			spans[j] = length * v.Strides[i]
		}
		switch last := len(merged) - 1; {
		case length == 1:
		case last >= 0 && merged[last].strides == spans:
			merged[last] = dimension{merged[last].length * length, d.strides}
		default:
			merged = append(merged, d)
		}
	}
	for len(merged) < 2 {
		merged = slices.Insert(merged, 0, dimension{length: 1})
	}
	return merged
}

// walk computes the lines of some outer dimensions. at has the position of each operand's first element.
func (l *loop) walk(r *run, outer []dimension, at positions) bool {
	d := &outer[0]
	for range d.length {
		if len(outer) > 1 && !l.walk(r, outer[1:], at) || len(outer) == 1 && !l.line(r, &at) {
			return false
		}
		for i := range at {
			at[i] += d.strides[i]
		}
	}
	return true
}

// line computes one line. The kernel gets contiguous copies of strided operands.
func (l *loop) line(r *run, at *positions) bool {
	a := l.read(r, 1, at[1])
	target := r.buffers[l.operands[0].Buffer][at[0]:]
	stride := l.inner.strides[0]
	if l.fold != nil && stride == 0 {
		target[0] = l.fold(target[0], a)
		return true
	}
	var b, c []float32
	if l.arguments > 1 {
		b = l.read(r, 2, at[2])
	}
	if l.arguments > 2 {
		c = l.read(r, 3, at[3])
	}
	dst := l.read(r, 0, at[0])
	l.apply(dst, a, b, c)
	if l.integer && !settleIntegers(dst) {
		return false
	}
	if stride != 1 {
		for i, x := range dst {
			target[i*stride] = x
		}
	}
	return true
}

// read returns a line of an operand.
func (l *loop) read(r *run, operand, at int) []float32 {
	values := r.buffers[l.operands[operand].Buffer][at:]
	stride := l.inner.strides[operand]
	if stride == 1 {
		return values[:l.inner.length]
	}
	line := r.scratch[operand]
	for i := range line {
		line[i] = values[i*stride]
	}
	return line
}
