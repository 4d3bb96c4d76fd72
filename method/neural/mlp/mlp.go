// Package mlp computes the gradients of the networks of package neural, by backpropagation. It builds a
// gorgonia graph once and reuses it. The graph's nodes are the layer functions of package neural, and
// gorgonia differentiates it (docs/adr/0018-networks.md). Package trainer passes mini-batches to a Model,
// which is safe for concurrent use.
package mlp

import (
	"slices"
	"sync"

	"parley/internal/batch"
	"parley/internal/plan"
	"parley/method/neural"
	"parley/trainer"
)

// Model is a network that learns. It holds no parameters; any number of goroutines may use
// it at once.
type Model struct {
	*neural.Model
	mu     sync.Mutex
	graphs []*graph // idle ones
}

// New returns the learner of a network.
func New(network *neural.Model) *Model { return &Model{Model: network} }

// Learn returns the gradient of the sum of a block's row losses, each times its row's
// weight, at the parameters, in their memory, and the sum of the losses. The
// parameters are those of the block's columns but for the bias's, or of all where the
// block has no list of them, and of the tail.
func (m *Model) Learn(b *batch.Block, state []float32) (gradient []float32, loss float64) {
	if b.Rows() == 0 {
		clear(state)
		return state, 0
	}
	g := m.graph()
	defer m.releaseGraph(g)
	return state, g.run(b, state)
}

// graph returns a graph that is idle.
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

// resize returns n elements, of any values, in the memory of s if they fit.
func resize(s []float32, n int) []float32 { return slices.Grow(s[:0], n)[:n] }

// Hooks are the kind.Hooks of mlp and wide_deep.
type Hooks struct{ neural.Hooks }

// Learner adds backpropagation to a network.
func (Hooks) Learner(_ *plan.Plan, network trainer.Model) trainer.Model {
	return New(network.(*neural.Model))
}
