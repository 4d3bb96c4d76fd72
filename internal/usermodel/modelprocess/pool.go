package modelprocess

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"parley/internal/process/panics"
)

// Pool owns the processes of one model.
type Pool struct {
	program Program
	options Options

	ctx        context.Context // ends with Close, which kills the processes
	cancel     context.CancelCauseFunc
	goroutines panics.WaitGroup
	printing   sync.Mutex // serializes Options.Print
	bytes      atomic.Int64
	count      atomic.Int64
	series     lossSeries

	mu struct {
		sync.Mutex
		closed   bool
		starting int          // processes that are not ready yet
		busy     int          // processes that are lent, or that finish an abandoned batch
		idle     []*Process   // the most recently used one is last
		waiting  []chan grant // in the order of their arrival, each with room for its one grant
	}
}

// grant ends the wait for a process. One of its fields is set.
type grant struct {
	process *Process
	err     error
}

// NewPool returns a pool without processes.
func NewPool(program Program, options Options) *Pool {
	p := &Pool{program: program, options: options}
	p.ctx, p.cancel = context.WithCancelCause(context.Background())
	return p
}

// Do lends a process to use, and returns its error. If none is free, it starts another one in the background and takes
// whichever is free first. Callers are served in their order.
//
// If the process dies or hangs, use is called again with another one. After some tries the error is param.Invalid, and
// says how the process has ended. An exception of the model is not tried again.
func (p *Pool) Do(ctx context.Context, use func(*Process) error) error {
	var ofBatch losses
	for {
		err := p.try(ctx, use)
		lost, isLost := errors.AsType[*lostError](err)
		if !isLost {
			p.series.finishBatch()
			return err
		}
		ofBatch.add(lost)
		switch series := p.series.add(lost); {
		case ofBatch.reach(limitOfBatch, 1):
			return lost.after("tried %d times", ofBatch)
		case series.reach(limitOfSeries, p.most()):
			return lost.after("%d processes were lost in close succession", series)
		}
		p.print("(its process " + lost.how + ", and another one takes over)")
	}
}

func (p *Pool) try(ctx context.Context, use func(*Process) error) error {
	process, err := p.acquire(ctx)
	if err != nil {
		return err
	}
	defer p.release(process)
	return process.explain(use(process))
}

// Warm starts processes in the background until there are n, or as many as may run.
func (p *Pool) Warm(n int) {
	p.update(func(most int) {
		for !p.mu.closed && p.sizeLocked() < min(n, most) {
			p.startLocked()
		}
	})
}

// Bytes returns the resident memory of the processes as it was last measured. It leaves out the pages of files, such as
// PyTorch's libraries, which all processes share and the kernel can reclaim.
func (p *Pool) Bytes() int64 { return p.bytes.Load() }

// Count returns the number of processes, including those that are starting.
func (p *Pool) Count() int { return int(p.count.Load()) }

// Close kills all processes with their children, and waits for their end. Calls of Do then fail with ErrClosed.
func (p *Pool) Close() {
	p.mu.Lock()
	p.mu.closed = true
	p.failLocked(len(p.mu.waiting), ErrClosed)
	p.mu.idle = nil
	p.mu.Unlock()
	p.cancel(ErrClosed)
	p.goroutines.Wait()
}

func (p *Pool) acquire(ctx context.Context) (*Process, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	granted := make(chan grant, 1)
	p.update(func(int) { p.mu.waiting = append(p.mu.waiting, granted) })
	select {
	case g := <-granted:
		return g.process, g.err
	case <-ctx.Done():
	}
	p.mu.Lock()
	p.mu.waiting = slices.DeleteFunc(p.mu.waiting, func(c chan grant) bool { return c == granted })
	p.mu.Unlock()
	select {
	case g := <-granted:
		if g.process != nil {
			p.release(g.process)
		}
	default:
	}
	return nil, context.Cause(ctx)
}

// release takes a process back. One whose caller has not waited for the reply first finishes its batch, which is much
// cheaper than starting another process whenever a client of a server disconnects.
func (p *Pool) release(process *Process) {
	p.update(func(int) {
		if process.abandoned && !p.mu.closed {
			p.goroutines.Go(func() {
				process.discardReply()
				p.release(process)
			})
			return
		}
		p.mu.busy--
		p.mu.idle = append(p.mu.idle, process)
	})
}

// most returns how many processes may run. It must be called without the lock.
func (p *Pool) most() int {
	if p.options.Most == nil {
		return 1
	}
	return max(1, p.options.Most())
}

// update calls change under the lock. It then lends, stops and starts processes as the new state requires.
func (p *Pool) update(change func(most int)) {
	most := p.most()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.idle = slices.DeleteFunc(p.mu.idle, (*Process).hasEnded)
	change(most)
	if p.mu.closed {
		p.failLocked(len(p.mu.waiting), ErrClosed)
		return
	}
	p.mu.idle = slices.DeleteFunc(p.mu.idle, (*Process).hasEnded)
	for len(p.mu.idle) > 0 && p.mu.busy+len(p.mu.idle) > most {
		p.mu.idle[0].stop(ErrClosed)
		p.mu.idle = p.mu.idle[1:]
	}
	for len(p.mu.idle) > 0 && len(p.mu.waiting) > 0 {
		last := len(p.mu.idle) - 1
		p.mu.waiting[0] <- grant{process: p.mu.idle[last]}
		p.mu.waiting = p.mu.waiting[1:]
		p.mu.idle = p.mu.idle[:last]
		p.mu.busy++
	}
	for p.mu.starting < len(p.mu.waiting) && p.sizeLocked() < most {
		p.startLocked()
	}
}

func (p *Pool) sizeLocked() int { return p.mu.starting + p.mu.busy + len(p.mu.idle) }

// failLocked gives an error to the first n callers that wait.
func (p *Pool) failLocked(n int, err error) {
	n = min(n, len(p.mu.waiting))
	for _, granted := range p.mu.waiting[:n] {
		granted <- grant{err: err}
	}
	p.mu.waiting = p.mu.waiting[n:]
}

func (p *Pool) startLocked() {
	p.mu.starting++
	p.goroutines.Go(func() {
		process, err := p.start()
		p.update(func(int) {
			p.mu.starting--
			_, isLost := errors.AsType[*lostError](err)
			switch {
			case err == nil:
				p.mu.idle = append(p.mu.idle, process)
			case isLost:
				p.failLocked(1, err) // it costs one caller a try
			default:
				p.failLocked(len(p.mu.waiting), err) // further processes would fail alike
			}
		})
	})
}

// start returns a new process that is ready for use.
func (p *Pool) start() (*Process, error) {
	process, err := launch(p)
	if err != nil {
		return nil, err
	}
	err = process.describe(p.ctx)
	if err == nil && p.options.Started != nil {
		if caught := panics.Catch(func() { err = p.options.Started(p.ctx, process) }); caught != nil {
			err = fmt.Errorf("panic: %s", caught)
		}
	}
	if err == nil && process.hasEnded() {
		err = process.failure() // or else processes that end at once would be started without end
	}
	if err != nil {
		err = process.explain(err)
		process.stop(err)
		<-process.ended
		return nil, err
	}
	return process, nil
}

func (p *Pool) print(line string) {
	if p.options.Print == nil {
		return
	}
	p.printing.Lock()
	defer p.printing.Unlock()
	p.options.Print(line)
}

func (p *Pool) memoryLimit() int64 {
	if p.options.MemoryLimit == nil {
		return 0
	}
	return p.options.MemoryLimit()
}
