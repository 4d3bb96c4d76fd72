package memory

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"parley/internal/param"
)

// Holding is what a Holder knows of a job's memory.
type Holding struct {
	Job        param.JobID
	Parameters int64 // as in Share
	Processes  int64 // likewise
	Activity   Activity
}

// Activity says how likely some work is to be the reason when the process grows.
type Activity int

const (
	// Calling is the work of a client, such as a draft. Its Holding.Job is not the ID of a job, but only a unique key.
	Calling Activity = iota
	// Steady is a job whose rounds repeat, and reuse their memory.
	Steady
	// Growing is a job that reads, fits, begins to train, evaluates or saves.
	Growing
)

// freeingTime is how long the memory of a job may take to be freed, after it has ended or was stopped.
const freeingTime = 3 * time.Second

// ledger divides the memory of the process among its jobs. Go does not say who has allocated what, and only ranges count
// their bytes. So any other growth is divided equally among the jobs of the highest Activity. When the process shrinks,
// jobs that have ended give their shares back first, and then the same jobs, so that garbage cancels out.
type ledger struct {
	entries map[param.JobID]*entry
	used    int64 // at the last update
	// unwritten is the bytes that ranges have counted and the system has not, since it counts pages when they are written.
	unwritten int64
}

type entry struct {
	Share
	job      param.JobID
	activity Activity
	began    time.Time
	ended    time.Time // when it was stopped, or no holder listed it any more; zero until then
	stopped  bool
	checked  int64 // its Bytes when the process last had room
}

func (e *entry) isLive() bool { return e.ended.IsZero() }

// update takes the holdings of all holders, and the bytes in use apart from cached rows. It returns the sum of the
// parameters.
func (l *ledger) update(now time.Time, holdings []Holding, used int64) (parameters int64) {
	if len(l.entries) == 0 {
		l.used = used
	}
	listed := map[param.JobID]Holding{}
	for _, h := range holdings {
		sum := listed[h.Job]
		listed[h.Job] = Holding{Job: h.Job, Parameters: sum.Parameters + h.Parameters, Processes: sum.Processes + h.Processes,
			Activity: max(sum.Activity, h.Activity)}
		parameters += h.Parameters
		if l.entries[h.Job] == nil {
			l.entries[h.Job] = &entry{job: h.Job, began: now}
		}
	}
	for id, e := range l.entries {
		h, held := listed[id]
		if !held {
			e.ended, e.Promised = cmp.Or(e.ended, now), 0
		} else if e.activity = h.Activity; !e.stopped {
			e.ended = time.Time{}
		}
		l.unwritten += max(0, h.Parameters-e.Parameters)
		e.Other += max(0, e.Parameters-h.Parameters) // until it is collected
		e.Parameters = h.Parameters
		e.Processes = h.Processes
	}
	written := min(l.unwritten, max(0, used-l.used))
	l.divide(now, used-l.used-written)
	l.used, l.unwritten = used, min(l.unwritten-written, parameters)
	maps.DeleteFunc(l.entries, func(id param.JobID, e *entry) bool {
		_, held := listed[id]
		return !held && now.Sub(e.ended) > freeingTime
	})
	return parameters
}

// divide adds a growth, which may be negative, to the shares. A job that was just stopped may still be growing.
func (l *ledger) divide(now time.Time, growth int64) {
	highest := Calling
	live := l.filter(func(e *entry) bool { return e.isLive() || e.stopped && now.Sub(e.ended) < freeingTime })
	for _, e := range live {
		highest = max(highest, e.activity)
	}
	active := slices.DeleteFunc(slices.Clone(live), func(e *entry) bool { return e.activity < highest })
	ended := l.filter(func(e *entry) bool { return !e.isLive() })
	for _, e := range active {
		e.Other += max(0, growth) / int64(len(active))
	}
	for _, group := range [][]*entry{ended, active, live} {
		slices.SortFunc(group, func(a, b *entry) int { return cmp.Compare(a.Other, b.Other) })
		for i, e := range group { // what a small share cannot give, the larger ones do
			freed := min(e.Other, max(0, -growth)/int64(len(group)-i))
			e.Other, growth = e.Other-freed, growth+freed
		}
	}
}

func (l *ledger) filter(keep func(*entry) bool) (list []*entry) {
	for _, e := range l.entries {
		if keep(e) {
			list = append(list, e)
		}
	}
	return list
}

// shares returns those of the jobs, without the calls.
func (l *ledger) shares() map[param.JobID]Share {
	shares := map[param.JobID]Share{}
	for id, e := range l.entries {
		if e.activity != Calling {
			shares[id] = e.Share
		}
	}
	return shares
}

// victim returns what to stop in a process that is full, or nil if all work is small. It prefers jobs to calls, then
// those that have grown since the process had room, then the largest, and then the newest, which loses the least.
func (l *ledger) victim(limit int64) *entry {
	large := l.filter(func(e *entry) bool { return e.isLive() && e.Bytes() >= limit/leastShare })
	if len(large) == 0 {
		return nil
	}
	grown := func(e *entry) int { return max(0, cmp.Compare(e.Bytes(), e.checked)) }
	return slices.MaxFunc(large, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(min(a.activity, Steady), min(b.activity, Steady)), cmp.Compare(grown(a), grown(b)),
			cmp.Compare(a.Bytes(), b.Bytes()), a.began.Compare(b.began))
	})
}
