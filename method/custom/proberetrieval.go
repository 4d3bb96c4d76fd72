package custom

// This file checks the methods of model.retrieval on the probe batch.

import (
	"context"
	"fmt"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// retrieval describes the methods that a job names, or returns nil if it names none.
func (p *probeBatch) retrieval(ctx context.Context, process *modelprocess.Process,
	names *job.Retrieval) (*usermodel.Retrieval, error) {
	if names == nil {
		return nil, nil
	}
	query, err := p.vectorMethod(ctx, process, names.Query)
	if err != nil {
		return nil, fmt.Errorf("model.retrieval.query: %w", err)
	}
	item, err := p.vectorMethod(ctx, process, names.Item)
	if err != nil {
		return nil, fmt.Errorf("model.retrieval.item: %w", err)
	}
	if a, b := query.Outputs[0].Shape[0], item.Outputs[0].Shape[0]; a != b {
		return nil, param.Errorf(param.Invalid, "model.retrieval: %s returns vectors of %d numbers, and %s of %d: "+
			"give them the same length", query.Name, a, item.Name, b)
	}
	return &usermodel.Retrieval{Query: *query, Item: *item}, nil
}

// vectorMethod describes a method that must return one vector for each row.
func (p *probeBatch) vectorMethod(ctx context.Context, process *modelprocess.Process,
	name string) (*usermodel.Method, error) {
	m, err := process.Method(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := checkArguments(m, p.module.Encoding); err != nil {
		return nil, err
	}
	compute := p.methodBatch(ctx, process)
	if err := findOutputs(compute, m, p.rows.Values, p.batch.starts); err != nil {
		return nil, err
	}
	switch shape := m.Outputs[0].Shape; {
	case len(m.Outputs) > 1:
		return nil, param.Errorf(param.Invalid, "%s returns %d tensors: return only the vectors", name, len(m.Outputs))
	case len(shape) != 1:
		return nil, param.Errorf(param.Invalid, "%s returns the shape %v for each row: return a vector for each, "+
			"as a tensor of the shape [rows, length]", name, shape)
	}
	return m, p.checkRowsAlone(compute, m)
}

// checkRowsAlone returns an error if the vector of a row depends on the other rows of its batch. Those also decide how
// its ids are numbered. An index would keep such a vector, and rank wrongly without any error.
func (p *probeBatch) checkRowsAlone(compute methodBatch, m *usermodel.Method) error {
	const tolerance = 1e-3 // of the largest element; far above what another size of a matrix product changes
	whole, err := callRows(compute, m, &p.rows, p.batch.rows)
	if err != nil {
		return err
	}
	parts, err := callRows(inHalves(compute), m, &p.rows, p.batch.rows)
	if err != nil {
		return err
	}
	var largest, difference float64
	for i, x := range whole[0] {
		largest = max(largest, math.Abs(float64(x)))
		difference = max(difference, math.Abs(float64(x-parts[0][i])))
	}
	if difference > tolerance*largest {
		return param.Errorf(param.Invalid, "the vector that %s returns for a row depends on the other rows of its "+
			"batch: in eval mode, compute each row alone, draw no random numbers, and only look ids up", m.Name)
	}
	return nil
}

// inHalves returns a function that computes each half of a batch apart, if both have two rows.
func inHalves(compute methodBatch) methodBatch {
	return func(m *usermodel.Method, words []float32, starts []uint32) ([]modelprocess.Output, error) {
		half := len(starts) / 2
		if half < 2 {
			return compute(m, words, starts)
		}
		outputs, err := compute(m, words, starts[:half])
		if err != nil {
			return nil, err
		}
		rest, err := compute(m, words, starts[half:])
		for i := range min(len(outputs), len(rest)) {
			if o := &outputs[i]; len(o.Shape) > 0 && len(rest[i].Shape) > 0 {
				o.Shape[0] += rest[i].Shape[0]
				o.Values = slices.Concat(o.Values, rest[i].Values)
			}
		}
		return outputs, err
	}
}

func (p *probeBatch) methodBatch(ctx context.Context, process *modelprocess.Process) methodBatch {
	return func(m *usermodel.Method, words []float32, starts []uint32) ([]modelprocess.Output, error) {
		var b modelBatch
		b.set(p.module.Encoding, words, starts)
		request := b.call(p.module.Encoding, m, predictionSeed)
		request.Tables = p.initialRows(&b)
		var result modelprocess.Result
		err := process.Compute(ctx, request, &result)
		return result.Outputs, err
	}
}
