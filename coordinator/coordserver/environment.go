package coordserver

import (
	"context"
	"fmt"
	"sync"
	"time"

	"parley/internal/param"
	"parley/internal/process/panics"
)

// environment is what all parts of a Server have in common: the settings, the one lock, the clock and the background
// goroutines. Each part embeds a pointer to the same environment.
type environment struct {
	config Config         // not changed after New
	tasks  sync.WaitGroup // the background goroutines, for which Run waits

	// mu is "the lock" of this package. It guards the fields below, all sessions and job records, and the state of all
	// parts, unless a field says otherwise. There is only one, because the loss of a node or the end of a job touches
	// all of these at once. It is never held during file or network I/O.
	mu      sync.Mutex
	clock   pausableClock   // the time for leases and deadlines
	stopped bool            // Run is returning, so no more goroutines may be added to tasks
	running context.Context // the context of Run; one that never ends before Run is called
}

// persists reports whether jobs are stored on disk, so that they survive a restart.
func (e *environment) persists() bool { return e.config.Dir != "" }

// replicated reports whether this coordinator is a member of a Raft group.
func (e *environment) replicated() bool { return e.config.Group != nil }

// nowLocked returns the time for leases and deadlines, which leaves out the pauses of this process.
func (e *environment) nowLocked() time.Time { return e.clock.at(time.Now()) }

// shuttingDownLocked reports whether Run's context has ended. The sessions that end from then on are closed by this
// node, so they are no failures: the next coordinator takes the jobs over with all their nodes.
func (e *environment) shuttingDownLocked() bool { return e.running.Err() != nil }

// stopTasks prevents new background goroutines, and waits for the running ones.
func (e *environment) stopTasks() {
	e.mu.Lock()
	e.stopped = true
	e.mu.Unlock()
	e.tasks.Wait()
}

// catch returns a panic of f as an error, and logs its stack. id is the job that f works for, or "". It may be called
// with or without the lock.
func (e *environment) catch(id param.JobID, f func()) error {
	p := panics.Catch(f)
	if p == nil {
		return nil
	}
	e.config.Logger.Error("panic in a job", "job", id, "panic", fmt.Sprint(p.Value), "stack", p.Stack)
	return fmt.Errorf("internal error on coordinator %s: panic: %v (the stack is in its log)", e.config.Node, p.Value)
}
