package rowcache

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"parley/internal/rows/batch"
)

// Cache is an LRU cache of parsed shards, bounded in bytes. It is safe for concurrent use.
type Cache struct {
	limit int64 // in bytes
	mu    struct {
		sync.Mutex
		bytes   int64
		entries map[int]*entry
		recent  *list.List // the loaded entries, most recently used first
	}
}

// entry is a cached shard. It is being loaded until done is closed.
type entry struct {
	id   int
	done chan struct{}
	rows *batch.CSR // these two are set before done is closed
	err  error
	used *list.Element
}

// New returns an empty cache of up to limit bytes. With a limit of 0 or less, it only lets concurrent callers share a
// load.
func New(limit int64) *Cache {
	c := &Cache{limit: limit}
	c.mu.entries = map[int]*entry{}
	c.mu.recent = list.New()
	return c
}

// Get returns a shard from the cache or from load. Concurrent callers share one load; if that is canceled, the next
// waiter retries it.
func (c *Cache) Get(ctx context.Context, id int, load func() (*batch.CSR, error)) (*batch.CSR, error) {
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
func (c *Cache) claim(id int) (e *entry, mine bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.mu.entries[id]; e != nil {
		if e.used != nil {
			c.mu.recent.MoveToFront(e.used)
		}
		return e, false
	}
	e = &entry{id: id, done: make(chan struct{}), err: errors.New("datashard: loading panicked")}
	c.mu.entries[id] = e
	return e, true
}

// fill loads a claimed shard. It releases those who wait even if load panics.
func (c *Cache) fill(e *entry, load func() (*batch.CSR, error)) (*batch.CSR, error) {
	defer close(e.done)
	defer c.keep(e)
	e.rows, e.err = load()
	return e.rows, e.err
}

// keep caches a loaded entry if it fits, and evicts the least recently used ones.
func (c *Cache) keep(e *entry) {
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
		old := c.mu.recent.Remove(c.mu.recent.Back()).(*entry)
		c.mu.bytes -= old.rows.Bytes()
		delete(c.mu.entries, old.id)
	}
	e.used = c.mu.recent.PushFront(e)
}

// Put adds a shard that was parsed elsewhere.
func (c *Cache) Put(id int, rows *batch.CSR) {
	if e, mine := c.claim(id); mine {
		_, _ = c.fill(e, func() (*batch.CSR, error) { return rows, nil })
	}
}

// compact reallocates slices that have much unused capacity.
func compact(c *batch.CSR) {
	c.Labels = compacted(c.Labels)
	c.Offsets = compacted(c.Offsets)
	c.Columns, c.Values = compacted(c.Columns), compacted(c.Values)
}

func compacted[T any](s []T) []T {
	if cap(s)-len(s) > len(s)/16 {
		return slices.Clone(s)
	}
	return s
}

// Audit returns how many bytes the cached rows take, and the limit on them. The error says that the cache has broken
// one of its invariants. No load may be in progress. Tests call it.
func (c *Cache) Audit() (used, limit int64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.mu.entries {
		size := e.rows.Bytes()
		used += size
		allocated := int64(4 * (cap(e.rows.Columns) + cap(e.rows.Values) + cap(e.rows.Labels) + cap(e.rows.Offsets)))
		if spare := allocated - size; spare > size/8+64 {
			err = fmt.Errorf("an entry of %d bytes holds %d more", size, spare)
		}
	}
	if used != c.mu.bytes || used > c.limit || c.mu.recent.Len() != len(c.mu.entries) {
		err = fmt.Errorf("%d bytes in %d entries, counted %d, limit %d", used, len(c.mu.entries), c.mu.bytes, c.limit)
	}
	return used, c.limit, err
}
