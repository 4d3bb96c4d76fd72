package graph

import (
	"errors"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/usermodel/message"
)

// blockValues is the size of the parts in which strided operands are copied, so that they stay in the first cache.
const blockValues = 2048

// loop is an elementwise operation or a reduction. Its kernel computes one line of the innermost dimension at a time.
type loop struct {
	kernel
	operands    []message.View
	outer       []dimension
	lines, line dimension // the last two
	integer     bool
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
	l := &loop{kernel: k, operands: s.Operands, integer: s.Integer,
		outer: dimensions[:last-1], lines: dimensions[last-1], line: dimensions[last]}
	if l.line.length > mostValues {
		return nil, ErrTooLarge
	}
	var first positions
	for i, v := range s.Operands {
		first[i] = v.Offset
	}
	return func(r *run) bool { return l.walk(r, l.outer, new(first)) }, nil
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

// walk computes the lines within some outer dimensions. at has the position of each operand's first element, and is
// restored afterwards.
func (l *loop) walk(r *run, outer []dimension, at *positions) bool {
	if len(outer) == 0 {
		most := max(1, blockValues/l.line.length)
		for first := 0; first < l.lines.length; first += most {
			if !l.block(r, at, first, min(most, l.lines.length-first)) {
				return false
			}
		}
		return true
	}
	d := &outer[0]
	for range d.length {
		if !l.walk(r, outer[1:], at) {
			return false
		}
		at.advance(d, 1)
	}
	at.advance(d, -d.length)
	return true
}

func (p *positions) advance(d *dimension, steps int) {
	for i := range p {
		p[i] += steps * d.strides[i]
	}
}

// matrix is an operand's part of a block, whose lines are stride elements apart.
type matrix struct {
	values []float32
	stride int
}

func (m matrix) line(i, length int) []float32 { return m.values[i*m.stride:][:length] }

// block computes count lines from the first on.
func (l *loop) block(r *run, at *positions, first, count int) bool {
	var operands [mostOperands]matrix
	for i := range l.operands {
		stride := l.lines.strides[i]
		operands[i] = matrix{r.buffers[l.operands[i].Buffer][at[i]+first*stride:], stride}
	}
	target := operands[0]
	folds := l.fold != nil && l.line.strides[0] == 0
	for i := range operands {
		switch {
		case i >= len(l.operands): // the kernel ignores it
			operands[i] = operands[1]
		case l.line.strides[i] != 1 && (i > 0 || !folds):
			operands[i] = l.pack(&r.scratch[i], operands[i], l.line.strides[i], count)
		}
	}
	n := l.line.length
	if folds {
		for i := range count {
			target.values[i*target.stride] = l.fold(target.values[i*target.stride], operands[1].line(i, n))
		}
		return true
	}
	dst := operands[0]
	for i := range count {
		l.apply(dst.line(i, n), operands[1].line(i, n), operands[2].line(i, n), operands[3].line(i, n))
	}
	for i := 0; l.integer && i < count; i++ {
		if !settleIntegers(dst.line(i, n)) {
			return false
		}
	}
	for i := 0; l.line.strides[0] != 1 && i < count; i++ {
		for j, x := range dst.line(i, n) {
			target.values[i*target.stride+j*l.line.strides[0]] = x
		}
	}
	return true
}

// pack returns a copy with contiguous lines of a matrix whose elements are step apart.
func (l *loop) pack(scratch *[]float32, m matrix, step, count int) matrix {
	n := l.line.length
	packed := matrix{stride: n}
	if m.stride == 0 { // all lines are one
		packed.stride = 0
		count = 1
	}
	*scratch = buffer.Resize(*scratch, count*n)
	packed.values = *scratch
	for i := range count {
		line := packed.line(i, n)
		values := m.values[i*m.stride:]
		if step == 0 {
			fill(line, values[0])
			continue
		}
		for j := range line {
			line[j] = values[j*step]
		}
	}
	return packed
}

func fill(dst []float32, x float32) {
	for ; len(dst) >= 8; dst = dst[8:] { // a plain loop would take most of the time of a broadcast
		dst[0], dst[1], dst[2], dst[3], dst[4], dst[5], dst[6], dst[7] = x, x, x, x, x, x, x, x
	}
	buffer.Fill(dst, x)
}
