// Package eventqueue drives deterministic simulations. Its main type is Queue: a priority queue of events with
// a virtual clock and a seeded random source, so that a failing run can be replayed exactly. Each runs a
// simulation over many seeds, and Shrink minimizes the faults of a failing one. A Queue is not safe for
// concurrent use.
package eventqueue

import (
	"container/heap"
	"math/rand/v2"
	"time"
)

// Queue holds the scheduled events of one simulation, with its clock and its random source.
type Queue struct {
	Seed     uint64
	Random   *rand.Rand
	now      time.Duration
	sequence uint64
	events   eventHeap
	faultTrace
}

// New returns an empty queue at time zero.
func New(seed uint64) *Queue {
	return &Queue{Seed: seed, Random: rand.New(rand.NewPCG(seed, 7)), faultTrace: faultTrace{mishaps: map[string]int{}}}
}

// Now returns the simulated time.
func (a *Queue) Now() time.Duration { return a.now }

// After schedules do to run after the simulated duration d. Events for the same time run in the order in which they
// were scheduled.
func (a *Queue) After(d time.Duration, do func()) {
	a.sequence++
	heap.Push(&a.events, event{at: a.now + d, sequence: a.sequence, do: do})
}

// Next runs the next event. It returns false if there is none.
func (a *Queue) Next() bool {
	if len(a.events) == 0 {
		return false
	}
	e := heap.Pop(&a.events).(event)
	a.now = e.at
	e.do()
	return true
}

// Chance returns true with probability p.
func (a *Queue) Chance(p float64) bool { return p > 0 && a.Random.Float64() < p }

// UpTo returns a random time below d.
func (a *Queue) UpTo(d time.Duration) time.Duration {
	return time.Duration(a.Random.Float64() * float64(d))
}

type event struct {
	at       time.Duration
	sequence uint64
	do       func()
}

type eventHeap []event

func (h eventHeap) Len() int { return len(h) }
func (h eventHeap) Less(i, j int) bool {
	return h[i].at < h[j].at || h[i].at == h[j].at && h[i].sequence < h[j].sequence
}
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(x any)   { *h = append(*h, x.(event)) }
func (h *eventHeap) Pop() any {
	old := *h
	e := old[len(old)-1]
	*h = old[:len(old)-1]
	return e
}
