package custom

import (
	"cmp"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"

	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
)

// state is a described model with the memory of its batches.
type state struct {
	module  *usermodel.Module
	columns map[string]*column
	tables  map[string]*Array
	tensors map[string]*Array
	// received has the value of each tensor that Parley has last sent. Every batch starts from it.
	received map[string][]float32
	// sent has the shape of each table in the current batch, since the model might change that of the Array.
	sent    map[string][]int64
	batches int
}

func newState(d *Description) (*state, error) {
	s := &state{
		module:   &usermodel.Module{},
		columns:  map[string]*column{},
		tables:   map[string]*Array{},
		tensors:  map[string]*Array{},
		received: map[string][]float32{},
		sent:     map[string][]int64{},
	}
	for i, name := range slices.Concat(d.Inputs, d.Labels) {
		argument := usermodel.Argument{Name: name, LossOnly: i >= len(d.Inputs), Optional: slices.Contains(d.Optional, name)}
		s.module.Arguments = append(s.module.Arguments, argument)
		s.columns[name] = &column{}
	}
	for _, name := range d.Optional {
		if s.columns[name] == nil {
			return nil, fmt.Errorf("the optional column %q must also be among the inputs or the labels", name)
		}
	}
	for _, t := range slices.SortedFunc(slices.Values(d.Tables), func(a, b Table) int { return cmp.Compare(a.Name, b.Name) }) {
		if !isFinite(t.Mean + t.Spread) {
			return nil, fmt.Errorf("the table %q must have a finite mean and spread", t.Name)
		}
		table := usermodel.Table{Name: t.Name, Width: t.Width, Mean: t.Mean, Spread: t.Spread, Padded: t.Padded}
		s.module.Tables = append(s.module.Tables, table)
		s.tables[t.Name] = &Array{}
	}
	for _, t := range d.Tensors {
		if err := s.addTensor(t); err != nil {
			return nil, fmt.Errorf("the tensor %q %w", t.Name, err)
		}
	}
	return s, nil
}

func (s *state) addTensor(t Tensor) error {
	if slices.ContainsFunc(t.Shape, func(length int) bool { return length < 0 }) {
		return fmt.Errorf("has the negative shape %v", t.Shape)
	}
	values := make([]float32, elements(t.Shape))
	if t.Values != nil && len(t.Values) != len(values) {
		return fmt.Errorf("has %d values, but its shape %v needs %d", len(t.Values), t.Shape, len(values))
	}
	if i := slices.IndexFunc(t.Values, func(v float32) bool { return !isFinite(float64(v)) }); i >= 0 {
		return fmt.Errorf("starts with the value %v, and must be finite", t.Values[i])
	}
	copy(values, t.Values)
	role := usermodel.Role(cmp.Or(t.Role, Parameter))
	s.module.Tensors = append(s.module.Tensors, usermodel.Tensor{Name: t.Name, Shape: wide(t.Shape), Role: role})
	s.tensors[t.Name] = &Array{Shape: slices.Clone(t.Shape), Values: slices.Clone(values)}
	s.received[t.Name] = values
	return nil
}

func (d *Description) runtime() string {
	return cmp.Or(d.Runtime, "Go "+strings.TrimPrefix(runtime.Version(), "go")+" on "+runtime.GOARCH)
}

// receive reads the arrays of a request, and returns its batch.
func (s *state) receive(r *message.Reader, request *message.Header) (*Batch, error) {
	training := request.Type == message.Gradients
	for _, c := range s.columns {
		c.present = false
	}
	for _, array := range request.Arrays {
		if err := s.receiveArray(r, array); err != nil {
			return nil, fmt.Errorf("read Parley's request: %w", err)
		}
	}
	for _, table := range s.tables {
		table.resetGradient(training)
	}
	for _, t := range s.module.Tensors {
		tensor := s.tensors[t.Name]
		if t.Role != usermodel.Frozen {
			tensor.Values = append(tensor.Values[:0], s.received[t.Name]...)
		}
		tensor.resetGradient(training && t.Role == usermodel.Parameter)
	}
	s.batches++
	return &Batch{
		Rows:     request.Rows,
		Training: training,
		Rand:     newRand(request.Seed),
		columns:  s.columns,
		tables:   s.tables,
		tensors:  s.tensors,
	}, nil
}

func (s *state) receiveArray(r *message.Reader, array message.Array) error {
	slash := strings.IndexByte(array.Name, '/') + 1
	prefix, name := array.Name[:slash], array.Name[slash:]
	n := usermodel.Elements(array.Shape)
	switch {
	case prefix == message.InputPrefix && s.columns[name] != nil && len(array.Shape) > 0:
		return s.columns[name].receive(r, array)
	case prefix == message.TablePrefix && s.tables[name] != nil && len(array.Shape) == 2:
		table := s.tables[name]
		table.Shape = []int{int(array.Shape[0]), int(array.Shape[1])}
		table.Values = resized(table.Values, n)
		s.sent[name] = array.Shape
		return message.Read(r, table.Values)
	case prefix == message.TensorPrefix && s.tensors[name] != nil:
		err := message.Read(r, s.received[name])
		s.tensors[name].Values = append(s.tensors[name].Values[:0], s.received[name]...)
		return err
	}
	return fmt.Errorf("the model has no use for the array %s", array)
}

func (c *column) receive(r *message.Reader, array message.Array) error {
	c.present = true
	c.isInteger = array.DType == message.Int64
	c.length = 0
	if len(array.Shape) > 1 {
		c.length = usermodel.Elements(array.Shape[1:])
	}
	if c.isInteger {
		c.floats = c.floats[:0]
		c.integers = resized(c.integers, usermodel.Elements(array.Shape))
		return message.Read(r, c.integers)
	}
	c.floats = resized(c.floats, usermodel.Elements(array.Shape))
	return message.Read(r, c.floats)
}

func (a *Array) resetGradient(wanted bool) {
	a.Gradient = a.Gradient[:0]
	if wanted {
		a.Gradient = resized(a.Gradient, len(a.Values))
		clear(a.Gradient)
	}
}

// addTensors adds the values of all tensors to a reply.
func (s *state) addTensors(body *message.Body) {
	for _, t := range s.module.Tensors {
		message.Add(body, message.TensorPrefix+t.Name, t.Shape, s.received[t.Name])
	}
}

// addGradients adds the gradients, and the values of the buffers, to a reply.
func (s *state) addGradients(body *message.Body) (err error) {
	add := func(prefix, name string, shape []int64, values []float32) {
		if n := usermodel.Elements(shape); len(values) != n && err == nil {
			err = fmt.Errorf("the model's Loss has left %d values for %q, whose shape %v needs %d", len(values), name, shape, n)
		}
		message.Add(body, prefix+name, shape, values)
	}
	for _, t := range s.module.Tables {
		gradient := s.tables[t.Name].Gradient
		if t.Padded {
			clear(gradient[:min(t.Width, len(gradient))])
		}
		add(message.TablePrefix, t.Name, s.sent[t.Name], gradient)
	}
	for _, t := range s.module.Tensors {
		switch t.Role {
		case usermodel.Parameter:
			add(message.TensorPrefix, t.Name, t.Shape, s.tensors[t.Name].Gradient)
		case usermodel.Buffer:
			add(message.TensorPrefix, t.Name, t.Shape, s.tensors[t.Name].Values)
		}
	}
	return err
}

// checkFrozen fails if a batch has changed a frozen tensor. Comparing a large one for every batch would take too long, so
// that is done when the number of batches is a power of two.
func (s *state) checkFrozen() error {
	const small = 1 << 14
	thoroughly := s.batches&(s.batches-1) == 0
	for _, t := range s.module.Tensors {
		now, before := s.tensors[t.Name].Values, s.received[t.Name]
		if t.Role == usermodel.Frozen && (thoroughly || len(before) <= small) && !slices.Equal(now, before) {
			return fmt.Errorf("a batch has changed the frozen tensor %q: give it the role Buffer to have its changes kept", t.Name)
		}
	}
	return nil
}

func resized[T any](values []T, n int) []T { return slices.Grow(values[:0], n)[:n] }

func isFinite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }

// wide converts a shape to the type that messages have.
func wide(shape []int) []int64 {
	lengths := make([]int64, len(shape))
	for i, length := range shape {
		lengths[i] = int64(length)
	}
	return lengths
}
