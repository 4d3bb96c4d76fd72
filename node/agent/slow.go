package agent

import (
	"context"
	"os"
	"runtime"
	"time"

	"golang.org/x/sync/semaphore"

	"parley/internal/process/clock"
)

// Slow makes all that the node's trainer computes take so many times as long, for experiments with stragglers.
// Call it before Run.
func (a *Agent) Slow(factor float64) { a.slow = factor }

// Throttle delays every computation of the trainer while the file exists. Fault tests use it to keep a job
// running for as long as they need, without using the processor. Call it before Run.
func (a *Agent) Throttle(file string) { a.throttleFile = file }

// delay returns trainer.Config.Slow, which is nil without Slow and Throttle. Its waits end with ctx.
func (a *Agent) delay(ctx context.Context) func(compute func()) {
	switch {
	case a.slow > 1:
		return slowdown(ctx, a.slow)
	case a.throttleFile == "":
		return nil
	}
	return func(compute func()) {
		compute()
		if _, err := os.Stat(a.throttleFile); err == nil {
			clock.Sleep(ctx, 100*time.Millisecond)
		}
	}
}

// slowdown waits after each computation, and holds a core meanwhile, as a slow processor would.
func slowdown(ctx context.Context, factor float64) func(compute func()) {
	cores := semaphore.NewWeighted(int64(runtime.GOMAXPROCS(0)))
	return func(compute func()) {
		if err := cores.Acquire(ctx, 1); err == nil {
			defer cores.Release(1)
		}
		begin := time.Now()
		compute()
		clock.Sleep(ctx, time.Duration((factor-1)*float64(time.Since(begin))))
	}
}
