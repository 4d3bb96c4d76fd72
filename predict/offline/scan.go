package offline

import (
	"context"
	"runtime"

	"parley/internal/process/panics"
)

// Scan reads units on all cores. Each unit starts with the zero value of T, and add is called with its batches in
// order, concurrently with those of other units. Then merge gets the unit's value, in the order of the units and on
// the caller's goroutine. So the result does not depend on the number of cores. Scan returns the notes of all rows.
func Scan[T any](ctx context.Context, d *Dataset, units []Unit, add func(*T, *Batch) error, merge func(*T) error) (all Notes, err error) {
	type result struct {
		value T
		notes Notes
	}
	err = InOrder(ctx, len(units), func(ctx context.Context, i int) (r *result, err error) {
		r = new(result)
		r.notes, err = d.Read(ctx, units[i], func(b *Batch) error { return add(&r.value, b) })
		return r, err
	}, func(r *result) error {
		if err := d.Merge(&all, r.notes); err != nil {
			return err
		}
		return merge(&r.value)
	})
	return all, err
}

// InOrder calls work for 0 to n-1 on all cores, and passes the results to emit in this order, on the caller's goroutine.
// It holds at most two results per core. It returns the first error in this order, when no call of work is running.
func InOrder[T any](ctx context.Context, n int, work func(ctx context.Context, i int) (T, error), emit func(T) error) error {
	type result struct {
		value T
		err   error
	}
	ctx, cancel := context.WithCancel(ctx)
	cores := min(n, runtime.GOMAXPROCS(0))
	tasks := make(chan int, 2*cores)
	results := make([]chan result, 2*cores) // result i is in channel i modulo their number
	var workers panics.WaitGroup
	defer workers.Wait()
	defer close(tasks)
	defer cancel()
	for i := range results {
		if results[i] = make(chan result, 1); i < n {
			tasks <- i
		}
	}
	for range cores {
		workers.Go(func() {
			for i := range tasks {
				r := result{err: context.Cause(ctx)}
				if r.err == nil {
					r.err = workers.Do(func() (err error) {
						r.value, err = work(ctx, i)
						return err
					})
				}
				results[i%len(results)] <- r
			}
		})
	}
	for i := range n {
		r := <-results[i%len(results)]
		if r.err == nil {
			r.err = emit(r.value)
		}
		if r.err != nil {
			return r.err
		}
		if next := i + len(results); next < n {
			tasks <- next
		}
	}
	return nil
}
