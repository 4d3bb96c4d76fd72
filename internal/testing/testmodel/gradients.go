package testmodel

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// Batch returns a request with random values for the model, which keeps the tensors of the process.
func Batch(task modelprocess.Task, rows int) *modelprocess.Request {
	const tableRows = 6
	r := rand.New(rand.NewPCG(uint64(rows), 2))
	request := &modelprocess.Request{
		Task: task,
		Rows: rows,
		Seed: 7,
		Inputs: []modelprocess.Input{
			IDs(r, "user", tableRows, rows),
			IDs(r, "item", tableRows, rows),
			IDs(r, "history", tableRows, rows, HistoryLength),
			Numbers(r, "x", rows, XLength),
		},
		Tables: [][]float32{Normal(r, tableRows*Width), Normal(r, tableRows*Width)},
	}
	clear(request.Tables[0][:Width]) // the padding of "item"
	if task != modelprocess.Outputs {
		request.Inputs = append(request.Inputs, IDs(r, "click", 2, rows))
	}
	return request
}

// Normal returns n values from a normal distribution with the spread 0.5.
func Normal(r *rand.Rand, n int) []float32 {
	values := make([]float32, n)
	for i := range values {
		values[i] = float32(r.NormFloat64() / 2)
	}
	return values
}

// Numbers returns an input of random numbers.
func Numbers(r *rand.Rand, name string, shape ...int) modelprocess.Input {
	in := modelprocess.Input{Name: name}
	for _, length := range shape {
		in.Shape = append(in.Shape, int64(length))
	}
	in.Floats = Normal(r, usermodel.Elements(in.Shape))
	return in
}

// IDs returns an input of random integers from 0 to below a limit.
func IDs(r *rand.Rand, name string, limit int64, shape ...int) modelprocess.Input {
	in := Numbers(r, name, shape...)
	for range in.Floats {
		in.Integers = append(in.Integers, r.Int64N(limit))
	}
	in.Floats = nil
	return in
}

// Destinations returns a result with room for the gradients of a request to any model.
func Destinations(m *usermodel.Module, r *modelprocess.Request) *modelprocess.Result {
	result := &modelprocess.Result{Tensors: make([][]float32, len(m.Tensors))}
	for _, table := range r.Tables {
		result.Tables = append(result.Tables, make([]float32, len(table)))
	}
	for i, t := range m.Tensors {
		if t.Role != usermodel.Frozen {
			result.Tensors[i] = make([]float32, usermodel.Elements(t.Shape))
		}
	}
	return result
}

// CheckGradients compares every gradient that any model gives for a training batch with finite differences of its loss.
// It also fails if all gradients of a table or parameter are 0, which would prove nothing.
func CheckGradients(t testing.TB, p *modelprocess.Process, r *modelprocess.Request) {
	t.Helper()
	compute := func() *modelprocess.Result {
		result := Destinations(p.Module(), r)
		if err := p.Compute(t.Context(), r, result); err != nil {
			t.Fatal(err)
		}
		return result
	}
	var err error
	if r.Tensors, err = p.Initial(t.Context()); err != nil {
		t.Fatal(err)
	}
	result := compute()
	loss := func() float64 { return compute().Loss }
	for i, table := range p.Module().Tables {
		first := 0
		if table.Padded {
			first = table.Width
		}
		compareGradients(t, table.Name, r.Tables[i][first:], result.Tables[i][first:], loss)
	}
	for i, tensor := range p.Module().Tensors {
		if tensor.Role == usermodel.Parameter {
			compareGradients(t, tensor.Name, r.Tensors[i], result.Tensors[i], loss)
		}
	}
}

func compareGradients(t testing.TB, name string, values, gradient []float32, loss func() float64) {
	t.Helper()
	// The step balances the rounding of a loss in float32 against its curvature.
	const step, tolerance = 1.0 / 128, 2e-4
	var largest float64
	for i, value := range values {
		values[i] = value + step
		above := loss()
		values[i] = value - step
		want := (above - loss()) / (2 * step)
		values[i] = value
		if !(math.Abs(float64(gradient[i])-want) <= tolerance*(1+math.Abs(want))) {
			t.Errorf("the gradient of %s[%d] is %g, and finite differences give %g", name, i, gradient[i], want)
		}
		largest = max(largest, math.Abs(want))
	}
	if largest < 10*tolerance {
		t.Errorf("the largest gradient of %s is %g, which is too small to check", name, largest)
	}
}
