package export

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"parley/internal/artifact"
	"parley/internal/batch"
	"parley/internal/job"
	"parley/internal/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// The numbers of ONNX: the version of its format and of its operators (onnx.proto3,
// IR version 8; operator set 13).
const (
	onnxIR        = 8
	onnxOperators = 13
	onnxFloat     = 1 // TensorProto.DataType
	onnxInt64     = 7
	onnxInt       = 2 // AttributeProto.AttributeType
)

// onnx writes the graph of a model with layers: the input x [rows, columns], a Gemm and
// the activation a layer, of wide_deep the embeddings in front and the wide part beside,
// and the output, the probabilities of the classes [rows, classes], or of the positive
// class, or the mean [rows, 1].
func onnx(w io.Writer, m *artifact.Model) error {
	sizes := m.Sizes()
	layers, dim := plan.Layers(sizes.Layers), sizes.Factors
	if layers == nil {
		return param.Errorf(param.Invalid, "onnx is for mlp and wide_deep models, and this is a %s model: choose npz or safetensors, or csv or liblinear for a linear model", m.Kind)
	}
	if err := fitsONNX(4 * (int64(layers[0])*int64(layers.Width(dim)) + int64(layers.Tail()))); err != nil {
		return err
	}
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	g := &onnxGraph{}
	if err := g.parameters(m); err != nil {
		return err
	}
	if g.input = "x"; len(m.Centers) > 0 {
		g.constant("centers", []int64{m.Columns}, m.DenseCenters())
		g.input = g.node("Sub", "centered", onnxAttribute{}, "x", "centers")
	}
	margins, err := g.network(m, layers, dim, &j.Model)
	if err != nil {
		return err
	}
	if j.Data.Offset != nil && layers.LacksLinearPart(dim) {
		g.integers("last column", []int64{m.Columns - 1})
		offset := g.node("Gather", "offset", onnxAttribute{"axis", 1}, g.input, "last column")
		margins = g.node("Add", "margin", onnxAttribute{}, margins, offset)
	}
	output := g.output(margins, j.Model.RowLoss().Link, m.LabelOffset)
	_, err = w.Write(g.model(m, output, int64(layers[layers.Count()])))
	return err
}

// parameters adds the tensors of a model as constants.
func (g *onnxGraph) parameters(m *artifact.Model) error {
	params, err := m.Params()
	if err != nil {
		return err
	}
	defer params.Close()
	for _, t := range m.Tensors {
		values, err := params.Float32(t.Name)
		if err != nil {
			return err
		}
		g.constant(t.Name, t.Shape, values)
	}
	return nil
}

// network adds the nodes from the input to the margins, and returns the name of the margins. dim is the size of the
// embeddings of wide_deep, and 0 for mlp.
func (g *onnxGraph) network(m *artifact.Model, layers plan.Layers, dim int, settings *job.Model) (string, error) {
	at, first := g.input, 0
	if dim > 0 {
		fields, err := m.Fields()
		if err != nil {
			return "", err
		}
		at, first = g.embed(fields, m.Columns), 1
	}
	for i := first; i < layers.Count(); i++ {
		at = g.node("Gemm", fmt.Sprintf("z%d", i), onnxAttribute{"transB", 1}, at, fmt.Sprintf("layer%d.weight", i), fmt.Sprintf("layer%d.bias", i))
		if i+1 < layers.Count() {
			at = g.activation(settings.Activation, i, at)
		}
	}
	if dim > 0 {
		at = g.node("Add", "deep and wide", onnxAttribute{}, at, g.linear(m.Columns, layers[layers.Count()]))
	}
	if settings.FM {
		at = g.node("Add", "all", onnxAttribute{}, at, g.pairs(dim))
	}
	return at, nil
}

// output adds the nodes from the margins to the predictions, and returns the name of the predictions.
func (g *onnxGraph) output(margins string, link objective.Link, labelOffset float64) string {
	if labelOffset != 0 {
		g.constant("label_offset", []int64{1}, []float32{float32(labelOffset)})
		margins = g.node("Add", "with offset", onnxAttribute{}, margins, "label_offset")
	}
	switch link {
	case objective.MultinomialLogit:
		return g.node("Softmax", "probabilities", onnxAttribute{"axis", 1}, margins)
	case objective.Logit:
		return g.node("Sigmoid", "probability", onnxAttribute{}, margins)
	case objective.Log: // for the exposure 1
		return g.node("Exp", "rate", onnxAttribute{}, margins)
	}
	return g.node("Identity", "mean", onnxAttribute{}, margins)
}

// aroundONNX is more than a file takes beside the parameters.
const aroundONNX = 1 << 20

// fitsONNX rejects parameters of so many bytes that readers of protocol buffers, which take
// less than 2 GiB, could not read them.
func fitsONNX(bytes int64) error {
	if bytes > math.MaxInt32-aroundONNX {
		return param.Errorf(param.Invalid, "onnx files are limited to less than 2 GiB, and the model has %d bytes: choose npz or safetensors", bytes)
	}
	return nil
}

// onnxGraph builds a GraphProto.
type onnxGraph struct {
	input            string // the name of the rows, after their centers are subtracted
	nodes, constants protoMessage
	gelu             bool // there are its constants
}

// onnxAttribute is an integer attribute of a node. The zero value means none.
type onnxAttribute struct {
	name  string
	value uint64
}

// node adds a node and returns the name of its output, which is its own.
func (g *onnxGraph) node(op, name string, a onnxAttribute, inputs ...string) string {
	g.several(op, name, []string{name}, a, inputs...)
	return name
}

// several adds a node with several outputs.
func (g *onnxGraph) several(op, name string, outputs []string, a onnxAttribute, inputs ...string) {
	var n protoMessage
	for _, in := range inputs {
		n.text(1, in)
	}
	for _, out := range outputs {
		n.text(2, out)
	}
	n.text(3, name)
	n.text(4, op)
	if a.name != "" {
		var x protoMessage
		x.text(1, a.name)
		x.number(3, a.value)
		x.number(20, onnxInt)
		n.field(5, x)
	}
	g.nodes.field(1, n)
}

// embed adds the nodes between x and the first hidden layer, and returns the last.
func (g *onnxGraph) embed(fields []batch.Field, columns int64) string {
	var sizes []int64
	var rows, tables, units []string
	for i, f := range fields {
		end := columns
		if i+1 < len(fields) {
			end = int64(fields[i+1].First)
		}
		sizes = append(sizes, end-int64(f.First))
		rows, tables = append(rows, fmt.Sprintf("x.%d", i)), append(tables, fmt.Sprintf("embeddings.%d", i))
	}
	g.integers("sizes", sizes)
	g.several("Split", "fields", rows, onnxAttribute{"axis", 1}, g.input, "sizes")
	g.several("Split", "tables", tables, onnxAttribute{"axis", 0}, "embeddings", "sizes")
	for i, f := range fields {
		if f.Number {
			units = append(units, rows[i])
		} else {
			units = append(units, g.node("MatMul", fmt.Sprintf("units.%d", i), onnxAttribute{}, rows[i], tables[i]))
		}
	}
	return g.node("Add", "x1", onnxAttribute{}, g.node("Concat", "units", onnxAttribute{"axis", 1}, units...), "layer0.bias")
}

// linear adds the wide part.
func (g *onnxGraph) linear(columns int64, outputs int) string {
	g.integers("column", []int64{columns, int64(outputs)})
	return g.node("MatMul", "linear", onnxAttribute{}, g.input, g.node("Reshape", "weights", onnxAttribute{}, "wide", "column"))
}

// pairs adds what a factorization machine has: half of the sum of (x·E)² - x²·E².
func (g *onnxGraph) pairs(dim int) string {
	halves := make([]float32, dim)
	for k := range halves {
		halves[k] = 0.5
	}
	g.constant("halves", []int64{int64(dim), 1}, halves)
	of := func(op, name string, inputs ...string) string { return g.node(op, name, onnxAttribute{}, inputs...) }
	sums := of("MatMul", "sums", g.input, "embeddings")
	own := of("MatMul", "own", of("Mul", "x squared", g.input, g.input), of("Mul", "embeddings squared", "embeddings", "embeddings"))
	return of("MatMul", "pairs", of("Sub", "others", of("Mul", "sums squared", sums, sums), own), "halves")
}

// activation adds the nodes of an activation of z.
func (g *onnxGraph) activation(kind string, i int, z string) string {
	name := fmt.Sprintf("x%d", i+1)
	switch kind {
	case "relu":
		return g.node("Relu", name, onnxAttribute{}, z)
	case "tanh":
		return g.node("Tanh", name, onnxAttribute{}, z)
	}
	if !g.gelu { // for all layers
		g.gelu = true
		for _, c := range []struct {
			name  string
			value float32
		}{{"cube", 0.044715}, {"scale", 0.7978845608028654}, {"one", 1}, {"half", 0.5}} {
			g.constant("gelu."+c.name, nil, []float32{c.value})
		}
	}
	of := func(op, what string, inputs ...string) string {
		return g.node(op, name+"."+what, onnxAttribute{}, inputs...)
	}
	square := of("Mul", "square", z, z)
	cube := of("Mul", "cube", square, z)
	inner := of("Add", "inner", z, of("Mul", "small", cube, "gelu.cube"))
	t := of("Tanh", "tanh", of("Mul", "scaled", inner, "gelu.scale"))
	return g.node("Mul", name, onnxAttribute{}, of("Mul", "half", z, "gelu.half"), of("Add", "above", t, "gelu.one"))
}

// constant adds a tensor.
func (g *onnxGraph) constant(name string, shape []int64, values []float32) {
	data := make([]byte, 0, 4*len(values))
	for _, v := range values {
		data = binary.LittleEndian.AppendUint32(data, math.Float32bits(v))
	}
	g.tensor(name, shape, onnxFloat, data)
}

// integers adds a vector of them.
func (g *onnxGraph) integers(name string, values []int64) {
	var data []byte
	for _, v := range values {
		data = binary.LittleEndian.AppendUint64(data, uint64(v))
	}
	g.tensor(name, []int64{int64(len(values))}, onnxInt64, data)
}

func (g *onnxGraph) tensor(name string, shape []int64, kind uint64, data []byte) {
	var t protoMessage
	for _, n := range shape {
		t.number(1, uint64(n))
	}
	t.number(2, kind)
	t.text(8, name)
	t.field(9, data)
	g.constants.field(5, t)
}

// model returns the ModelProto of the graph.
func (g *onnxGraph) model(m *artifact.Model, output string, outputs int64) protoMessage {
	var graph, operators, model protoMessage
	graph = append(graph, g.nodes...)
	graph.text(2, "parley")
	graph = append(graph, g.constants...)
	graph.field(11, matrixInfo("x", m.Columns))
	graph.field(12, matrixInfo(output, outputs))
	operators.text(1, "")
	operators.number(2, onnxOperators)
	model.number(1, onnxIR)
	model.text(2, "parley")
	model.text(3, m.Parley)
	model.field(7, graph)
	model.field(8, operators)
	if n := len(m.Labels); n > 0 {
		labels := make([]string, n)
		for k := range labels {
			labels[k] = m.Class(k, n)
		}
		var p protoMessage
		p.text(1, "labels")
		p.text(2, strings.Join(labels, "\n"))
		model.field(14, p)
	}
	if m.Threshold != nil {
		var p protoMessage
		p.text(1, "threshold")
		p.text(2, fmt.Sprint(*m.Threshold))
		model.field(14, p)
	}
	return model
}

// matrixInfo is the ValueInfoProto of float32s [rows, columns], of any number of rows.
func matrixInfo(name string, columns int64) protoMessage {
	var rows, width, shape, tensor, kind, info protoMessage
	rows.text(2, "rows")
	width.number(1, uint64(columns))
	shape.field(1, rows)
	shape.field(1, width)
	tensor.number(1, onnxFloat)
	tensor.field(2, shape)
	kind.field(1, tensor)
	info.text(1, name)
	info.field(2, kind)
	return info
}

// protoMessage is a Protocol Buffers message that is being encoded.
type protoMessage []byte

func (m *protoMessage) number(field protowire.Number, v uint64) {
	*m = protowire.AppendVarint(protowire.AppendTag(*m, field, protowire.VarintType), v)
}

func (m *protoMessage) field(field protowire.Number, content []byte) {
	*m = protowire.AppendBytes(protowire.AppendTag(*m, field, protowire.BytesType), content)
}

func (m *protoMessage) text(field protowire.Number, s string) { m.field(field, []byte(s)) }
