package node

import (
	"encoding/json"
	"math"
	"time"

	"parley/coordinator"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/node/httpapi"
	parleyv1 "parley/proto/parley/v1"
)

// StatusOf converts a coordinator's reply to the JSON form of the HTTP API and the command line.
func StatusOf(m *parleyv1.StatusReply) *httpapi.Status {
	s := &httpapi.Status{Coordinator: m.GetCoordinator(), Members: []httpapi.Member{}, Jobs: []httpapi.Job{},
		CoordinatorsExpected: int(m.GetCoordinatorsExpected()), CoordinatorsActive: int(m.GetCoordinatorsActive())}
	s.Members = append(s.Members, buffer.Map(m.GetMembers(), memberOf)...)
	s.Lost = buffer.Map(m.GetLost(), memberOf)
	s.Coordinators = buffer.Map(m.GetCoordinators(), CoordinatorOf)
	for _, j := range m.GetJobs() {
		s.Jobs = append(s.Jobs, *jobOfStatus(j))
	}
	return s
}

// CoordinatorOf converts the status of a member of the Raft group to its JSON form.
func CoordinatorOf(c *parleyv1.CoordinatorStatus) httpapi.Coordinator {
	return httpapi.Coordinator{ID: c.GetId(), Address: c.GetAddress(), Leader: c.GetLeader(), Alive: c.GetAlive()}
}

func memberOf(x *parleyv1.MemberStatus) httpapi.Member {
	r := x.GetResources()
	m := httpapi.Member{Node: x.GetNode(), Bind: x.GetBind(), Roles: x.GetRoles(), Silent: x.GetSilent(),
		Workers: append([]string{}, x.GetWorkers()...), Ranges: append([]string{}, x.GetRanges()...), Copies: x.GetCopies(),
		CertificateEnds: x.GetCertificateEnds(), CertificateLate: x.GetCertificateLate(), Version: x.GetVersion(), Cause: x.GetCause(), Drained: x.GetDrained(),
		Memory: usageOf(float64(x.GetMemory()), float64(x.GetMemoryLimit())), CPU: usageOf(r.GetCpu(), float64(r.GetCores())),
		GPUs:      usageOf(float64(r.GetGpusTaken()), float64(r.GetGpus())),
		Disk:      usageOf(float64(r.GetDisk()-r.GetDiskFree()), float64(r.GetDisk())),
		JobMemory: x.GetJobMemory(), JobDisk: x.GetJobDisk()}
	for _, l := range x.GetUnreachable() {
		m.Unreachable = append(m.Unreachable, httpapi.BrokenLink{From: l.GetFrom(), Address: l.GetAddress(), Error: l.GetError()})
	}
	if r != nil && r.Sent != nil && linalg.FiniteScalar(r.GetSent()+r.GetReceived()) {
		m.Network = &httpapi.Traffic{Sent: math.Round(r.GetSent()), Received: math.Round(r.GetReceived())}
	}
	return m
}

func usageOf(used, limit float64) *httpapi.Usage {
	if limit <= 0 || !linalg.FiniteScalar(used) {
		return nil
	}
	return &httpapi.Usage{Used: used, Limit: limit}
}

func jobOfStatus(m *parleyv1.JobStatus) *httpapi.Job {
	j := &httpapi.Job{ID: m.GetJob(), Name: m.GetName(), Task: m.GetTask(), Phase: m.GetPhase(), Place: int(m.GetPlace()), Owner: m.GetOwner(), Why: m.GetWhy(), Since: m.GetSince(), Round: m.GetRound(), Rounds: m.GetRounds(),
		Epoch: int(m.GetEpoch()), Epochs: int(m.GetEpochs()), Rows: m.GetRows(), Seconds: m.GetSeconds(), Pushed: m.GetPushed(), Pulled: m.GetPulled(),
		Restarts: int(m.GetRestarts()), Cause: m.GetCause(), Warning: m.GetWarning(), Undelivered: m.GetUndelivered(),
		Unsaved: m.GetUnsaved(), Interval: m.GetInterval(), Quarantined: m.GetQuarantined(), User: m.GetUser(), Submitted: time.UnixMilli(m.GetSubmitted()).UTC(), Events: rawMessages(m.GetEvents()), Spec: m.GetSpec(), Report: m.GetReport(), Stream: m.GetStream(),
		File: m.GetFile(),
		Left: m.GetLeft(), LeftAtMost: m.GetLeftAtMost(), Converges: m.GetConverges(), Stage: m.GetStage(),
		Kind: m.GetKind(), Method: m.GetMethod(), Data: m.GetData(), History: m.GetHistory()}
	if m != nil {
		j.Progress = m.Progress
		j.Published = m.Published
	}
	j.Refusal = m.GetRefusal()
	if json.Unmarshal(m.GetWindow(), &j.Window) != nil { // the job has none
		j.Window = nil
	}
	var timing struct{ Utilization json.RawMessage }
	json.Unmarshal(m.GetTiming(), &timing) // most jobs of a list have none
	j.Utilization = timing.Utilization
	j.Score, j.Validation = scoreOf(m.GetScore()), scoreOf(m.GetValidation())
	if until := m.GetKeptUntil(); until != 0 {
		j.KeptUntil = time.UnixMilli(until).UTC()
	}
	if ended := m.GetEnded(); ended != 0 {
		j.Ended = time.UnixMilli(ended)
	}
	if loss := m.GetLoss(); j.Rows > 0 && linalg.FiniteScalar(loss) {
		j.Loss = &loss
	}
	return j
}

func rawMessages(lines [][]byte) []json.RawMessage {
	return buffer.Map(lines, func(line []byte) json.RawMessage { return line })
}

func outcomeOf(m *parleyv1.WatchReply) *httpapi.JobOutcome {
	o := m.GetOutcome()
	switch {
	case o == nil || o.GetFault() == nil && m.GetStatus().GetDelivering():
		return nil
	case o.GetFault() == nil:
		j := jobOfStatus(m.GetStatus())
		return &httpapi.JobOutcome{Phase: string(coordinator.Done), Report: o.GetReport(), Undelivered: j.Undelivered,
			Published: j.Published, Refusal: j.Refusal}
	case o.GetStopped():
		return &httpapi.JobOutcome{Phase: string(coordinator.Stopped), Cause: o.GetFault().GetMessage()}
	}
	return &httpapi.JobOutcome{Phase: string(coordinator.Failed), Cause: o.GetFault().GetMessage()}
}

func scoreOf(s *parleyv1.JobScore) *httpapi.Score {
	if s == nil {
		return nil
	}
	return &httpapi.Score{Set: s.GetSet(), Metric: s.GetMetric(), Value: s.GetValue()}
}
