package custom

// This file computes the outputs of a model by a method: forward, or any other of a PyTorch module.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// call returns a request for the outputs of a method, which still lacks its tables and tensors.
func (b *modelBatch) call(e *usermodel.Encoding, m *usermodel.Method, seed uint64) *modelprocess.Request {
	r := &modelprocess.Request{Task: modelprocess.Outputs, Method: m.Name, Rows: b.rows, Seed: seed}
	for i, in := range b.inputs {
		if m.Reads(e.Inputs[i].Name) && !b.absent[i] {
			r.Inputs = append(r.Inputs, in)
		}
	}
	return r
}

// methodBatch computes a method for the rows whose words begin at the given positions.
type methodBatch func(m *usermodel.Method, words []float32, starts []uint32) ([]modelprocess.Output, error)

// callRows returns the values of each output of a method for some rows, row by row. size is run.batch.
// The values of bad rows are 0.
func callRows(compute methodBatch, m *usermodel.Method, rows *batch.CSR, size int) ([][]float32, error) {
	values := buffer.Map(m.Outputs, func(o usermodel.Output) []float32 {
		return make([]float32, rows.Rows()*usermodel.Elements(o.Shape))
	})
	for some := range slices.Chunk(goodRows(rows), max(leastBatch, size)) {
		outputs, err := compute(m, rows.Values, startsOf(rows, some))
		for i := 0; i < len(values) && err == nil; i++ {
			err = scatterOutput(values[i], some, &m.Outputs[i], outputs, max(2, len(some))) // see modelBatch.set
		}
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

// findOutputs sets the outputs of a method to those that have a part for each row. It computes the rows at starts, and
// a batch with one more row, which tells them from others.
func findOutputs(compute methodBatch, m *usermodel.Method, words []float32, starts []uint32) error {
	outputs, err := compute(m, words, starts)
	if err != nil {
		return err
	}
	others, err := compute(m, words, append(slices.Clone(starts), starts[0]))
	if err != nil {
		return err
	}
	if m.Outputs = outputsByRow(outputs, others, len(starts)); m.Outputs == nil {
		return param.Errorf(param.Invalid, "%s returns nothing with a value for each row: let it return a tensor "+
			"whose first dimension is the batch", m.Name)
	}
	return nil
}

// outputsByRow returns the outputs of a batch of so many rows whose first dimension is the batch. others are those of a
// batch with one more row.
func outputsByRow(outputs, others []modelprocess.Output, rows int) (byRow []usermodel.Output) {
	for _, o := range outputs {
		isByRow := func(other modelprocess.Output) bool {
			return other.Name == o.Name && len(o.Shape) > 0 && o.Shape[0] == int64(rows) &&
				slices.Equal(other.Shape, slices.Concat([]int64{int64(rows + 1)}, o.Shape[1:]))
		}
		if slices.ContainsFunc(others, isByRow) && len(o.Values) > 0 {
			byRow = append(byRow, usermodel.Output{Name: o.Name, Shape: slices.Clone(o.Shape[1:])})
		}
	}
	return byRow
}

// checkArguments returns an error unless the rows of a model have the columns that a method needs, and at least one.
func checkArguments(m *usermodel.Method, e *usermodel.Encoding) error {
	columns := buffer.Map(e.Inputs, func(in usermodel.Input) string { return in.Name })
	isColumn := func(a usermodel.Argument) bool { return slices.Contains(columns, a.Name) }
	for _, a := range m.Arguments {
		if !isColumn(a) && (!a.Optional || !slices.ContainsFunc(m.Arguments, isColumn)) {
			return param.Errorf(param.Invalid, "the argument %s of %s is no column that the model has read in "+
				"training: name it after one of %s. In place of a dictionary, take each column as an argument",
				a.Name, m.Name, strings.Join(columns, ", "))
		}
	}
	return nil
}

// Method describes a method of the module. It starts a process, unless model.retrieval names the method.
func (s *Saved) Method(ctx context.Context, name string) (m *usermodel.Method, err error) {
	switch r := s.module.Retrieval; {
	case s.job.Model.Torch == "":
		return nil, param.Errorf(param.Invalid, "only a PyTorch module has methods, and this model has model.command")
	case r != nil && name == r.Query.Name:
		return &r.Query, nil
	case r != nil && name == r.Item.Name:
		return &r.Item, nil
	}
	err = s.use(ctx, func(p *modelprocess.Process, _ *processState) (err error) {
		m, err = p.Method(ctx, name)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := checkArguments(m, s.module.Encoding); err != nil {
		return nil, err
	}
	err = findOutputs(s.methodBatch(ctx), m, rowOfOnes(s.module.Encoding), []uint32{0, 0})
	if _, fails := errors.AsType[*modelprocess.ModelError](err); fails {
		return nil, fmt.Errorf("on trial rows in which every value is 1: %w", err)
	}
	return m, err
}

// rowOfOnes returns the words of a row that shows the shapes of a method's outputs before any data is read. Zeros would
// be empty lists and lengths of 0, which many modules refuse.
func rowOfOnes(e *usermodel.Encoding) (words []float32) {
	one := map[usermodel.InputType][]float32{
		usermodel.Float:   {1},
		usermodel.Integer: {math.Float32frombits(1), 0},
		usermodel.ID:      {math.Float32frombits(usermodel.UnseenRow)},
	}
	for _, in := range e.Inputs {
		words = append(words, slices.Repeat(one[in.Type], in.Elements())...)
	}
	return words
}

// Call returns the values of each output of a method for some rows, row by row. Those of bad rows are 0. m is a result
// of Method, or nil for forward.
func (s *Saved) Call(ctx context.Context, m *usermodel.Method, rows *batch.CSR) ([][]float32, error) {
	return callRows(s.methodBatch(ctx), cmp.Or(m, s.forward), rows, s.job.Run.Batch)
}

func (s *Saved) methodBatch(ctx context.Context) methodBatch {
	return func(m *usermodel.Method, words []float32, starts []uint32) ([]modelprocess.Output, error) {
		request, _, err := s.requestFor(m, words, starts)
		if err != nil {
			return nil, err
		}
		return s.compute(ctx, request)
	}
}

// requestFor returns the request for the outputs of a methodBatch, and modelBatch.absent.
func (s *Saved) requestFor(m *usermodel.Method, words []float32,
	starts []uint32) (*modelprocess.Request, []bool, error) {
	var b modelBatch
	b.set(s.module.Encoding, words, starts)
	request := b.call(s.module.Encoding, m, predictionSeed)
	return request, b.absent, s.readTables(request, &b)
}

// compute has a process compute the outputs of a request, which it does not change.
func (s *Saved) compute(ctx context.Context, request *modelprocess.Request) ([]modelprocess.Output, error) {
	var result modelprocess.Result
	err := s.use(ctx, func(p *modelprocess.Process, has *processState) error {
		return has.computeWith(ctx, p, s.dense, new(*request), &result)
	})
	return result.Outputs, err
}
