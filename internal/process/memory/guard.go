// Package memory keeps a process below its memory limit, since the system would otherwise kill it with all its jobs, or
// kill another program in its container.
//
// [Measure] says how much memory is free. The [Guard] of a process is asked before large allocations, and watches what
// grows gradually. When the process is full, it moves cached rows to disk, collects the garbage, drops caches, and
// then stops the job that is most likely to be the reason. See docs/adr/0063-jobs-that-share-nodes.md.
//
// All functions and methods are safe for concurrent use.
package memory

import (
	"cmp"
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/storage/rowstore"
)

// Negligible is the size up to which allocations are not checked, so that a small job can run in a process that is
// otherwise full.
const Negligible = 1 << 20

const (
	// The next check is due when the free memory would run out at fillRate bytes per second, which is more than a process
	// can usually write, but no sooner than minInterval and no later than maxInterval.
	fillRate, minInterval, maxInterval = 4 << 30, 2 * time.Millisecond, time.Second
	// Between two checks, ranges may grow by half of what is free, within these bounds.
	minGrowth, maxGrowth = 1 << 20, 256 << 20
)

// Holder is a part of the process that works for jobs.
type Holder interface {
	// Holdings lists its jobs. It must not block, nor call the Guard.
	Holdings() []Holding
	// StopForMemory ends its work on a job, if it has any, because the process is as full as the Usage says.
	StopForMemory(param.JobID, Usage)
}

// Guard watches the memory of a process.
type Guard struct {
	measure   func() Reading
	paces     bool          // measure is that of the real process: see pacer
	holders   sync.Map      // its keys are the Holders
	wake      chan struct{} // has the watcher check at once
	allowance atomic.Int64  // the bytes that ranges may grow by until the next check
	onFatal   atomic.Pointer[func(Reading)]
	relieving sync.Mutex // held by relieve
	reserving struct {
		sync.Mutex
		bytes    int64
		released chan struct{} // closed when a reservation ends
	}
	watcher struct {
		sync.Mutex
		holders int
		stop    func()
	}
	mu struct {
		sync.Mutex
		ledger
		latest   Reading
		measured time.Time
		// While the memory of a stopped job is being freed, no further one is stopped unless the use exceeds excused.
		excused int64
		stopped time.Time
	}
}

// Process is the Guard of this process.
var Process = NewGuard(Measure)

func init() { Process.paces = true }

// NewGuard returns a Guard of the memory that measure describes.
func NewGuard(measure func() Reading) *Guard {
	g := &Guard{measure: measure, wake: make(chan struct{}, 1)}
	g.reserving.released, g.mu.entries = make(chan struct{}), map[param.JobID]*entry{}
	return g
}

// OnFatal has f called when the process still grows just before the system would kill it.
func (g *Guard) OnFatal(f func(Reading)) { g.onFatal.Store(&f) }

// Watch adds a holder until stop is called. One goroutine watches for all holders.
func (g *Guard) Watch(h Holder) (stop func()) {
	g.watcher.Lock()
	defer g.watcher.Unlock()
	g.holders.Store(h, true)
	if g.watcher.holders++; g.watcher.holders == 1 {
		ctx, cancel := context.WithCancel(context.Background())
		var group sync.WaitGroup
		group.Go(func() { g.watch(ctx, &group) })
		g.watcher.stop = func() { cancel(); group.Wait() }
	}
	g.Wake()
	return sync.OnceFunc(func() {
		g.watcher.Lock()
		defer g.watcher.Unlock()
		g.holders.Delete(h)
		if g.watcher.holders--; g.watcher.holders == 0 {
			g.watcher.stop()
		}
	})
}

// Wake has the watcher check now, and the next call of Grew too. A holder calls it when it gets a job, since the watcher
// sleeps while there is none.
func (g *Guard) Wake() {
	g.allowance.Store(0)
	clock.Wake(g.wake)
}

func (g *Guard) watch(ctx context.Context, group *sync.WaitGroup) {
	timer := time.NewTimer(maxInterval)
	defer timer.Stop()
	var collector pacer
	defer collector.restore()
	for before := int64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-g.wake:
		}
		u, working := g.usage()
		if !working {
			continue
		}
		if g.paces {
			collector.follow(u.Fatal)
		}
		// There is no time left to wait for the collector, unless there are caches for it to free.
		if u.untilFatal() <= 0 && u.Used > before && !g.dropCaches() {
			if f := g.onFatal.Load(); f != nil {
				(*f)(u.Reading)
			}
			g.stopVictim(u, false)
		}
		if g.relieving.TryLock() {
			group.Go(func() {
				defer g.relieving.Unlock()
				g.relieve(u)
			})
		}
		before = u.Used
		room := min(u.Free(), u.untilFatal(), fillRate)
		timer.Reset(max(time.Duration(max(0, room))*time.Second/fillRate, minInterval))
	}
}

// pacer lowers the soft memory limit of the Go runtime while a process is watched. The runtime knows neither the limit of
// the cgroup nor what others use of it, and its garbage would fill the headroom faster than a forced collection frees it.
type pacer struct{ original, current int64 }

func (p *pacer) follow(fatal int64) {
	const least = 64 << 20 // below this, the collector would never pause
	soft := max(fatal/10*9, least)
	if fatal == 0 || max(soft-p.current, p.current-soft) < soft/50 { // a change briefly stops all goroutines
		return
	}
	p.original, p.current = cmp.Or(p.original, debug.SetMemoryLimit(-1)), soft
	debug.SetMemoryLimit(min(p.original, soft))
}

func (p *pacer) restore() {
	if p.original != 0 {
		debug.SetMemoryLimit(p.original)
	}
}

// Measure returns the memory of the process.
func (g *Guard) Measure() Reading { return g.measure() }

// Latest returns a Reading that is about a second old at most, and the jobs' shares. It is for heartbeats,
// since measuring takes several files.
func (g *Guard) Latest() (Reading, map[param.JobID]Share) {
	g.mu.Lock()
	stale := time.Since(g.mu.measured) > maxInterval*9/10
	g.mu.Unlock()
	if stale {
		g.usage()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.latest, g.mu.shares()
}

// usage measures the process and updates the ledger. working is false if that has no entries.
func (g *Guard) usage() (u Usage, working bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var holdings []Holding
	for h := range g.holders.Range {
		holdings = append(holdings, h.(Holder).Holdings()...)
	}
	u.Reading = g.measure()
	g.mu.latest, g.mu.measured = u.Reading, time.Now()
	rowstore.Process.SetPhysicalLimit(u.Physical)
	parameters := g.mu.update(time.Now(), holdings, u.Used-rowstore.Process.Evictable())
	u.Used, u.Jobs = max(u.Used, parameters), g.mu.shares() // the system counts pages only when they are written
	return u, len(g.mu.entries) > 0
}

// UsageFor returns the memory of the process. If fewer than so many bytes are free, it first moves cached rows to
// disk and collects the garbage, and then drops the holders' caches.
func (g *Guard) UsageFor(bytes int64) Usage {
	g.allowance.Store(0)
	u, _ := g.usage()
	if evicted := rowstore.Process.Observe(u.Used+bytes, u.Limit); evicted || u.Free() < bytes {
		Reclaim()
		u, _ = g.usage()
	}
	if u.Free() < bytes && g.dropCaches() {
		u, _ = g.usage()
	}
	return u
}

// Require returns the result of refuse unless so many bytes are free, or UsageFor can free them.
func (g *Guard) Require(bytes int64, refuse func(Usage) error) error {
	if bytes <= Negligible {
		return nil
	}
	if u := g.UsageFor(bytes); u.Free() < bytes {
		return refuse(u)
	}
	return nil
}

// Reserve is Require for allocations that may happen at the same time. If the bytes are free, it sets them aside until
// release is called. While they do not fit beside other reservations, it waits for these, so the caller must hold none.
// If they do not fit alone, it returns the result of refuse.
func (g *Guard) Reserve(ctx context.Context, bytes int64, refuse func(Usage) error) (release func(), err error) {
	for r := &g.reserving; bytes > Negligible; {
		r.Lock()
		others, released := r.bytes, r.released
		u := g.UsageFor(bytes + others)
		fits := u.Free() >= bytes+others
		if fits {
			r.bytes += bytes
		}
		r.Unlock()
		if fits {
			return func() { g.release(bytes) }, nil
		}
		if others == 0 {
			return nil, refuse(u)
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return func() {}, nil
}

func (g *Guard) release(bytes int64) {
	r := &g.reserving
	r.Lock()
	defer r.Unlock()
	r.bytes -= bytes
	close(r.released)
	r.released = make(chan struct{})
}

// Promise reports whether a job can have so many bytes until it ends, beside what other jobs were promised. Jobs that
// start together would otherwise all find room, because the system counts memory only once it is written.
func (g *Guard) Promise(job param.JobID, bytes int64) (u Usage, ok bool) {
	u, _ = g.usage()
	g.mu.Lock()
	defer g.mu.Unlock()
	u.Jobs = g.mu.shares()
	others := int64(0)
	for id, share := range u.Jobs {
		if id != job {
			others += share.Promised
		}
	}
	ok = bytes < u.Limit/leastShare || others < u.Limit/leastShare || (Reading{Used: others, Limit: u.Limit}).Free() >= bytes
	if e := g.mu.entries[job]; ok && e != nil {
		e.Promised = max(e.Promised, bytes)
	}
	return u, ok
}

// Ended frees the memory of a job whose work has ended, if it is large. An idle process would collect no garbage for
// minutes, and the jobs that wait for this memory would not find it.
func (g *Guard) Ended(job param.JobID) {
	if u, _ := g.usage(); u.Limit > 0 && u.Jobs[job].Bytes() >= u.Limit/leastShare {
		Reclaim()
		g.Wake()
	}
}

// Grew notes that ranges may have grown, and checks the memory when that adds up. Its callers wait for the check, so no
// range grows meanwhile. They hold no lock of a range.
func (g *Guard) Grew(bytes int64) {
	if g.allowance.Add(-bytes) >= 0 {
		return
	}
	g.relieving.Lock()
	defer g.relieving.Unlock()
	if g.allowance.Load() < 0 { // else another caller has checked
		u, _ := g.usage()
		g.allowance.Store(min(max(g.relieve(u).Free()/2, minGrowth), maxGrowth))
	}
}

// relieve makes room if the process is short of it, and returns the usage afterwards.
func (g *Guard) relieve(u Usage) Usage {
	evicted := rowstore.Process.Observe(u.Used, u.Limit)
	g.mu.Lock()
	short := u.Free() < 0 && g.victimLocked(u) != nil
	if u.Free() >= 0 {
		for _, e := range g.mu.entries {
			e.checked = e.Bytes()
		}
	}
	g.mu.Unlock()
	if evicted || short {
		Reclaim()
		u, _ = g.usage()
	}
	if short && u.Free() < u.headroom()/2 && g.dropCaches() { // with more, stopVictim stops nothing
		u, _ = g.usage()
	}
	if short {
		g.stopVictim(u, true)
	}
	return u
}

func (g *Guard) victimLocked(u Usage) *entry {
	if time.Since(g.mu.stopped) < freeingTime && u.Used <= g.mu.excused {
		return nil
	}
	return g.mu.victim(u.Limit)
}

// stopVictim stops the job that is to blame. After a collection it does so only if the process is still full. With large
// ranges, half of the headroom must be free too, since collections would otherwise run back to back and stall all pushes.
func (g *Guard) stopVictim(u Usage, collected bool) {
	g.mu.Lock()
	e := g.victimLocked(u)
	if e == nil || collected && u.Free() >= 0 && (e.Parameters < u.Limit/leastShare || u.Free() >= u.headroom()/2) {
		g.mu.Unlock()
		return
	}
	e.stopped, e.ended, e.Promised = true, time.Now(), 0
	g.mu.stopped, g.mu.excused = e.ended, u.Used+u.headroom()/2
	g.mu.Unlock()
	for h := range g.holders.Range {
		h.(Holder).StopForMemory(e.job, u)
	}
}

// Reclaim gives all garbage back to the system. Sparse ranges have memory outside of Go's heap, which cleanups free after
// a collection, so it waits a moment for those.
func Reclaim() {
	runtime.GC() // pooled replies can refer to ranges, and a pool keeps its objects for one collection
	debug.FreeOSMemory()
	cleanups := []metrics.Sample{{Name: "/gc/cleanups/queued:cleanups"}, {Name: "/gc/cleanups/executed:cleanups"}}
	for range 1000 {
		metrics.Read(cleanups)
		if cleanups[1].Value.Uint64() >= cleanups[0].Value.Uint64() {
			return
		}
		time.Sleep(time.Millisecond)
	}
}
