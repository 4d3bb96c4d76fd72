// Package parallel runs tasks on all cores. The caller divides the work into tasks, so that the result
// does not depend on the number of cores. No task may read what another one writes. Do returns when
// all tasks are done.
package parallel

import (
	"cmp"
	"context"
	"runtime"
	"sync/atomic"

	"parley/internal/process/panics"
)

// worthwhile is the least work, roughly in nanoseconds, that justifies starting another goroutine.
const worthwhile = 20_000

// Do calls part for each i from 0 to n-1, and returns when all calls have returned. work estimates their total cost in
// simple operations, which decides how many goroutines are used.
func Do(n, work int, part func(i int)) {
	goroutines := min(n, runtime.GOMAXPROCS(0), 1+work/worthwhile)
	if goroutines <= 1 {
		for i := range n {
			part(i)
		}
		return
	}
	var next atomic.Int64
	take := func() {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			part(i)
		}
	}
	var group panics.WaitGroup
	defer group.Wait()
	for range goroutines - 1 {
		group.Go(take)
	}
	take()
}

// Spans divides the numbers below n into spans of the given size, and calls part with the bounds of each, as Do does.
func Spans(n, size, work int, part func(lo, hi int)) {
	Do((n+size-1)/size, work, func(i int) { part(i*size, min(n, (i+1)*size)) })
}

// Map returns the results of f for all elements, in their order. It calls f as Do does.
func Map[T, R any](elements []T, work int, f func(T) R) []R {
	results := make([]R, len(elements))
	Do(len(elements), work, func(i int) { results[i] = f(elements[i]) })
	return results
}

// Try calls do with each number below n on all cores, and returns the error of the smallest number. A failure cancels
// only the calls with larger numbers, so that error does not depend on timing.
func Try(ctx context.Context, n int, do func(ctx context.Context, i int) error) error {
	return TryAtOnce(ctx, n, runtime.GOMAXPROCS(0), do)
}

// TryAtOnce is Try with a given number of concurrent calls, for calls that also wait for the network.
func TryAtOnce(ctx context.Context, n, calls int, do func(ctx context.Context, i int) error) error {
	contexts, cancels := make([]context.Context, n), make([]context.CancelFunc, n)
	for i := range n {
		contexts[i], cancels[i] = context.WithCancel(ctx)
		defer cancels[i]()
	}
	errs := make([]error, n)
	g := panics.NewGroup()
	var next atomic.Int64
	for range min(n, max(1, calls)) { // a goroutine for each of many short calls would spend its time growing a stack
		g.Go(func() error {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if errs[i] = context.Cause(contexts[i]); errs[i] != nil {
					break // the later calls are cancelled too
				}
				errs[i] = do(contexts[i], i)
				for later := i + 1; errs[i] != nil && later < n; later++ {
					cancels[later]()
				}
			}
			return nil
		})
	}
	_ = g.Wait() // errs has them
	return cmp.Or(errs...)
}
