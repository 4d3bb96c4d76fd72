// Command gorgonia is a recommender for the orders of examples/shop, as a gorgonia graph that Parley trains.
//
// It learns a vector for each customer and each product. The other products of a batch serve as negative examples, so the
// data needs no label.
package main

import (
	G "gorgonia.org/gorgonia"

	"parley/custom"
	"parley/custom/graph"
)

// width is the length of the vectors.
const width = 8

type recommender struct{}

func (recommender) Describe(s *custom.Setup) (custom.Description, error) {
	return custom.Description{
		Inputs: []string{"customer", "product"},
		Tables: []custom.Table{
			{Name: "customers", Width: width, Spread: 0.1},
			{Name: "products", Width: width, Spread: 0.1},
		},
		Tensors: []custom.Tensor{
			s.Normal("tower.weight", 0.35, width, width),
			{Name: "tower.bias", Shape: []int{width}},
		},
	}, nil
}

func (recommender) Forward(g *graph.Graph) graph.Outputs {
	customer := g.Dropout(g.Lookup("customers", "customer"), 0.2)
	query := G.Must(G.Tanh(g.Linear(customer, "tower.weight", "tower.bias")))
	candidate := g.Lookup("products", "product")
	score := G.Must(G.Sum(G.Must(G.HadamardProd(query, candidate)), 1))
	return graph.Outputs{"query": query, "candidate": candidate, "score": score}
}

// Loss is the cross-entropy of choosing each row's own product from all those of the batch.
func (recommender) Loss(g *graph.Graph, out graph.Outputs) *G.Node {
	scores := G.Must(G.Mul(out["query"], G.Must(G.Transpose(out["candidate"]))))
	scores = G.Must(G.Add(scores, g.Feed(maskRepeats, g.Rows, g.Rows)))
	own := G.Must(G.HadamardProd(graph.LogSoftmax(scores), g.Feed(identity, g.Rows, g.Rows)))
	return G.Must(G.Neg(G.Must(G.Mean(G.Must(G.Sum(own, 1))))))
}

// maskRepeats keeps a row's product from being its negative example where another row has it too.
func maskRepeats(b *custom.Batch, mask []float32) {
	products := b.Integers("product")
	for i, own := range products {
		for j, other := range products {
			if i != j && own == other {
				mask[i*b.Rows+j] = -1e4
			}
		}
	}
}

func identity(b *custom.Batch, matrix []float32) {
	for i := range b.Rows {
		matrix[i*b.Rows+i] = 1
	}
}

func main() { custom.Serve(graph.New(recommender{})) }
