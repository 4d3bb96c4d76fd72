package custom

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// A model sees only a batch's rows of its tables, with ids that are renumbered for that batch. A model that computes with
// such an id, or reads a whole table, would train without any error and learn nonsense. So the probe batch also runs
// under another numbering, in tables with further rows between the real ones, and all results must stay the same. The ids
// keep their order, so that a loss which sorts by them still adds its terms in the same order.

// observation is all that the model computes for the probe batch.
type observation struct {
	gradients *modelprocess.Result // with the tables' rows in the usual numbering
	outputs   []modelprocess.Output
}

// observe computes the probe batch. The dictionaries that spread selects get the other numbering; it may be nil.
func (p *probeBatch) observe(ctx context.Context, process *modelprocess.Process, spread func(dictionary int) bool) (o observation, err error) {
	b := &modelBatch{rows: p.batch.rows, inputs: slices.Clone(p.batch.inputs), absent: p.batch.absent}
	tables, positions := slices.Clone(p.tables), make([][]int, len(p.batch.tableRows))
	for d := range positions {
		if spread != nil && spread(d) {
			positions[d] = spreadPositions(len(p.batch.tableRows[d]), d)
		}
	}
	for i, in := range p.module.Encoding.Inputs {
		if in.Type == usermodel.ID && positions[in.Dictionary] != nil {
			to := positions[in.Dictionary]
			b.inputs[i].Integers = buffer.Map(b.inputs[i].Integers, func(id int64) int64 { return int64(to[id]) })
		}
	}
	for _, t := range p.keys.tables {
		if to := positions[t.dictionary]; to != nil {
			tables[t.position] = t.spreadRows(tables[t.position], to)
		}
	}
	if o.gradients, err = p.gradients(ctx, process, b, tables); err != nil {
		return o, err
	}
	for _, t := range p.keys.tables {
		if to := positions[t.dictionary]; to != nil {
			o.gradients.Tables[t.position] = t.gatherRows(o.gradients.Tables[t.position], to)
		}
	}
	o.outputs, err = p.outputs(ctx, process, b, tables)
	return o, err
}

// spreadPositions returns ascending positions for n rows, with random gaps. Row 0 stays in its place.
func spreadPositions(n, dictionary int) []int {
	const mostGap = 3
	positions := make([]int, n)
	for i := 1; i < n; i++ {
		gap := 1 + linalg.Mix(uint64(dictionary)<<32|uint64(i))%mostGap
		positions[i] = positions[i-1] + 1 + int(gap)
	}
	return positions
}

// spreadRows returns a table that has the given rows at some positions, and random rows between and after them.
func (t *tableKeys) spreadRows(rows []float32, positions []int) []float32 {
	const rowsAfter, leastSpread = 3, 0.1
	table := make([]float32, (positions[len(positions)-1]+1+rowsAfter)*t.Width)
	random := plan.NewFactorInitializer(probeSeed)
	for i := range table {
		table[i] = float32(t.Mean) + random.At(param.Key(i), 2*max(t.Spread, leastSpread))
	}
	for i, at := range positions {
		copy(table[at*t.Width:][:t.Width], rows[i*t.Width:])
	}
	return table
}

// gatherRows is the inverse of spreadRows.
func (t *tableKeys) gatherRows(table []float32, positions []int) (rows []float32) {
	for _, at := range positions {
		rows = append(rows, table[at*t.Width:][:t.Width]...)
	}
	return rows
}

// checkNumbering returns an error if the model depends on the numbering. first and second are two observations under the
// usual one. What differs even between these is random, and cannot be compared.
func (p *probeBatch) checkNumbering(ctx context.Context, process *modelprocess.Process, first, second observation) error {
	dictionaries := p.module.Encoding.Dictionaries
	effectOf := func(spread func(int) bool) (effect string, err error) {
		other, err := p.observe(ctx, process, spread)
		if modelError, ok := errors.AsType[*modelprocess.ModelError](err); ok {
			firstLine, _, _ := strings.Cut(modelError.Error(), "\n")
			return "the model fails with " + firstLine, nil
		}
		if err != nil {
			return "", err
		}
		random := p.differences(first, second)
		for _, name := range p.differences(first, other) {
			if !slices.Contains(random, name) {
				return name + " changes", nil
			}
		}
		return "", nil
	}
	if len(dictionaries) == 0 {
		return nil
	}
	effect, err := effectOf(func(int) bool { return true })
	if effect == "" {
		return err
	}
	var tables []string
	for d, dictionary := range dictionaries { // only now is it worth a batch for each, to name the table
		own, err := effectOf(func(other int) bool { return other == d })
		if err != nil {
			return err
		}
		if own != "" {
			return dependsOnNumbering(dictionary.Tables, own)
		}
		tables = append(tables, dictionary.Tables...)
	}
	return dependsOnNumbering(tables, effect)
}

func dependsOnNumbering(tables []string, effect string) error {
	names := strings.Join(tables, " and ")
	return param.Errorf(param.Invalid, "model.tables.%s: the model depends on how the ids of %s are numbered: under another "+
		"numbering, %s. Each batch has only its own rows of a table, so ids may only be looked up in it, or compared with 0 or "+
		"with each other. A tied output layer, log_q[id] or id %% 10 would train wrongly: leave %[2]s out of model.tables. "+
		"If the ids index another embedding too, or another column indexes this one, add that to model.tables instead. "+
		"For a penalty on the whole table, use model.l2",
		tables[0], names, effect)
}

// differences names the results in which two observations differ by more than rounding.
func (p *probeBatch) differences(a, b observation) (names []string) {
	x, y := a.gradients, b.gradients
	if math.IsNaN(x.Loss) != math.IsNaN(y.Loss) || math.Abs(x.Loss-y.Loss) > lossTolerance*math.Abs(x.Loss) {
		names = append(names, "the loss")
	}
	// A gradient that should be 0, such as that of a bias before BatchNorm, consists of the rounding errors of the others.
	noise := 0.0
	for i, t := range p.module.Tensors {
		if t.Role == usermodel.Parameter {
			noise = max(noise, lossTolerance*largest(x.Tensors[i]))
		}
	}
	for i, t := range p.module.Tables {
		if !areClose(x.Tables[i], y.Tables[i], noise) {
			names = append(names, "the gradient of "+t.Name)
		}
	}
	for i, t := range p.module.Tensors {
		if !areClose(x.Tensors[i], y.Tensors[i], noise) {
			names = append(names, fmt.Sprintf("the update of %s", t.Name))
		}
	}
	for i, o := range a.outputs {
		if i >= len(b.outputs) || !areClose(o.Values, b.outputs[i].Values, 0) {
			names = append(names, "the output "+o.Name)
		}
	}
	return names
}

// The relative differences that rounding may cause in a float32 loss, and in the elements of an array.
const lossTolerance, arrayTolerance = 1e-6, 1e-4

// areClose reports whether two arrays are equal apart from rounding, and from an absolute error.
func areClose(a, b []float32, noise float64) bool {
	tolerance := float64(arrayTolerance*largest(a)) + noise
	return slices.EqualFunc(a, b, func(x, y float32) bool {
		return math.Float32bits(x) == math.Float32bits(y) || math.Abs(float64(x)-float64(y)) <= tolerance
	})
}

// largest returns the largest magnitude among the finite values.
func largest(values []float32) (most float64) {
	for _, x := range values {
		if size := math.Abs(float64(x)); linalg.FiniteScalar(size) {
			most = max(most, size)
		}
	}
	return most
}
