package modelprocess

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/usermodel"
	"parley/internal/usermodel/message"
)

// Process is a running model.
type Process struct {
	// Loaded is where the user of the process notes which tensors it has got. After a Compute that has failed or was
	// cancelled, the process may or may not have got those of the request.
	Loaded any

	pool    *Pool
	program *Program // that of the pool, with the directory of this process
	pid     int
	module  *usermodel.Module
	runtime string

	requests, replies *os.File
	writer            *message.Writer
	reader            *message.Reader
	output            *output
	// exchanging keeps the pipes open during an exchange, since a process may exit right after it has sent an error.
	exchanging sync.Mutex
	// abandoned says that the reply to the last request is still to come, and that nobody wants it.
	abandoned bool
	// lost is the error of the request during which the process has died or hung.
	lost *lostError

	// ctx ends when the process is to be killed or has exited. Its cause says why.
	ctx   context.Context
	stop  context.CancelCauseFunc
	ended chan struct{} // closed when the process is gone and its output has been read
	// patience is how much longer the current request may take, or nil between requests.
	patience atomic.Pointer[patience]
}

// Module returns the arguments, tables and tensors of the model. The caller must not change it.
func (p *Process) Module() *usermodel.Module { return p.module }

// Runtime names what determines the bits of the results, such as "PyTorch 2.13.0 with AVX2".
func (p *Process) Runtime() string { return p.runtime }

// PID returns the process's id, which is also that of its process group.
func (p *Process) PID() int { return p.pid }

func (p *Process) hasEnded() bool { return p.ctx.Err() != nil }

const (
	// cancelGrace lets a cancelled request be written to its end, which keeps the process usable.
	cancelGrace = 20 * time.Millisecond
	// exitGrace is how long a process that has closed a pipe may take to exit. Python first runs its finalizers.
	exitGrace = 5 * time.Second
)

// exchange sends a request. If the reply is a result, it calls receive, which reads the arrays.
func (p *Process) exchange(ctx context.Context, h message.Header, body message.Body, receive func(*message.Header) error) error {
	if _, err := body.Check(); err != nil {
		return err
	}
	p.exchanging.Lock()
	defer p.exchanging.Unlock()
	if p.abandoned && ctx.Err() == nil {
		p.discardReply()
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if p.hasEnded() {
		return p.failure()
	}
	p.patience.Store(newPatience(p.pool.program.Timeout, h.Type == message.Start))
	defer p.interruptOn(ctx)()
	if err := p.writer.Write(h, body); err != nil {
		return p.broken(ctx, err)
	}
	if err := p.reader.Wait(); err != nil && ctx.Err() != nil {
		p.abandoned = true
		return context.Cause(ctx)
	}
	reply, err := p.reader.Next()
	switch {
	case err != nil:
	case reply.Type == message.Error:
		err = p.reader.Skip()
	case reply.Type == message.Result:
		err = receive(reply)
	default:
		err = modelErrorf("the model's process has sent a message of the type %.32q, and not a result or an error", reply.Type)
	}
	if err != nil {
		return p.broken(ctx, err)
	}
	p.patience.Store(nil)
	if reply.Type == message.Error {
		return &param.Error{Kind: param.Invalid, Err: &ModelError{Message: printable(reply.Error, maxErrorBytes), Full: reply.Full}}
	}
	return nil
}

// maxErrorBytes bounds the text of an exception, which goes into logs, reports and replies.
const maxErrorBytes = 8 << 10

// interruptOn makes reads and writes fail when ctx ends, until the returned function is called.
func (p *Process) interruptOn(ctx context.Context) (undo func()) {
	interrupted := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		// Setting a deadline fails only if the pipe is closed, which has the same effect.
		_ = p.requests.SetDeadline(time.Now().Add(cancelGrace))
		_ = p.replies.SetDeadline(time.Now())
		close(interrupted)
	})
	return func() {
		if !stop() {
			<-interrupted
			_ = p.requests.SetDeadline(time.Time{})
			_ = p.replies.SetDeadline(time.Time{})
		}
	}
}

// discardReply waits for the reply to an abandoned request. The request's timeout still applies.
func (p *Process) discardReply() {
	p.abandoned = false
	_, err := p.reader.Next()
	if err == nil {
		err = p.reader.Skip()
	}
	if err != nil {
		_ = p.broken(context.Background(), err) // the next request, if any, finds that the process has ended
	}
	p.patience.Store(nil)
}

// broken ends a process whose exchange has failed in the middle, and returns the reason.
func (p *Process) broken(ctx context.Context, err error) error {
	_, isModels := errors.AsType[*ModelError](err)
	switch {
	case ctx.Err() != nil:
		p.stop(&lostError{how: "was stopped in the middle of a cancelled batch"})
		return context.Cause(ctx)
	case isModels:
		p.stop(err)
		return err
	case errors.Is(err, message.ErrMalformed):
		err = modelErrorf("the model's process has sent a %v; only replies may be written to file descriptor %d "+
			"(docs/formats/model-process.md)", err, message.ReplyFD)
		p.stop(err)
		return err
	}
	select {
	case <-p.ctx.Done():
	case <-ctx.Done():
		return p.broken(ctx, err)
	case <-time.After(exitGrace):
		p.stop(&lostError{how: "stopped answering (" + err.Error() + ")"})
	}
	return p.failure()
}

// failure returns why the process has ended.
func (p *Process) failure() error {
	<-p.ended
	cause := context.Cause(p.ctx)
	lost, isLost := errors.AsType[*lostError](cause)
	if !isLost {
		return cause
	}
	p.lost = new(*lost)
	p.lost.output = p.output.tail()
	if p.module == nil && !lost.hung && lost.advice == "" {
		p.lost.how += " before it had described the model"
		p.lost.advice = p.pool.program.startAdvice()
	}
	return p.lost
}

// explain returns the loss of the process in place of an error that has followed from it, however that was wrapped.
func (p *Process) explain(err error) error {
	if err != nil && p.lost != nil {
		return p.lost
	}
	return err
}

// patience is the time that a request has left. After its creation only the watcher of the process uses it.
type patience struct {
	limit    time.Duration // 0 for none
	starting bool
	used     time.Duration
	checked  time.Time
}

func newPatience(timeout time.Duration, starting bool) *patience {
	if starting {
		timeout *= startFactor
	}
	return &patience{limit: timeout, starting: starting, checked: clock.Monotonic()}
}

// longestStep is the most time that counts between two checks. A longer gap means that this program was suspended, and
// the model's process may have waited for it.
const longestStep = 250 * time.Millisecond

// check returns an error if the time is used up.
func (t *patience) check(now time.Time) error {
	t.used += min(now.Sub(t.checked), longestStep)
	t.checked = now
	switch {
	case t.limit == 0 || t.used < t.limit:
		return nil
	case t.starting:
		return &lostError{hung: true, how: "did not start within " + t.limit.String() + ", and was killed",
			advice: "if making the model takes that long, raise model.timeout"}
	}
	return &lostError{hung: true, how: "did not finish a batch within " + t.limit.String() + ", and was killed",
		advice: "it seems to hang; if a batch takes that long, raise model.timeout or lower run.batch"}
}

const (
	// watchInterval is short because a process can fill 2 GB of memory a second, and so 40 MB between two checks.
	watchInterval = 20 * time.Millisecond
	// surveyTicks is how often an idle process is measured, and how often its children are looked for.
	surveyTicks = 16
)

// watch stops the process if it hangs or takes too much memory. It returns when the process is to be killed.
func (p *Process) watch() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	meter := memoryMeter{pid: p.pid}
	var counted int64 // the process's share of Pool.bytes
	var granted int64 // the most that it has taken while there was room for that
	defer func() { p.pool.bytes.Add(-counted) }()
	for tick := 0; !p.hasEnded(); tick++ {
		patience := p.patience.Load()
		if patience != nil {
			if err := patience.check(clock.Monotonic()); err != nil {
				p.stop(err)
			}
		}
		if survey := tick%surveyTicks == 0; survey || patience != nil {
			resident := meter.resident(survey)
			p.pool.bytes.Add(resident - counted)
			counted = resident
			if resident > granted {
				granted = p.checkGrowth(resident, granted)
			}
		}
		select {
		case <-ticker.C:
		case <-p.ctx.Done():
		}
	}
}

// checkGrowth stops a process that has grown beyond the limit, and returns what it is granted from now on. The limit also
// falls when the node needs memory for something else, such as a checkpoint. A process that merely keeps its size is not
// the reason for that, and is left to the node's own guard, which first frees what it can.
func (p *Process) checkGrowth(resident, granted int64) int64 {
	const fluctuation = 32 << 20 // of an allocator from batch to batch
	limit := p.pool.memoryLimit()
	if limit <= 0 || resident <= limit {
		return resident
	}
	if resident > granted+fluctuation {
		p.stop(param.Errorf(param.Invalid, "the model's process ran out of memory: it took %d MB, may take %d MB, and was killed; "+
			"lower run.batch, declare the embeddings of model.tables small, or use nodes with more memory", resident>>20, max(limit, granted)>>20))
	}
	return granted
}
