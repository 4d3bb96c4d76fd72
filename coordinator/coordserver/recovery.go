package coordserver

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
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// recoveredJob is a job that was loaded from the job store.
type recoveredJob struct {
	*jobRecord
	resume func(now time.Time) // resumes the job
	err    error               // why it cannot be resumed
}

// load reads the jobs that an earlier process has left.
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
		id, now := param.JobID(e.Name()), time.Now()
		r := recoveredJob{jobRecord: newRecord(id, placeholderJob(id), st.config, now, now)}
		r.spec = nil
		panicked := st.catch(id, func() {
			if r.resume, r.err = st.loadJob(dir, r.jobRecord); r.err == nil && r.over {
				r.archive()
			}
		})
		if r.err = cmp.Or(panicked, r.err); !r.archived {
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

// recoverJobsLocked goes on with the jobs that an earlier process has left.
func (s *Server) recoverJobsLocked(jobs []recoveredJob) {
	for _, r := range jobs {
		if r.err == nil {
			r.err = s.catch(r.id, func() { r.resume(s.nowLocked()) })
		}
		r.committed = committedState{len(r.events), r.over && r.err == nil}
		if r.err != nil {
			s.driver.setAsideLocked(r.jobRecord, r.err)
		}
		if d := r.delivery; d != nil && !d.Client && r.over {
			d.waitUntil = s.nowLocked().Add(s.config.Limits.Takeover)
		}
		s.addLocked(r.jobRecord)
		if r.over && !r.archived {
			s.driver.noteEndLocked(r.jobRecord)
		}
	}
	for i := range s.members.roster.lost {
		if l := &s.members.roster.lost[i]; l.Leader {
			l.Leader, l.suspects = false, s.driver.suspectsLocked(nil)
		}
	}
}

// loadJob fills a record with as much as can be read, except for its events, and returns recoveredJob.begin.
func (st *jobStore) loadJob(dir string, r *jobRecord) (begin func(time.Time), err error) {
	x, err := r.loadState(dir)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", stateFile, err)
	}
	j := r.job
	r.hooks = st.config.hooksOf(j)
	r.outcome, err = loadOutcome(dir)
	if err == nil {
		r.over = true
		r.written.outcome, r.written.delivered = true, r.delivery.result()
		r.ended, r.modelBytes = x.Ended, x.Bytes
		if r.ended.IsZero() { // versions up to 0.1.0 have not written it down
			r.ended = time.Now()
		}
		r.machine = coordinator.Ended(x.ID, j, st.config.Limits, x.State)
		if r.summary = x.Summary; !x.State.Phase.IsEnd() {
			r.summary = summaryOf(r.outcome)
		}
		if r.score = x.Score; r.score == nil { // versions up to 0.5.0 have not written it down
			r.score = scoreOf(r.outcome)
		}
		if !x.State.Phase.IsEnd() { // the process died between writing the outcome and the state
			r.machine = r.endedMachine(coordinator.Status{})
		}
		return func(time.Time) {}, nil
	}
	if x.State.Phase.IsEnd() || !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", outcomeFile, err)
	}
	train, test := r.loadManifest(dir, trainFile, 0), r.loadManifest(dir, testFile, 1)
	if j.Data.Test != nil && test == nil {
		train = nil
	}
	if err := loadDictionaries(dir, train, test); err != nil {
		st.config.Logger.Warn("cannot read the stored dictionaries of a job, so it fits them again", "job", x.ID, "error", err)
		train = nil
	}
	return func(now time.Time) {
		r.machine = coordinator.Recover(x.ID, j, r.hooks, st.config.Limits, now, x.State, train, test)
		r.written.manifests = r.machine.Manifest() != nil
		if !r.written.manifests {
			r.manifests = [2][]byte{}
		}
		st.config.Logger.Info("recovered job", "job", x.ID, "phase", x.State.Phase)
	}, nil
}

func (r *jobRecord) loadState(dir string) (x jobStateFile, err error) {
	text, err := os.ReadFile(filepath.Join(dir, stateFile))
	if err == nil {
		err = json.Unmarshal(text, &x)
	}
	if err != nil {
		return x, err
	}
	if x.ID != r.id {
		return x, fmt.Errorf("it belongs to job %q", x.ID)
	}
	r.submitted, r.run = x.Submitted, x.Run
	r.user, r.owner, r.pass = x.User, x.Owner, x.Pass
	if x.SpecLost {
		return x, nil
	}
	j := new(job.Job)
	if x.State.Phase.IsEnd() { // it is only shown, and validating thousands of them would take a third of a restart
		err = json.Unmarshal(x.Spec, j)
	} else {
		j, err = job.Decode(x.Spec)
	}
	if err == nil {
		r.job, r.spec, r.unpinnedDigest = j, x.Spec, x.Unpinned
		r.delivery, r.sharing, j.Origin.Text = x.Delivery, x.Sharing, x.File
	}
	return x, err
}

// loadEvents parses the stored events, without a torn last line.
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
		r.written.events, r.written.eventBytes = 0, 0
	}
}

// Models returns, for each stored job that has trained a model and for which interest returns true, the address of the
// node that wrote the model (parleyv1.Outcome.Model).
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

func loadOutcome(dir string) (*parleyv1.Outcome, error) {
	text, err := os.ReadFile(filepath.Join(dir, outcomeFile))
	if err != nil {
		return nil, err
	}
	if len(text) == 0 {
		return nil, errors.New("the file is empty")
	}
	o := &parleyv1.Outcome{}
	return o, proto.Unmarshal(text, o)
}

// loadManifest returns nil if the manifest is unusable. The job then starts over.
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
