package runner

import (
	"context"
	"fmt"

	"parley/internal/param"
	"parley/internal/process/memory"
	"parley/node/exit"
)

// OutOfMemory returns the error of a process that is full although none of its jobs is to blame.
func OutOfMemory(r memory.Reading) error {
	return exit.Failuref("out of memory: this process uses %d of the %d MB that it may have: give it more, "+
		"or train on fewer columns, of which each takes up to 0.1 MB", r.Used/1e6, r.Limit/1e6)
}

// callMemory has the memory.Guard watch the work of a call outside its jobs, such as a draft.
type callMemory struct {
	cancel context.CancelCauseFunc
	stop   func() // ends the watch; it may be called again
}

type outOfMemoryError struct{ error }

// watchMemory returns a context that ends if the call fills the memory. end replaces the error of such a call.
func (r *run) watchMemory(ctx context.Context) (_ context.Context, end func(*error)) {
	ctx, cancel := context.WithCancelCause(ctx)
	r.memory = &callMemory{cancel: cancel}
	r.memory.stop = memory.Process.Watch(r.memory)
	return ctx, func(err *error) {
		r.memory.stop()
		if cause, is := context.Cause(ctx).(outOfMemoryError); is && *err != nil {
			*err = cause.error
		}
		cancel(nil)
	}
}

func (c *callMemory) key() param.JobID { return param.JobID(fmt.Sprintf("call %p", c)) }

// Holdings implements memory.Holder.
func (c *callMemory) Holdings() []memory.Holding {
	return []memory.Holding{{Job: c.key(), Activity: memory.Calling}}
}

// StopForMemory implements memory.Holder.
func (c *callMemory) StopForMemory(id param.JobID, u memory.Usage) {
	if id == c.key() {
		c.cancel(outOfMemoryError{OutOfMemory(u.Reading)})
	}
}
