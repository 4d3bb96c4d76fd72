package graph

import (
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/internal/usermodel/message"
	"parley/internal/usermodel/modelprocess"
)

// randomBatch returns a request for a method of testdata/cases.py, whose tables have so many rows.
func randomBatch(random *rand.Rand, method string, rows, tableRows int) *modelprocess.Request {
	floats := func(n int) (values []float32) {
		for range n {
			values = append(values, float32(random.NormFloat64()))
		}
		return values
	}
	integers := func(n, bound int) (values []int64) {
		for range n {
			values = append(values, int64(random.IntN(bound)))
		}
		return values
	}
	return &modelprocess.Request{
		Task: modelprocess.Outputs, Method: method, Rows: rows,
		Tables: [][]float32{floats(6 * tableRows), floats(6 * tableRows)},
		Inputs: []modelprocess.Input{
			{Name: "x", Shape: []int64{int64(rows), 6}, Floats: floats(6 * rows)},
			{Name: "history", Shape: []int64{int64(rows), 4}, Integers: integers(4*rows, tableRows)},
			{Name: "n", Shape: []int64{int64(rows)}, Integers: integers(rows, 10)},
		},
	}
}

// cases traces the methods of testdata/cases.py.
type cases struct {
	process *modelprocess.Process
	random  *rand.Rand
}

func (c cases) trace(t *testing.T, r *modelprocess.Request) *modelprocess.Trace {
	trace, err := c.process.Trace(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return trace
}

func (c cases) compile(t *testing.T, r *modelprocess.Request) *Program {
	trace := c.trace(t, r)
	if trace.Graph == nil {
		t.Fatalf("the module %s", trace.Refusal)
	}
	program, err := Compile(trace, r, c.process.Module().Tables)
	if err != nil {
		t.Fatal(err)
	}
	return program
}

func (c cases) checkEqual(t *testing.T, method string) {
	for _, rows := range []int{2, 3, 70} {
		program := c.compile(t, randomBatch(c.random, method, rows, 5))
		for tableRows := 1; tableRows < 20; tableRows += 3 {
			r := randomBatch(c.random, method, rows, tableRows)
			var want modelprocess.Result
			if err := c.process.Compute(t.Context(), r, &want); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want.Outputs, program.Run(r), cmpopts.EquateApprox(1e-5, 1e-5)); diff != "" {
				t.Fatalf("%d rows: %s", rows, diff)
			}
		}
	}
}

func (c cases) checkLeftToModule(t *testing.T, method string) {
	r := randomBatch(c.random, method, 20, 5)
	traced := randomBatch(c.random, method, 20, 5)
	clear(traced.Inputs[2].Integers)
	if got := c.compile(t, traced).Run(r); got != nil {
		t.Errorf("got %v", got)
	}
}

func TestGraphsEqualPyTorchOrAreRefused(t *testing.T) {
	python := os.Getenv("PARLEY_TEST_PYTHON")
	if python == "" {
		t.Skip("set PARLEY_TEST_PYTHON to a Python with PyTorch")
	}
	dir, _ := filepath.Abs("testdata")
	program := modelprocess.Program{Dir: dir, TorchFile: "cases.py", TorchName: "Cases", Python: python,
		Tables: []string{"bags", "items"}}
	pool := modelprocess.NewPool(program, modelprocess.Options{Print: func(line string) { t.Log(line) }})
	defer pool.Close()
	err := pool.Do(t.Context(), func(p *modelprocess.Process) error {
		c := cases{p, rand.New(rand.NewPCG(1, 2))}
		for method, reason := range map[string]string{
			"branch":        "_local_scalar_dense",
			"caught":        "_local_scalar_dense",
			"best_position": "returns",
			"listed":        "reads the values",
			"selected":      "aten.index",
			"clock":         "calls time",
			"calendar":      "calls datetime.now",
			"counting":      "something else",
			"table_rows":    "something else",
			"whole_table":   "reads a table",
			"into_constant": "aten.add_",
			"rounding":      "aten.div",
			"remembering":   "aten.add",
			"doubles":       "aten._to_copy",
		} {
			trace := c.trace(t, randomBatch(c.random, method, 4, 5))
			if trace.Graph != nil || !strings.Contains(trace.Refusal, reason) {
				t.Errorf("%s: the refusal is %q, want %q", method, trace.Refusal, reason)
			}
		}
		// The module has kept a tensor of a trace, which must not break it.
		later := randomBatch(c.random, "remembering", 4, 5)
		if err := p.Compute(t.Context(), later, new(modelprocess.Result)); err != nil {
			t.Error(err)
		}
		for _, method := range []string{"", "attention", "sequences", "picking", "pooling", "layouts", "in_place",
			"arithmetic", "by_rows"} {
			t.Run(method, func(t *testing.T) { c.checkEqual(t, method) })
		}
		for _, method := range []string{"large_integers", "beyond_the_embedding", "not_finite"} {
			t.Run(method, func(t *testing.T) { c.checkLeftToModule(t, method) })
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// transposing returns the graph that transposes the input x of 2 rows and 3 columns.
func transposing() *message.Graph {
	views := []message.View{{Buffer: 1, Strides: []int{1, 2}}, {Buffer: 0, Strides: []int{3, 1}}}
	return &message.Graph{
		Buffers: []message.Buffer{{Source: "input/x", Length: 6}, {Length: 6}},
		Steps:   []message.GraphStep{{Op: "copy", Shape: []int{2, 3}, Operands: views}},
		Outputs: []message.GraphOutput{{Name: "y", Shape: []int64{3, 2}, Buffer: 1}},
	}
}

func TestMalformedGraphsAreRefused(t *testing.T) {
	x := modelprocess.Input{Name: "x", Shape: []int64{2, 3}, Integers: []int64{1, 2, 3, 4, 5, 6}}
	r := &modelprocess.Request{Inputs: []modelprocess.Input{x}}
	program, err := Compile(&modelprocess.Trace{Graph: transposing()}, r, nil)
	if err != nil || !slices.Equal(program.Run(r)[0].Values, []float32{1, 4, 2, 5, 3, 6}) {
		t.Fatalf("the transpose is wrong (%v)", err)
	}
	if x.Integers[0] = 1<<24 + 1; program.Run(r) != nil {
		t.Error("an integer was rounded")
	}
	for i, damage := range []func(*message.Graph){
		func(g *message.Graph) { g.Buffers[0].Length = 7 },
		func(g *message.Graph) { g.Buffers[1].Length = math.MaxInt32 },
		func(g *message.Graph) { g.Buffers[1].Source = "constant/0" },
		func(g *message.Graph) { g.Steps[0].Op = "add" },
		func(g *message.Graph) { g.Steps[0].Op = "matmul" },
		func(g *message.Graph) { g.Steps[0].Operands[1].Offset = 1 },
		func(g *message.Graph) { g.Steps[0].Operands[1].Buffer = 2 },
		func(g *message.Graph) { g.Steps[0].Operands[0].Strides[1] = -2 },
		func(g *message.Graph) { g.Outputs[0].Shape[0] = 4 },
	} {
		g := transposing()
		damage(g)
		if _, err := Compile(&modelprocess.Trace{Graph: g}, r, nil); err == nil {
			t.Errorf("damage %d was not noticed", i)
		}
	}
}
