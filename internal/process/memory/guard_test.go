package memory

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/param"
)

// process is a watched process with 1,000 MB, of which it may use 900. It has 50 without any job.
type process struct {
	*Guard
	t       *testing.T
	used    atomic.Int64
	fatal   atomic.Int64
	mu      sync.Mutex
	jobs    map[param.JobID]Holding
	stopped []param.JobID
	rivals  []param.JobID // of the last job that was stopped
}

func inProcess(t *testing.T, test func(p *process)) {
	synctest.Test(t, func(t *testing.T) {
		p := &process{t: t, jobs: map[param.JobID]Holding{}}
		p.used.Store(50e6)
		p.Guard = NewGuard(func() Reading { return Reading{Used: p.used.Load(), Limit: 1000e6, Fatal: 1000e6} })
		p.OnFatal(func(r Reading) { p.fatal.Store(r.Used) })
		defer p.Watch(p)()
		test(p)
	})
}

func (p *process) Holdings() (all []Holding) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range p.jobs {
		all = append(all, h)
	}
	return all
}

func (p *process) StopForMemory(job param.JobID, u Usage) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped, p.rivals = append(p.stopped, job), param.ShortageOf(u.Errorf("n", job, 0, "full")).Rivals
}

// set says what a job does from now on, and how many MB of parameters it has.
func (p *process) set(job param.JobID, a Activity, parameters int64) {
	p.mu.Lock()
	p.jobs[job] = Holding{Job: job, Parameters: parameters * 1e6, Activity: a}
	p.mu.Unlock()
	p.Wake()
	synctest.Wait()
}

func (p *process) end(job param.JobID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.jobs, job)
}

// grow changes the use by so many MB, and gives the watcher time to notice.
func (p *process) grow(megabytes int64) {
	p.used.Add(megabytes * 1e6)
	time.Sleep(300 * time.Millisecond)
	synctest.Wait()
}

func (p *process) wantStopped(rivals []param.JobID, jobs ...param.JobID) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Equal(p.stopped, jobs) || !slices.Equal(p.rivals, rivals) {
		p.t.Errorf("stopped %v, the last one with the rivals %v; want %v and %v", p.stopped, p.rivals, jobs, rivals)
	}
}

func (p *process) wantShare(job param.JobID, megabytes int64) {
	p.t.Helper()
	if _, shares := p.Latest(); shares[job].Bytes() != megabytes*1e6 {
		p.t.Errorf("job %s has %+v, want %d MB", job, shares[job], megabytes)
	}
}

// An old stream has ranges, and the dictionaries of a new job are counted nowhere.
func TestUnexplainedGrowthIsOfTheJobThatReads(t *testing.T) {
	inProcess(t, func(p *process) {
		p.set("stream", Steady, 1)
		p.grow(1)
		p.set("reads", Growing, 0)
		p.grow(840)
		p.wantStopped(nil)
		p.grow(20)
		p.wantStopped(nil, "reads")
		p.grow(100) // the job is slow to stop, and a small one never gives way
		time.Sleep(3 * freeingTime)
		p.wantStopped(nil, "reads")
	})
}

func TestGrowingJobGivesWayToLargerOne(t *testing.T) {
	inProcess(t, func(p *process) {
		p.set("old", Growing, 0)
		p.grow(600)
		p.set("old", Steady, 0)
		p.set("new", Growing, 0)
		for range 20 { // garbage must not shift the shares
			p.grow(30)
			p.grow(-30)
		}
		p.wantShare("old", 600)
		p.wantShare("new", 0)
		p.grow(260)
		p.wantStopped([]param.JobID{"old"}, "new")

		p.grow(10) // while that memory is being freed
		p.end("new")
		p.grow(-270)
		time.Sleep(2 * freeingTime)
		p.wantStopped([]param.JobID{"old"}, "new")
		p.wantShare("old", 600)
		if _, shares := p.Latest(); len(shares) != 1 {
			t.Errorf("the shares are %v", shares)
		}
	})
}

// Ranges count their bytes before the system does, and stop counting them before they are collected.
func TestRangesAreCountedOnce(t *testing.T) {
	inProcess(t, func(p *process) {
		p.set("other", Growing, 0)
		p.grow(100)
		p.set("ranges", Steady, 300)
		p.grow(300)
		p.wantShare("other", 100)
		p.end("ranges")
		p.grow(0)
		p.grow(-300)
		p.wantShare("other", 100)
	})
}

func TestSecondJobIsStoppedIfTheProcessGoesOnGrowing(t *testing.T) {
	inProcess(t, func(p *process) {
		p.set("a", Growing, 0)
		p.grow(10)
		p.set("b", Growing, 0)
		p.grow(842)
		p.wantStopped([]param.JobID{"b"}, "a")
		p.grow(55)
		p.wantStopped([]param.JobID{"a"}, "a", "b")
	})
}

func TestCall(t *testing.T) {
	inProcess(t, func(p *process) {
		p.set("draft", Calling, 0)
		p.grow(500)
		p.set("job", Growing, 0)
		p.grow(360)
		p.wantStopped(nil, "job") // nobody could wait for the call to end
		p.end("job")
		p.grow(-360)
		time.Sleep(2 * freeingTime)
		p.grow(400)
		p.wantStopped(nil, "job", "draft")
		if p.fatal.Load() != 0 {
			t.Errorf("%d bytes are taken for fatal", p.fatal.Load())
		}
		if p.grow(10); p.fatal.Load() != 960e6 {
			t.Errorf("the last moment is at %d bytes", p.fatal.Load())
		}
	})
}

func TestPromise(t *testing.T) {
	inProcess(t, func(p *process) {
		for _, job := range []param.JobID{"a", "b", "c", "tiny"} {
			p.set(job, Growing, 0)
		}
		promise := func(job param.JobID, megabytes int64, want bool) Usage {
			u, ok := p.Promise(job, megabytes*1e6)
			if ok != want {
				t.Errorf("promising %d MB to %s: %t", megabytes, job, ok)
			}
			return u
		}
		promise("a", 440, true)
		promise("b", 440, true)
		promise("tiny", 40, true)
		if got := param.ShortageOf(promise("c", 440, false).Errorf("n", "c", 0, "full")); len(got.Rivals) != 3 {
			t.Errorf("the shortage is %v", got)
		}
		p.end("a")
		promise("c", 400, true)
		if got := param.ShortageOf(p.UsageFor(0).Errorf("n", "c", 901e6, "full")); got.Rivals != nil {
			t.Errorf("a job that would not fit alone has the rivals %v", got.Rivals)
		}
	})
}
