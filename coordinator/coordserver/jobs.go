package coordserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"parley/coordinator"
	"parley/internal/display"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/pki"
	parleyv1 "parley/proto/parley/v1"
)

// Submit takes a job, unless its run was submitted before: it starts on the members of
// the cluster, or waits in the queue for others to end. When that is full the error
// is param.Full.
func (s *Server) Submit(ctx context.Context, r *parleyv1.SubmitRequest) (reply *parleyv1.SubmitReply, err error) {
	if bind, self := s.config.Leader(); !self && !s.replicated() {
		return nil, param.Errorf(param.NotOwner, "the coordinator of this cluster is at %s", bind)
	}
	j, err := job.Decode(r.GetSpec())
	if err == nil && r.GetConfined() {
		err = j.Confine(s.config.Outputs)
	}
	if err != nil {
		return nil, err
	}
	err = s.commitChange(ctx, func() (err error) {
		reply, err = s.submitLocked(r, j, pki.CallerOf(ctx))
		return err
	})
	if err != nil {
		return nil, err
	}
	if !s.replicated() && s.store.dir != "" { // the job outlives a restart, if the disk takes it
		s.writeAll(false)
	}
	return reply, nil
}

func (s *Server) submitLocked(r *parleyv1.SubmitRequest, j *job.Job, by *pki.Caller) (*parleyv1.SubmitReply, error) {
	if err := s.checkLeaderLocked(); err != nil {
		return nil, err
	}
	j, err := s.restoreSecretsLocked(j, by)
	if err != nil {
		return nil, err
	}
	now := s.nowLocked()
	if rec := s.ofRunLocked(r.GetRun()); rec != nil {
		if !rec.wasSubmittedAs(j.Canonical()) {
			return nil, param.Errorf(param.Invalid, "run %q was already submitted with a different job, %s: use another run id", rec.run, rec.id)
		}
		return &parleyv1.SubmitReply{Job: string(rec.id), Known: true}, nil
	}
	user, owner := ownerOf(r.GetUser(), by)
	if err := s.checkResumeLocked(r, j); err != nil {
		return nil, err
	}
	waits, err := s.admitLocked(owner, poolOf(j))
	if err != nil {
		return nil, err
	}
	rec := newRecord(s.newIDLocked(j.Name), j, s.config, s.submissionLocked(), now)
	rec.run, rec.delivery = r.GetRun(), deliveryOf(r, j)
	rec.user, rec.owner = user, owner
	beside := s.jobWithOutputLocked(j.Output)
	s.config.Logger.Info("job submitted", "job", rec.id, "by", cmp.Or(rec.owner, rec.user))
	if r.GetResume() {
		rec.machine.Resume()
	}
	if r.GetRestart() {
		rec.machine.RestartStream()
	}
	if waits {
		rec.machine.Enqueue()
	}
	s.addLocked(rec)
	s.stepLocked(rec, func() { s.joinLocked(now, rec, s.sessionsLocked(every)) })
	s.expireJobsLocked(time.Now())
	return &parleyv1.SubmitReply{Job: string(rec.id), Beside: string(beside)}, nil
}

// jobWithOutputLocked returns a job that is not over and writes to an output, "" if there is none.
func (s *Server) jobWithOutputLocked(output string) param.JobID {
	for _, r := range s.mu.active {
		if !r.over && r.job.Output == output {
			return r.id
		}
	}
	return ""
}

// checkResumeLocked rejects to resume a job that is not over, which would then run twice.
func (s *Server) checkResumeLocked(r *parleyv1.SubmitRequest, j *job.Job) error {
	if err := j.CheckTrains(); err != nil && (r.GetResume() || r.GetClaim() != nil) {
		return err
	}
	for _, other := range s.mu.active {
		if !other.over && other.job.Output == j.Output && (j.IsStream() || other.job.IsStream()) {
			return param.Errorf(param.Invalid, "job %s has this output and has not ended (%s), and a stream job cannot share its output: stop it with parley job stop %[1]s, or choose another output", other.id, other.machine.Phase())
		}
		if o := other.job; r.GetResume() && !other.over && o.Name == j.Name && o.Output == j.Output && o.Run.Checkpoint.To == j.Run.Checkpoint.To {
			return param.Errorf(param.Invalid, "job %s has this output and has not ended (%s), so there is nothing to resume: parley wait %[1]s waits for it, and parley job fetch %[1]s DIR then copies its results",
				other.id, other.machine.Phase())
		}
	}
	return nil
}

// ofRunLocked returns the job of a client's run that is remembered, or nil.
func (s *Server) ofRunLocked(run string) *jobRecord {
	for _, rec := range s.mu.jobs {
		if run != "" && rec.run == run {
			return rec
		}
	}
	return nil
}

func (s *Server) newIDLocked(name string) param.JobID {
	for {
		var b [3]byte
		rand.Read(b[:])
		id := param.JobID(name + "-" + hex.EncodeToString(b[:]))
		if s.mu.jobs[id] == nil {
			return id
		}
	}
}

// watchEvery is the longest time between two messages of Watch, so that silence
// means a dead coordinator.
const watchEvery = 500 * time.Millisecond

// nextWatchReply returns a job's status and its events from number told on, and a channel that is closed
// when there are more. The channel is nil if more are available now.
func (s *Server) nextWatchReply(job string, told int) (*parleyv1.WatchReply, <-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkLeaderLocked(); err != nil {
		return nil, nil, err
	}
	rec := s.mu.jobs[param.JobID(job)]
	if rec == nil {
		return nil, nil, s.unknownJob(job)
	}
	reply := &parleyv1.WatchReply{Status: s.statusLocked(rec, s.nowLocked(), false)}
	sure := committedState{len(rec.events), rec.over}
	s.addQueuePositionsLocked(reply.GetStatus())
	if s.replicated() {
		reply.Group, sure = s.config.Group(), rec.committed
	}
	if reply.Events = rec.eventBatch(told, sure.events); told+len(reply.GetEvents()) < sure.events {
		return reply, nil, nil
	}
	if sure.over {
		reply.Outcome = rec.outcome
	}
	return reply, rec.changed, nil
}

// Watch tells a job's events from the first to the last, its status in between,
// and its outcome.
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
		select {
		case <-time.After(pace):
		case <-stream.Context().Done():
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

func (s *Server) unknownJob(id string) error {
	return param.Errorf(param.Invalid, "no job %q here: parley status lists the jobs of this cluster", id)
}

// statusEvents is how many of the last events Status tells of one job; epochs are
// not among them, they would crowd out what matters.
const statusEvents = 40

// Status tells members and jobs.
func (s *Server) Status(_ context.Context, r *parleyv1.StatusRequest) (*parleyv1.StatusReply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkLeaderLocked(); err != nil {
		return nil, err
	}
	now := s.nowLocked()
	reply := &parleyv1.StatusReply{Coordinator: string(s.config.Node)}
	if id := param.JobID(r.GetJob()); id != "" {
		rec := s.mu.jobs[id]
		if rec == nil {
			return nil, s.unknownJob(r.GetJob())
		}
		if reply.Jobs = append(reply.Jobs, s.statusLocked(rec, now, true)); r.GetHistory() {
			s.guardLocked(rec, func() { reply.Jobs[0].History = rec.history(now) })
		}
	} else {
		for _, id := range s.mu.order {
			reply.Jobs = append(reply.Jobs, s.statusLocked(s.mu.jobs[id], now, false))
		}
	}
	s.addQueuePositionsLocked(reply.GetJobs()...)
	reply.Members, reply.Lost = s.membersLocked(now), s.lostLocked()
	return reply, nil
}

// statusLocked returns the status of a job, or that of its failure if asking for it panics.
func (s *Server) statusLocked(r *jobRecord, now time.Time, events bool) *parleyv1.JobStatus {
	m := &parleyv1.JobStatus{Job: string(r.id), Phase: string(coordinator.Failed)}
	describe := func() { m = s.describeLocked(r, now, events) }
	ok := s.guardLocked(r, describe)
	if !ok {
		m.Cause = r.outcome.GetFault().GetMessage()
		_ = s.catch(r.id, describe) // the job is aborted already
	}
	return m
}

func (s *Server) describeLocked(r *jobRecord, now time.Time, events bool) *parleyv1.JobStatus {
	x := r.machine.Status(now)
	m := &parleyv1.JobStatus{Job: string(r.id), Name: r.job.Name, Phase: string(x.Phase), Owner: x.Owner, Why: x.Why, Since: x.Since.Seconds(),
		Round: uint64(x.Version), Rounds: uint64(x.Rounds), Epoch: uint32(x.Epoch), Epochs: uint32(x.Epochs), Rows: x.Rows, Loss: x.Loss,
		Seconds: x.Elapsed.Seconds(), Restarts: uint32(x.Restarts), Cause: x.Cause, Warning: x.Warning, Pushed: x.Pushed, Pulled: x.Pulled,
		Unsaved: x.Unsaved.Seconds(), Interval: x.Interval.Seconds(), Quarantined: x.Quarantined, User: r.user, Submitted: r.submitted.UnixMilli(),
		Left: x.Left.Seconds(), LeftAtMost: x.LeftAtMost.Seconds(), Progress: x.Progress, Converges: x.Converges, Stage: x.Stage,
		Kind: r.job.Model.Kind, Method: x.Method, Data: dataOf(r.job), Score: r.score}
	if r.job.Task != nil {
		m.Task, m.Kind = r.job.Task.Kind, ""
	}
	if m.Stream = x.Stream; events && x.Stream != nil {
		m.Stream = r.machine.StreamDetails()
	}
	if r.over {
		r.delivery.describe(m, job.Shown(r.job.Output))
		m.KeptUntil = r.ended.Add(s.config.Keep.For).UnixMilli()
	}
	if s.replicated() && r.over && !r.committed.over { // the next leader might go on with it
		m.Phase, m.Owner, m.Why = string(coordinator.Saving), "the coordinators", "commit the end of the job"
	}
	if m.Warning == "" {
		m.Warning = s.diskSpaceWarning(r)
	}
	if events {
		m.Events, m.Spec, m.Timing, m.Report = r.recent, r.job.Public().Canonical(), encodeTiming(r.machine.Timing()), r.outcome.GetReport()
	}
	if r.spec == nil {
		m.Spec = nil
	}
	return m
}

// diskSpaceWarning says that the disk has less room than the model of a job will need; "" if it has enough, or
// nobody knows.
func (s *Server) diskSpaceWarning(r *jobRecord) string {
	p := r.machine.Plan()
	if s.config.Disk == nil || r.over || p == nil {
		return ""
	}
	const perKey = 4 // bytes of a parameter
	keys := int64(p.Keys)
	if p.MaySaveSparse() {
		keys, _ = p.UsedKeys()
	}
	if _, free, err := s.config.Disk(); err == nil && free < perKey*keys {
		return fmt.Sprintf("the model needs %.1f MB, but the data directory of the coordinator's node has only %.1f MB free: free some space, or the job will wait for it before saving", float64(perKey*keys)/1e6, float64(free)/1e6)
	}
	return ""
}

// maxScale bounds what Scale is asked for. It is beyond any cluster.
const maxScale = 1 << 16

// change does something to a job that the caller may change, and returns when that is committed.
func (s *Server) change(ctx context.Context, id, what string, doLocked func(*jobRecord) error) error {
	return s.commitChange(ctx, func() error {
		rec, err := s.authorizeLocked(ctx, id, what)
		if err != nil {
			return err
		}
		s.stepLocked(rec, func() { err = doLocked(rec) })
		return err
	})
}

// Scale bounds how many nodes of the cluster a job uses.
func (s *Server) Scale(ctx context.Context, r *parleyv1.ScaleRequest) (*parleyv1.ScaleReply, error) {
	return &parleyv1.ScaleReply{}, s.change(ctx, r.GetJob(), "scale", func(rec *jobRecord) error {
		switch {
		case rec.over:
			return param.Errorf(param.Invalid, "job %s has ended (%s): there is nothing to scale", rec.id, rec.machine.Phase())
		case r.GetServers() == 0 && r.GetTrainers() == 0:
			return param.Errorf(param.Invalid, "job %s: specify the number of servers or trainers", rec.id)
		}
		rec.machine.Scale(s.nowLocked(), int(min(r.GetServers(), maxScale)), int(min(r.GetTrainers(), maxScale)))
		return nil
	})
}

// Stop ends a job on request. To stop one that has ended is no error.
func (s *Server) Stop(ctx context.Context, r *parleyv1.StopRequest) (*parleyv1.StopReply, error) {
	reply := new(parleyv1.StopReply)
	return reply, s.change(ctx, r.GetJob(), "stop", func(rec *jobRecord) error {
		reply.Timeout = rec.machine.StopTimeout().Seconds()
		rec.machine.Stop(s.nowLocked(), display.Escape(r.GetReason())) // it becomes a part of messages of several lines
		return nil
	})
}

// Remove forgets a job that is over.
func (s *Server) Remove(ctx context.Context, r *parleyv1.RemoveRequest) (*parleyv1.RemoveReply, error) {
	return &parleyv1.RemoveReply{}, s.commitChange(ctx, func() error {
		if r.GetMissingOk() && s.mu.jobs[param.JobID(r.GetJob())] == nil {
			return s.checkLeaderLocked() // commitChange still waits for a removal that is not committed yet
		}
		rec, err := s.authorizeLocked(ctx, r.GetJob(), "remove")
		if err != nil {
			return err
		}
		if !rec.over {
			return param.Errorf(param.Invalid, "job %s has not ended (%s): stop it first", rec.id, rec.machine.Phase())
		}
		s.removeLocked(rec.id)
		return nil
	})
}
