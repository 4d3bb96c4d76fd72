package graph

import (
	"fmt"

	"gorgonia.org/gorgonia"

	"parley/custom"
)

// Linear returns x·weight + bias, for a matrix x (rows, in) and the names of two tensors (in, out) and (out).
func (g *Graph) Linear(x *gorgonia.Node, weight, bias string) *gorgonia.Node {
	product := gorgonia.Must(gorgonia.Mul(x, g.Tensor(weight)))
	return gorgonia.Must(gorgonia.BroadcastAdd(product, g.Tensor(bias), nil, []byte{0}))
}

// Dropout sets each value of x to 0 with a probability, and scales the others up. It returns x itself outside training.
func (g *Graph) Dropout(x *gorgonia.Node, probability float64) *gorgonia.Node {
	if !(probability >= 0 && probability < 1) {
		panic(fmt.Sprintf("the probability of dropout is %v, and must be at least 0 and below 1", probability))
	}
	if !g.Training || probability == 0 {
		return x
	}
	fill := func(b *custom.Batch, values []float32) {
		for i := range values {
			if b.Rand.Float64() >= probability {
				values[i] = float32(1 / (1 - probability))
			}
		}
	}
	return gorgonia.Must(gorgonia.HadamardProd(x, g.Feed(fill, x.Shape()...)))
}

// LogSoftmax returns the logarithm of the softmax of each row of a matrix. It does not overflow.
func LogSoftmax(x *gorgonia.Node) *gorgonia.Node {
	if x.Dims() != 2 {
		panic(fmt.Sprintf("a softmax needs a matrix, and has got the shape %v", x.Shape()))
	}
	minus := func(matrix, perRow *gorgonia.Node) *gorgonia.Node {
		return gorgonia.Must(gorgonia.BroadcastSub(matrix, perRow, nil, []byte{1}))
	}
	shifted := minus(x, gorgonia.Must(gorgonia.Max(x, 1)))
	sums := gorgonia.Must(gorgonia.Sum(gorgonia.Must(gorgonia.Exp(shifted)), 1))
	return minus(shifted, gorgonia.Must(gorgonia.Log(sums)))
}

// Softmax returns the softmax of each row of a matrix. It does not overflow.
func Softmax(x *gorgonia.Node) *gorgonia.Node { return gorgonia.Must(gorgonia.Exp(LogSoftmax(x))) }
