package onnx

import (
	"math"
	"slices"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/method/models"
)

// modelGraph builds the graph of a linear model, an additive model, boosted trees or a factorization machine.
type modelGraph struct {
	featureGraph
	model *artifact.Model
	slots []slot
}

func (g *modelGraph) build(j *job.Job) error {
	if _, err := models.Open(g.model, j); err != nil { // it checks that the tensors fit the job
		return err
	}
	t, err := g.model.Transform()
	switch {
	case err != nil:
	case t == nil || t.TakesSparse():
		err = g.addMatrix(t, j)
	case t.Columns() != g.model.Columns:
		err = param.Errorf(param.Corrupt, "%s has %d columns, but the model has %d", artifact.TransformFile, t.Columns(), g.model.Columns)
	default:
		g.slots, err = g.addFeatures(t)
	}
	if err != nil {
		return err
	}
	var terms []string
	if g.model.Kind == "gbdt" {
		terms, err = g.treeTerms()
	} else {
		terms, err = g.linearTerms(&j.Model)
	}
	if err != nil {
		return err
	}
	if margins := g.margins(terms); g.model.TellsClasses() {
		g.classOutputs(margins, j.Model.ExpectedLabel)
	} else {
		g.scalarOutputs(margins, j.Model.RowLoss())
	}
	return nil
}

// maxUnrolled is the most columns for which the input matrix of a factorization machine is split into one slot per
// column. Its sums are then taken in the same order, and rounded in the same way, as in predict.
const maxUnrolled = 256

// addMatrix adds the input of a model of sparse rows. t may be nil.
func (g *modelGraph) addMatrix(t *feature.Transform, j *job.Job) error {
	scale, weighted := float32(1), false
	if t != nil {
		scale, weighted = t.SparseSteps()
	}
	switch {
	case weighted:
		return param.Errorf(param.Invalid, "onnx cannot weight the counts of terms (data.text): train without it, or score with parley predict or parley serve")
	case j.Data.Train.Format == "vw":
		return param.Errorf(param.Invalid, "onnx cannot hash the feature names of vw data: train on a table or on libsvm, or score with parley predict or parley serve")
	case j.Data.Hash != nil:
		return param.Errorf(param.Invalid, "onnx cannot hash the feature ids: %s", withoutHashing)
	}
	g.addInput("x", floatType, g.model.Columns, "the values of the feature ids from "+g.model.FeatureName(nil, 0))
	matrix := slot{columns: int(g.model.Columns), value: g.cast(g.op("Mul", "x", tensor([]float32{scale})), doubleType)}
	if g.model.Sizes().Factors == 0 || matrix.columns > maxUnrolled {
		g.slots = []slot{matrix}
		return nil
	}
	for c := range matrix.columns {
		g.slots = append(g.slots, slot{first: c, columns: 1, value: g.column(matrix, c)})
	}
	return nil
}

func (g *modelGraph) slotOf(column int) *slot {
	return &g.slots[slices.IndexFunc(g.slots, func(s slot) bool { return s.has(column) })]
}

// center moves each column that has a center to a slot of its own, and subtracts the center.
func (g *modelGraph) center() {
	for _, c := range g.model.Centers {
		column := int(c.Column)
		s := g.slotOf(column)
		centered := slot{first: column, columns: 1, value: g.round(g.op("Sub", g.column(*s, column), c.Value))}
		s.moved = append(s.moved, column)
		g.slots = append(g.slots, centered)
	}
	slices.SortStableFunc(g.slots, func(a, b slot) int { return a.first - b.first })
}

// linearTerms returns the terms of the margins of a linear model, an additive model or a factorization machine.
func (g *modelGraph) linearTerms(settings *job.Model) ([]string, error) {
	keys, err := g.model.Keys() // for each column, its weight for each output and then its factors
	if err != nil {
		return nil, err
	}
	g.center()
	width, outputs := g.model.Layout().Width, 1
	if g.model.TellsClasses() {
		outputs = len(g.model.Labels)
	}
	weights := parameters{outputs, func(c int) []float32 { return keys[c*width:][:outputs] }}
	factors := parameters{width - outputs, func(c int) []float32 { return keys[c*width:][outputs:width] }}
	terms := []string{g.cast(vector(weights.of(len(keys)/width-1)), doubleType)} // the bias
	for _, s := range slices.Concat(g.slots, g.effects(settings.Basis)) {
		terms = append(terms, g.times(s, s.table(weights, sum)))
	}
	if factors.width > 0 {
		terms = append(terms, g.interactions(factors, outputs))
	}
	return terms, nil
}

// margins returns the margins, of shape [rows, outputs]: the sum of their terms and the logarithm of the exposure.
func (g *modelGraph) margins(terms []string) string {
	if name := g.rules.Exposure; name != "" {
		terms = append(terms, g.required(g.op("Log", g.round(g.number(name)))))
	}
	margins := g.fold("Add", terms)
	// x - x is NaN unless x is finite.
	g.reject(g.op("IsNaN", g.op("ReduceSum", g.op("Sub", margins, margins), vector([]int64{1}))))
	return margins
}

// interactions returns what a factorization machine adds: half of the sum over the factors of (Σ x·v)² - Σ (x·v)².
// The difference cancels, so the inner sums are float32 and in the order of the columns, as in linalg.FactorSums.
func (g *modelGraph) interactions(factors parameters, outputs int) string {
	square := func(x string) string { return g.op("Mul", x, x) }
	var products, squares []string
	for _, s := range g.slots {
		products = append(products, g.cast(g.times(s, s.table(factors, sum)), floatType))
		norms := s.table(factors, rootSumOfSquares)
		if s.position == "" && s.columns > 1 {
			squares = append(squares, g.cast(g.op("MatMul", square(s.value), square(g.cast(norms, doubleType))), floatType))
		} else {
			squares = append(squares, square(g.cast(g.times(s, norms), floatType)))
		}
	}
	pairs := g.op("Sub", square(g.cast(g.fold("Add", products), doubleType)), g.cast(g.fold("Add", squares), doubleType))
	byOutput := g.op("Reshape", pairs, vector([]int64{0, int64(outputs), int64(factors.width / outputs)}))
	return g.op("Mul", g.opWith("ReduceSum", intAttribute("keepdims", 0), byOutput, vector([]int64{2})), 0.5)
}

// scalarOutputs adds the outputs of a model with one margin.
func (g *modelGraph) scalarOutputs(margin string, loss objective.Loss) {
	y, name := margin, "prediction"
	switch {
	case loss.Margins:
		name = "margin"
	case loss.Link == objective.Log:
		y = g.op("Min", g.op("Exp", margin), math.MaxFloat32)
	case loss.Link == objective.Logit:
		y = g.op("Sigmoid", margin)
	}
	if clip := linalg.Doubles(g.model.Clip); len(clip) == 2 && loss.Labels.AreClasses() { // the expected label
		y = g.op("Add", g.op("Mul", y, clip[1]-clip[0]), clip[0])
	} else if len(clip) == 2 {
		y = g.op("Clip", y, clip[0], clip[1])
	}
	g.numericOutput(name, g.op("Add", g.round(y), g.model.LabelOffset), 1)
	if loss.Margins || g.model.Threshold != nil {
		g.labelOutput(g.cast(g.op("Greater", g.round(y), float64(float32(g.model.DecisionThreshold()))), int64Type))
	}
}

// classOutputs adds the outputs of a model with a margin for each class.
func (g *modelGraph) classOutputs(margins string, expectedLabel bool) {
	labels, logs := linalg.Doubles(g.model.Labels), margins
	if g.model.OneAgainstRest() { // the logarithms of the sigmoids, which do not underflow
		logs = g.op("Add", g.op("Min", margins, 0.0), g.op("Log", g.op("Sigmoid", g.op("Abs", margins))))
	}
	probabilities := g.op("Softmax", logs)
	if expectedLabel {
		mean := g.op("MatMul", probabilities, tensor(labels, int64(len(labels)), 1))
		g.numericOutput("prediction", g.op("Add", mean, g.model.LabelOffset), 1)
	}
	g.numericOutput("probabilities", probabilities, len(labels))
	if !expectedLabel {
		g.labelOutput(g.opWith("ArgMax", intAttribute("axis", 1), margins))
	}
}

func (g *modelGraph) numericOutput(name, value string, columns int) {
	name = g.node("Where", g.unique(name), nil, g.fold("Or", g.invalid), g.nameOf(math.NaN()), value)
	g.addOutput(name, doubleType, columns)
}

// labelOutput adds the label of each row's class, which is empty for a rejected row.
func (g *modelGraph) labelOutput(class string) {
	labels := append(g.model.Classes(), "")
	class = g.op("Where", g.fold("Or", g.invalid), len(labels)-1, class)
	g.addOutput(g.node("Gather", g.unique("class"), nil, g.nameOf(vector(labels)), class), stringType, 1)
}
