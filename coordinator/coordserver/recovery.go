package coordserver

// This file loads the jobs that an earlier coordinator has stored (docs/adr/0015-coordinator-state.md). New calls it
// after a restart, and Server.recoverJobs after an election. jobStore.load reads the disk without the lock, and
// recoverJobsLocked then continues the jobs. A job that cannot be loaded fails alone.
//
// A job's directory has state.json and its events. A job that is over also has its outcome, which is its report or its
// fault, and is written just before the state that says so. One that runs may have the manifests that describe its
// data, and their dictionaries, which spare it reading the data again. jobRecord.written says what of a record is on
// disk already, and jobRecord.committed how much of it clients may see in a Raft group.
//
// To take a job over is to wait for its nodes to register again, for up to Limits.Takeover, and to continue with the
// work that they still have. To archive an ended job is to keep in memory only what the list of jobs shows. The
// delivery is the copying of its results to its output, by a node or, with Client, by the submitting command.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/migrate"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// recoveredJob is a job that was loaded from the job store, and is not in the jobTable yet.
type recoveredJob struct {
	*jobRecord
	// resume gives a job that is not over the machine that takes it over. It is separate from loading, because the
	// machine's timeouts should begin only when all jobs are loaded. It is valid only if err is nil.
	resume func(now time.Time)
	err    error // why the job cannot be resumed; nil if it can
}

// load reads all stored jobs, and returns them in the order of submission. Those that are over are archived at once.
func (st *jobStore) load() (jobs []recoveredJob) {
	entries, err := os.ReadDir(st.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		st.config.Logger.Error("cannot read the stored jobs", "error", err)
	}
	for _, e := range entries {
		dir := filepath.Join(st.dir, e.Name())
		if !holdsJob(dir) {
			continue
		}
		id := param.JobID(e.Name())
		now := time.Now()
		r := recoveredJob{jobRecord: newRecord(id, placeholderJob(id), st.config, now, now)}
		// A nil spec marks the job file as lost, until loadState has read it.
		r.spec = nil
		panicked := st.catch(id, func() {
			r.resume, r.err = st.loadJob(dir, r.jobRecord)
			if r.err == nil && r.over {
				r.archive()
			}
		})
		r.err = cmp.Or(panicked, r.err)
		if !r.archived {
			r.loadEvents(dir)
		}
		jobs = append(jobs, r)
	}
	slices.SortFunc(jobs, func(a, b recoveredJob) int { return a.submitted.Compare(b.submitted) })
	return jobs
}

// holdsJob reports whether a directory has any of the files that every job gets.
func holdsJob(dir string) bool {
	return slices.ContainsFunc([]string{stateFile, eventsFile, outcomeFile}, func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name))
		return err == nil
	})
}

// recoverJobsLocked adds the loaded jobs to the table, and continues those that are not over. The roster must have been
// loaded.
func (s *Server) recoverJobsLocked(jobs []recoveredJob) {
	for _, r := range jobs {
		if r.err == nil {
			r.err = s.catch(r.id, func() { r.resume(s.nowLocked()) })
		}
		r.committed = committedState{events: len(r.events), over: r.over && r.err == nil}
		if r.err != nil {
			// This fails the job, and has its directory moved away, so that its state can still be examined.
			s.driver.setAsideLocked(r.jobRecord, r.err)
		}
		if d := r.delivery; d != nil && !d.Client && r.over {
			// The nodes get time to register, before the delivery fails for lack of one that sees the output.
			d.waitUntil = s.nowLocked().Add(s.config.Limits.Takeover)
		}
		s.addLocked(r.jobRecord)
		// noteEndLocked lists an ended job for being archived later.
		if r.over && !r.archived {
			s.driver.noteEndLocked(r.jobRecord)
		}
	}
	// The roster lists the previous coordinator's nodes as lost, and Leader marks its own. A job may have killed that
	// process, so all running jobs are suspects. They are blamed if the node that replaces it reports such a death.
	for i := range s.members.roster.lost {
		if l := &s.members.roster.lost[i]; l.Leader {
			l.Leader = false
			l.suspects = s.driver.suspectsLocked(nil)
		}
	}
}

// loadJob fills a record from a job's directory with as much as can be read, except for its events, and returns
// recoveredJob.resume.
func (st *jobStore) loadJob(dir string, r *jobRecord) (resume func(time.Time), err error) {
	stored, err := r.loadState(dir)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", stateFile, err)
	}
	j := r.job
	r.hooks = st.config.hooksOf(j)
	r.outcome, err = loadOutcome(dir)
	if err == nil { // the job is over
		r.over = true
		r.written.outcome = true
		r.written.delivered = r.delivery.result()
		r.ended = stored.Ended
		r.modelBytes = stored.Bytes
		if r.ended.IsZero() { // versions up to 0.1.0 have not written it down
			r.ended = time.Now()
		}
		// The machine of an ended job only reports its status. The summary and the score are copies from the outcome,
		// which state.json keeps because the report is slow to parse.
		r.machine = coordinator.Ended(stored.ID, j, st.config.Limits, stored.State)
		r.summary = stored.Summary
		if !stored.State.Phase.IsEnd() { // the state is older than the outcome
			r.summary = summaryOf(r.outcome)
		}
		r.score = stored.Score
		if r.score == nil { // versions up to 0.5.0 have not written it down
			r.score = scoreOf(r.outcome)
		}
		if !stored.State.Phase.IsEnd() { // the process died between writing the outcome and the state
			r.machine = r.endedMachine(coordinator.Status{})
		}
		return func(time.Time) {}, nil
	}
	if stored.State.Phase.IsEnd() || !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", outcomeFile, err)
	}
	// The job is not over. Without its complete manifests, it reads its data again.
	train := r.loadManifest(dir, trainFile, 0)
	test := r.loadManifest(dir, testFile, 1)
	if j.Data.Test != nil && test == nil {
		train = nil
	}
	if err := loadDictionaries(dir, train, test); err != nil {
		st.config.Logger.Warn("cannot read the stored dictionaries of a job, so it fits them again",
			"job", stored.ID, "error", err)
		train = nil
	}
	return func(now time.Time) {
		r.machine = coordinator.Recover(stored.ID, j, r.hooks, st.config.Limits, now, stored.State, train, test)
		r.written.manifests = r.machine.Manifest() != nil
		// The machine has not taken the stored manifests, so the job will make new ones.
		if !r.written.manifests {
			r.manifests = [2][]byte{}
		}
		st.config.Logger.Info("recovered job", "job", stored.ID, "phase", stored.State.Phase)
	}, nil
}

// loadState reads state.json, and sets the record's identity, job, delivery and sharing state from it. The sharing
// state is what the job has learned from sharing nodes with others, such as that it must run alone. If the job file was
// lost before, the record keeps its placeholder.
func (r *jobRecord) loadState(dir string) (stored jobStateFile, err error) {
	text, err := os.ReadFile(filepath.Join(dir, stateFile))
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil {
		return stored, err
	}
	if stored.ID != r.id {
		return stored, fmt.Errorf("it belongs to job %q", stored.ID)
	}
	r.submitted = stored.Submitted
	// run is the client's run ID, by which a repeated submission is recognized. user names the submitter, and owner
	// the submitter's token. pass is the secret that gives the job's nodes access to its parameters.
	r.run = stored.Run
	r.resumes = stored.Resumes
	r.user = stored.User
	r.owner = stored.Owner
	r.pass = stored.Pass
	if stored.SpecLost {
		return stored, nil
	}
	j := new(job.Job)
	if stored.State.Phase.IsEnd() { // it is only shown, and validating thousands of them would take a third of a restart
		err = json.Unmarshal(stored.Spec, j)
	} else {
		j, err = job.Decode(stored.Spec)
	}
	if err == nil {
		r.job = j
		r.spec = stored.Spec
		// This is the digest of the job before the versions of its tables, such as those of Delta Lake, were fixed in
		// it. A repeated submission is compared with that.
		r.unpinnedDigest = stored.Unpinned
		r.delivery = stored.Delivery
		r.sharing = stored.Sharing
		j.Origin.Text = stored.File
	}
	return stored, err
}

// loadEvents reads the stored events, without damaged lines such as a torn last one.
func (r *jobRecord) loadEvents(dir string) {
	text, _ := os.ReadFile(filepath.Join(dir, eventsFile)) // a job can do without them
	for line := range bytes.Lines(text) {
		if line, whole := bytes.CutSuffix(line, []byte("\n")); whole && json.Valid(line) {
			r.events = append(r.events, line)
			r.written.eventBytes += int64(len(line)) + 1
		}
	}
	r.recent = recentOf(r.events)
	r.written.events = len(r.events)
	if r.written.eventBytes != int64(len(text)) { // the file is written anew, without what is damaged
		r.written.events = 0
		r.written.eventBytes = 0
	}
}

// Models returns, for each job in the store at dir that has trained a model and for which interest returns true, the
// address of the node that wrote the model. A member of a Raft group uses it to fetch the models that it lacks. An
// outcome with Task is that of a scoring job, which has no model.
func Models(dir string, interest func(param.JobID) bool) map[param.JobID]string {
	entries, _ := os.ReadDir(dir) // there may be none
	models := map[param.JobID]string{}
	for _, e := range entries {
		if id := param.JobID(e.Name()); interest(id) {
			if o, err := loadOutcome(filepath.Join(dir, e.Name())); err == nil && o.GetFault() == nil && !o.GetTask() {
				models[id] = o.GetModel()
			}
		}
	}
	return models
}

// loadOutcome reads a job's outcome. The error is fs.ErrNotExist if none has been stored.
func loadOutcome(dir string) (*parleyv1.Outcome, error) {
	text, err := os.ReadFile(filepath.Join(dir, outcomeFile))
	if err != nil {
		return nil, err
	}
	if len(text) == 0 {
		return nil, errors.New("the file is empty")
	}
	o := &parleyv1.Outcome{}
	err = proto.Unmarshal(text, o)
	if o.Fault != nil && o.NoCheckpoint == nil { // which only old releases leave out
		noCheckpoint, reason := migrate.Outcome(o.Fault.GetMessage(), o.GetStopped())
		o.NoCheckpoint, o.StopReason = &noCheckpoint, reason
	}
	return o, err
}

// loadManifest reads a packed manifest, and keeps its bytes in r.manifests[i]. It returns nil if the file is missing or
// unusable.
func (r *jobRecord) loadManifest(dir, name string, i int) *plan.Manifest {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		return nil
	}
	m := unpackManifest(text)
	if m != nil {
		r.manifests[i] = text
	}
	return m
}
