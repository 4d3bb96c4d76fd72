package psserver

import (
	"context"
	"fmt"
	"time"

	"parley/internal/param"
	"parley/internal/process/memory"
)

// This file keeps a server within the memory of its process. The server asks the process's memory.Guard before large
// allocations (CheckMemory, Reserve), and tells it of ranges that grow by pushes. If there is no memory for a push, the
// server evicts that job: it drops the job's ranges, and the other jobs go on. The node's agent sets the limit, and
// calls StopGrowth when the guard finds that a job has outgrown it.
//
// The guard measures the memory of the whole process, which all jobs on the node share. A hostedRange is a range on
// this server, and h.mu.core its state machine. To retire it is to reject its pending and future requests.

// growthPerValue is the estimated bound on the bytes that a range and its buffers grow by for a pushed value: four
// times the value's own. It only decides how soon the guard measures the memory again. exchange.go reports that growth
// to the guard after each push.
const growthPerValue = 16

// LimitMemory has the server stay within the memory of a guard. onFull is told of a job that has lost its ranges for lack
// of memory. LimitMemory is called before the server is used.
func (s *Server) LimitMemory(node param.NodeID, guard *memory.Guard, onFull func(param.JobID, error)) {
	s.node = node
	s.memory = guard
	s.onFull = onFull
}

// Bytes returns the memory of each job's ranges and replicas.
func (s *Server) Bytes() map[param.JobID]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	jobs := map[param.JobID]int64{}
	for job, ranges := range s.mu.jobs {
		for _, h := range ranges {
			jobs[job] += h.bytes.Load()
		}
	}
	return jobs
}

// OutOfMemory returns the error of a job for which the server has no memory. more is what it has asked for, or 0.
func (s *Server) OutOfMemory(u memory.Usage, job param.JobID, more int64) error {
	jobs := s.Bytes()
	others := int64(0)
	for id, bytes := range jobs {
		if id != job {
			others += bytes
		}
	}
	has := fmt.Sprintf("its parameters there take %s", memory.Megabytes(jobs[job]))
	if more > 0 {
		has += fmt.Sprintf(" and it needs %s more", memory.Megabytes(more))
	}
	return u.Errorf(s.node, job, more, "job %s is out of memory on parameter server %s: %s; those of other jobs take %s, "+
		"and %v: add parameter servers or give them more memory, or make the model smaller "+memory.SizeKeys,
		job, s.node, has, memory.Megabytes(others), u)
}

// CheckMemory returns an error unless the server has memory for so many more bytes of a job.
func (s *Server) CheckMemory(job param.JobID, bytes int64) error {
	if s.memory == nil {
		return nil
	}
	return s.memory.Require(bytes, func(u memory.Usage) error { return s.OutOfMemory(u, job, bytes) })
}

// Reserve is CheckMemory for allocations that may happen at the same time. It sets the bytes aside until release is
// called. While they do not fit beside other reservations it waits for these, so the caller must hold none.
func (s *Server) Reserve(ctx context.Context, job param.JobID, bytes int64) (release func(), err error) {
	if s.memory == nil {
		return func() {}, nil
	}
	return s.memory.Reserve(ctx, bytes, func(u memory.Usage) error { return s.OutOfMemory(u, job, bytes) })
}

// StopGrowth has a job that is out of memory lose its ranges with its next push. Without one they stay, so that a job
// which has finished training can still write a checkpoint.
func (s *Server) StopGrowth(job param.JobID, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.mu.jobs[job] {
		h.outOfMemory.Store(&why)
	}
}

// admitPush evicts the job of a push for which there is no memory.
func (s *Server) admitPush(x *rangeRequest) {
	h := x.hosted
	if why := h.outOfMemory.Load(); why != nil {
		s.evict(h.job, *why)
		return
	}
	// The first pass of a full-batch method allocates state for each parameter that a push lists. Otherwise this is 0.
	needed := h.pendingKeyBytes.Load() * int64(len(x.request.Offsets))
	if err := s.CheckMemory(h.job, needed); err != nil {
		s.evict(h.job, err)
	}
}

// evict drops the ranges of a job. Requests for them fail as param.NotOwner until they are created again. Workers
// therefore wait, and the coordinator learns the reason from this node, which knows what other jobs it has.
func (s *Server) evict(job param.JobID, why error) {
	s.onFull(job, why)
	err := param.Errorf(param.NotOwner, "%v", why)
	s.mu.Lock()
	ranges := s.mu.jobs[job]
	if ranges != nil {
		s.mu.jobs[job] = map[param.RangeID]*hostedRange{}
		s.mu.evicted[job] = err
	}
	s.mu.Unlock()
	for _, h := range ranges {
		h.retire(err)
	}
}

// reclaimSoon frees the memory of dropped ranges of so many bytes, once the work on them has ended. An idle server
// would collect no garbage for minutes, and the next job's ranges would come on top.
func reclaimSoon(bytes int64) {
	const (
		worthwhile = 64 << 20               // bytes; fewer are not worth a garbage collection
		delay      = 500 * time.Millisecond // lets the requests that still refer to the ranges end
	)
	if bytes >= worthwhile {
		time.AfterFunc(delay, memory.Reclaim)
	}
}

// accountLocked notes the memory of the range, and returns by how much it has grown. It stores the figures in atomics,
// so that Bytes and admitPush need not wait for the range's lock.
func (h *hostedRange) accountLocked() int64 {
	bytes := h.mu.core.Bytes()
	h.pendingKeyBytes.Store(h.mu.core.PendingKeyBytes())
	return max(0, bytes-h.bytes.Swap(bytes))
}
