package expression

import (
	"slices"
	"sync"

	"parley/internal/linalg"
)

// Program evaluates up to three expressions, such as a loss and its derivatives.
type Program struct {
	code    []linalg.Instruction
	initial []float64 // the registers before a run: the margin, the label, and then constants and room for results
	outputs [3]int32
	batches sync.Pool // of *[][BatchRows]float64, the registers of All
}

// BatchRows is the most rows that Program.All takes. The registers of a usual loss then fit into the first-level cache.
const BatchRows = 128

// Compile returns the program of some expressions.
func (g *Graph) Compile(outputs ...*Node) *Program {
	p := &Program{initial: make([]float64, 2)}
	registers := map[*Node]int32{g.Margin: 0, g.Label: 1}
	for i, n := range outputs {
		p.outputs[i] = p.emit(g, n, registers)
	}
	p.batches.New = func() any {
		batch := make([][BatchRows]float64, len(p.initial))
		for i, x := range p.initial {
			copy(batch[i][:], slices.Repeat([]float64{x}, BatchRows))
		}
		return &batch
	}
	return p
}

// emit appends the instructions that n still needs, and returns its register.
func (p *Program) emit(g *Graph, n *Node, registers map[*Node]int32) int32 {
	n = g.elementary(n)
	if r, ok := registers[n]; ok {
		return r
	}
	r := int32(len(p.initial))
	registers[n], p.initial = r, append(p.initial, n.value)
	if n.Op != constant {
		a, b := p.emit(g, n.A, registers), p.emit(g, n.B, registers)
		p.code = append(p.code, linalg.Instruction{Op: n.Op, Dst: r, A: a, B: b})
	}
	return r
}

// elementary expresses Sigmoid and Softplus of x by e = exp(-|x|), which cannot overflow, and is shared with those of -x.
func (g *Graph) elementary(n *Node) *Node {
	if n.Op != Sigmoid && n.Op != Softplus {
		return n
	}
	e := g.Call(linalg.OpExp, g.Times(-1, g.abs(n.A)))
	sum, zero := g.Apply(linalg.OpAdd, g.Number(1), e), g.Number(0)
	if n.Op == Sigmoid { // the numerator is 1 for a positive x, and otherwise e
		return g.Apply(linalg.OpDiv, g.Apply(linalg.OpMax, e, g.Apply(linalg.OpStep, n.A, zero)), sum)
	}
	log := g.intern(operation{Op: linalg.OpLog, A: sum, B: sum}) // Call would turn it into Softplus again
	return g.Apply(linalg.OpAdd, g.Apply(linalg.OpMax, n.A, zero), log)
}

// At returns the values of the expressions for one row.
func (p *Program) At(margin, label float64) (first, second, third float64) {
	r := append(make([]float64, 0, 96), p.initial...) // on the stack, unless the program is long
	r[0], r[1] = margin, label
	linalg.Execute(p.code, r)
	return r[p.outputs[0]], r[p.outputs[1]], r[p.outputs[2]]
}

// All is At for up to BatchRows rows. It writes the values of expression i to dst[i].
func (p *Program) All(margins, labels []float64, dst ...[]float64) {
	batch := p.batches.Get().(*[][BatchRows]float64)
	r, n := *batch, (len(margins)+3)&^3 // whole vectors are faster
	copy(r[0][:], margins)
	copy(r[1][:], labels)
	for _, in := range p.code {
		in.Op.All(r[in.Dst][:n], r[in.A][:], r[in.B][:])
	}
	for i := range dst {
		copy(dst[i], r[p.outputs[i]][:len(margins)])
	}
	p.batches.Put(batch)
}
