// Package mlp computes the gradients of the networks of package neural, by backpropagation. It builds a
// gorgonia graph once and reuses it. The graph's nodes are the layer functions of package neural, and
// gorgonia differentiates it (docs/adr/0018-networks.md). Package trainer passes mini-batches to a Model,
// which is safe for concurrent use.
package mlp

import (
	"sync"

	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/method/neural"
	"parley/trainer"
)

// Model is a network that learns. It holds no parameters; any number of goroutines may use
// it at once.
type Model struct {
	*neural.Model
	mu     sync.Mutex
	graphs []*graph // the graphs that no goroutine is using
}

// New returns the learner of a network.
func New(network *neural.Model) *Model { return &Model{Model: network} }

// Learn returns the weighted sum of a block's row losses, and its gradient, which overwrites the parameters in state.
// state has the first-layer weights of the block's columns except the bias column, or of all columns if the block lists
// none, followed by the parameters of the other layers.
func (m *Model) Learn(b *batch.Block, state []float32) (gradient []float32, loss float64) {
	if b.Rows() == 0 {
		clear(state)
		return state, 0
	}
	g := m.graph()
	defer m.releaseGraph(g)
	return state, g.run(b, state)
}

// ActivationBytes implements trainer.ActivationSizer. For each row and unit, a graph keeps the values before and after the
// activation function, and the gradients of both. Dropout adds a value and its gradient. It also has the
// gradients of the later layers' weights.
func (m *Model) ActivationBytes(rows int) (bytes int64) {
	s := m.Settings()
	bytes = 4 * int64(s.Layers.Tail())
	for i := range s.Layers.Count() {
		floats := 2
		if s.Activated(i) && s.Dropout > 0 {
			floats = 6
		} else if s.Activated(i) {
			floats = 4
		}
		bytes += 4 * int64(floats*s.Layers[i+1]) * int64(rows)
	}
	return bytes
}

// DropActivations implements trainer.ActivationSizer. An idle graph also refers to the parameters of its last batch.
func (m *Model) DropActivations() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.graphs = nil
}

// graph takes an idle graph, or builds a new one if there is none.
func (m *Model) graph() *graph {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := len(m.graphs); n > 0 {
		g := m.graphs[n-1]
		m.graphs = m.graphs[:n-1]
		return g
	}
	return newGraph(m.Settings(), m.Embedding())
}

func (m *Model) releaseGraph(g *graph) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.graphs = append(m.graphs, g)
}

// Hooks are the kind.Hooks of mlp and wide_deep.
type Hooks struct{ neural.Hooks }

// Learner adds backpropagation to a network.
func (Hooks) Learner(_ *plan.Plan, network trainer.Model) trainer.Model {
	return New(network.(*neural.Model))
}
