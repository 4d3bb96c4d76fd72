package datashard

import (
	"container/list"
	"context"
	"errors"
	"sync"

	"parley/internal/rows/batch"
)

// shardCache is an LRU cache of parsed shards, bounded in bytes. It is safe for concurrent use.
type shardCache struct {
	limit int64
	mu    struct {
		sync.Mutex
		bytes   int64
		entries map[int]*shardCacheEntry
		recent  *list.List // the loaded entries, most recently used first
	}
}

// shardCacheEntry is a cached shard. It is being loaded until done is closed.
type shardCacheEntry struct {
	id   int
	done chan struct{}
	rows *batch.CSR // these two are set before done is closed
	err  error
	used *list.Element
}

func newShardCache(limit int64) *shardCache {
	c := &shardCache{limit: limit}
	c.mu.entries, c.mu.recent = map[int]*shardCacheEntry{}, list.New()
	return c
}

// get returns a shard from the cache or from load. Concurrent callers share one load; if that is canceled, the next
// waiter retries it.
func (c *shardCache) get(ctx context.Context, id int, load func() (*batch.CSR, error)) (*batch.CSR, error) {
	for {
		e, mine := c.claim(id)
		if mine {
			return c.fill(e, load)
		}
		select {
		case <-e.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		cancelled := errors.Is(e.err, context.Canceled) || errors.Is(e.err, context.DeadlineExceeded)
		if !cancelled || ctx.Err() != nil {
			return e.rows, e.err
		}
	}
}

// claim returns the shard's entry, and whether the caller has to fill it.
func (c *shardCache) claim(id int) (e *shardCacheEntry, mine bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.mu.entries[id]; e != nil {
		if e.used != nil {
			c.mu.recent.MoveToFront(e.used)
		}
		return e, false
	}
	e = &shardCacheEntry{id: id, done: make(chan struct{}), err: errors.New("datashard: loading panicked")}
	c.mu.entries[id] = e
	return e, true
}

// fill loads a claimed shard. It releases those who wait even if load panics.
func (c *shardCache) fill(e *shardCacheEntry, load func() (*batch.CSR, error)) (*batch.CSR, error) {
	defer close(e.done)
	defer c.keep(e)
	e.rows, e.err = load()
	return e.rows, e.err
}

// keep caches a loaded entry if it fits, and evicts the least recently used ones.
func (c *shardCache) keep(e *shardCacheEntry) {
	if e.err == nil {
		compact(e.rows)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.err != nil || e.rows.Bytes() > c.limit {
		delete(c.mu.entries, e.id)
		return
	}
	for c.mu.bytes += e.rows.Bytes(); c.mu.bytes > c.limit; {
		old := c.mu.recent.Remove(c.mu.recent.Back()).(*shardCacheEntry)
		c.mu.bytes -= old.rows.Bytes()
		delete(c.mu.entries, old.id)
	}
	e.used = c.mu.recent.PushFront(e)
}

// put adds a shard that was parsed elsewhere.
func (c *shardCache) put(id int, rows *batch.CSR) {
	if e, mine := c.claim(id); mine {
		_, _ = c.fill(e, func() (*batch.CSR, error) { return rows, nil })
	}
}
