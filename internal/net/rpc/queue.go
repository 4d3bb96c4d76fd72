package rpc

import (
	"context"
	"sync"

	"parley/internal/process/clock"
)

// Queue holds messages on their way to one stream, so that senders never wait for the network. It has no limit of its
// own. Use it only where something else limits the number of messages: a worker, for example, has at most one pull and
// one push open at each range.
//
// Put is safe for concurrent use. Only one goroutine may call Drain.
type Queue[T any] struct {
	wake chan struct{} // signals new items
	mu   struct {
		sync.Mutex
		items  []T
		closed bool
	}
}

// NewQueue returns an empty queue.
func NewQueue[T any]() *Queue[T] { return &Queue[T]{wake: make(chan struct{}, 1)} }

// Put adds items. A closed queue drops them.
func (q *Queue[T]) Put(items ...T) {
	q.mu.Lock()
	if !q.mu.closed {
		q.mu.items = append(q.mu.items, items...)
	}
	q.mu.Unlock()
	clock.Wake(q.wake)
}

// Close drops what is queued and all that is still put.
func (q *Queue[T]) Close() {
	q.mu.Lock()
	q.mu.closed, q.mu.items = true, nil
	q.mu.Unlock()
}

// Drain hands what is queued to send, in order and in batches, until ctx ends
// (it returns nil) or send fails (it returns that error). The slice is the queue's again
// when send returns.
func (q *Queue[T]) Drain(ctx context.Context, send func(items []T) error) error {
	var spare []T
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-q.wake:
		}
		q.mu.Lock()
		items := q.mu.items
		q.mu.items = spare
		q.mu.Unlock()
		spare = items[:0]
		if len(items) == 0 {
			continue
		}
		if err := send(items); err != nil {
			return err
		}
		clear(items)
	}
}

// Each is like Drain, for a consumer that takes one item at a time.
func (q *Queue[T]) Each(ctx context.Context, send func(T) error) error {
	return q.Drain(ctx, func(items []T) error {
		for _, item := range items {
			if err := send(item); err != nil {
				return err
			}
		}
		return nil
	})
}
