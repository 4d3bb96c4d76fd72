package custom

// This file lets a server compute the batches of a PyTorch module without calling its process. Once a shape of batches
// has come often, the process traces the module, and package graph computes further batches of that shape.
//
// A trace is refused unless it holds for all values of the inputs. The graph is also compared with the module on the
// requests themselves: on the first ones, and after that on ever fewer. These get the module's own outputs.

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/process/panics"
	"parley/internal/usermodel"
	"parley/internal/usermodel/graph"
	"parley/internal/usermodel/modelprocess"
)

const (
	// A shape is traced after so many batches, which together have cost about as much as a trace does.
	tracedAfter = 32
	// So many batches must have had the module's outputs before a graph is believed.
	checkedBatches = 8
	// mostShapes and mostConstants bound the memory of a model's graphs. They share the constants that are equal.
	mostShapes    = 1024
	mostConstants = 1 << 24
)

// graphs computes batches by a graph where there is one, and otherwise by the module. It is safe for concurrent use.
type graphs struct {
	tables []usermodel.Table
	now    func() time.Time // nil if the model has no graphs
	// module and trace call a process.
	module func(context.Context, *modelprocess.Request) ([]modelprocess.Output, error)
	trace  func(context.Context, *modelprocess.Request) (*modelprocess.Trace, error)
	// stopped is called once for each method that can have no graph, with the reason.
	stopped func(method, reason string)
	running panics.WaitGroup

	mu struct {
		sync.Mutex
		shapes    map[shapeKey]*shape
		stopped   []string // methods
		isTracing bool     // one trace at a time leaves the other processes to the requests
		constants map[[sha256.Size]byte][]float32
		values    int // of constants
	}
}

// shapeKey has all that a graph depends on.
type shapeKey struct {
	method string
	rows   int
	absent string // modelBatch.absent
}

// shape is the state of the batches with one shapeKey. The lock of graphs guards it.
type shape struct {
	batches  int
	isTraced bool           // a trace has begun
	program  *graph.Program // nil if the module computes the batches
	passed   int            // the batches for which the program has had the module's outputs
	faster   int            // those of them in which it was faster
}

func newGraphs(tables []usermodel.Table) *graphs {
	g := &graphs{tables: tables}
	g.mu.shapes = map[shapeKey]*shape{}
	g.mu.constants = map[[sha256.Size]byte][]float32{}
	return g
}

// outputs returns the outputs of a request, which the caller must not change afterwards. absent is modelBatch.absent.
func (g *graphs) outputs(ctx context.Context, r *modelprocess.Request, absent []bool) ([]modelprocess.Output, error) {
	s, program, isChecked := g.plan(r, shapeKey{r.Method, r.Rows, string(buffer.View[byte](absent))})
	if program == nil {
		return g.module(ctx, r)
	}
	began := g.now()
	outputs := program.Run(r)
	if outputs != nil && !isChecked {
		return outputs, nil
	}
	between := g.now()
	want, err := g.module(ctx, r)
	_, raises := errors.AsType[*modelprocess.ModelError](err)
	if outputs != nil && (err == nil || raises) {
		isAlike := err == nil && slices.EqualFunc(want, outputs, areAlikeOutputs)
		g.noteCheck(s, r.Method, isAlike, between.Sub(began), g.now().Sub(between))
	}
	return want, err
}

func areAlikeOutputs(a, b modelprocess.Output) bool {
	return a.Name == b.Name && slices.Equal(a.Shape, b.Shape) && areAlike(a.Values, b.Values)
}

// plan counts a batch, and starts a trace if one is due. It returns the batch's program, or nil.
func (g *graphs) plan(r *modelprocess.Request, key shapeKey) (s *shape, _ *graph.Program, isChecked bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s = g.mu.shapes[key]
	if slices.Contains(g.mu.stopped, key.method) || s == nil && len(g.mu.shapes) == mostShapes {
		return nil, nil, false
	}
	if s == nil {
		s = new(shape)
		g.mu.shapes[key] = s
	}
	s.batches++
	if s.batches >= tracedAfter && !s.isTraced && !g.mu.isTracing {
		s.isTraced = true
		g.mu.isTracing = true
		g.running.Go(func() { g.prepare(s, r) })
	}
	return s, s.program, s.passed < checkedBatches || s.batches&(s.batches-1) == 0 // at the powers of two
}

// prepare gives a shape its program, if it can have one.
func (g *graphs) prepare(s *shape, r *modelprocess.Request) {
	program, err := g.compile(r)
	if err != nil && !errors.Is(err, graph.ErrTooLarge) {
		g.stop(r.Method, err.Error())
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.isTracing = false
	s.program = program
}

func (g *graphs) compile(r *modelprocess.Request) (*graph.Program, error) {
	t, err := g.trace(context.Background(), r) // model.timeout limits it, and so does the end of the processes
	if err != nil {
		return nil, fmt.Errorf("its trace has failed: %w", err)
	}
	if t.Graph == nil {
		return nil, errors.New("the module " + t.Refusal)
	}
	for name, values := range t.Constants {
		if t.Constants[name] = g.share(values); t.Constants[name] == nil {
			return nil, graph.ErrTooLarge
		}
	}
	return graph.Compile(t, r, g.tables)
}

// share returns the one copy of a constant, or nil if there is no room for it.
func (g *graphs) share(values []float32) []float32 {
	key := sha256.Sum256(buffer.View[byte](values))
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.constants[key] == nil && g.mu.values+len(values) <= mostConstants {
		g.mu.constants[key] = values
		g.mu.values += len(values)
	}
	return g.mu.constants[key]
}

// noteCheck takes the result of a comparison, with the times of the program and of the module. PyTorch has the faster
// kernels, so a program is dropped if it has lost most of its first comparisons.
func (g *graphs) noteCheck(s *shape, method string, isAlike bool, program, module time.Duration) {
	if !isAlike {
		g.stop(method, fmt.Sprintf("the outputs of its graph differ by more than %g", joinTolerance))
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s.passed++
	if program <= module {
		s.faster++
	}
	if s.passed == checkedBatches && 2*s.faster < s.passed {
		s.program = nil
	}
}

// stop leaves all further batches of a method to the module.
func (g *graphs) stop(method, reason string) {
	g.mu.Lock()
	isNew := !slices.Contains(g.mu.stopped, method)
	if isNew {
		g.mu.stopped = append(g.mu.stopped, method)
	}
	g.mu.Unlock()
	if isNew {
		g.stopped(method, reason)
	}
}
