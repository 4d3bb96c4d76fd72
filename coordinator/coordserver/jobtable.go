package coordserver

// This file has the table of jobs. It uses these terms:
//
//   - A job's owner is the name of the token with which it was submitted, or "" in a cluster without authentication.
//   - A job is over once it has ended. Its delivery then copies the results to its output. Either the submitting
//     command does that (Client, or Copies in the request), or a node that finds the claim file which the command has
//     left there (File, or Claim in the request).
//   - job.Uploads names what the nodes hold in place of paths that only the client sees: the job's Inputs, its
//     Checkpoints, or the Results of a scoring job.

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"reflect"
	"slices"
	"strings"
	"time"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// jobTable holds the jobs of a Server. This file has its lookups, most of which Server.submitLocked uses to relate a
// new job to the earlier ones, and queue.go decides which queued jobs start. The lock guards it.
//
// There may be thousands of ended jobs, so frequent operations look only at the active ones.
type jobTable struct {
	byID    map[param.JobID]*jobRecord // all jobs
	all     []*jobRecord               // the same jobs, in the order of submission
	active  []*jobRecord               // those that were active at the last tick or were added since, in the same order
	started map[string]time.Time       // when the latest job of each token started, for fair scheduling
}

func newJobTable() jobTable {
	return jobTable{byID: map[param.JobID]*jobRecord{}, started: map[string]time.Time{}}
}

// add appends a job, which must be the latest by submission.
func (t *jobTable) add(r *jobRecord) {
	t.byID[r.id] = r
	t.all = append(t.all, r)
	if r.active() {
		t.active = append(t.active, r)
	}
	// This updates t.started, in case the job has started already.
	t.noteStart(r)
}

// remove takes a job out of the table.
func (t *jobTable) remove(r *jobRecord) {
	delete(t.byID, r.id)
	t.all = slices.DeleteFunc(t.all, func(x *jobRecord) bool { return x == r })
	t.active = slices.DeleteFunc(t.active, func(x *jobRecord) bool { return x == r })
}

// has reports whether a job has neither been removed, nor dropped with the leadership.
func (t *jobTable) has(r *jobRecord) bool { return t.byID[r.id] == r }

// active reports whether there is anything to do for a job: it is not over, or its results are to be delivered. A
// delivery with a claim file is retried until it succeeds, even when it no longer counts as pending.
func (r *jobRecord) active() bool {
	// A delivery is pending until its first attempt has ended, and after a success until its claim file is removed.
	return !r.over || r.delivery.pending() || r.delivery != nil && r.delivery.File != "" && !r.delivery.Done
}

// retire drops the jobs that are no longer active from the list of active ones.
func (t *jobTable) retire() {
	t.active = slices.DeleteFunc(t.active, func(r *jobRecord) bool { return !r.active() })
}

// sharesOutput reports whether a new job j of the token owner has the same output as this one. For one token, equal
// paths suffice. The machines of different tokens may have equal paths on separate disks, as containers of one image
// do. So their outputs are the same only if the nodes see both, which they do not if they have had to hold the
// checkpoints or the results.
func (r *jobRecord) sharesOutput(owner string, j *job.Job) bool {
	// nodesSee reports whether the nodes are known to reach the output of a job. They reach a URL, and the output of a
	// stream job, to which they write. Any other output is out of their reach if they had to hold its checkpoints or
	// results. That they hold neither proves nothing for a job without checkpoints (an Interval of 0) whose inputs had
	// to be uploaded.
	nodesSee := func(j *job.Job) bool {
		return strings.Contains(j.Output, "://") || j.IsStream() ||
			j.Uploads.Checkpoints+j.Uploads.Results == "" && (j.Uploads.Inputs == nil || j.Run.Checkpoint.Interval() > 0)
	}
	return r.job.Output == j.Output && (r.owner == owner || nodesSee(r.job) && nodesSee(j))
}

// withOutput returns a job that is not over and has the same output as a new one, "" if there is none.
func (t *jobTable) withOutput(owner string, j *job.Job) param.JobID {
	for _, r := range t.active {
		if !r.over && r.sharesOutput(owner, j) {
			return r.id
		}
	}
	return ""
}

// orphanOf returns the running job that a new one with run.publish only repeats, or nil. The command that followed that
// job must be gone: the new command holds the lock of the output, which the earlier one would still hold if it were
// alive.
func (t *jobTable) orphanOf(r *parleyv1.SubmitRequest, owner string, j *job.Job) *jobRecord {
	// Publishing has what the command has found at submission: the job's identity, and the output's current version.
	if j.Publishing == nil || !r.GetCopies() || !r.GetResume() {
		return nil
	}
	for _, other := range t.active {
		followed := other.delivery != nil && other.delivery.Client
		if !other.over && followed && other.sharesOutput(owner, j) &&
			reflect.DeepEqual(other.job.Publishing, j.Publishing) &&
			reflect.DeepEqual(other.job.Run.Publish, j.Run.Publish) {
			return other
		}
	}
	return nil
}

// checkResume rejects a new job that cannot run beside one that has the same output and has not ended: if either is a
// stream or publishes versions, or if the new one would resume the other while that still runs. It also rejects a
// scoring job that asks for what only training has.
func (t *jobTable) checkResume(r *parleyv1.SubmitRequest, owner string, j *job.Job) error {
	// CheckTrains returns an error for a scoring job, which has no checkpoints to resume and no model to deliver.
	if err := j.CheckTrains(); err != nil && (r.GetResume() || r.GetClaim() != nil) {
		return err
	}
	for _, other := range t.active {
		if other.over || !other.sharesOutput(owner, j) {
			continue
		}
		if j.IsStream() || other.job.IsStream() {
			return param.Errorf(param.Invalid, "job %s has this output and has not ended (%s), and a stream job "+
				"cannot share its output: stop it with parley job stop %[1]s, or choose another output",
				other.id, other.machine.Phase())
		}
		if j.Publishes() || other.job.Publishes() {
			return param.Errorf(param.Invalid, "job %s has this output and has not ended (%s), and a job with "+
				"run.publish cannot share its output: wait for it with parley wait %[1]s, or stop it with "+
				"parley job stop %[1]s", other.id, other.machine.Phase())
		}
		// With the same name and checkpoint location, it is the other job that would be resumed.
		if o := other.job; r.GetResume() && o.Name == j.Name && o.Run.Checkpoint.To == j.Run.Checkpoint.To {
			return param.Errorf(param.Invalid, "job %s has this output and has not ended (%s), so there is "+
				"nothing to resume: parley wait %[1]s waits for it, and parley job fetch %[1]s DIR then copies "+
				"its results",
				other.id, other.machine.Phase())
		}
	}
	return nil
}

// interrupted returns the job that a new one resumes: the latest with its name and checkpoint location, if that has
// failed or was stopped. It is empty for a job that publishes, since each of its runs asks to resume.
func (t *jobTable) interrupted(owner string, j *job.Job) param.JobID {
	for _, r := range slices.Backward(t.all) {
		if r.spec == nil || !r.sharesOutput(owner, j) || r.job.Name != j.Name ||
			r.job.Run.Checkpoint.To != j.Run.Checkpoint.To {
			continue
		}
		if r.outcome.GetFault() != nil && !j.Publishes() {
			return r.id
		}
		break
	}
	return ""
}

// neighbors returns the job that r resumes, and the one that resumes r. Each is empty unless it is in the table.
func (t *jobTable) neighbors(r *jobRecord) (before, after param.JobID) {
	for _, other := range t.all {
		switch {
		case other.id == r.resumes:
			before = other.id
		case other.resumes == r.id:
			after = other.id
		}
	}
	return before, after
}

// ofRun returns the job with a client's run ID, or nil. A run ID is a name that the client gives to a submission, so
// that it may send that twice without starting a second job. An empty one matches no job. Each token has its own IDs,
// except for jobs with the same output.
func (t *jobTable) ofRun(run, owner string, j *job.Job) *jobRecord {
	for _, rec := range t.all {
		if run != "" && rec.run == run && (rec.owner == owner || rec.sharesOutput(owner, j)) {
			return rec
		}
	}
	return nil
}

// newID returns an unused ID: the job's name and six random hexadecimal digits, which are few enough to type.
func (t *jobTable) newID(name string) param.JobID {
	for {
		var b [3]byte
		rand.Read(b[:])
		id := param.JobID(name + "-" + hex.EncodeToString(b[:]))
		if t.byID[id] == nil {
			return id
		}
	}
}

// nextSubmission returns a strictly increasing submission time, so that the order survives a restart.
func (t *jobTable) nextSubmission() time.Time {
	now := time.Now()
	if n := len(t.all); n > 0 {
		if last := t.all[n-1].submitted; !now.After(last) {
			return last.Add(1)
		}
	}
	return now
}

// restoreHidden returns the job with the secrets in its URLs, and with its uploads. These are never shown, so a
// client that resumes a job sends it without them. They are taken from the earlier identical job, if the caller
// may change it.
func (t *jobTable) restoreHidden(j *job.Job, resume bool, by *pki.Caller) (*job.Job, error) {
	// missing is an error if an address in the job is redacted. Public is a job in the form in which it is shown.
	missing := j.CheckWhole()
	if missing == nil && (!resume || j.Publishes()) { // a job that publishes has resume set on every run
		return j, nil
	}
	// AsWritten removes what the command has added to the job file, such as uploads, and Canonical gives equal bytes
	// for equal jobs. A caller may change its own jobs, and an admin all jobs.
	spec := j.AsWritten().Canonical()
	for _, r := range slices.Backward(t.all) {
		if r.mayChange(by) && r.job.Output == j.Output && bytes.Equal(r.job.Public().Canonical(), spec) {
			return r.job.WithUploads(inheritUploads(j.Uploads, r.job.Uploads)), nil
		}
	}
	return j, missing
}
