package rowcache

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"parley/internal/rows/batch"
)

func rowsOf(n int) *batch.CSR { return &batch.CSR{Labels: make([]float32, n)} }

func TestCacheEvictsOldest(t *testing.T) {
	c := New(4 * 30)
	var loads []int
	get := func(id int, rows int) {
		t.Helper()
		if _, err := c.Get(t.Context(), id, func() (*batch.CSR, error) { loads = append(loads, id); return rowsOf(rows), nil }); err != nil {
			t.Fatal(err)
		}
	}
	get(1, 10)
	get(2, 10)
	get(3, 10)
	get(1, 10) // used again: 2 is the oldest
	get(4, 10)
	get(1, 10)
	get(9, 31) // does not fit at all: nothing else has to go
	get(3, 10)
	get(2, 10)
	used, limit, err := c.Audit()
	if err != nil || used < limit/2 {
		t.Errorf("%d bytes of %d are used: %v", used, limit, err)
	}
	if got, want := len(loads), 6; got != want || loads[5] != 2 {
		t.Errorf("loaded %v", loads)
	}
}

func TestCacheLoadsOnce(t *testing.T) {
	c := New(1000)
	var loads atomic.Int32
	begun, goOn := make(chan struct{}), make(chan struct{})
	load := func() (*batch.CSR, error) {
		loads.Add(1)
		close(begun)
		<-goOn
		return rowsOf(1), nil
	}
	var wait sync.WaitGroup
	get := func() {
		if rows, err := c.Get(context.Background(), 1, load); err != nil || rows.Rows() != 1 {
			t.Error(rows, err)
		}
	}
	wait.Go(get)
	<-begun
	for range 5 {
		wait.Go(get)
	}
	gone, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := c.Get(gone, 1, load); !errors.Is(err, context.Canceled) {
		t.Errorf("a caller that gave up: %v", err)
	}
	close(goOn)
	wait.Wait()
	if loads.Load() != 1 {
		t.Errorf("%d loads", loads.Load())
	}
}

// TestCacheFailures: an error is for those who waited, not kept; and a loader
// that was cancelled does not fail the others.
func TestCacheFailures(t *testing.T) {
	c := New(1000)
	failed := errors.New("failed")
	if _, err := c.Get(t.Context(), 1, func() (*batch.CSR, error) { return nil, failed }); !errors.Is(err, failed) {
		t.Error(err)
	}
	synctest.Test(t, func(t *testing.T) {
		goOn := make(chan struct{})
		go func() {
			_, _ = c.Get(context.Background(), 2, func() (*batch.CSR, error) {
				<-goOn
				return nil, context.Canceled
			})
		}()
		synctest.Wait()
		go func() {
			if _, err := c.Get(context.Background(), 2, func() (*batch.CSR, error) { return rowsOf(1), nil }); err != nil {
				t.Error(err)
			}
		}()
		synctest.Wait() // it waits for the first
		close(goOn)
		synctest.Wait()
	})
}
