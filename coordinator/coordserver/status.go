package coordserver

// This file has the calls that only read: Status and Watch for clients, and JobLog for code in the coordinator's
// process. All of them describe a job through jobRecord.describe.
//
// A job that is over has an outcome, which is its report or its fault. Soon afterwards it is archived: its events and
// its report are then only on disk, from where withDetailsLocked reads them, releasing the lock meanwhile. In a status,
// Owner is whoever the job waits for, and Why says what for. Store says why a node waits for storage, and is usually
// "". A job with a Task is a scoring job, which applies a model and trains none.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"parley/coordinator"
	"parley/coordinator/report"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// watchEvery is the longest time between two messages of Watch, so that silence means a dead coordinator. It also keeps
// the progress that a client shows current when there are no events.
const watchEvery = 500 * time.Millisecond

// nextWatchReply returns a job's status and its events from number sent on, and a channel that is closed when there are
// more. The channel is nil if more are available now. In a Raft group, only committed events and outcomes are visible.
func (s *Server) nextWatchReply(job string, sent int) (*parleyv1.WatchReply, <-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	rec, err := s.findLocked(job)
	if err == nil {
		rec, err = s.withDetailsLocked(rec)
	}
	if err != nil {
		return nil, nil, err
	}
	reply := &parleyv1.WatchReply{Status: s.driver.statusLocked(rec, s.nowLocked(), false)}
	visible := committedState{events: len(rec.events), over: rec.over}
	// A queued job's status gets its place in the queue.
	s.driver.startRulesLocked().addPositions(reply.GetStatus())
	if s.replicated() {
		reply.Group = s.config.Group()
		visible = rec.committed
	}
	reply.Events = rec.eventBatch(min(sent, visible.events), visible.events)
	if sent+len(reply.GetEvents()) < visible.events {
		return reply, nil, nil
	}
	if visible.over {
		reply.Outcome = rec.outcome
	}
	return reply, rec.changed, nil
}

// Watch streams all events of a job, its status, and finally its outcome. The request's pace is the least time between
// two messages, except while a backlog of events is sent.
func (s *Server) Watch(r *parleyv1.WatchRequest, stream grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
	sent := 0
	pace := min(time.Duration(r.GetPace())*time.Millisecond, watchEvery)
	timer := time.NewTicker(watchEvery)
	defer timer.Stop()
	for {
		reply, changed, err := s.nextWatchReply(r.GetJob(), sent)
		if err != nil {
			return err
		}
		sent += len(reply.GetEvents())
		if !mayReadRows(pki.CallerOf(stream.Context())) {
			reply.Events = buffer.Map(reply.GetEvents(), artifact.WithoutRows)
		}
		if err := stream.Send(reply); err != nil || reply.GetOutcome() != nil {
			return err
		}
		if changed == nil {
			continue
		}
		if !clock.Sleep(stream.Context(), pace) {
			return context.Cause(stream.Context())
		}
		select {
		case <-changed:
		case <-timer.C:
		case <-stream.Context().Done():
			return context.Cause(stream.Context())
		}
	}
}

// mayReadRows reports whether a caller gets the rows that jobs have set aside. Those do who could read the data with a
// job of their own. by is nil in a cluster without authentication.
func mayReadRows(by *pki.Caller) bool {
	return by == nil || by.Node || by.May(string(pki.Admin), string(pki.Submit))
}

// statusEvents is the number of recent events in a job's status: enough to show what has just happened, while Watch has
// them all. Routine events would crowd out the others, and are omitted.
const statusEvents = 40

// latestMeasured is the number of last submitted jobs whose utilization the list of all jobs has even if they have
// ended. That of all retained jobs would make the list, and the metrics, grow with jobs times nodes.
const latestMeasured = 10

// Status returns the members and the lost nodes, and either one job with its details or a line for every job.
func (s *Server) Status(_ context.Context, r *parleyv1.StatusRequest) (*parleyv1.StatusReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// In a Raft group only the leader responds.
	if err := s.lead.check(); err != nil {
		return nil, err
	}
	now := s.nowLocked()
	reply := &parleyv1.StatusReply{Coordinator: string(s.config.Node)}
	if r.GetJob() != "" {
		rec, err := s.findLocked(r.GetJob())
		if err == nil {
			rec, err = s.withDetailsLocked(rec)
		}
		if err != nil {
			return nil, err
		}
		reply.Jobs = append(reply.Jobs, s.driver.statusLocked(rec, now, true))
		if r.GetHistory() {
			s.driver.guardLocked(rec, func() { reply.Jobs[0].History = rec.history(now, s.jobs) })
		}
	} else {
		for i, rec := range s.jobs.all {
			status := s.driver.statusLocked(rec, now, false)
			if !rec.over || i >= len(s.jobs.all)-latestMeasured {
				s.driver.guardLocked(rec, func() {
					status.Timing = mustMarshal(coordinator.Timing{Utilization: rec.machine.Timing().Utilization})
				})
			}
			reply.Jobs = append(reply.Jobs, status)
		}
	}
	// The statuses of queued jobs get their places in the queue.
	s.driver.startRulesLocked().addPositions(reply.GetJobs()...)
	reply.Members = s.members.membersLocked(now)
	reply.Lost = s.members.roster.recentlyLost()
	if r.GetJob() == "" {
		// Each node's status gets the disk space that each job takes there.
		s.jobs.storedByJob(reply.Members)
	}
	return reply, nil
}

// statusLocked returns the status of a job, or that of its failure if asking for it panics. detailed is as for
// describe.
func (jd *jobDriver) statusLocked(r *jobRecord, now time.Time, detailed bool) *parleyv1.JobStatus {
	m := &parleyv1.JobStatus{Job: string(r.id), Phase: string(coordinator.Failed)}
	describe := func() { m = r.describe(&jd.config, now, detailed) }
	// After a panic, guardLocked aborts the job, which gives it a new machine and an outcome. So a second try may
	// succeed, and catch only logs a further panic.
	ok := jd.guardLocked(r, describe)
	if !ok {
		m.Cause = r.outcome.GetFault().GetMessage()
		_ = jd.catch(r.id, describe) // the job is aborted already
	}
	if m.GetPhase() == string(coordinator.Saving) && m.GetStore() != "" { // it may wait for room on the disk
		// The hint says how much room is taken by models that have no other copy.
		m.Why += jd.jobs.onlyModelsHint()
	}
	return m
}

// describe returns the job's status. With detailed, it also has what is too large for a list or for every message of
// Watch: the recent events, the job file, the timing and the report.
func (r *jobRecord) describe(config *Config, now time.Time, detailed bool) *parleyv1.JobStatus {
	status := r.machine.Status(now)
	m := &parleyv1.JobStatus{
		Job:         string(r.id),
		Name:        r.job.Name,
		Phase:       string(status.Phase),
		Owner:       status.Owner,
		Why:         status.Why,
		Since:       status.Since.Seconds(),
		Round:       uint64(status.Version),
		Rounds:      uint64(status.Rounds),
		Epoch:       uint32(status.Epoch),
		Epochs:      uint32(status.Epochs),
		Rows:        status.Rows,
		Loss:        status.Loss,
		Seconds:     status.Elapsed.Seconds(),
		Restarts:    uint32(status.Restarts),
		Cause:       status.Cause,
		Warning:     status.Warning,
		Pushed:      status.Pushed,
		Pulled:      status.Pulled,
		Unsaved:     status.Unsaved.Seconds(),
		Interval:    status.Interval.Seconds(),
		Quarantined: status.Quarantined,
		User:        r.user,
		Submitted:   r.submitted.UnixMilli(),
		Left:        status.Left.Seconds(),
		LeftAtMost:  status.LeftAtMost.Seconds(),
		Progress:    status.Progress,
		Converges:   status.Converges,
		Stage:       status.Stage,
		Kind:        r.job.Model.Kind,
		Method:      status.Method,
		Data:        dataOf(r.job),
		Score:       r.score,
		Store:       status.Store,
		InRound:     status.InRound,
	}
	if r.job.Task != nil {
		m.Task = r.job.Task.Kind
		m.Kind = ""
	}
	if v := status.Validation; v != nil {
		m.Validation = &parleyv1.JobScore{Set: string(v.Set), Metric: v.Metric, Value: v.Value}
	}
	if a := status.Activity; a != nil {
		m.Activity = &parleyv1.Activity{
			Name:     a.Name,
			Progress: a.Progress,
			Left:     a.Left.Seconds(),
			Elapsed:  a.Elapsed.Seconds(),
		}
	}
	m.Stream = status.Stream
	if detailed && status.Stream != nil {
		m.Stream = r.machine.StreamDetails()
	}
	if r.over {
		// A job whose results are still being copied to its output is shown in the phase saving.
		r.delivery.describe(m, r.job.Output)
		m.Ended = r.ended.UnixMilli()
		m.KeptUntil = r.ended.Add(config.Keep.For).UnixMilli()
	}
	// This adds which partitions of the data were read, and the result of run.publish.
	r.describeSummary(m)
	// Until the end is committed, the next leader could continue the job.
	if config.Group != nil && r.over && !r.committed.over {
		m.Phase = string(coordinator.Saving)
		m.Owner = "the coordinators"
		m.Why = "commit the end of the job"
	}
	if m.Warning == "" {
		m.Warning = r.diskSpaceWarning(config)
	}
	if detailed {
		m.Events = r.recent
		m.Spec = r.job.Public().Canonical()
		m.File = r.job.Origin.Text
		m.Timing = mustMarshal(r.machine.Timing())
		m.Report = r.outcome.GetReport()
	}
	// The job file was lost with a stored state that could not be loaded, so r.job is only a placeholder.
	if r.spec == nil {
		m.Spec = nil
	}
	return m
}

// diskSpaceWarning returns a warning if the model is known not to fit on the disk, or "".
func (r *jobRecord) diskSpaceWarning(config *Config) string {
	p := r.machine.Plan()
	if config.Resources == nil || r.over || p == nil {
		return ""
	}
	node := config.Resources()
	if free := node.GetDiskFree(); node.GetDisk() > 0 && free < p.SavedBytes() {
		return fmt.Sprintf("the model needs %.1f MB, but the data directory of the coordinator's node has only %.1f MB "+
			"free: free some space before the job saves it", float64(p.SavedBytes())/1e6, float64(free)/1e6)
	}
	return ""
}

// eventDigest returns the digest of the job's events, which summarizes them as curves and groups. That of a job which
// was loaded is built on first use, so that a new coordinator does not parse the events of all retained jobs.
func (r *jobRecord) eventDigest() *report.Digest {
	if r.digest == nil {
		r.digest = new(report.Digest)
		for _, line := range r.events {
			if e := (artifact.Event{}); json.Unmarshal(line, &e) == nil {
				r.digest.Replay(e)
			}
		}
	}
	return r.digest
}

// history returns the job's report.History as JSON.
func (r *jobRecord) history(now time.Time, jobs *jobTable) []byte {
	h := report.History{Digest: *r.eventDigest(), Timeline: r.machine.Timeline(now), Timing: r.machine.Timing()}
	h.Resumes, h.ResumedAs = jobs.neighbors(r)
	json.Unmarshal(r.outcome.GetScores(), &h.Scores) // most jobs have none
	return mustMarshal(h)
}

// scoreOf returns the main metric in the report of a training job or an evaluation, or nil.
func scoreOf(o *parleyv1.Outcome) *parleyv1.JobScore {
	var trained struct{ Metrics artifact.Metrics }
	var evaluated struct {
		Result struct{ Metrics artifact.MetricValues }
	}
	if json.Unmarshal(o.GetReport(), &trained) != nil ||
		o.GetTask() && json.Unmarshal(o.GetReport(), &evaluated) != nil {
		return nil
	}
	// The main set is the test data, else the holdout, else the training data.
	set, metrics := report.MainSet(&trained.Metrics)
	if o.GetTask() {
		set = plan.SetTest
		metrics = evaluated.Result.Metrics
	}
	if name := report.MainMetric(metrics); name != "" {
		return &parleyv1.JobScore{Set: string(set), Metric: name, Value: metrics[name]}
	}
	return nil
}

// dataOf names the rows of a job, without secrets.
func dataOf(j *job.Job) string {
	source := &j.Data.Train
	name := cmp.Or(source.Path, source.Catalog).String()
	if source.Table != "" {
		name += " " + source.Table
	}
	return name
}

// JobLog reads the events and the outcome of a job from within the coordinator's process. Unlike Watch, it
// still works after the job was removed, unless it was archived before. It is safe for concurrent use.
type JobLog struct {
	server *Server    // whose lock guards the record
	record *jobRecord // the job, which may have left the jobTable
	term   int        // leadership.term when the job was observed
}

// ID returns the job's id.
func (l JobLog) ID() param.JobID { return l.record.id }

// Read returns the job's status with its job file, its events from number from on, and its outcome if it has
// ended. In a Raft group these are the committed ones. It returns nil once this coordinator has lost its
// leadership, since the next leader observes the job anew, and when the job's files are gone.
func (l JobLog) Read(from int) *parleyv1.WatchReply {
	s := l.server
	r := l.record
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lead.term != l.term {
		return nil
	}
	r, err := s.withDetailsLocked(r)
	if err != nil {
		return nil
	}
	visible := committedState{events: len(r.events), over: r.over}
	if s.replicated() && s.jobs.has(r) {
		visible = r.committed
	}
	reply := &parleyv1.WatchReply{
		Status: s.driver.statusLocked(r, s.nowLocked(), true),
		Events: r.events[min(from, visible.events):visible.events],
	}
	if visible.over {
		reply.Outcome = r.outcome
	}
	return reply
}
