package graph_test

import (
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	G "gorgonia.org/gorgonia"

	"parley/custom"
	"parley/custom/graph"
	"parley/internal/testing/testmodel"
	"parley/internal/usermodel/modelprocess"
)

const width, length, tableRows = 3, 4, 5

// network has the same columns and parameters in all tests. Its hidden layer is the part that varies.
type network func(g *graph.Graph) *G.Node

var networks = map[string]network{
	"lookup": func(g *graph.Graph) *G.Node {
		return G.Must(G.HadamardProd(g.Lookup("item", "item"), g.Column("x")))
	},
	"mean and dropout": func(g *graph.Graph) *G.Node {
		return g.Dropout(G.Must(G.Add(g.Mean("item", "history"), g.Lookup("item", "item"))), 0.25)
	},
	"list": func(g *graph.Graph) *G.Node {
		return G.Must(G.Sum(G.Must(G.Tanh(g.Lookup("item", "history"))), 1))
	},
	// The tape machine of gorgonia overwrites h here, while the reshaped node still needs it.
	"reshape": func(g *graph.Graph) *G.Node {
		h := G.Must(G.Add(g.Lookup("item", "item"), g.Column("x")))
		flat := G.Must(G.Tanh(G.Must(G.Reshape(h, []int{g.Rows * width}))))
		return G.Must(G.HadamardProd(G.Must(G.Reshape(flat, []int{g.Rows, width})), h))
	},
	"attention in the batch": func(g *graph.Graph) *G.Node {
		h := g.Lookup("item", "item")
		return G.Must(G.Mul(graph.Softmax(G.Must(G.Mul(h, G.Must(G.Transpose(h))))), h))
	},
	"concat and slice": func(g *graph.Graph) *G.Node {
		both := G.Must(G.Concat(1, g.Column("x"), g.Lookup("item", "item")))
		return G.Must(G.Reshape(G.Must(G.Slice(both, nil, G.S(2, 2+width))), []int{g.Rows, width}))
	},
	"buffer": func(g *graph.Graph) *G.Node {
		g.Update("sum", G.Must(G.Add(g.Tensor("sum"), G.Must(G.Sum(g.Column("x"))))))
		return G.Must(G.Mul(g.Lookup("item", "item"), G.NewConstant(float32(2))))
	},
}

// faulty has networks that must fail, by a part of their error.
var faulty = map[string]network{
	"use graph.Softmax":   func(g *graph.Graph) *G.Node { return G.Must(G.SoftMax(g.Column("x"))) },
	"Dropout cannot":      func(g *graph.Graph) *G.Node { return G.Must(G.Dropout(g.Column("x"), 0.5)) },
	"random nodes cannot": func(g *graph.Graph) *G.Node { return G.GaussianRandomNode(g.Expr, G.Float32, 0, 1, g.Rows, width) },
	`the variable "own"`: func(g *graph.Graph) *G.Node {
		return G.NewMatrix(g.Expr, G.Float32, G.WithShape(g.Rows, width), G.WithName("own"), G.WithInit(G.GlorotN(1)))
	},
	"graph_test.go:":      func(g *graph.Graph) *G.Node { return G.Must(G.Add(g.Column("x"), g.Column("history"))) },
	`no table "misspelt"`: func(g *graph.Graph) *G.Node { return g.Lookup("misspelt", "item") },
}

func (network) Describe(s *custom.Setup) (custom.Description, error) {
	return custom.Description{
		Inputs: []string{"item", "history", "x"},
		Labels: []string{"class"},
		Tables: []custom.Table{{Name: "item", Width: width, Spread: 1}},
		Tensors: []custom.Tensor{
			s.Normal("weight", 1, width, 2),
			s.Normal("bias", 1, 2),
			{Name: "scale", Values: []float32{0.8}},
			{Name: "sum", Role: custom.Buffer, Values: []float32{10}},
		},
	}, nil
}

func (n network) Forward(g *graph.Graph) graph.Outputs {
	logits := G.Must(G.Mul(g.Linear(n(g), "weight", "bias"), g.Tensor("scale")))
	return graph.Outputs{"logits": logits, "probabilities": graph.Softmax(logits)}
}

func (network) Loss(g *graph.Graph, out graph.Outputs) *G.Node {
	chosen := G.Must(G.HadamardProd(graph.LogSoftmax(out["logits"]), g.OneHot("class", 2)))
	return G.Must(G.Neg(G.Must(G.Mean(G.Must(G.Sum(chosen, 1))))))
}

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "network" {
		if n := networks[os.Args[2]]; n != nil {
			custom.Serve(graph.New(n))
		}
		custom.Serve(graph.New(faulty[os.Args[2]]))
	}
	os.Exit(m.Run())
}

// with runs a test with a new process of a network.
func with(t *testing.T, name string, test func(p *modelprocess.Process)) {
	t.Helper()
	self, _ := os.Executable()
	program := modelprocess.Program{Dir: t.TempDir(), Command: []string{self, "network", name}, Tables: []string{"item"}}
	pool := modelprocess.NewPool(program, modelprocess.Options{})
	defer pool.Close()
	err := pool.Do(t.Context(), func(p *modelprocess.Process) error {
		test(p)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func batch(task modelprocess.Task, rows int) *modelprocess.Request {
	r := rand.New(rand.NewPCG(1, 2))
	return &modelprocess.Request{
		Task:   task,
		Rows:   rows,
		Seed:   3,
		Tables: [][]float32{testmodel.Normal(r, tableRows*width)},
		Inputs: []modelprocess.Input{
			testmodel.Numbers(r, "x", rows, width),
			testmodel.IDs(r, "item", tableRows, rows),
			testmodel.IDs(r, "history", tableRows, rows, length),
			testmodel.IDs(r, "class", 2, rows),
		},
	}
}

func compute(t *testing.T, p *modelprocess.Process, r *modelprocess.Request) *modelprocess.Result {
	t.Helper()
	result := testmodel.Destinations(p.Module(), r)
	if err := p.Compute(t.Context(), r, result); err != nil {
		t.Fatal(err)
	}
	return result
}

func TestGradientsMatchFiniteDifferences(t *testing.T) {
	for name := range networks {
		t.Run(name, func(t *testing.T) {
			with(t, name, func(p *modelprocess.Process) {
				for _, rows := range []int{2, width, 7} {
					testmodel.CheckGradients(t, p, batch(modelprocess.Gradients, rows))
				}
			})
		})
	}
}

// Gorgonia treats dimensions of length 1 specially, and a server often gets a single row.
func TestOneRowIsPredictedAsAmongOthers(t *testing.T) {
	for name := range networks {
		if name == "attention in the batch" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			with(t, name, func(p *modelprocess.Process) {
				r := batch(modelprocess.Outputs, 5)
				want := compute(t, p, r).Outputs
				for i := range want {
					want[i].Shape[0] = 1
					want[i].Values = want[i].Values[:2]
				}
				r.Rows = 1
				for i := range r.Inputs {
					in := &r.Inputs[i]
					in.Shape[0] = 1
					in.Floats = in.Floats[:len(in.Floats)/5]
					in.Integers = in.Integers[:len(in.Integers)/5]
				}
				if diff := cmp.Diff(want, compute(t, p, r).Outputs, cmpopts.EquateApprox(0, 1e-6)); diff != "" {
					t.Error(diff)
				}
				r.Task = modelprocess.Loss
				class := r.Inputs[3].Integers[0]
				if got, want := compute(t, p, r).Loss, -math.Log(float64(want[1].Values[class])); math.Abs(got-want) > 1e-5 {
					t.Errorf("the loss is %g, want %g", got, want)
				}
			})
		})
	}
}

func TestRebuiltGraphsGiveTheSameBits(t *testing.T) {
	with(t, "mean and dropout", func(p *modelprocess.Process) {
		want := compute(t, p, batch(modelprocess.Gradients, 6))
		for rows := 7; rows < 30; rows++ { // more than the cache holds
			compute(t, p, batch(modelprocess.Gradients, rows))
		}
		r := batch(modelprocess.Gradients, 6)
		if diff := cmp.Diff(want, compute(t, p, r)); diff != "" {
			t.Error(diff)
		}
		r.Seed++
		if compute(t, p, r).Loss == want.Loss {
			t.Error("dropout does not depend on the seed")
		}
	})
}

func TestSoftmaxOfUnlikeRows(t *testing.T) {
	with(t, "lookup", func(p *modelprocess.Process) {
		r := batch(modelprocess.Outputs, 2)
		r.Inputs[0].Floats = []float32{200, 0, 0, 1, 2, 0}
		r.Tables[0] = slices.Repeat([]float32{1}, tableRows*width)
		r.Tensors = [][]float32{{1, 0, 0, 1, 0, 0}, {0, 0}, {1}, nil}
		want := []float32{1, 0, 1 / (1 + math.E), math.E / (1 + math.E)}
		if diff := cmp.Diff(want, compute(t, p, r).Outputs[1].Values, cmpopts.EquateApprox(0, 1e-6)); diff != "" {
			t.Error(diff)
		}
	})
}

func TestUpdateSetsABuffer(t *testing.T) {
	with(t, "buffer", func(p *modelprocess.Process) {
		r := batch(modelprocess.Gradients, 2)
		r.Inputs[0].Floats = []float32{1, 2, 3, 4, 5, 6}
		for range 2 {
			if got := compute(t, p, r).Tensors[3][0]; got != 31 {
				t.Errorf("the buffer is %g, want 10 + 21", got)
			}
		}
	})
}

func TestFaultyNetworks(t *testing.T) {
	for want := range faulty {
		with(t, want, func(p *modelprocess.Process) {
			r := batch(modelprocess.Gradients, 2)
			err := p.Compute(t.Context(), r, testmodel.Destinations(p.Module(), r))
			if first, _, _ := strings.Cut(errorText(err), "\n"); !strings.Contains(first, want) {
				t.Errorf("got %v, want an error with %q", err, want)
			}
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
