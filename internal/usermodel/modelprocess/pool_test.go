//go:build unix

package modelprocess_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/testing/testmodel"
	. "parley/internal/usermodel/modelprocess"
)

func TestProcessesGiveTheSameBitsAndKeepNoState(t *testing.T) {
	var results []*Result
	for range 2 {
		do(t, newPool(t, Options{}), func(p *Process) {
			for range 2 {
				results = append(results, compute(t, p, testmodel.Batch(Gradients, 8)))
			}
		})
	}
	for _, other := range results[1:] {
		if diff := cmp.Diff(results[0], other); diff != "" {
			t.Error(diff)
		}
	}
	if mean := results[0].Tensors[3]; mean[0] == 0 {
		t.Errorf("the batch has not changed the buffer: %v", mean)
	}
}

func TestTensorsThatAreLeftOutKeepTheirValues(t *testing.T) {
	do(t, newPool(t, Options{}), func(p *Process) {
		r := testmodel.Batch(Loss, 8)
		initial := compute(t, p, r).Loss
		r.Tensors = [][]float32{nil, {1, 2, 3, 4}, nil, nil}
		changed := compute(t, p, r).Loss
		r.Tensors = nil
		if kept := compute(t, p, r).Loss; changed == initial || kept != changed {
			t.Errorf("the losses are %g, %g and %g", initial, changed, kept)
		}
		values, err := p.Initial(t.Context())
		must(t, err)
		if !slices.Equal(values[1], []float32{1, 2, 3, 4}) || values[2][0] != 2 {
			t.Errorf("the tensors are %v", values)
		}
	})
}

func TestBatchLargerThanThePipes(t *testing.T) {
	do(t, newPool(t, Options{}), func(p *Process) {
		const rows = 50_000
		outputs := compute(t, p, testmodel.Batch(Outputs, rows)).Outputs
		if len(outputs) != 2 || outputs[1].Name != "query" || !slices.Equal(outputs[1].Shape, []int64{rows, testmodel.Width}) {
			t.Fatalf("got %d outputs", len(outputs))
		}
		if last := outputs[0].Values[rows-1]; !(last > 0 && last < 1) {
			t.Errorf("the last probability is %g", last)
		}
	})
}

func TestCallersMistakeLeavesTheProcessUsable(t *testing.T) {
	do(t, newPool(t, Options{}), func(p *Process) {
		r := testmodel.Batch(Gradients, 8)
		if p.Compute(t.Context(), r, &Result{}) == nil {
			t.Error("missing destinations are accepted")
		}
		r.Inputs[0].Shape = []int64{9}
		if p.Compute(t.Context(), r, testmodel.Destinations(p.Module(), r)) == nil {
			t.Error("a wrong shape is accepted")
		}
		must(t, train(t.Context(), p))
	})
}

func TestExceptionIsNotTriedAgain(t *testing.T) {
	for fault, want := range map[string]string{"panic": "fault.go:", "error": "the test model fails", "shape": `"weight"`} {
		pool := newPool(t, Options{}, "-fault="+fault, "-once="+filepath.Join(t.TempDir(), "once"))
		pids, err := trainOnce(t.Context(), pool)
		wantInvalid(t, err, want)
		if _, ok := errors.AsType[*ModelError](err); !ok || len(pids) != 1 {
			t.Errorf("%s: got %T after %d calls", fault, err, len(pids))
		}
		if again, err := trainOnce(t.Context(), pool); err != nil || again[0] != pids[0] {
			t.Errorf("%s: the process is not used again: %v", fault, err)
		}
	}
}

func TestLostProcessIsReplaced(t *testing.T) {
	for _, fault := range []string{"exit", "hang"} {
		command := testmodel.Command("-fault="+fault, "-once="+filepath.Join(t.TempDir(), "once"))
		var started atomic.Int32
		count := func(context.Context, *Process) error {
			started.Add(1)
			return nil
		}
		var out printed
		program := Program{Command: command, Tables: tables, Timeout: 500 * time.Millisecond}
		pool := poolOf(t, program, Options{Started: count, Print: out.add})
		pids, err := trainOnce(t.Context(), pool)
		if err != nil || len(pids) != 2 || isRunning(pids[0]) || started.Load() != 2 {
			t.Errorf("%s: got %v with the processes %v, and %d calls of Started", fault, err, pids, started.Load())
		}
		if !strings.Contains(strings.Join(out.all(), "\n"), "another one takes over") {
			t.Errorf("%s: the log has %q", fault, out.all())
		}
	}
}

func TestDeathsEndWithAnError(t *testing.T) {
	pids, err := trainOnce(t.Context(), newPool(t, Options{}, "-fault=exit"))
	wantInvalid(t, err, "exited with status 3", "3 times", "the test model exits")
	if len(pids) != 3 {
		t.Errorf("the processes were %v", pids)
	}
}

func TestHangsEndWithAnError(t *testing.T) {
	t.Parallel()
	program := Program{Command: testmodel.Command("-fault=hang"), Tables: tables, Timeout: 400 * time.Millisecond}
	pids, err := trainOnce(t.Context(), poolOf(t, program, Options{}))
	wantInvalid(t, err, "within 400ms", "model.timeout")
	if len(pids) != 2 {
		t.Errorf("the processes were %v", pids)
	}
	program = Program{Command: []string{"sleep", "60"}, Timeout: 20 * time.Millisecond}
	_, err = trainOnce(t.Context(), poolOf(t, program, Options{}))
	wantInvalid(t, err, "did not start within 100ms", "model.timeout")
}

// Each process computes one batch, and is lost in its second. So no batch fails twice, but hardly any progress is made.
func TestRecurringLossesEndWithAnError(t *testing.T) {
	t.Parallel()
	for fault, want := range map[string]int{"exit": 10, "hang": 3} {
		program := Program{Command: testmodel.Command("-fault="+fault, "-from=2"), Tables: tables, Timeout: time.Second}
		pool, batches := poolOf(t, program, Options{}), 0
		var err error
		for ; err == nil && batches < 20; batches++ {
			_, err = trainOnce(t.Context(), pool)
		}
		wantInvalid(t, err, strconv.Itoa(want)+" processes were lost")
	}
}

func TestDeathWhileIdleCostsNoTry(t *testing.T) {
	pool := newPool(t, Options{})
	for range 4 {
		pids, err := trainOnce(t.Context(), pool)
		if err != nil || len(pids) != 1 {
			t.Fatalf("got %v with the processes %v", err, pids)
		}
		must(t, syscall.Kill(pids[0], syscall.SIGKILL))
		eventually(t, "the death is noticed", func() bool { return pool.Count() == 0 })
	}
}

func TestErrorOfStartedReachesAllCallers(t *testing.T) {
	refusal := errors.New("another model")
	pool := newPool(t, Options{Started: func(context.Context, *Process) error { return refusal }})
	var callers sync.WaitGroup
	for range 3 {
		callers.Go(func() {
			if _, err := trainOnce(t.Context(), pool); !errors.Is(err, refusal) {
				t.Errorf("got %v", err)
			}
		})
	}
	callers.Wait()
	if pool.Count() != 0 {
		t.Errorf("%d processes are left", pool.Count())
	}
}

func TestPoolFollowsMost(t *testing.T) {
	var most atomic.Int32
	most.Store(3)
	pool := newPool(t, Options{Most: func() int { return int(most.Load()) }})
	for range 5 {
		do(t, pool, func(*Process) {})
	}
	if pool.Count() != 1 {
		t.Errorf("one caller has started %d processes", pool.Count())
	}
	var inside atomic.Int32
	var callers sync.WaitGroup
	leave := make(chan struct{})
	for range 8 {
		callers.Go(func() {
			do(t, pool, func(*Process) {
				inside.Add(1)
				<-leave
			})
		})
	}
	eventually(t, "three callers have a process", func() bool { return inside.Load() >= 3 })
	pool.Warm(8)
	if pool.Count() != 3 || inside.Load() != 3 {
		t.Errorf("%d processes serve %d callers", pool.Count(), inside.Load())
	}
	most.Store(1)
	close(leave)
	callers.Wait()
	eventually(t, "the pool has shrunk", func() bool { return pool.Count() == 1 })
	most.Store(2)
	pool.Warm(8)
	eventually(t, "the pool is warm", func() bool { return pool.Count() == 2 })
}

func TestCallersAreServedInOrderByWhicheverProcessIsFree(t *testing.T) {
	var starts atomic.Int32
	pool := newPool(t, Options{
		Most: func() int { return 2 },
		Started: func(ctx context.Context, _ *Process) error {
			if starts.Add(1) > 1 {
				<-ctx.Done() // the second process never becomes ready
			}
			return nil
		},
	})
	var order []int
	var callers sync.WaitGroup
	do(t, pool, func(*Process) {
		for i := range 4 {
			callers.Go(func() { do(t, pool, func(*Process) { order = append(order, i) }) })
			eventually(t, "the caller waits", func() bool { return pool.Waiting() == i+1 })
		}
	})
	callers.Wait()
	if !slices.Equal(order, []int{0, 1, 2, 3}) {
		t.Errorf("the order is %v", order)
	}
}

func TestCancelledBatchKeepsItsProcess(t *testing.T) {
	t.Parallel()
	const batchTime = 700 * time.Millisecond
	pool := newPool(t, Options{}, "-sleep="+batchTime.String())
	var first *Process
	var took time.Duration
	err := pool.Do(t.Context(), func(p *Process) error {
		first = p
		p.Loaded = "the tensors of round 1"
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		began := time.Now()
		defer func() { took = time.Since(began) }()
		return train(ctx, p)
	})
	if !errors.Is(err, context.DeadlineExceeded) || took >= batchTime {
		t.Fatalf("got %v after %v", err, took)
	}
	do(t, pool, func(p *Process) {
		// This would get the reply to the cancelled request, if that were still in the pipe.
		outputs := compute(t, p, testmodel.Batch(Outputs, 3)).Outputs
		if p != first || p.Loaded == nil || len(outputs) != 2 {
			t.Errorf("process %d follows %d, with %v and %d outputs", p.PID(), first.PID(), p.Loaded, len(outputs))
		}
	})
}

func TestCloseEndsBatchesAndWaits(t *testing.T) {
	pool := newPool(t, Options{}, "-fault=hang")
	errs := make(chan error)
	for range 2 {
		go func() {
			_, err := trainOnce(t.Context(), pool)
			errs <- err
		}()
	}
	eventually(t, "one caller computes and one waits", func() bool { return pool.Waiting() == 1 && pool.Count() == 1 })
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := trainOnce(ctx, pool); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a cancelled wait gives %v", err)
	}
	pool.Close()
	_, later := trainOnce(t.Context(), pool)
	for _, err := range []error{<-errs, <-errs, later} {
		if !errors.Is(err, ErrClosed) {
			t.Errorf("got %v", err)
		}
	}
	if pool.Count() != 0 || pool.Bytes() != 0 {
		t.Errorf("%d processes of %d bytes are left", pool.Count(), pool.Bytes())
	}
}

func BenchmarkExchange8Rows(b *testing.B) {
	do(b, newPool(b, Options{}), func(p *Process) {
		r := testmodel.Batch(Gradients, 8)
		result := testmodel.Destinations(p.Module(), r)
		for b.Loop() {
			must(b, p.Compute(b.Context(), r, result))
		}
	})
}
