package graph

import (
	"errors"
	"slices"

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
