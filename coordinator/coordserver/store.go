package coordserver

import (
	"bytes"
	"encoding/json"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/coordinator"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// The files of a job's directory, from which a restarted coordinator recovers it.
const (
	stateFile   = "state.json"   // jobStateFile
	trainFile   = "train.bin"    // packed manifest
	testFile    = "test.bin"     //
	eventsFile  = "events.jsonl" // as in the output
	outcomeFile = "outcome.bin"  // of a job that is over
)

// jobStateFile is the content of state.json.
type jobStateFile struct {
	ID        param.JobID
	Run       string `json:",omitempty"` // the client's run ID
	User      string `json:",omitempty"`
	Owner     string `json:",omitempty"` // the token that has submitted it
	Pass      string `json:",omitempty"` // versions up to 0.1.0 have none
	Spec      json.RawMessage
	File      string `json:",omitempty"` // the job as the user gave it
	SpecLost  bool   `json:",omitempty"` // the job file was lost with a stored state that could not be loaded
	Submitted time.Time
	Ended     time.Time          `json:",omitzero"`
	Bytes     int64              `json:",omitempty"` // of the model
	Score     *parleyv1.JobScore `json:",omitempty"` // as in the outcome, whose report is slow to parse
	Summary   jobSummary         `json:",omitzero"`
	State     coordinator.PersistentState
	Delivery  *resultDelivery `json:",omitempty"`
	Unpinned  string          `json:",omitempty"` // as in jobRecord
	Sharing   sharing         `json:",omitzero"`
}

// pendingWrite is the unwritten state of a job, captured under the lock.
type pendingWrite struct {
	job         param.JobID
	state       []byte             // nil if unchanged
	train, test []byte             // nil if unchanged or not known yet
	parts       []*dictionary.Part // that train and test name
	events      [][]byte
	at          int64 // the offset of the events in their file
	outcome     *parleyv1.Outcome
	committed   committedState // what watchers may see after the write
	orders      int            // the number of orders that may be sent after the write
	record      *jobRecord
	delivered   bool
	gone        *parleyv1.Forget // set if the job is removed
}

// jobStore persists the state of jobs. State that is lost in a crash is reported again by the nodes or
// recomputed, so only the release of a finished job has to wait for the write.
type jobStore struct {
	dir        string // empty: nothing is persisted
	replicated bool   // changes go through a Raft group
	// flushing serializes writeAll, so that earlier changes are on disk when it returns
	flushing sync.Mutex
	// writing is held while files of jobs are written, and while they are read for a backup
	writing sync.Mutex
	changed chan struct{} // wakes runStore
}

// markDirtyLocked notes that a record may have changed. Only such records are persisted.
func (s *Server) markDirtyLocked(r *jobRecord) {
	s.mu.loads.changed[r] = true
	if s.store.dir != "" && !r.dirty {
		r.dirty, s.mu.unwritten = true, append(s.mu.unwritten, r)
	}
	s.store.wake()
}

// wake signals runStore.
func (st *jobStore) wake() {
	clock.Wake(st.changed)
}

// runStore persists changes as they occur, until done is closed.
func (s *Server) runStore(done <-chan struct{}) {
	if s.store.dir == "" {
		return
	}
	for {
		select {
		case <-s.store.changed:
			s.writeAll(false)
			s.writeRoster()
		case <-done:
			s.writeAll(true)
			s.writeRoster()
			return
		}
	}
}

// writeAll persists all changes. Unless urgent, it skips jobs that are backing off after a failed write.
func (s *Server) writeAll(urgent bool) (failed error) {
	s.store.flushing.Lock()
	defer s.store.flushing.Unlock()
	s.mu.Lock()
	list := s.takeWritesLocked(urgent)
	commit, term := s.mu.lead.commit, s.mu.lead.term
	s.mu.Unlock()
	for _, p := range list {
		s.store.writing.Lock()
		c, err := p.change()
		if err == nil { // first, so that a stored manifest always has its parts
			err = s.store.commitParts(p.job, p.parts, commit)
		}
		if err == nil {
			err = s.store.commit(c, commit)
		}
		s.store.writing.Unlock()
		if err != nil {
			failed = err
			s.config.Logger.Error("cannot persist the state of a job, will retry: a coordinator restart before then loses it", "error", err)
		}
		switch {
		case p.gone == nil:
			s.finishWrite(p, err)
		case s.replicated():
			s.removed(p.gone, term, err)
		}
	}
	return failed
}

// takeWritesLocked captures the changes for writeAll.
func (s *Server) takeWritesLocked(urgent bool) (list []pendingWrite) {
	unwritten := s.mu.unwritten
	s.mu.unwritten = nil
	for _, r := range unwritten {
		if !urgent && time.Now().Before(r.written.again) {
			s.mu.unwritten = append(s.mu.unwritten, r)
			continue
		}
		var p pendingWrite
		var binds, changed bool
		capture := func() {
			binds = s.mustPersistFirstLocked(r)
			p, changed = r.nextWrite(s.replicated())
		}
		ok := s.guardLocked(r, capture)
		if !ok {
			s.guardLocked(r, capture) // the failure is written instead
		}
		r.dirty = false
		switch {
		case !s.mu.jobs.has(r): // it was removed
		case !changed:
			s.releaseOrdersLocked(r, len(r.orders))
		default:
			if binds {
				p.orders, r.writing = len(r.orders), true
			}
			r.unconfirmed++
			list = append(list, p)
		}
	}
	for _, forget := range s.mu.forgotten {
		list = append(list, pendingWrite{job: param.JobID(forget.GetJob()), gone: forget})
	}
	s.mu.forgotten = nil
	return list
}

// rewriteAfter is the backoff after a failed write.
const rewriteAfter = 10 * time.Second

// finishWrite sends the orders that have waited for a write, or schedules its retry. An ended job releases its nodes
// even after a failure, unless another coordinator might continue it.
func (s *Server) finishWrite(p pendingWrite, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := p.record
	r.writing = false
	r.unconfirmed--
	if !s.mu.jobs.has(r) { // it was removed, or another coordinator leads by now
		return
	}
	if err == nil && s.replicated() && r.committed != p.committed {
		r.committed = p.committed
		r.wakeWatchers()
	}
	if err != nil {
		r.written = writtenState{outcome: r.archived, again: time.Now().Add(rewriteAfter), failed: true}
		s.markDirtyLocked(r)
		time.AfterFunc(rewriteAfter, s.store.wake)
	}
	if p.delivered && (err == nil || !s.replicated()) {
		r.delivery.removeClaim(r)
	}
	if err == nil || p.outcome != nil && !s.replicated() {
		s.releaseOrdersLocked(r, p.orders)
	}
}

// nextWrite returns the job's unwritten changes, and marks them as written. The replicas are stored only if binding is
// set, which means that orders that change them wait for the write (see mustPersistFirstLocked). Otherwise the stored
// list could be stale.
func (r *jobRecord) nextWrite(binding bool) (p pendingWrite, changed bool) {
	delivered := r.delivery.result()
	if r.written.outcome && delivered == r.written.delivered && !r.written.failed {
		return p, false // it is over, and all is written
	}
	p.job, p.record = r.id, r
	now := r.machine.State()
	if !binding {
		now.Copies = nil
	}
	state := mustMarshal(jobStateFile{ID: r.id, Run: r.run, User: r.user, Owner: r.owner, Pass: r.pass, Spec: r.spec, SpecLost: r.spec == nil,
		Unpinned: r.unpinned, Submitted: r.submitted, Ended: r.ended, Bytes: r.bytes, State: now, Delivery: r.delivery,
		File: r.job.Origin.Text, Sharing: r.sharing, Score: r.score, Summary: r.summary})
	if !bytes.Equal(state, r.written.state) {
		p.state, r.written.state = state, state
	}
	if !r.written.manifests && r.machine.Manifest() != nil && r.manifests[0] != nil {
		p.train, p.test, p.parts = r.manifests[0], r.manifests[1], r.parts
		r.written.manifests = true
	}
	r.written.delivered, r.written.failed = delivered, false
	p.delivered = delivered.Done
	p.events, p.at = r.events[r.written.events:], r.written.bytes
	for _, line := range p.events {
		r.written.bytes += int64(len(line)) + 1
	}
	r.written.events = len(r.events)
	p.committed = committedState{len(r.events), r.over}
	if r.over && !r.written.outcome {
		p.outcome, r.written.outcome = r.outcome, true
	}
	return p, p.state != nil || p.train != nil || len(p.events) > 0 || p.outcome != nil
}

// writtenState is the part of a jobRecord that is on disk.
type writtenState struct {
	state              []byte
	manifests, outcome bool
	failed             bool // the last write has failed
	delivered          deliveryResult
	events             int
	bytes              int64     // of the events
	again              time.Time // when it is tried again, after a failure
}

// committedState is the part of a job's history that the Raft group has committed. Watchers see no more
// than this, because the next leader might continue differently.
type committedState struct {
	events int
	over   bool
}

func (p pendingWrite) change() (StoreChange, error) {
	c := StoreChange{Job: string(p.job), Remove: p.gone != nil}
	if len(p.events) > 0 {
		c.Files = append(c.Files, FileWrite{Name: eventsFile, At: p.at, Data: append(bytes.Join(p.events, []byte("\n")), '\n')})
	}
	var outcome []byte
	if p.outcome != nil {
		c.SetAside = p.record.setAside
		var err error
		if outcome, err = proto.Marshal(p.outcome); err != nil {
			return c, err
		}
	}
	for _, f := range []FileWrite{{Name: trainFile, Data: p.train}, {Name: testFile, Data: p.test},
		{Name: outcomeFile, Data: outcome}, {Name: stateFile, Data: p.state}} {
		if f.Data != nil {
			c.Files = append(c.Files, f)
		}
	}
	return c, nil
}
