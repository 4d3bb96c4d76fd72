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
	Sharing   sharingState    `json:",omitzero"`
}

// pendingWrite is the unwritten state of a job, captured under the lock.
type pendingWrite struct {
	job          param.JobID
	state        []byte             // nil if unchanged
	train, test  []byte             // nil if unchanged or not known yet
	parts        []*dictionary.Part // that train and test name
	events       [][]byte
	eventsOffset int64 // the offset of the events in their file
	outcome      *parleyv1.Outcome
	committed    committedState // what watchers may see after the write
	orders       int            // the number of orders that may be sent after the write
	record       *jobRecord
	delivered    bool
	removal      *parleyv1.Forget // set if the job is removed
}

// jobStore persists the state of jobs. State that is lost in a crash is reported again by the nodes or
// recomputed, so only the release of a finished job has to wait for the write.
type jobStore struct {
	*environment
	dir string // Config.Dir; if it is empty, nothing is persisted
	// writing is held while files of jobs are written, and while they are read for a backup
	writing sync.Mutex
	changed chan struct{} // wakes runStore
}

// wake signals runStore.
func (st *jobStore) wake() {
	clock.Wake(st.changed)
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
		Unpinned: r.unpinnedDigest, Submitted: r.submitted, Ended: r.ended, Bytes: r.modelBytes, State: now, Delivery: r.delivery,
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
	p.events, p.eventsOffset = r.events[r.written.events:], r.written.eventBytes
	for _, line := range p.events {
		r.written.eventBytes += int64(len(line)) + 1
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
	eventBytes         int64     // of the events
	retryAt            time.Time // when it is tried again, after a failure
}

// committedState is the part of a job's history that the Raft group has committed. Watchers see no more
// than this, because the next leader might continue differently.
type committedState struct {
	events int
	over   bool
}

func (p pendingWrite) change() (StoreChange, error) {
	c := StoreChange{Job: string(p.job), Remove: p.removal != nil}
	if len(p.events) > 0 {
		c.Files = append(c.Files, FileWrite{Name: eventsFile, At: p.eventsOffset, Data: append(bytes.Join(p.events, []byte("\n")), '\n')})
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
