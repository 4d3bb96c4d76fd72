// Package sql writes a linear model, an additive model or boosted trees as one SELECT statement with all feature steps,
// for DuckDB or PostgreSQL. Package export calls Write.
//
// Each input column is cast to text and parsed in SQL as internal/feature parses a cell, so that it may
// have any type. A row that predict would reject gets NULL. The package has no state.
package sql

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/predict/trees"
)

// Options say what the statement is for. The zero value reads the table input in DuckDB.
type Options struct {
	Table   string // may be qualified, as in sales.orders
	Dialect string // one of Dialects
}

// maxClasses keeps the columns of the result below PostgreSQL's limit of 1,664.
const maxClasses = 1000

// maxPostgresColumns does the same for the intermediate columns of an additive model.
const maxPostgresColumns = 1500

// maxPostgresInputs and maxPostgresResult are PostgreSQL's limits on the columns of a table and of a result.
const maxPostgresInputs, maxPostgresResult = 1600, 1664

// maxTreeBytes limits the statement of boosted trees. PostgreSQL holds at most so much in a JSONB constant, and 1 GiB
// in the stored form of a view, which is several times as long as the statement.
const maxTreeBytes = 256 << 20

// Write writes the statement for a model. A model that SQL cannot compute is rejected with param.Invalid
// before anything is written.
func Write(w io.Writer, m *artifact.Model, o Options) error {
	d, err := dialectOf(o.Dialect)
	if err != nil {
		return err
	}
	t, err := transformOf(m)
	if err != nil {
		return err
	}
	if err := d.checkColumns(t.Inputs()); err != nil {
		return err
	}
	q := &query{dialect: d, rules: t.CellRules(), known: map[string]term{}}
	if !d.postgres {
		q.fields = nestedFields(m, t)
	}
	compute := q.linearOutputs
	if m.Kind == "gbdt" {
		compute = q.treeOutputs
	}
	outputs, err := compute(m, t)
	if err != nil {
		return err
	}
	statement := q.statement(tableName(o.Table), outputs)
	if m.Kind == "gbdt" && len(statement) > maxTreeBytes {
		return param.Errorf(param.Invalid, "the statement would have %d MiB, and the limit is %d: lower model.trees or model.leaves, train with fewer categories or crosses, or choose onnx", len(statement)>>20, maxTreeBytes>>20)
	}
	_, err = io.WriteString(w, statement)
	return err
}

// linearOutputs returns the result of a linear or additive model.
func (q *query) linearOutputs(m *artifact.Model, t *feature.Transform) ([]output, error) {
	b, err := basisOf(m)
	if err != nil {
		return nil, err
	}
	var weights [][]float32
	var bias []float64
	if t.HashesNames() {
		t, weights, bias, err = q.unhash(m, t)
	} else {
		weights, bias, err = weightsOf(m)
	}
	if err != nil {
		return nil, err
	}
	outputs := q.outputs(m, kind.Of(m.Kind).Loss(""), q.margins(q.linearTerms(t.Fitted(), b, weights, bias)))
	if q.postgres && m.IsAdditive() && len(q.names) > maxPostgresColumns {
		return nil, param.Errorf(param.Invalid, "the curves need %d intermediate columns, which is too many for PostgreSQL: train with fewer features or with --model gbdt, or choose the dialect duckdb", len(q.names))
	}
	return outputs, nil
}

// treeOutputs returns the result of boosted trees.
func (q *query) treeOutputs(stored *artifact.Model, t *feature.Transform) ([]output, error) {
	m, err := trees.Read(stored)
	if err != nil {
		return nil, err
	}
	if !q.postgres && m.Leaves() > maxDuckDBLeaves {
		return nil, param.Errorf(param.Invalid, "the trees have %d leaves, and DuckDB needs too much memory for more than %d: lower model.trees or model.leaves, or choose the dialect postgres or the format onnx", m.Leaves(), maxDuckDBLeaves)
	}
	outputs := q.outputs(stored, m.Job.Model.RowLoss(), q.margins(q.treeTerms(m)))
	if n := len(t.Inputs()) + len(outputs); q.postgres && n > maxPostgresResult {
		return nil, param.Errorf(param.Invalid, "the result would have %d columns, and PostgreSQL allows %d: train with fewer features, or choose the dialect duckdb or the format onnx", n, maxPostgresResult)
	}
	return outputs, nil
}

// transformOf returns the feature steps of a model that can be written as SQL.
func transformOf(m *artifact.Model) (*feature.Transform, error) {
	if !m.IsLinear() && !m.IsAdditive() && m.Kind != "gbdt" {
		return nil, param.Errorf(param.Invalid, "sql supports the linear kinds (linear, logistic, hinge, poisson, gamma, tweedie, quantile and softmax), additive models and gbdt, not %s: train with --model gam or --model gbdt, or score with parley predict", m.Kind)
	}
	if n := len(m.Labels); n > maxClasses {
		return nil, param.Errorf(param.Invalid, "sql supports up to %d classes, but the model has %d: score with parley predict", maxClasses, n)
	}
	t, err := m.Transform()
	switch {
	case err != nil:
		return nil, err
	case t == nil || t.TakesSparse():
		return nil, param.Errorf(param.Invalid, "sql needs a model of named columns, but this one was trained on sparse rows, such as libsvm: train it on csv, jsonl, Arrow or Parquet, or export it to onnx, or a linear model to csv")
	case len(t.CellRules().Text) > 0:
		return nil, param.Errorf(param.Invalid, "sql cannot compute the text features of %s (data.text): train without that key and with --model gam or --model gbdt, which take short texts as categories, or score with parley predict", strings.Join(t.CellRules().Text, ", "))
	case t.Columns() != m.Columns:
		return nil, param.Errorf(param.Corrupt, "%s has %d columns, but the model has %d", artifact.TransformFile, t.Columns(), m.Columns)
	}
	return t, nil
}

// weightsOf returns the weights by output and column, and the bias of each output. The effects of an additive model
// follow the weights of its columns.
func weightsOf(m *artifact.Model) (weights [][]float32, bias []float64, err error) {
	keys, err := m.Keys()
	if err != nil {
		return nil, nil, err
	}
	outputs := m.Layout().Width
	columns := keys[:len(keys)-outputs]
	bias = linalg.Doubles(keys[len(columns):])
	for k := range outputs {
		weights = append(weights, artifact.Gather(nil, columns, outputs, k, 1))
		for _, c := range m.Centers {
			bias[k] -= float64(float64(weights[k][c.Column]) * c.Value)
		}
	}
	bias[0] += m.LabelOffset
	return weights, bias, nil
}

// linearTerms returns the terms of each margin of a linear or additive model.
func (q *query) linearTerms(features []feature.Fitted, b *basis.Basis, weights [][]float32, bias []float64) [][]term {
	terms := buffer.Map(bias, func(x float64) []term { return []term{number(x)} })
	if b.HasTerms() {
		q.addTerms(terms, b, features, weights)
	}
	if !q.postgres || len(features) <= blockFeatures {
		q.addEffects(terms, features, features, weights)
	} else {
		for some := range slices.Chunk(features, blockFeatures) {
			inner, own := q.newBlock(), make([][]term, len(terms))
			inner.addEffects(own, some, features, weights)
			sums := buffer.Map(own, func(effects []term) term { return join("\n      + ", append(effects, number(0))) })
			for k, sum := range q.addBlock(inner, sums) {
				terms[k] = append(terms[k], sum)
			}
		}
	}
	return terms
}

// margins returns the margin of each output: the sum of its terms, the offset and the logarithm of the exposure.
func (q *query) margins(terms [][]term) []term {
	if name := q.rules.Offset; name != "" {
		x := q.number(name)
		q.reject(sqlf("%s IS NULL", x))
		terms[0] = append(terms[0], x)
	}
	if name := q.rules.Exposure; name != "" {
		x := q.number(name)
		q.reject(sqlf("%s IS NULL OR %[1]s <= 0", x))
		terms[0] = append(terms[0], sqlf("CASE WHEN %s > 0 THEN ln(%[1]s) END", x))
	}
	return buffer.Map(terms, func(sum []term) term { return q.let(join("\n      + ", sum)) })
}

// addEffects appends what some of the features add to each output.
func (q *query) addEffects(terms [][]term, some, all []feature.Fitted, weights [][]float32) {
	if q.hashed != nil {
		q.addHashed(terms, some, all)
	}
	for _, f := range some {
		first, columns := f.Span()
		if columns == 0 {
			continue
		}
		effect := q.effect(f, all)
		for k := range terms {
			terms[k] = append(terms[k], effect(weights[k][first:first+columns]))
		}
	}
}

// output is a column of the result.
type output struct {
	name  string
	value term
}

// outputs returns the prediction, and what a classifier has beside it.
func (q *query) outputs(m *artifact.Model, loss objective.Loss, margins []term) []output {
	decide := func(score term) term {
		return sqlf("CASE WHEN %s > %s THEN %s ELSE %s END", score, number(m.DecisionThreshold()), q.label(m, 1), q.label(m, 0))
	}
	switch {
	case loss.Link == objective.MultinomialLogit:
		return q.classes(m, margins)
	case loss.Margins:
		return []output{{"prediction", decide(margins[0])}}
	case loss.Link == objective.Log:
		return []output{{"prediction", sqlf("least(%s, %s)", exp(margins[0]), number(math.MaxFloat32))}}
	case loss.Link == objective.Logit:
		p := q.let(sigmoid(margins[0]))
		if m.Threshold == nil {
			return []output{{"prediction", p}}
		}
		return []output{{"prediction", p}, {"class", decide(p)}}
	}
	return []output{{"prediction", margins[0]}}
}

// exp limits its argument, since PostgreSQL fails on overflow and underflow.
func exp(x term) term { return sqlf("exp(least(greatest(%s, -300), 300))", x) }

func sigmoid(x term) term { return sqlf("1 / (1 + %s)", exp(sqlf("-%s", x))) }

// classes returns the most probable class, the first of equal ones, and the probability of each.
func (q *query) classes(m *artifact.Model, margins []term) []output {
	top := q.let(sqlf("greatest(%s)", list(", ", margins)))
	shares, choices := make([]term, len(margins)), make([]term, len(margins))
	for k, margin := range margins {
		share := exp(sqlf("%s - %s", margin, top))
		if m.OneAgainstRest() {
			share = sigmoid(margin)
		}
		shares[k], choices[k] = q.let(share), sqlf("WHEN %s THEN %s", margin, q.label(m, k))
	}
	sum := q.let(join(" + ", shares))
	all := []output{{"prediction", sqlf("CASE %s %s END", top, list(" ", choices))}}
	for k, name := range q.probabilityNames(m.Classes()) {
		all = append(all, output{name, sqlf("%s / %s", shares[k], sum)})
	}
	return all
}

// probabilityNames names the columns by the classes, or by their positions if the dialect cannot tell these apart.
func (q *query) probabilityNames(classes []string) []string {
	names, distinct := make([]string, len(classes)), map[string]bool{}
	for k, class := range classes {
		names[k] = "probability_" + class
		distinct[q.fold(names[k])] = true
	}
	if len(distinct) < len(names) || slices.ContainsFunc(names, func(name string) bool { return !representable(name) }) {
		for k := range names {
			names[k] = fmt.Sprint("probability_", k)
		}
	}
	return names
}

// label returns a class as a literal: a number, unless the labels are names.
func (q *query) label(m *artifact.Model, k int) term {
	if len(m.LabelNames) > 0 {
		return q.quote(strings.ToValidUTF8(strings.ReplaceAll(m.LabelNames[k], "\x00", ""), "\uFFFD"))
	}
	return term{text: m.Class(k, len(m.Labels))}
}
