package coordserver

// This file defines what is stored of a job, and works out which of it is not written yet. The storeWriter calls
// jobRecord.nextWrite under the lock, and turns the result into a StoreChange without it. recovery.go reads the files.
//
// A manifest describes a dataset, and is stored packed, as compressed JSON. It only names the parts of its large
// dictionaries, which are separate files. The outcome is an ended job's report or fault. The delivery is the copying of
// its results to its output, which may change the state after the job's end. A node finds that output by a claim file,
// which must stay until the delivery is stored. Watchers are the clients that follow a job's events.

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

// The files of a job's directory, from which a restarted coordinator recovers it. dictionaries.go adds one for each
// part of a large dictionary.
const (
	stateFile   = "state.json"   // a jobStateFile
	trainFile   = "train.bin"    // the packed manifest of the training data, until the job ends
	testFile    = "test.bin"     // the same for the test data, if the job has any
	eventsFile  = "events.jsonl" // the event log, as in the job's output
	outcomeFile = "outcome.bin"  // a parleyv1.Outcome; it exists only if the job is over
)

// jobStateFile is the content of state.json. Its fields are those of a jobRecord. Their names are the keys of the file,
// which later releases must be able to read.
//
// A job that reads a table with versions, such as Delta Lake, is changed to name the version that its scan has found.
// Unpinned is the digest from before that change, by which a repeated submission is still recognized. Sharing is what
// the job has learned from sharing nodes with others, such as that it must run alone.
type jobStateFile struct {
	ID        param.JobID                 // the same as the name of the directory
	Run       string                      `json:",omitempty"` // the client's run ID
	Resumes   param.JobID                 `json:",omitempty"` // the job that it continues
	User      string                      `json:",omitempty"` // the submitter's name
	Owner     string                      `json:",omitempty"` // the name of the submitter's token
	Pass      string                      `json:",omitempty"` // the job's secret; versions up to 0.1.0 have none
	Spec      json.RawMessage             // the job's canonical JSON
	File      string                      `json:",omitempty"` // the job as the user gave it
	SpecLost  bool                        `json:",omitempty"` // Spec was lost with a state that could not be loaded
	Submitted time.Time                   // it orders the jobs
	Ended     time.Time                   `json:",omitzero"`  // zero until the job is over
	Bytes     int64                       `json:",omitempty"` // the size of the model
	Score     *parleyv1.JobScore          `json:",omitempty"` // a copy from the outcome, whose report is slow to parse
	Summary   jobSummary                  `json:",omitzero"`  // likewise
	State     coordinator.PersistentState // the state of the job's machine
	Delivery  *resultDelivery             `json:",omitempty"` // nil if the delivery is not tracked
	Unpinned  string                      `json:",omitempty"` // jobRecord.unpinnedDigest
	Sharing   sharingState                `json:",omitzero"`  // zero unless it has had trouble sharing nodes
}

// pendingWrite is the unwritten state of a job, captured under the lock so that it can be written without it. For a job
// that has been removed, only job and removal are set.
type pendingWrite struct {
	job     param.JobID      // whose directory changes
	record  *jobRecord       // for storeWriter.finishWrite
	removal *parleyv1.Forget // what the nodes are told, if the job is removed; else nil

	// These are written.
	state        []byte             // the new state.json; nil if it is unchanged
	train, test  []byte             // the packed manifests; nil if they are unchanged or not known yet
	parts        []*dictionary.Part // the parts of dictionaries that train and test name
	events       [][]byte           // the new lines of the event log
	eventsOffset int64              // where those begin in their file, in bytes
	outcome      *parleyv1.Outcome  // nil unless the job's end is new

	// These say what follows once the write has succeeded.
	committed committedState // what watchers may then see
	orders    int            // how many of the job's waiting orders may then be sent
	delivered bool           // the state says that the results are delivered, so their claim file may go
}

// jobStore is the directory of stored jobs, which has a subdirectory for each. It reads and writes files, so its
// methods never take the lock, and only wake may be called with it held.
type jobStore struct {
	*environment
	dir string // Config.Dir; if it is empty, nothing is persisted
	// writing is held while the files of a job are written, and while they are read for a backup, which thus gets files
	// that belong together.
	writing sync.Mutex
	// changed wakes the storeWriter. One element is enough, since the writer takes all changes at once.
	changed chan struct{}
}

// wake tells the storeWriter that there may be changes. It never blocks.
func (st *jobStore) wake() {
	clock.Wake(st.changed)
}

// nextWrite returns the job's unwritten changes, and marks them as written. The state lists the job's replicas only if
// withReplicas is set. That is so in a Raft group, where the orders that change replicas wait for the write (see
// mustPersistFirstLocked). Otherwise the stored list could be stale.
func (r *jobRecord) nextWrite(withReplicas bool) (p pendingWrite, changed bool) {
	// The delivery's result is the only thing that can still change once the outcome is written.
	delivered := r.delivery.result()
	if r.written.outcome && delivered == r.written.delivered && !r.written.failed {
		return p, false // it is over, and all is written
	}
	p.job = r.id
	p.record = r
	machineState := r.machine.State()
	if !withReplicas {
		machineState.Copies = nil
	}
	state := mustMarshal(jobStateFile{
		ID:        r.id,
		Run:       r.run,
		Resumes:   r.resumes,
		User:      r.user,
		Owner:     r.owner,
		Pass:      r.pass,
		Spec:      r.spec,
		SpecLost:  r.spec == nil,
		Unpinned:  r.unpinnedDigest,
		Submitted: r.submitted,
		Ended:     r.ended,
		Bytes:     r.modelBytes,
		State:     machineState,
		Delivery:  r.delivery,
		File:      r.job.Origin.Text,
		Sharing:   r.sharing,
		Score:     r.score,
		Summary:   r.summary,
	})
	if !bytes.Equal(state, r.written.state) {
		p.state = state
		r.written.state = state
	}
	// r.manifests has the packed manifests of the training data and of the test data, in this order.
	if !r.written.manifests && r.machine.Manifest() != nil && r.manifests[0] != nil {
		p.train = r.manifests[0]
		p.test = r.manifests[1]
		p.parts = r.parts
		r.written.manifests = true
	}
	r.written.delivered = delivered
	r.written.failed = false
	p.delivered = delivered.Done
	p.events = r.events[r.written.events:]
	p.eventsOffset = r.written.eventBytes
	for _, line := range p.events {
		r.written.eventBytes += int64(len(line)) + 1 // with its newline
	}
	r.written.events = len(r.events)
	p.committed = committedState{events: len(r.events), over: r.over}
	if r.over && !r.written.outcome {
		p.outcome = r.outcome
		r.written.outcome = true
	}
	return p, p.state != nil || p.train != nil || len(p.events) > 0 || p.outcome != nil
}

// writtenState is the part of a jobRecord that is on disk, or on its way there. After a failed write it is reset, so
// that everything is written again.
type writtenState struct {
	state      []byte         // the content of state.json; nil if it is unknown
	manifests  bool           // the record's current manifests are written
	outcome    bool           // its outcome is written
	delivered  deliveryResult // the result of the delivery that state has
	events     int            // the number of events in events.jsonl
	eventBytes int64          // the size of that file
	failed     bool           // the last write has failed
	retryAt    time.Time      // the system time at which it is then tried again
}

// committedState is the part of a job's history that the Raft group has committed. Watchers see no more
// than this, because the next leader might continue differently.
type committedState struct {
	events int  // the number of committed events
	over   bool // the job's end is committed
}

// change returns the files to write. state.json comes last, so that after a crash it never refers to a manifest or an
// outcome that is missing.
func (p pendingWrite) change() (StoreChange, error) {
	c := StoreChange{Job: string(p.job), Remove: p.removal != nil}
	if len(p.events) > 0 {
		lines := append(bytes.Join(p.events, []byte("\n")), '\n')
		c.Files = append(c.Files, FileWrite{Name: eventsFile, At: p.eventsOffset, Data: lines})
	}
	var outcome []byte
	if p.outcome != nil {
		// If the job has failed because its stored state could not be loaded, its old directory is first moved away.
		c.SetAside = p.record.setAside
		var err error
		if outcome, err = proto.Marshal(p.outcome); err != nil {
			return c, err
		}
	}
	for _, f := range []FileWrite{
		{Name: trainFile, Data: p.train},
		{Name: testFile, Data: p.test},
		{Name: outcomeFile, Data: outcome},
		{Name: stateFile, Data: p.state},
	} {
		if f.Data != nil {
			c.Files = append(c.Files, f)
		}
	}
	return c, nil
}
