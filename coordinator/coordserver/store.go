package coordserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rpc"
	parleyv1 "parley/proto/parley/v1"
)

// The files of a job's folder. A coordinator that is started again goes on with
// what it finds there.
const (
	stateFile   = "state.json"   // saved
	trainFile   = "train.bin"    // packed manifest
	testFile    = "test.bin"     //
	eventsFile  = "events.jsonl" // as in the output
	outcomeFile = "outcome.bin"  // of a job that is over
)

// saved is state.json.
type saved struct {
	ID        param.JobID
	Run       string `json:",omitempty"` // the client's name of it
	User      string `json:",omitempty"`
	Owner     string `json:",omitempty"` // the token that has submitted it
	Pass      string `json:",omitempty"` // versions up to 617e3c4 have none
	Spec      json.RawMessage
	Submitted time.Time
	Ended     time.Time `json:",omitzero"`
	Bytes     int64     `json:",omitempty"` // of the model
	State     coordinator.State
	Delivery  *delivery `json:",omitempty"`
}

// pages is what is to be written of a job, taken under the lock.
type pages struct {
	dir         string
	state       []byte // nil: as it was
	train, test []byte // nil: as they were, or not known yet
	events      [][]byte
	at          int64 // where the events begin in their file: what is behind may be there in part
	outcome     *parleyv1.Outcome
	told        agreement // what watchers may be told then
	orders      int       // how many of the job's orders may be sent then
	of          *record
	gone        bool
}

// keeper writes down what the coordinator has to remember. What is lost with a crash is
// told by the nodes, or done again; so all that waits for it is that they let go of a job
// that is over.
type keeper struct {
	dir string // empty: nothing is written down
	// flushing is held while all that has changed is written, so that it is there when the next one
	// begins
	flushing sync.Mutex
	// writing is held while files of jobs are written, and while they are read for a backup
	writing sync.Mutex
	wake    chan struct{}
}

// turnLocked notes that a record may have changed. Only those are written down for which it was called.
func (s *Server) turnLocked(r *record) {
	s.mu.loads.changed[r] = true
	if s.keeper.dir != "" && !r.turned {
		r.turned, s.mu.unwritten = true, append(s.mu.unwritten, r)
	}
	s.wake()
}

// wake has somebody write down what has changed.
func (s *Server) wake() {
	select {
	case s.keeper.wake <- struct{}{}:
	default:
	}
}

// keep writes down what has changed, whenever something has, until done.
func (s *Server) keep(done <-chan struct{}) {
	if s.keeper.dir == "" {
		return
	}
	for {
		select {
		case <-s.keeper.wake:
			s.writeAll(false)
		case <-done:
			s.writeAll(true)
			return
		}
	}
}

// writeAll writes what has changed, and returns an error if anything could not be written. Jobs that could not be
// written before have a pause, unless it is urgent.
func (s *Server) writeAll(urgent bool) (failed error) {
	s.keeper.flushing.Lock()
	defer s.keeper.flushing.Unlock()
	s.mu.Lock()
	var list []pages
	s.mu.unwritten = slices.DeleteFunc(s.mu.unwritten, func(r *record) bool {
		if !urgent && time.Now().Before(r.written.again) {
			return false
		}
		r.turned = false
		binds := s.bindsLocked(r)
		p, changed := r.pages(s.keeper.dir, s.several())
		switch {
		case s.mu.jobs[r.id] != r: // it is forgotten
		case !changed:
			s.releaseOrdersLocked(r, len(r.orders))
		default:
			if binds {
				p.orders, r.writing = len(r.orders), true
			}
			list = append(list, p)
		}
		return true
	})
	for _, id := range s.mu.forgotten {
		list = append(list, pages{dir: filepath.Join(s.keeper.dir, string(id)), gone: true})
	}
	s.mu.forgotten = nil
	commit, term := s.mu.commit, s.mu.terms
	s.mu.Unlock()
	for _, p := range list {
		s.keeper.writing.Lock()
		c, err := p.change()
		if err == nil {
			err = s.commit(c, commit)
		}
		s.keeper.writing.Unlock()
		if err != nil {
			failed = err
			s.config.Logger.Error("the state of a job could not be written, which is tried again: a coordinator that is restarted now will not know it", "error", err)
		}
		switch {
		case !p.gone:
			s.wrote(p, err)
		case s.several():
			s.removed(param.JobID(c.Job), term, err)
		}
	}
	return failed
}

// rewriteAfter is how long the state of a job waits that could not be written.
const rewriteAfter = 10 * time.Second

// wrote sends the orders that have waited for the state of a job to be written. If it could not be, it is written anew
// in a while. The nodes do not wait for a job that is over then, unless another coordinator may go on with it.
func (s *Server) wrote(p pages, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := p.of
	r.writing = false
	if s.mu.jobs[r.id] != r { // it is forgotten, or another coordinator leads by now
		return
	}
	if err == nil && s.several() && r.agreed != p.told {
		r.agreed = p.told
		r.wakeWatchers()
	}
	if err != nil {
		r.written = written{again: time.Now().Add(rewriteAfter)}
		s.turnLocked(r)
		time.AfterFunc(rewriteAfter, s.wake)
	}
	if err == nil || p.outcome != nil && !s.several() {
		s.releaseOrdersLocked(r, p.orders)
	}
}

// pages returns what is to be written, once. binding says that orders wait for it: see bindsLocked.
func (r *record) pages(dir string, binding bool) (p pages, changed bool) {
	delivered := r.delivery != nil && r.delivery.Done
	if r.written.outcome && delivered == r.written.delivered {
		return p, false // it is over, and all is written
	}
	p.dir, p.of = filepath.Join(dir, string(r.id)), r
	now := r.machine.State()
	if !binding {
		now.Copies = nil
	}
	state, err := json.Marshal(saved{ID: r.id, Run: r.run, User: r.user, Owner: r.owner, Pass: r.pass, Spec: r.spec, Submitted: r.submitted, Ended: r.ended, Bytes: r.bytes, State: now, Delivery: r.delivery})
	if err != nil {
		panic("coordserver: state: " + err.Error()) // plain values
	}
	if !bytes.Equal(state, r.written.state) {
		p.state, r.written.state = state, state
	}
	if !r.written.manifests && r.machine.Manifest() != nil && r.manifests[0] != nil {
		p.train, p.test, r.written.manifests = r.manifests[0], r.manifests[1], true
	}
	r.written.delivered = delivered
	p.events, p.at = r.events[r.written.events:], r.written.bytes
	for _, line := range p.events {
		r.written.bytes += int64(len(line)) + 1
	}
	r.written.events, p.told = len(r.events), agreement{len(r.events), r.over}
	if r.over && !r.written.outcome {
		p.outcome, r.written.outcome = r.outcome, true
	}
	return p, p.state != nil || p.train != nil || len(p.events) > 0 || p.outcome != nil
}

// written is what of a record is on disk.
type written struct {
	state                         []byte
	manifests, outcome, delivered bool
	events                        int
	bytes                         int64     // of the events
	again                         time.Time // when it is tried again, after a failure
}

// agreement is what several coordinators remember of a job. Watchers are told no more than that, since the next
// leader would tell them another story.
type agreement struct {
	events int
	over   bool
}

// change returns what is to be written.
func (p pages) change() (Change, error) {
	c := Change{Job: filepath.Base(p.dir), Remove: p.gone}
	if len(p.events) > 0 {
		c.Files = append(c.Files, File{Name: eventsFile, At: p.at, Data: append(bytes.Join(p.events, []byte("\n")), '\n')})
	}
	var outcome []byte
	if p.outcome != nil {
		var err error
		if outcome, err = proto.Marshal(p.outcome); err != nil {
			return c, err
		}
	}
	for _, f := range []File{{Name: trainFile, Data: p.train}, {Name: testFile, Data: p.test}, {Name: outcomeFile, Data: outcome}, {Name: stateFile, Data: p.state}} {
		if f.Data != nil {
			c.Files = append(c.Files, f)
		}
	}
	return c, nil
}

// found is a job that an earlier process has left.
type found struct {
	*record
	begin func(now time.Time) // has it go on
}

// load reads the jobs that an earlier process has left.
func (s *Server) load() (jobs []found) {
	entries, err := os.ReadDir(s.keeper.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.config.Logger.Error("the jobs of before cannot be read", "error", err)
	}
	for _, e := range entries {
		r, err := s.loadJob(filepath.Join(s.keeper.dir, e.Name()))
		if err != nil {
			s.config.Logger.Error("a job of before cannot be taken over", "job", e.Name(), "error", err)
			continue
		}
		jobs = append(jobs, r)
	}
	slices.SortFunc(jobs, func(a, b found) int { return a.submitted.Compare(b.submitted) })
	return jobs
}

// takeUpLocked goes on with the jobs that an earlier process has left.
func (s *Server) takeUpLocked(jobs []found) {
	for _, r := range jobs {
		r.begin(s.nowLocked())
		r.agreed = agreement{len(r.events), r.over}
		s.addLocked(r.record)
		s.turnLocked(r.record) // it counts the coordinators that it has had
	}
}

func (s *Server) loadJob(dir string) (f found, err error) {
	var x saved
	text, err := os.ReadFile(filepath.Join(dir, stateFile))
	if err == nil {
		err = json.Unmarshal(text, &x)
	}
	if err != nil {
		return f, err
	}
	j, err := job.Decode(x.Spec)
	if err != nil {
		return f, err
	}
	if string(x.ID) != filepath.Base(dir) {
		return f, fmt.Errorf("%s is of job %s", dir, x.ID)
	}
	r := newRecord(x.ID, j, s.config, x.Submitted, x.Submitted)
	r.spec, r.run, r.user, r.owner, r.pass, r.delivery = x.Spec, x.Run, x.User, x.Owner, x.Pass, x.Delivery
	if text, err := os.ReadFile(filepath.Join(dir, eventsFile)); err == nil {
		r.remember(text)
	}
	if r.outcome, err = loadOutcome(dir); err == nil {
		r.over, r.written.outcome, r.written.delivered = true, true, x.Delivery != nil && x.Delivery.Done
		if r.ended, r.bytes = x.Ended, x.Bytes; r.ended.IsZero() { // versions up to 617e3c4 have not written it down
			r.ended = time.Now()
		}
		r.machine = coordinator.Ended(x.ID, j, s.config.Limits, x.State)
		return found{r, func(time.Time) {}}, nil
	}
	train, test := r.loadManifest(dir, trainFile, 0), r.loadManifest(dir, testFile, 1)
	if j.Data.Test != nil && test == nil {
		train = nil
	}
	return found{r, func(now time.Time) {
		r.machine = coordinator.Recover(x.ID, j, s.config.Limits, now, x.State, train, test)
		r.written.manifests = r.machine.Manifest() != nil
		if !r.written.manifests {
			r.manifests = [2][]byte{}
		}
		s.config.Logger.Info("job of before", "job", x.ID, "phase", x.State.Phase)
	}}, nil
}

// remember takes the events of before. A torn last line is left out.
func (r *record) remember(text []byte) {
	for line := range bytes.Lines(text) {
		if line, whole := bytes.CutSuffix(line, []byte("\n")); whole && json.Valid(line) {
			r.events = append(r.events, bytes.Clone(line))
			r.written.bytes += int64(len(line)) + 1
		}
	}
	r.recent = slices.Clone(r.events[max(0, len(r.events)-statusEvents):])
	r.written.events = len(r.events)
	if r.written.bytes != int64(len(text)) { // the file is written anew, without what is damaged
		r.written.events, r.written.bytes = 0, 0
	}
}

// Models returns the jobs in a folder of jobs that are done, and for each the address of the node that has written its
// model, as in parleyv1.Outcome. Others than those of interest are not looked at.
func Models(dir string, interest func(param.JobID) bool) map[param.JobID]string {
	entries, _ := os.ReadDir(dir) // there may be none
	models := map[param.JobID]string{}
	for _, e := range entries {
		if id := param.JobID(e.Name()); interest(id) {
			if o, err := loadOutcome(filepath.Join(dir, e.Name())); err == nil && o.GetFault() == nil {
				models[id] = o.GetModel()
			}
		}
	}
	return models
}

func loadOutcome(dir string) (*parleyv1.Outcome, error) {
	text, err := os.ReadFile(filepath.Join(dir, outcomeFile))
	if err != nil {
		return nil, err
	}
	o := &parleyv1.Outcome{}
	return o, proto.Unmarshal(text, o)
}

// loadManifest reads a manifest, nil where there is none that can be used: the job
// starts over then.
func (r *record) loadManifest(dir, name string, i int) *plan.Manifest {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		return nil
	}
	m := &plan.Manifest{}
	if rpc.Unpack(text, m) != nil {
		return nil
	}
	r.manifests[i] = text
	return m
}
