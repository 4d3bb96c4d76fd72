// Package graph makes a model for [custom.Serve] from a gorgonia graph, so that its gradients need not be written by hand.
//
// A [Network] builds its graph with gorgonia's own functions, from the nodes that a [Graph] gives for columns, tables and
// tensors. All values are float32. The program in examples/gorgonia is a complete model.
//
// Mind these properties of gorgonia 0.9.18:
//
//   - A graph has fixed shapes. So Forward and Loss are called once for each size of batch, and not for each batch. What
//     depends on a batch's values must be a node, which [Graph.Feed] can fill from Go.
//   - Broadcasting is explicit, as with gorgonia.BroadcastAdd. [Graph.Linear] does it for a layer's bias.
//   - Its SoftMax gives NaN for rows whose values differ much from the first row's, its random operations cannot be seeded,
//     and its BatchNorm keeps state of its own. A graph with one of them is an error. Use [Softmax], [LogSoftmax],
//     [Graph.Dropout] and [Graph.Update].
package graph

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"gorgonia.org/gorgonia"

	"parley/custom"
)

// Outputs are the nodes that a network predicts, by name. Each has one row for each row of the batch.
type Outputs map[string]*gorgonia.Node

// Network is a model as a gorgonia graph. A panic, as of gorgonia.Must, fails the job with its file and line.
type Network interface {
	// Describe is that of [custom.Model].
	Describe(s *custom.Setup) (custom.Description, error)
	// Forward builds the outputs. It must not read labels.
	Forward(g *Graph) Outputs
	// Loss builds the mean loss of the batch's rows, which is a scalar, from what Forward has returned.
	Loss(g *Graph, out Outputs) *gorgonia.Node
}

// New returns the model of a network.
func New(network Network) custom.Model { return &model{network: network} }

// maxPrograms bounds the cache of graphs. Training needs a few sizes of batch, but a server may see every size.
const maxPrograms = 16

type model struct {
	network  Network
	programs []*program // the most recently used one is last
}

// purpose is what a program's graph depends on. The columns and their lengths are the same for all batches of a job.
type purpose struct {
	rows           int
	loss, training bool
}

// program is a finished graph.
type program struct {
	purpose
	graph     *Graph
	outputs   Outputs
	loss      *gorgonia.Node
	gradients map[*leaf]*gorgonia.Node
	steps     *schedule
}

func (m *model) Describe(s *custom.Setup) (custom.Description, error) { return m.network.Describe(s) }

func (m *model) Loss(b *custom.Batch) (float64, error) {
	p, values, err := m.run(b, purpose{rows: b.Rows, loss: true, training: b.Training})
	if err != nil {
		return 0, err
	}
	for _, l := range p.graph.leaves {
		if gradient := p.gradients[l]; gradient != nil {
			l.addGradient(b, values.floats(gradient))
		}
	}
	for name, node := range p.graph.updates {
		// The node's value may be the buffer's own leaf, which is a copy, so the order of the updates does not matter.
		copy(b.Tensor(name).Values, values.floats(node))
	}
	return float64(values.floats(p.loss)[0]), nil
}

func (m *model) Outputs(b *custom.Batch) ([]custom.Output, error) {
	p, values, err := m.run(b, purpose{rows: b.Rows})
	if err != nil {
		return nil, err
	}
	var outputs []custom.Output
	for _, name := range slices.Sorted(maps.Keys(p.outputs)) {
		node := p.outputs[name]
		shape := node.Shape()
		switch {
		case len(shape) > 0 && shape[0] == b.Rows:
			shape = shape[1:]
		case b.Rows > 1: // gorgonia drops dimensions of length 1 in places
			return nil, fmt.Errorf("the output %q has the shape %v, which must begin with the batch's %d rows", name, shape, b.Rows)
		}
		outputs = append(outputs, custom.Output{Name: name, Shape: shape, Values: values.floats(node)})
	}
	return outputs, nil
}

// run computes a batch, with a graph from the cache or a new one.
func (m *model) run(b *custom.Batch, want purpose) (*program, values, error) {
	var p *program
	if i := slices.IndexFunc(m.programs, func(p *program) bool { return p.purpose == want }); i >= 0 {
		p = m.programs[i]
		m.programs = slices.Delete(m.programs, i, i+1)
	} else {
		var err error
		if p, err = m.build(b, want); err != nil {
			return nil, nil, err
		}
	}
	if len(m.programs) == maxPrograms {
		m.programs = slices.Delete(m.programs, 0, 1)
	}
	m.programs = append(m.programs, p)
	values, err := p.steps.run(b)
	return p, values, err
}

func (m *model) build(b *custom.Batch, want purpose) (*program, error) {
	g := newGraph(b)
	defer func() { g.batch = nil }()
	p := &program{purpose: want, graph: g, outputs: m.network.Forward(g)}
	var results gorgonia.Nodes
	for _, name := range slices.Sorted(maps.Keys(p.outputs)) {
		if p.outputs[name] == nil {
			return nil, fmt.Errorf("the output %q of Forward is nil", name)
		}
		results = append(results, p.outputs[name])
	}
	if want.loss {
		p.loss = m.network.Loss(g, p.outputs)
		if p.loss == nil || !p.loss.IsScalar() {
			return nil, errors.New("the network's Loss must return a scalar, such as the gorgonia.Mean of the rows' losses")
		}
		results = gorgonia.Nodes{p.loss}
	}
	for _, name := range slices.Sorted(maps.Keys(g.updates)) {
		results = append(results, g.updates[name])
	}
	var err error
	if p.steps, err = newSchedule(g, results); err != nil || !want.training {
		return p, err
	}
	gradients, err := p.differentiate()
	if err != nil {
		return nil, err
	}
	p.steps, err = newSchedule(g, append(results, gradients...))
	return p, err
}

// differentiate adds the gradients of the trained leaves on which the loss depends. Those of the others stay 0.
func (p *program) differentiate() (gorgonia.Nodes, error) {
	used := ancestors(p.graph.Expr, gorgonia.Nodes{p.loss})
	var leaves []*leaf
	var nodes gorgonia.Nodes
	for _, l := range p.graph.leaves {
		if l.addGradient != nil && slices.Contains(used, l.node) {
			leaves = append(leaves, l)
			nodes = append(nodes, l.node)
		}
	}
	if len(nodes) == 0 {
		return nil, errors.New("the loss depends on no table or parameter: build it from the outputs of Forward")
	}
	gradients, err := gorgonia.Grad(p.loss, nodes...)
	if err != nil {
		return nil, fmt.Errorf("gorgonia cannot differentiate the loss: %w", err)
	}
	p.gradients = map[*leaf]*gorgonia.Node{}
	for i, l := range leaves {
		if got, want := size(gradients[i]), size(l.node); got != want {
			return nil, fmt.Errorf("gorgonia gives %d gradients for the %d values of %s: broadcast it explicitly", got, want, l.node.Name())
		}
		p.gradients[l] = gradients[i]
	}
	return gradients, nil
}
