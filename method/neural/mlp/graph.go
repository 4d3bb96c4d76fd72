package mlp

import (
	"fmt"
	"hash"
	"hash/fnv"
	"slices"

	"github.com/chewxy/hm"
	"gorgonia.org/gorgonia"
	"gorgonia.org/tensor"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/expression/symbolic"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
	"parley/method/neural"
)

// graph is the loss of a batch as an expression of the parameters, which gorgonia has differentiated symbolically. One
// graph runs batch after batch, of any number of rows and columns: gorgonia is told the shapes of a single row, and the
// nodes take the real sizes from their inputs. Nodes reuse their output buffers.
//
// The nodes run in the order in which they were created, which is a topological order. Gorgonia's tape machine gives
// the same bits, but starts a goroutine and locks a thread for each run, which takes longer than a small network's
// step.
type graph struct {
	settings  *neural.Settings
	embedding *neural.Embedding // nil unless the model is wide_deep
	expr      *gorgonia.ExprGraph
	tape      []tapeStep
	values    map[*gorgonia.Node]*tensorView // the output of each node
	weights   []*tensorView                  // by layer
	biases    []*tensorView
	gradients []*tensorView // the gradients of each layer's weights, and then of its biases

	block *batch.Block
	rows  int
	input *neural.LayerInput
	loss  float64
	p     []float64 // scratch, one element for each output

	wide, dwide, scratch []float32 // for wide_deep: the wide outputs, their gradient, and working memory
	sums                 []float32 // for wide_deep with pairs: each row's sum of embeddings
}

// tapeStep is one operation of the forward or backward pass, with its inputs.
type tapeStep struct {
	op  *graphOp
	in  [][]float32 // the current data of each element of arg
	arg []*tensorView
}

// newGraph returns the graph of a model.
func newGraph(s *neural.Settings, e *neural.Embedding) *graph {
	symbolic.Building.Lock()
	defer symbolic.Building.Unlock()
	expr := gorgonia.NewGraph()
	g := &graph{settings: s, embedding: e, expr: expr, values: map[*gorgonia.Node]*tensorView{}, p: make([]float64, s.Layers[s.Layers.Count()])}
	var weights, biases gorgonia.Nodes
	for i := range s.Layers.Count() {
		in, out := s.Layers[i], s.Layers[i+1]
		if i == 0 {
			out = s.Width()
		}
		w, b := newTensorView(out, in), newTensorView(s.Layers[i+1])
		g.weights, g.biases = append(g.weights, w), append(g.biases, b)
		weights = append(weights, gorgonia.NewMatrix(expr, tensor.Float32, gorgonia.WithShape(w.shape...),
			gorgonia.WithName(fmt.Sprintf("W%d", i)), gorgonia.WithValue(w)))
		biases = append(biases, gorgonia.NewVector(expr, tensor.Float32, gorgonia.WithShape(b.shape...),
			gorgonia.WithName(fmt.Sprintf("b%d", i)), gorgonia.WithValue(b)))
		g.values[weights[i]], g.values[biases[i]] = w, b
	}
	var x *gorgonia.Node
	for i := range s.Layers.Count() {
		switch {
		case i > 0:
			x = g.apply(g.layer(i), x, weights[i], biases[i])
		case s.Dim > 0:
			x = g.apply(g.embed(), weights[0], biases[0])
		default:
			x = g.apply(g.first(), weights[0], biases[0])
		}
		if !s.Activated(i) {
			continue
		}
		x = g.apply(g.activation(i), x)
		if s.Dropout > 0 {
			x = g.apply(g.dropout(i), x)
		}
	}
	if s.Dim > 0 {
		x = g.apply(g.addWide(), x)
	}
	loss := g.apply(g.lossOf(), x)
	gradients := panics.Must(gorgonia.Grad(loss, append(weights, biases...)...))
	g.gradients = buffer.Map(gradients, func(n *gorgonia.Node) *tensorView { return g.values[n] })
	return g
}

// apply adds an operation to the graph and to the tape, and returns its node.
func (g *graph) apply(o *graphOp, inputs ...*gorgonia.Node) *gorgonia.Node {
	n := gorgonia.Must(gorgonia.ApplyOp(o, inputs...))
	g.values[n] = o.out
	s := tapeStep{op: o, in: make([][]float32, len(inputs))}
	s.arg = buffer.Map(inputs, func(in *gorgonia.Node) *tensorView { return g.values[in] })
	g.tape = append(g.tape, s)
	return n
}

// run computes a block's gradient at the parameters in state, overwrites state with it, and returns the loss.
func (g *graph) run(b *batch.Block, state []float32) (loss float64) {
	layers := g.settings.Layers
	g.block, g.rows, g.loss = b, b.Rows(), 0
	g.input = b.Ready.(*neural.LayerInput)
	tail := g.bindParameters(state)
	for _, s := range g.tape {
		for i, a := range s.arg {
			s.in[i] = a.data
		}
		s.op.do(s.in)
	}
	for i := range layers.Count() {
		if i > 0 { // the first layer's weight gradient was written in place
			from, _ := layers.Weights(i)
			copy(state[tail+from:], g.gradients[i].data)
		}
		from, _ := layers.Biases(i)
		copy(state[tail+from:], g.gradients[layers.Count()+i].data)
	}
	return g.loss
}

// bindParameters points the parameter nodes at their parts of state. It returns the index at which the tail starts,
// which has all parameters but the first layer's weights.
func (g *graph) bindParameters(state []float32) (tail int) {
	layers := g.settings.Layers
	tail = len(state) - layers.Tail()
	for i, w := range g.weights {
		lo, hi := 0, tail
		if i > 0 {
			lo, hi = layers.Weights(i)
			lo, hi = tail+lo, tail+hi
		}
		from, to := layers.Biases(i)
		w.data, g.biases[i].data = state[lo:hi], state[tail+from:tail+to]
	}
	return tail
}

// graphOp is a node of the graph. It implements gorgonia.Op and gorgonia.SDOp.
type graphOp struct {
	name   string
	inputs []int // the number of dimensions of each input
	output int   // the number of dimensions of the output; 0 for the scalar loss
	out    *tensorView
	do     func(in [][]float32) // sets the data of out
	// diff builds the nodes for the loss's derivatives with respect to the inputs, given the inputs, the output and the
	// derivative with respect to the output. It is nil for the nodes of the backward pass.
	diff func(in gorgonia.Nodes, output, gradient *gorgonia.Node) gorgonia.Nodes
}

func (o *graphOp) Arity() int { return len(o.inputs) }

func (o *graphOp) Type() hm.Type {
	kind := func(dims int) hm.Type {
		if dims == 0 {
			return tensor.Float32
		}
		return gorgonia.TensorType{Dims: dims, Of: tensor.Float32}
	}
	types := buffer.Map(o.inputs, kind)
	return hm.NewFnType(append(types, kind(o.output))...)
}

func (o *graphOp) InferShape(...gorgonia.DimSizer) (tensor.Shape, error) { return o.out.shape, nil }

func (o *graphOp) Do(values ...gorgonia.Value) (gorgonia.Value, error) {
	in := make([][]float32, len(values))
	for i, v := range values {
		if o.inputs[i] > 0 {
			in[i] = v.Data().([]float32)
		}
	}
	o.do(in)
	if o.output == 0 {
		return gorgonia.NewF32(o.out.data[0]), nil
	}
	return o.out, nil
}

// Nodes own their memory, so the next three methods tell gorgonia neither to allocate it nor to reuse it.

func (o *graphOp) ReturnsPtr() bool { return false }

func (o *graphOp) CallsExtern() bool { return false }

func (o *graphOp) OverwritesInput() int { return -1 }

func (o *graphOp) WriteHash(h hash.Hash) { _, _ = h.Write([]byte(o.name)) } // a hash never fails

func (o *graphOp) Hashcode() uint32 {
	h := fnv.New32a()
	o.WriteHash(h)
	return h.Sum32()
}

func (o *graphOp) String() string { return o.name }

func (o *graphOp) DiffWRT(inputs int) []bool {
	if o.diff == nil {
		return nil
	}
	return slices.Repeat([]bool{true}, inputs)
}

func (o *graphOp) SymDiff(inputs gorgonia.Nodes, output, gradient *gorgonia.Node) (gorgonia.Nodes, error) {
	return o.diff(inputs, output, gradient), nil
}

// tensorView presents a slice to gorgonia as a matrix or a vector. Its shape stays the one with which the graph was
// built, whatever the length of the data.
type tensorView struct {
	*tensor.Dense // a dummy that supplies the other methods of gorgonia.Value
	shape         tensor.Shape
	data          []float32
}

func newTensorView(shape ...int) *tensorView {
	one := slices.Repeat([]int{1}, len(shape))
	return &tensorView{Dense: tensor.New(tensor.Of(tensor.Float32), tensor.WithShape(one...)), shape: shape}
}

func (v *tensorView) Shape() tensor.Shape { return v.shape }

func (v *tensorView) Size() int { return len(v.data) }

func (v *tensorView) Data() any { return v.data }

// resize returns the memory for n elements.
func (v *tensorView) resize(n int) []float32 {
	v.data = buffer.Resize(v.data, n)
	return v.data
}

// The functions below create the nodes. z, x and y have the shape [rows, units], and b has [out]. W has [out, in], or
// [columns, out] in the first layer. A gradient has the shape of its variable.

func (g *graph) first() *graphOp {
	out := g.settings.Layers[1]
	z := newTensorView(1, out)
	return &graphOp{name: "z0", inputs: []int{2, 1}, output: 2, out: z,
		do: func(in [][]float32) { g.input.Forward(z.resize(g.rows*out), in[0], in[1]) },
		diff: func(in gorgonia.Nodes, _, dz *gorgonia.Node) gorgonia.Nodes {
			dw := newTensorView(in[0].Shape()...)
			weights := &graphOp{name: "dW0", inputs: []int{2}, output: 2, out: dw, do: func(in [][]float32) {
				dw.data = g.weights[0].data // overwrite the weights, which are not read again
				g.input.Gradient(dw.data, in[0], out)
			}}
			return gorgonia.Nodes{g.apply(weights, dz), g.apply(biasGradient(0, out), dz)}
		}}
}

func (g *graph) layer(i int) *graphOp {
	inputs, out := g.settings.Layers[i], g.settings.Layers[i+1]
	z := newTensorView(1, out)
	return &graphOp{name: fmt.Sprintf("z%d", i), inputs: []int{2, 2, 1}, output: 2, out: z,
		do: func(in [][]float32) { neural.Forward(z.resize(g.rows*out), in[0], in[1], in[2]) },
		diff: func(in gorgonia.Nodes, _, dz *gorgonia.Node) gorgonia.Nodes {
			dx, dw := newTensorView(1, inputs), newTensorView(in[1].Shape()...)
			input := &graphOp{name: fmt.Sprintf("dx%d", i), inputs: []int{2, 2}, output: 2, out: dx,
				do: func(in [][]float32) { neural.Backward(dx.resize(g.rows*inputs), in[0], in[1], inputs, out) }}
			weights := &graphOp{name: fmt.Sprintf("dW%d", i), inputs: []int{2, 2}, output: 2, out: dw,
				do: func(in [][]float32) { neural.WeightGradient(dw.resize(out*inputs), in[0], in[1], inputs, out) }}
			return gorgonia.Nodes{g.apply(input, dz, in[1]), g.apply(weights, dz, in[0]), g.apply(biasGradient(i, out), dz)}
		}}
}

func biasGradient(i, out int) *graphOp {
	db := newTensorView(out)
	return &graphOp{name: fmt.Sprintf("db%d", i), inputs: []int{2}, output: 1, out: db,
		do: func(in [][]float32) { neural.BiasGradient(db.resize(out), in[0]) }}
}

func (g *graph) activation(i int) *graphOp {
	units := g.settings.Layers[i+1]
	y, dz := newTensorView(1, units), newTensorView(1, units)
	return &graphOp{name: fmt.Sprintf("y%d", i), inputs: []int{2}, output: 2, out: y,
		do: func(in [][]float32) { g.settings.Activate(y.resize(g.rows*units), in[0]) },
		diff: func(in gorgonia.Nodes, y, dy *gorgonia.Node) gorgonia.Nodes {
			gradient := &graphOp{name: fmt.Sprintf("dz%d", i), inputs: []int{2, 2, 2}, output: 2, out: dz,
				do: func(in [][]float32) { g.settings.ActivationGradient(dz.resize(g.rows*units), in[2], in[0], in[1]) }}
			return gorgonia.Nodes{g.apply(gradient, in[0], y, dy)}
		}}
}

// dropout applies the same mask to the units and to their gradients.
func (g *graph) dropout(i int) *graphOp {
	units := g.settings.Layers[i+1]
	dropped := func(name string) *graphOp {
		y := newTensorView(1, units)
		return &graphOp{name: fmt.Sprintf("%s%d", name, i), inputs: []int{2}, output: 2, out: y,
			do: func(in [][]float32) {
				neural.Drop(y.resize(g.rows*units), in[0], g.settings.Dropout, g.block.Seed+uint64(i)<<48)
			}}
	}
	o := dropped("drop")
	o.diff = func(_ gorgonia.Nodes, _, dy *gorgonia.Node) gorgonia.Nodes {
		return gorgonia.Nodes{g.apply(dropped("ddrop"), dy)}
	}
	return o
}

// lossOf returns the node that sums the rows' losses. It computes their gradients at the same time.
func (g *graph) lossOf() *graphOp {
	out := g.settings.Layers[g.settings.Layers.Count()]
	loss, gradient := newTensorView(), newTensorView(1, out)
	return &graphOp{name: "loss", inputs: []int{2}, output: 0, out: loss,
		do: func(in [][]float32) {
			dz := gradient.resize(g.rows * out)
			for r := range g.block.Labels {
				lo, hi := r*out, (r+1)*out
				g.loss += g.settings.RowLoss(dz[lo:hi], in[0][lo:hi], g.p, g.block, r)
			}
			loss.resize(1)[0] = float32(g.loss)
		},
		diff: func(_ gorgonia.Nodes, loss, _ *gorgonia.Node) gorgonia.Nodes {
			made := &graphOp{name: "dloss", inputs: []int{0}, output: 2, out: gradient, do: func([][]float32) {}}
			return gorgonia.Nodes{g.apply(made, loss)}
		}}
}
