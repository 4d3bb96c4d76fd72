package graph_test

import (
	G "gorgonia.org/gorgonia"

	"parley/custom"
	"parley/custom/graph"
)

// classifier predicts one of three classes from a list of tags. Its job has tables: {tags: [tags]} and lengths: {tags: 10}.
type classifier struct{}

func (classifier) Describe(s *custom.Setup) (custom.Description, error) {
	return custom.Description{
		Inputs:  []string{"tags"},
		Labels:  []string{"class"},
		Tables:  []custom.Table{{Name: "tags", Width: 16, Spread: 0.1, Padded: true}},
		Tensors: []custom.Tensor{s.Normal("weight", 0.25, 16, 3), {Name: "bias", Shape: []int{3}}},
	}, nil
}

func (classifier) Forward(g *graph.Graph) graph.Outputs {
	return graph.Outputs{"logits": g.Linear(g.Mean("tags", "tags"), "weight", "bias")}
}

// Loss is the cross-entropy.
func (classifier) Loss(g *graph.Graph, out graph.Outputs) *G.Node {
	chosen := G.Must(G.HadamardProd(graph.LogSoftmax(out["logits"]), g.OneHot("class", 3)))
	return G.Must(G.Neg(G.Must(G.Mean(G.Must(G.Sum(chosen, 1))))))
}

// This is the whole main function of a model's program.
func Example() {
	custom.Serve(graph.New(classifier{}))
}
