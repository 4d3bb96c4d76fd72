package onnx

import (
	"fmt"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// networkGraph builds the graph of a network. Its constants have the names of the model's tensors.
type networkGraph struct {
	*graph
	input string // the name of the rows, after their centers are subtracted
	gelu  bool   // the constants of GELU have been added
}

// build adds the input x [rows, columns], a Gemm and an activation for each layer, and the output. For wide_deep it
// also adds the embeddings before the first layer, and the wide part in parallel with the layers.
func (g *networkGraph) build(m *artifact.Model, j *job.Job) error {
	layers, dim := plan.Layers(m.Sizes().Layers), m.Sizes().Factors
	g.addInput("x", floatType, m.Columns, "the feature matrix")
	if err := g.parameters(m); err != nil {
		return err
	}
	if g.input = "x"; len(m.Centers) > 0 {
		g.addConstant("centers", tensor(m.DenseCenters(), m.Columns))
		g.input = g.node("Sub", "centered", nil, "x", "centers")
	}
	margins, err := g.network(m, layers, dim, &j.Model)
	if err != nil {
		return err
	}
	if j.Data.Offset != nil && layers.LacksLinearPart(dim) {
		g.addConstant("last column", vector([]int64{m.Columns - 1}))
		offset := g.node("Gather", "offset", intAttribute("axis", 1), g.input, "last column")
		margins = g.node("Add", "margin", nil, margins, offset)
	}
	output := g.output(margins, j.Model.RowLoss().Link, m.LabelOffset)
	g.addOutput(output, floatType, layers[layers.Count()])
	return nil
}

// parameters adds the tensors of a model as constants.
func (g *networkGraph) parameters(m *artifact.Model) error {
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
		g.addConstant(t.Name, tensor(values, t.Shape...))
	}
	return nil
}

// network adds the nodes from the input to the margins, and returns the name of the margins. dim is the size of the
// embeddings of wide_deep, and 0 for mlp.
func (g *networkGraph) network(m *artifact.Model, layers plan.Layers, dim int, settings *job.Model) (string, error) {
	at, first := g.input, 0
	if dim > 0 {
		fields, err := m.Fields()
		if err != nil {
			return "", err
		}
		at, first = g.embed(fields, m.Columns), 1
	}
	for i := first; i < layers.Count(); i++ {
		at = g.node("Gemm", fmt.Sprintf("z%d", i), intAttribute("transB", 1), at, fmt.Sprintf("layer%d.weight", i), fmt.Sprintf("layer%d.bias", i))
		if i+1 < layers.Count() {
			at = g.activation(settings.Activation, i, at)
		}
	}
	if dim > 0 {
		at = g.node("Add", "deep and wide", nil, at, g.linear(m.Columns, layers[layers.Count()]))
	}
	if settings.FM {
		at = g.node("Add", "all", nil, at, g.pairs(dim))
	}
	return at, nil
}

// output adds the nodes from the margins to the predictions, and returns the name of the predictions.
func (g *networkGraph) output(margins string, link objective.Link, labelOffset float64) string {
	if labelOffset != 0 {
		g.addConstant("label_offset", tensor([]float32{float32(labelOffset)}, 1))
		margins = g.node("Add", "with offset", nil, margins, "label_offset")
	}
	switch link {
	case objective.MultinomialLogit:
		return g.node("Softmax", "probabilities", intAttribute("axis", 1), margins)
	case objective.Logit:
		return g.node("Sigmoid", "probability", nil, margins)
	case objective.Log: // for the exposure 1
		return g.node("Exp", "rate", nil, margins)
	}
	return g.node("Identity", "mean", nil, margins)
}

// embed adds the nodes between x and the first hidden layer, and returns the last.
func (g *networkGraph) embed(fields []batch.Field, columns int64) string {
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
	g.addConstant("sizes", vector(sizes))
	g.several("Split", "fields", rows, intAttribute("axis", 1), g.input, "sizes")
	g.several("Split", "tables", tables, intAttribute("axis", 0), "embeddings", "sizes")
	for i, f := range fields {
		if f.Number {
			units = append(units, rows[i])
		} else {
			units = append(units, g.node("MatMul", fmt.Sprintf("units.%d", i), nil, rows[i], tables[i]))
		}
	}
	return g.node("Add", "x1", nil, g.node("Concat", "units", intAttribute("axis", 1), units...), "layer0.bias")
}

// linear adds the wide part.
func (g *networkGraph) linear(columns int64, outputs int) string {
	g.addConstant("column", vector([]int64{columns, int64(outputs)}))
	return g.node("MatMul", "linear", nil, g.input, g.node("Reshape", "weights", nil, "wide", "column"))
}

// pairs adds the pairwise interactions of a factorization machine: half of the sum of (x·E)² - x²·E², where E are the
// embeddings.
func (g *networkGraph) pairs(dim int) string {
	halves := slices.Repeat([]float32{0.5}, dim)
	g.addConstant("halves", tensor(halves, int64(dim), 1))
	of := func(op, name string, inputs ...string) string { return g.node(op, name, nil, inputs...) }
	sums := of("MatMul", "sums", g.input, "embeddings")
	own := of("MatMul", "own", of("Mul", "x squared", g.input, g.input), of("Mul", "embeddings squared", "embeddings", "embeddings"))
	return of("MatMul", "pairs", of("Sub", "others", of("Mul", "sums squared", sums, sums), own), "halves")
}

// activation adds the nodes of an activation of z.
func (g *networkGraph) activation(kind string, i int, z string) string {
	name := fmt.Sprintf("x%d", i+1)
	switch kind {
	case "relu":
		return g.node("Relu", name, nil, z)
	case "tanh":
		return g.node("Tanh", name, nil, z)
	}
	if !g.gelu { // for all layers
		g.gelu = true
		for _, c := range []struct {
			name  string
			value float32
		}{{"cube", 0.044715}, {"scale", 0.7978845608028654}, {"one", 1}, {"half", 0.5}} {
			g.addConstant("gelu."+c.name, tensor([]float32{c.value}))
		}
	}
	of := func(op, what string, inputs ...string) string {
		return g.node(op, name+"."+what, nil, inputs...)
	}
	square := of("Mul", "square", z, z)
	cube := of("Mul", "cube", square, z)
	inner := of("Add", "inner", z, of("Mul", "small", cube, "gelu.cube"))
	t := of("Tanh", "tanh", of("Mul", "scaled", inner, "gelu.scale"))
	return g.node("Mul", name, nil, of("Mul", "half", z, "gelu.half"), of("Add", "above", t, "gelu.one"))
}
