package rowstore

import (
	"cmp"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"parley/internal/storage/scratch"
)

// Budget decides how much memory the stores of a process may take. It has no fixed size, since the dictionaries and
// parameters of a job can be of any size, and arrive at any time. Instead the stores take what is unused, and give it
// back when something else needs it. The zero value is a budget that knows no memory limit yet.
type Budget struct {
	stores   sync.Map     // its keys are the open stores
	evicting sync.Mutex   // held while items move to disk
	physical atomic.Int64 // see SetPhysicalLimit; 0 if it is unknown
	mu       struct {
		sync.Mutex
		taken   int64 // the bytes of the items in memory, and the pinned ones
		pinned  int64
		allowed int64 // the limit on taken, if known is set
		known   bool
	}
}

// Process is the budget of this process.
var Process Budget

const (
	// Stores grow until the process uses fillShare of its memory limit. When it is about to use more than evictShare,
	// they shrink to fillShare again. The rest is for garbage, and for the page cache through which files are read.
	fillShare, evictShare = 0.72, 0.86
	// pinShare is the share of the limit that may be pinned. It is lower, because that memory cannot be given back.
	pinShare = 0.66
	// unknownBudget is what stores may take where the memory limit is not known.
	unknownBudget = 512 << 20
)

// SetPhysicalLimit tells the budget how many bytes the process can use without swapping. Stores stay below that even if
// the limit of Observe is higher, since their files are read much faster than swap is.
func (b *Budget) SetPhysicalLimit(bytes int64) { b.physical.Store(bytes) }

// Observe tells the budget how many bytes the process uses or is about to use, and how many it may use, or 0 if that is
// unknown. It reports whether items were evicted, whose memory the next garbage collection frees.
func (b *Budget) Observe(used, limit int64) (evicted bool) {
	if limit <= 0 {
		return false
	}
	physical := float64(min(limit, cmp.Or(b.physical.Load(), limit)))
	// A Go program bounds its heap by GOMEMLIMIT. The command sets that to nine tenths of its limit.
	physical = min(physical, float64(debug.SetMemoryLimit(-1))/0.9)
	// Dictionaries in files need room in the page cache: they are read at random, and the rows in sequence.
	physical -= min(float64(scratch.FileBytes()), physical/3)
	excess := used - int64(fillShare*physical)
	b.mu.Lock()
	allowed := b.mu.taken - excess
	b.mu.allowed, b.mu.known = allowed, true
	hopeless := used-(b.mu.taken-b.mu.pinned) > limit // a job that will be refused anyway must not slow the others
	b.mu.Unlock()
	if hopeless || float64(used) <= evictShare*physical {
		return false
	}
	b.evicting.Lock()
	defer b.evicting.Unlock()
	for s := range b.stores.Range {
		for _, item := range s.(*Store).residentItems() {
			if b.Taken() <= allowed {
				return evicted
			}
			item.evict()
			evicted = true
		}
	}
	return evicted
}

// Taken returns the bytes of memory that items and pinned allocations take.
func (b *Budget) Taken() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.taken
}

// Evictable returns the part of Taken that can move to disk.
func (b *Budget) Evictable() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.taken - b.mu.pinned
}

func (b *Budget) reserve(bytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	allowed := b.mu.allowed
	if !b.mu.known {
		allowed = unknownBudget
	}
	if b.mu.taken+bytes > allowed {
		return false
	}
	b.mu.taken += bytes
	return true
}

func (b *Budget) release(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.taken -= bytes
}

// Pin reserves memory for rows that a method changes as it trains, which a store cannot keep. It reports whether there
// is room. limit is the node's memory limit. If that is 0, which means unknown, there always is.
func (b *Budget) Pin(bytes, limit int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	full := b.mu.known && b.mu.taken+bytes > b.mu.allowed
	if limit > 0 && (full || float64(b.mu.pinned+bytes) > pinShare*float64(limit)) {
		return false
	}
	b.mu.pinned += bytes
	b.mu.taken += bytes
	return true
}

// Unpin ends a reservation of Pin.
func (b *Budget) Unpin(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.pinned -= bytes
	b.mu.taken -= bytes
}
