package mlp

import (
	"gorgonia.org/gorgonia"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// embed returns the node of the embedding layer, which also computes the wide part. Their parameters share one table,
// so its gradient, which is computed last, includes that of the wide part.
func (g *graph) embed() *graphOp {
	e, out := g.embedding, g.embedding.Outputs()
	x := newTensorView(1, out)
	return &graphOp{name: "x0", inputs: []int{2, 1}, output: 2, out: x,
		do: func(in [][]float32) {
			g.wide, g.sums = buffer.Resize(g.wide, g.rows*len(g.p)), buffer.Resize(g.sums, g.rows*g.settings.Dim)
			e.Forward(x.resize(g.rows*out), g.wide, g.sums, g.input, in[0], in[1])
		},
		diff: func(in gorgonia.Nodes, _, dx *gorgonia.Node) gorgonia.Nodes {
			de := newTensorView(in[0].Shape()...)
			embeddings := &graphOp{name: "dE", inputs: []int{2}, output: 2, out: de, do: func(in [][]float32) {
				de.data = g.weights[0].data // overwrite the embeddings, which are not read again
				g.scratch = e.Gradient(de.data, in[0], g.dwide, g.sums, g.input, g.scratch)
			}}
			return gorgonia.Nodes{g.apply(embeddings, dx), g.apply(biasGradient(0, out), dx)}
		}}
}

// addWide returns the node that adds the wide part to the outputs. The gradient passes through it unchanged, and is
// also saved in g.dwide for the embedding layer.
func (g *graph) addWide() *graphOp {
	outputs := len(g.p)
	z := newTensorView(1, outputs)
	return &graphOp{name: "wide", inputs: []int{2}, output: 2, out: z,
		do: func(in [][]float32) {
			copy(z.resize(g.rows*outputs), in[0])
			linalg.AddTo(z.data, g.wide)
		},
		diff: func(_ gorgonia.Nodes, _, dz *gorgonia.Node) gorgonia.Nodes {
			d := newTensorView(1, outputs)
			keep := &graphOp{name: "dwide", inputs: []int{2}, output: 2, out: d, do: func(in [][]float32) {
				g.dwide = append(g.dwide[:0], in[0]...)
				copy(d.resize(g.rows*outputs), in[0])
			}}
			return gorgonia.Nodes{g.apply(keep, dz)}
		}}
}
