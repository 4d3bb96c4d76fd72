package psserver

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/param"
	"parley/internal/storage/rowstore"
)

// A server keeps its process below the memory limit, since the system would otherwise kill it with the
// ranges of all jobs. Large allocations ask first (CheckMemory, Reserve). Ranges that grow by pushes are
// checked as they do, and the job that overflows the server is evicted. All rejections are param.Full.
//
// The measure is the memory of the process, which has the buffers and other roles too. The
// ranges' own estimates say which job it belongs to.

const (
	// maxHeadroom caps the headroom: the tenth of the limit that is kept free for growth between two checks.
	maxHeadroom = 512 << 20
	// negligible is the size of allocations that are too small to check, so that a small job can run on a node that is
	// otherwise full.
	negligible = 1 << 20
	// leastShare says that a job below 1/leastShare of the limit is never evicted: that would not help.
	leastShare = 20
	// growthPerValue bounds the bytes that a range and its buffers grow by for a pushed value.
	growthPerValue = 16
	// Between two checks, ranges may grow by half of what is free, within these bounds.
	minGrowth, maxGrowth = 1 << 20, 256 << 20
)

// SizeKeys lists the job keys that determine the size of a model, for errors that know nothing of the job.
const SizeKeys = "(data.text.max_terms, data.min_count, data.hash.bits, " +
	"model.topics, model.rank, model.dim, model.min_count, model.leaves, model.bins)"

// memoryGuard keeps the server below its memory limit.
type memoryGuard struct {
	node    param.NodeID
	measure func() (used, limit int64) // nil: there is no limit
	growth  atomic.Int64               // bytes that ranges may grow by until the next check

	mu struct {
		sync.Mutex
		reserved int64
		released chan struct{}         // closed when a reservation ends
		checked  map[param.JobID]int64 // the bytes of each job at the last check
		// excused is the memory usage up to which no further job is evicted, because the memory of the last evicted job
		// is still being freed. It is 0 at other times.
		excused int64
	}
}

// LimitMemory has the server stay below a limit. measure returns the bytes that the process uses, and
// that it may use, 0 if that is unknown. LimitMemory is called before the server is used.
func (s *Server) LimitMemory(node param.NodeID, measure func() (used, limit int64)) {
	s.memory.node, s.memory.measure = node, measure
	s.memory.mu.released = make(chan struct{})
}

// MemoryUsage is the memory of the server at one moment, in bytes.
type MemoryUsage struct {
	Used, Limit int64
	Jobs        map[param.JobID]int64 // of their ranges and replicas
}

func (u MemoryUsage) headroom() int64 { return min(u.Limit/10, maxHeadroom) }

// Free returns how much more may be used. It is negative within the headroom.
func (u MemoryUsage) Free() int64 {
	if u.Limit <= 0 {
		return 1 << 62
	}
	return u.Limit - u.headroom() - u.Used
}

// String is for messages.
func (u MemoryUsage) String() string {
	return fmt.Sprintf("the node uses %s of %s, of which %s must stay free", megabytes(u.Used), megabytes(u.Limit), megabytes(u.headroom()))
}

func (u MemoryUsage) parameters() (sum int64) {
	for _, bytes := range u.Jobs {
		sum += bytes
	}
	return sum
}

func (s *Server) usage() MemoryUsage {
	u := MemoryUsage{Jobs: map[param.JobID]int64{}}
	s.mu.Lock()
	for job, ranges := range s.mu.jobs {
		for _, h := range ranges {
			u.Jobs[job] += h.bytes.Load()
		}
	}
	s.mu.Unlock()
	u.Used, u.Limit = s.memory.measure()
	u.Used = max(u.Used, u.parameters()) // the system counts pages only when they are written
	return u
}

// UsageFor returns the memory of the process. If fewer than so many bytes are free, it first moves cached rows to
// disk, and collects the garbage.
func (s *Server) UsageFor(bytes int64) MemoryUsage {
	if s.memory.measure == nil {
		return MemoryUsage{}
	}
	u := s.usage()
	if evicted := rowstore.Process.Observe(u.Used+bytes, u.Limit); !evicted && u.Free() >= bytes {
		return u
	}
	reclaim()
	return s.usage()
}

// outOfMemory is the error of a job for which memory is short. more is what it has asked for, or 0.
func (s *Server) outOfMemory(u MemoryUsage, job param.JobID, more int64) error {
	has := fmt.Sprintf("its parameters there take %s", megabytes(u.Jobs[job]))
	if more > 0 {
		has += fmt.Sprintf(" and it needs %s more", megabytes(more))
	}
	return param.Errorf(param.Full, "job %s is out of memory on parameter server %s: %s; those of other jobs take %s, and %v: "+
		"add parameter servers or give them more memory, or make the model smaller "+SizeKeys,
		job, s.memory.node, has, megabytes(u.parameters()-u.Jobs[job]), u)
}

func megabytes(bytes int64) string { return fmt.Sprintf("%.0f MB", float64(bytes)/1e6) }

// CheckMemory returns an error unless the server has memory for so many more bytes of a job.
func (s *Server) CheckMemory(job param.JobID, bytes int64) error {
	if s.memory.measure == nil || bytes <= negligible {
		return nil
	}
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()
	return s.checkMemoryLocked(job, bytes, 0)
}

func (s *Server) checkMemoryLocked(job param.JobID, bytes, reserved int64) error {
	s.memory.growth.Store(0)
	if u := s.UsageFor(bytes + reserved); u.Free() < bytes+reserved {
		return s.outOfMemory(u, job, bytes)
	}
	return nil
}

// Reserve is CheckMemory for allocations that may happen at the same time. It sets the bytes aside until release is
// called. While they do not fit beside other reservations, it waits for these, so the caller must hold none.
func (s *Server) Reserve(ctx context.Context, job param.JobID, bytes int64) (release func(), err error) {
	g := &s.memory
	if g.measure == nil || bytes <= negligible {
		return func() {}, nil
	}
	for {
		g.mu.Lock()
		others, released := g.mu.reserved, g.mu.released
		err = s.checkMemoryLocked(job, bytes, others)
		if err == nil {
			g.mu.reserved += bytes
		}
		g.mu.Unlock()
		if err == nil {
			return func() { g.release(bytes) }, nil
		}
		if others == 0 {
			return nil, err
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

func (g *memoryGuard) release(bytes int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.reserved -= bytes
	close(g.mu.released)
	g.mu.released = make(chan struct{})
}

// noteGrowth notes that ranges may have grown, and checks the memory when that adds up. Pushes of all jobs
// wait for the check, so nothing grows meanwhile. The caller holds no lock of a range.
func (s *Server) noteGrowth(bytes int64) {
	g := &s.memory
	if g.measure == nil || g.growth.Add(-bytes) >= 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.growth.Load() >= 0 { // another push has checked
		return
	}
	u := s.usage()
	if u.Free() >= 0 {
		g.mu.excused = 0
	} else if u.Used > g.mu.excused {
		u = s.relieveLocked(u)
	}
	g.mu.checked = u.Jobs
	g.growth.Store(min(max(u.Free()/2, minGrowth), maxGrowth))
}

// relieveLocked handles a server that is over its limit, and returns the usage after a garbage collection. It evicts a
// job unless the collection leaves half the headroom free. With less, collections would run back to back and stall all
// jobs.
func (s *Server) relieveLocked(full MemoryUsage) MemoryUsage {
	g := &s.memory
	job := g.victimLocked(full)
	if job == "" && g.mu.excused == 0 {
		return full
	}
	rowstore.Process.Observe(full.Used, full.Limit)
	reclaim()
	u := s.usage()
	g.mu.excused = 0
	if job != "" && u.Free() < u.headroom()/2 {
		s.evict(job, s.outOfMemory(full, job, 0))
		g.mu.excused = max(u.Used, full.Used) + u.headroom()/2
	}
	return u
}

// victimLocked returns the largest job that has grown since the last check, or the largest one if none has.
// It is "" if all are small.
func (g *memoryGuard) victimLocked(u MemoryUsage) (culprit param.JobID) {
	most, growing := int64(0), false
	for _, job := range slices.Sorted(maps.Keys(u.Jobs)) {
		bytes := u.Jobs[job]
		grows := bytes > g.mu.checked[job]
		if bytes >= u.Limit/leastShare && (grows && !growing || grows == growing && bytes > most) {
			culprit, most, growing = job, bytes, grows
		}
	}
	return culprit
}

// evict drops the ranges of a job. Requests for them fail with err until they are created again.
func (s *Server) evict(job param.JobID, err error) {
	s.mu.Lock()
	ranges := s.mu.jobs[job]
	if ranges != nil {
		s.mu.jobs[job], s.mu.evicted[job] = map[param.RangeID]*hostedRange{}, err
	}
	s.mu.Unlock()
	for _, h := range ranges {
		h.retire(err)
	}
}

// reclaim gives all garbage back to the system. Sparse ranges have memory outside of Go's heap, which
// cleanups free after a collection, so it waits a moment for those.
func reclaim() {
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

// reclaimSoon frees the memory of dropped ranges of so many bytes, once the work on them has ended. An idle server
// would collect no garbage for minutes, and the next job's ranges would come on top.
func reclaimSoon(bytes int64) {
	const worthwhile, delay = 64 << 20, 500 * time.Millisecond
	if bytes >= worthwhile {
		time.AfterFunc(delay, reclaim)
	}
}

// accountLocked notes the memory of the range, and returns by how much it has grown.
func (h *hostedRange) accountLocked() int64 {
	bytes := h.mu.r.Bytes()
	h.pendingKeyBytes.Store(h.mu.r.PendingKeyBytes())
	return max(0, bytes-h.bytes.Swap(bytes))
}
