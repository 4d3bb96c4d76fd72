package custom

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"time"

	"parley/internal/job"
	"parley/internal/rows/batch"
	"parley/internal/usermodel"
	"parley/internal/usermodel/modelprocess"
)

// Serve is Call for the good rows of a request to a server. Those of forward may share their batch with concurrent
// requests, and a graph may compute them in place of the module. Both change the last digits.
func (s *Saved) Serve(ctx context.Context, m *usermodel.Method, rows *batch.CSR) ([][]float32, error) {
	if m == nil {
		return s.joiner.outputs(ctx, rows)
	}
	return s.serveBatch(ctx, m, rows)
}

// StartServing is Start for a model that will Serve, and must return before that. It lets a PyTorch module on the CPU
// have graphs, whose speed is measured with the clock now.
func (s *Saved) StartServing(ctx context.Context, now func() time.Time) error {
	if s.job.Model.Torch == "" || s.job.Model.Device == job.CUDA {
		return s.Start(ctx)
	}
	s.graphs.now = now
	return s.use(ctx, func(p *modelprocess.Process, _ *processState) error { return p.PrepareTraces(ctx) })
}

func (s *Saved) prepareServing() {
	s.joiner = &joiner{module: s.module, most: runtime.GOMAXPROCS(0)}
	s.joiner.compute = func(ctx context.Context, rows *batch.CSR) ([][]float32, error) {
		return s.serveBatch(ctx, s.forward, rows)
	}
	s.joiner.dependent = func() {
		s.note("its outputs depend on the other rows of a batch, so concurrent requests are not joined")
	}
	s.graphs = newGraphs(s.module.Tables)
	s.graphs.module = s.compute
	s.graphs.trace = s.trace
	s.graphs.stopped = func(method, reason string) {
		s.note(fmt.Sprintf("PyTorch computes all requests to %s, since %s", cmp.Or(method, "forward"), reason))
	}
}

// note prints a line among those of the processes, unless the model has been closed.
func (s *Saved) note(text string) {
	s.mu.Lock()
	closed := s.mu.closed
	s.mu.Unlock()
	if s.print != nil && !closed {
		s.print("(" + text + ")")
	}
}

func (s *Saved) serveBatch(ctx context.Context, m *usermodel.Method, rows *batch.CSR) ([][]float32, error) {
	if s.graphs.now == nil {
		return s.Call(ctx, m, rows)
	}
	compute := func(m *usermodel.Method, words []float32, starts []uint32) ([]modelprocess.Output, error) {
		request, absent, err := s.requestFor(m, words, starts)
		if err != nil {
			return nil, err
		}
		return s.graphs.outputs(ctx, request, absent)
	}
	return callRows(compute, m, rows, s.job.Run.Batch)
}

func (s *Saved) trace(ctx context.Context, request *modelprocess.Request) (t *modelprocess.Trace, err error) {
	err = s.use(ctx, func(p *modelprocess.Process, has *processState) (err error) {
		// An ordinary batch gives a new process its tensors, and lets the module fill its caches.
		if err := has.computeWith(ctx, p, s.dense, new(*request), new(modelprocess.Result)); err != nil {
			return err
		}
		t, err = p.Trace(ctx, request)
		return err
	})
	return t, err
}
