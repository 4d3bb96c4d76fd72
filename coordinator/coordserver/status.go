package coordserver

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
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

// watchEvery is the longest time between two messages of Watch, so that silence
// means a dead coordinator.
const watchEvery = 500 * time.Millisecond

// nextWatchReply returns a job's status and its events from number told on, and a channel that is closed
// when there are more. The channel is nil if more are available now.
func (s *Server) nextWatchReply(job string, told int) (*parleyv1.WatchReply, <-chan struct{}, error) {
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
	sure := committedState{len(rec.events), rec.over}
	s.driver.startRulesLocked().addPositions(reply.GetStatus())
	if s.replicated() {
		reply.Group, sure = s.config.Group(), rec.committed
	}
	reply.Events = rec.eventBatch(min(told, sure.events), sure.events)
	if told+len(reply.GetEvents()) < sure.events {
		return reply, nil, nil
	}
	if sure.over {
		reply.Outcome = rec.outcome
	}
	return reply, rec.changed, nil
}

// Watch streams all events of a job, its status, and finally its outcome.
func (s *Server) Watch(r *parleyv1.WatchRequest, stream grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
	told, pace := 0, min(time.Duration(r.GetPace())*time.Millisecond, watchEvery)
	timer := time.NewTicker(watchEvery)
	defer timer.Stop()
	for {
		reply, changed, err := s.nextWatchReply(r.GetJob(), told)
		if err != nil {
			return err
		}
		told += len(reply.GetEvents())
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

// statusEvents is the number of recent events in a job's status. Routine events would crowd out the others, and are
// omitted.
const statusEvents = 40

// The list of all jobs has the utilization of those that have not ended, and of the latestMeasured ones that were
// submitted last. That of all retained jobs would make the list, and the metrics, grow with jobs times nodes.
const latestMeasured = 10

// Status returns the members, and one job or all.
func (s *Server) Status(_ context.Context, r *parleyv1.StatusRequest) (*parleyv1.StatusReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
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
			s.driver.guardLocked(rec, func() { reply.Jobs[0].History = rec.history(now) })
		}
	} else {
		for i, rec := range s.jobs.all {
			status := s.driver.statusLocked(rec, now, false)
			if !rec.over || i >= len(s.jobs.all)-latestMeasured {
				s.driver.guardLocked(rec, func() {
					status.Timing = encodeTiming(coordinator.Timing{Utilization: rec.machine.Timing().Utilization})
				})
			}
			reply.Jobs = append(reply.Jobs, status)
		}
	}
	s.driver.startRulesLocked().addPositions(reply.GetJobs()...)
	reply.Members, reply.Lost = s.members.membersLocked(now), s.members.roster.recentlyLost()
	if r.GetJob() == "" {
		s.jobs.storedByJob(reply.Members)
	}
	return reply, nil
}

// statusLocked returns the status of a job, or that of its failure if asking for it panics.
func (jd *jobDriver) statusLocked(r *jobRecord, now time.Time, events bool) *parleyv1.JobStatus {
	m := &parleyv1.JobStatus{Job: string(r.id), Phase: string(coordinator.Failed)}
	describe := func() { m = r.describe(&jd.config, now, events) }
	ok := jd.guardLocked(r, describe)
	if !ok {
		m.Cause = r.outcome.GetFault().GetMessage()
		_ = jd.catch(r.id, describe) // the job is aborted already
	}
	if m.GetPhase() == string(coordinator.Saving) && m.GetStore() != "" { // it waits for room on the disk
		m.Why += jd.jobs.onlyModelsHint()
	}
	return m
}

func (r *jobRecord) describe(config *Config, now time.Time, events bool) *parleyv1.JobStatus {
	x := r.machine.Status(now)
	m := &parleyv1.JobStatus{Job: string(r.id), Name: r.job.Name, Phase: string(x.Phase), Owner: x.Owner, Why: x.Why, Since: x.Since.Seconds(),
		Round: uint64(x.Version), Rounds: uint64(x.Rounds), Epoch: uint32(x.Epoch), Epochs: uint32(x.Epochs), Rows: x.Rows, Loss: x.Loss,
		Seconds: x.Elapsed.Seconds(), Restarts: uint32(x.Restarts), Cause: x.Cause, Warning: x.Warning, Pushed: x.Pushed, Pulled: x.Pulled,
		Unsaved: x.Unsaved.Seconds(), Interval: x.Interval.Seconds(), Quarantined: x.Quarantined, User: r.user, Submitted: r.submitted.UnixMilli(),
		Left: x.Left.Seconds(), LeftAtMost: x.LeftAtMost.Seconds(), Progress: x.Progress, Converges: x.Converges, Stage: x.Stage,
		Kind: r.job.Model.Kind, Method: x.Method, Data: dataOf(r.job), Score: r.score,
		Store: x.Store, InRound: x.InRound}
	if r.job.Task != nil {
		m.Task, m.Kind = r.job.Task.Kind, ""
	}
	if v := x.Validation; v != nil {
		m.Validation = &parleyv1.JobScore{Set: string(v.Set), Metric: v.Metric, Value: v.Value}
	}
	if a := x.Activity; a != nil {
		m.Activity = &parleyv1.Activity{Name: a.Name, Progress: a.Progress, Left: a.Left.Seconds(),
			Elapsed: a.Elapsed.Seconds()}
	}
	m.Stream = x.Stream
	if events && x.Stream != nil {
		m.Stream = r.machine.StreamDetails()
	}
	if r.over {
		r.delivery.describe(m, job.Shown(r.job.Output))
		m.Ended, m.KeptUntil = r.ended.UnixMilli(), r.ended.Add(config.Keep.For).UnixMilli()
	}
	r.describeSummary(m)
	// Until the end is committed, the next leader could continue the job.
	if config.Group != nil && r.over && !r.committed.over {
		m.Phase, m.Owner, m.Why = string(coordinator.Saving), "the coordinators", "commit the end of the job"
	}
	if m.Warning == "" {
		m.Warning = r.diskSpaceWarning(config)
	}
	if events {
		m.Events = r.recent
		m.Spec, m.File = r.job.Public().Canonical(), r.job.Origin.Text
		m.Timing = encodeTiming(r.machine.Timing())
		m.Report = r.outcome.GetReport()
	}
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

// eventDigest returns the digest of the job's events. That of a job which was loaded is built on first use, so that
// a new coordinator does not parse the events of all retained jobs.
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
func (r *jobRecord) history(now time.Time) []byte {
	h := report.History{Digest: *r.eventDigest(), Timeline: r.machine.Timeline(now), Timing: r.machine.Timing()}
	json.Unmarshal(r.outcome.GetScores(), &h.Scores) // most jobs have none
	return mustMarshal(h)
}

// scoreOf returns the main metric in the report of a job or an evaluation, or nil.
func scoreOf(o *parleyv1.Outcome) *parleyv1.JobScore {
	var trained struct{ Metrics artifact.Metrics }
	var evaluated struct {
		Result struct{ Metrics artifact.MetricValues }
	}
	if json.Unmarshal(o.GetReport(), &trained) != nil || o.GetTask() && json.Unmarshal(o.GetReport(), &evaluated) != nil {
		return nil
	}
	set, metrics := report.MainSet(&trained.Metrics)
	if o.GetTask() {
		set, metrics = plan.SetTest, evaluated.Result.Metrics
	}
	if name := report.MainMetric(metrics); name != "" {
		return &parleyv1.JobScore{Set: string(set), Metric: name, Value: metrics[name]}
	}
	return nil
}

// dataOf names the rows of a job, without secrets.
func dataOf(j *job.Job) string {
	source := &j.Data.Train
	name := job.Shown(cmp.Or(source.Path, source.Catalog))
	if source.Table != "" {
		name += " " + source.Table
	}
	return name
}

// JobLog reads the events and the outcome of a job from within the coordinator's process. Unlike Watch, it
// still works after the job was removed, unless it was archived before. It is safe for concurrent use.
type JobLog struct {
	server *Server
	record *jobRecord
	term   int
}

// ID returns the job's id.
func (l JobLog) ID() param.JobID { return l.record.id }

// Read returns the job's status with its job file, its events from number from on, and its outcome if it has
// ended. In a Raft group these are the committed ones. It returns nil once this coordinator has lost its
// leadership, since the next leader observes the job anew, and when the job's files are gone.
func (l JobLog) Read(from int) *parleyv1.WatchReply {
	s, r := l.server, l.record
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lead.term != l.term {
		return nil
	}
	r, err := s.withDetailsLocked(r)
	if err != nil {
		return nil
	}
	sure := committedState{len(r.events), r.over}
	if s.replicated() && s.jobs.has(r) {
		sure = r.committed
	}
	reply := &parleyv1.WatchReply{Status: s.driver.statusLocked(r, s.nowLocked(), true), Events: r.events[min(from, sure.events):sure.events]}
	if sure.over {
		reply.Outcome = r.outcome
	}
	return reply
}
