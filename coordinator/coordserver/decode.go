package coordserver

// This file converts the messages of agents from protocol buffers to the responses that a coordinator.Machine takes.
// Server.handle calls decode and decodeHeartbeat before it takes the lock. A fault that a node reports becomes the Err
// of its response. An error of these functions instead means that the message is malformed, and ends the session.
//
// Most conversions copy fields, whose meanings coordinator/response.go gives. A message is named for what the node has
// done, and its response for the order: Yielded answers the order to hand a range over to another server, Copied the
// order to replicate one, and Snapped the order to write a server's parts of a checkpoint. Durations arrive in
// nanoseconds.
//
// A manifest of data (plan.Manifest) describes a dataset's files, rows and columns, and travels packed, as compressed
// JSON. A unit is a piece of work that a trainer does at once, usually a fixed group of shards to fit or to evaluate.

import (
	"encoding/json"
	"time"

	"parley/coordinator"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/scratch"
	parleyv1 "parley/proto/parley/v1"
)

// decode returns the response in an agent's message, which must not be a heartbeat or another message that the Server
// handles itself.
func decode(m *parleyv1.AgentMessage) (response coordinator.Response, err error) {
	switch b := m.GetBody().(type) {
	case *parleyv1.AgentMessage_Scanned:
		return decodeScanned(b.Scanned)
	case *parleyv1.AgentMessage_Fitted:
		return decodeFitted(b.Fitted)
	case *parleyv1.AgentMessage_Prepared:
		response = coordinator.PrepareResponse{Err: rpc.FromFault(b.Prepared.GetFault())}
	case *parleyv1.AgentMessage_Created:
		response = coordinator.CreateRangesResponse{Era: int(b.Created.GetEra()), Err: rpc.FromFault(b.Created.GetFault())}
	case *parleyv1.AgentMessage_Probed:
		response = decodeProbed(b.Probed)
	case *parleyv1.AgentMessage_Recalled:
		response = decodeRecalled(b.Recalled)
	case *parleyv1.AgentMessage_Yielded:
		response = coordinator.MoveRangeResponse{
			Range: param.RangeID(b.Yielded.GetRange()),
			Err:   rpc.FromFault(b.Yielded.GetFault()),
		}
	case *parleyv1.AgentMessage_Copied:
		response = coordinator.ReplicateResponse{
			Range: param.RangeID(b.Copied.GetRange()),
			View:  param.ReplicaView(b.Copied.GetView()),
			Err:   rpc.FromFault(b.Copied.GetFault()),
		}
	case *parleyv1.AgentMessage_Promoted:
		response = coordinator.PromoteReplicaResponse{Err: rpc.FromFault(b.Promoted.GetFault())}
	case *parleyv1.AgentMessage_Snapped:
		response = decodeSnapped(b.Snapped)
	case *parleyv1.AgentMessage_Committed:
		c := b.Committed
		response = coordinator.CommitCheckpointResponse{
			Checkpoint:   decodeCheckpointName(c.GetName()),
			Kept:         c.GetKept(),
			Unreplicated: c.GetUnreplicated(),
			Err:          rpc.FromFault(c.GetFault()),
		}
	case *parleyv1.AgentMessage_Fenced:
		response = decodeFenced(b.Fenced)
	case *parleyv1.AgentMessage_WorkerEnd:
		e := b.WorkerEnd
		response = coordinator.WorkerEnded{
			Worker:   param.Worker(e.GetWorker()),
			Term:     param.Term(e.GetTerm()),
			Round:    param.Round(e.GetRound()),
			Released: e.GetReleased(),
			Spent:    rpc.FromSpent(e.GetSpent()),
			Err:      rpc.FromFault(e.GetFault()),
		}
	case *parleyv1.AgentMessage_Evaluated:
		return decodeEvaluated(b.Evaluated)
	case *parleyv1.AgentMessage_Saved:
		x := b.Saved
		r := coordinator.SaveModelResponse{
			SHA256:          x.GetSha256(),
			Penalty:         x.GetPenalty(),
			ModelStatistics: x.GetMeasured(),
			Terms:           x.GetTerms(),
			Err:             rpc.FromFault(x.GetFault()),
		}
		// With run.publish, this answers the order to compare the model with the current version of its output.
		if text := x.GetComparison(); len(text) > 0 {
			err = json.Unmarshal(text, &r.Comparison)
		}
		response = r
	case *parleyv1.AgentMessage_Stream:
		r := coordinator.StreamResponse{Err: rpc.FromFault(b.Stream.GetFault())}
		err = json.Unmarshal(b.Stream.GetReport(), &r.Report)
		response = r
	case *parleyv1.AgentMessage_Refused:
		r := b.Refused
		response = coordinator.WorkerRejected{
			Worker:  param.Worker(r.GetWorker()),
			Term:    param.Term(r.GetTerm()),
			Message: r.GetMessage(),
		}
	case *parleyv1.AgentMessage_Remark:
		response = coordinator.NodeRemark{Message: b.Remark.GetMessage(), Warning: b.Remark.GetWarning()}
	default:
		err = param.Errorf(param.Invalid, "unsupported message type: %T", b)
	}
	return response, err
}

// decodeFenced converts a server's confirmation that it has raised the terms of workers.
func decodeFenced(m *parleyv1.Fenced) coordinator.FenceResponse {
	f := coordinator.FenceResponse{Err: rpc.FromFault(m.GetFault())}
	for _, x := range m.GetFences() {
		f.Fences = append(f.Fences, coordinator.Fence{
			Worker: param.Worker(x.GetWorker()),
			Term:   param.Term(x.GetTerm()),
			Next:   param.Round(x.GetNext()),
		})
	}
	return f
}

// decodeCounters converts a node's totals of processor time and traffic. now is when they have arrived.
func decodeCounters(now time.Time, c *parleyv1.Counters) coordinator.Counters {
	return coordinator.Counters{
		Process:     c.GetProcess(),
		At:          now,
		CPU:         time.Duration(c.GetCpu()),
		Sent:        c.GetSent(),
		Received:    c.GetReceived(),
		MachineIdle: time.Duration(c.GetMachineIdle()),
		Uptime:      time.Duration(c.GetUptime()),
	}
}

// decodeHeartbeat splits a heartbeat by job. If the node has given up a job, the error replaces all its other progress.
func decodeHeartbeat(h *parleyv1.Heartbeat) map[param.JobID]coordinator.NodeProgress {
	byJob := map[param.JobID]coordinator.NodeProgress{}
	for _, w := range h.GetWorkers() {
		p := byJob[param.JobID(w.GetJob())]
		p.Workers = append(p.Workers, decodeWorker(w))
		byJob[param.JobID(w.GetJob())] = p
	}
	for _, r := range h.GetRanges() {
		p := byJob[param.JobID(r.GetJob())]
		p.Ranges = append(p.Ranges, decodeRange(r))
		byJob[param.JobID(r.GetJob())] = p
	}
	// These jobs are in a computation on the node, which lets the coordinator tell a long round from a hang.
	for _, job := range h.GetComputing() {
		p := byJob[param.JobID(job)]
		p.Computing = true
		byJob[param.JobID(job)] = p
	}
	// This is the share of a job's parameters, from 0 to 1, that the node has written to the model.
	for job, share := range h.GetSaved() {
		p := byJob[param.JobID(job)]
		p.Saved = share
		byJob[param.JobID(job)] = p
	}
	for job, fault := range h.GetFailed() {
		byJob[param.JobID(job)] = coordinator.NodeProgress{Err: rpc.FromFault(fault)}
	}
	return byJob
}

// decodeWorker converts the status of a worker on a trainer.
func decodeWorker(w *parleyv1.WorkerStatus) coordinator.WorkerStatus {
	return coordinator.WorkerStatus{
		Worker:  param.Worker(w.GetWorker()),
		Term:    param.Term(w.GetTerm()),
		Round:   param.Round(w.GetRound()),
		Waiting: w.GetWaiting(),
		Ticks:   w.GetTicks(),
		Spent:   rpc.FromSpent(w.GetSpent()),
		Busy:    time.Duration(w.GetBusy()),
		Loaded:  w.GetLoaded(),

		RoundEnd:     param.Version(w.GetRoundEnd()),
		NextRoundEnd: param.Version(w.GetNextRoundEnd()),
	}
}

// decodeRange converts the status of a range on a server. A tally has the range's totals of rows and loss up to the end
// of an epoch. The message has the tallies from number FirstTally on.
func decodeRange(r *parleyv1.RangeStatus) coordinator.RangeStatus {
	s := coordinator.RangeStatus{
		Range:      param.RangeID(r.GetRange()),
		Era:        int(r.GetEra()),
		Version:    param.Version(r.GetVersion()),
		Rows:       r.GetRows(),
		Loss:       r.GetLoss(),
		FirstTally: int(r.GetFirstTally()),
		Pushed:     r.GetPushed(),
		Pulled:     r.GetPulled(),
		L2:         r.GetL2(),
		Waited:     time.Duration(r.GetWaited()),
	}
	s.Missing = rpc.Numbers[param.Worker](r.GetMissing())
	for _, t := range r.GetTallies() {
		s.Tallies = append(s.Tallies, coordinator.EpochTotals{
			Rows: t.GetRows(),
			Loss: t.GetLoss(),
			Step: decodeStep(t.GetStep()),
		})
	}
	return s
}

// decodeScanned converts the result of a scan, and unpacks its manifests. With Listed they only list the files, which
// are still to be scanned. Fit says that the phase fitting must follow.
func decodeScanned(m *parleyv1.Scanned) (p coordinator.ScanResponse, err error) {
	if p.Err = rpc.FromFault(m.GetFault()); p.Err != nil {
		return p, nil
	}
	p.Train = &plan.Manifest{}
	p.Fit = m.GetFit()
	p.Listed = m.GetListed()
	if err := rpc.Unpack(m.GetTrain(), p.Train); err != nil {
		return p, err
	}
	if len(m.GetTest()) > 0 {
		p.Test = &plan.Manifest{}
		return p, rpc.Unpack(m.GetTest(), p.Test)
	}
	return p, nil
}

// decodeProbed converts the checkpoints that a server has found at the checkpoint location.
func decodeProbed(m *parleyv1.Probed) coordinator.ProbeStorageResponse {
	p := coordinator.ProbeStorageResponse{Damaged: m.GetDamaged(), Err: rpc.FromFault(m.GetFault())}
	_ = json.Unmarshal(m.GetVersions(), &p.Versions) // only a stream job has any
	p.Found = buffer.Map(m.GetFound(), decodeFound)
	return p
}

// decodeFound converts a checkpoint. It may have a checkpointExtra, in which a coordinator has noted what it needs to
// resume the job, such as the validation scores.
func decodeFound(f *parleyv1.Found) coordinator.FoundCheckpoint {
	var x checkpointExtra
	json.Unmarshal(f.GetExtra(), &x) // a checkpoint may have none
	if !f.GetFitted() {
		x.FittedFor = nil
	}
	return coordinator.FoundCheckpoint{
		Ranges:     int(f.GetRanges()),
		Checkpoint: decodeCheckpointName(f.GetName()),
		PlanHash:   f.GetPlanHash(),
		Scores:     x.Scores,
		FirstFit:   x.FirstFit,
		FittedFor:  x.FittedFor,
		Stream:     x.Stream,
		Head:       unpackManifest(x.Head),
		Optional:   f.GetOptional(),
		Spec:       f.GetSpec(),
		DataHash:   f.GetDataHash(),
		Keys:       param.Key(f.GetKeys()),
		Rounds:     param.Round(f.GetRounds()),
	}
}

// unpackManifest unpacks a manifest. It returns nil if the bytes are not a valid one.
func unpackManifest(packed []byte) *plan.Manifest {
	m, err := rpc.UnpackManifest(packed)
	if err != nil {
		return nil
	}
	return m
}

// decodeSnapped converts a server's report of the parts that it has written for a checkpoint.
func decodeSnapped(m *parleyv1.Snapped) coordinator.SnapshotResponse {
	s := coordinator.SnapshotResponse{
		Checkpoint: decodeCheckpointName(m.GetName()),
		Parts:      map[param.RangeID][]byte{},
		Passed:     m.GetPassed(),
		Err:        rpc.FromFault(m.GetFault()),
	}
	for id, text := range m.GetParts() {
		s.Parts[param.RangeID(id)] = text
	}
	return s
}

// decodeFitted converts the result of one unit of the phase fitting.
func decodeFitted(m *parleyv1.Fitted) (coordinator.FitResponse, error) {
	f := coordinator.FitResponse{
		Unit:   rpc.FromUnit(m.GetUnit()),
		Fit:    m.GetFit(),
		Cached: m.GetCached(),
		Err:    rpc.FromFault(m.GetFault()),
	}
	if f.Err != nil {
		return f, nil
	}
	// Large statistics lie in a mapped file, which lasts only while its Region is reachable. For others this is nil.
	f.Memory = scratch.RegionOf(f.Fit)
	// The trainer may have merged the statistics of further units into this result. Bad has the quarantined rows of
	// all.
	f.Merged = buffer.Map(m.GetMerged(), rpc.FromUnit)
	return f, rpc.Unpack(m.GetBad(), &f.Bad)
}

// decodeEvaluated converts the metrics of one unit of an evaluation.
func decodeEvaluated(m *parleyv1.Evaluated) (coordinator.EvaluateResponse, error) {
	e := coordinator.EvaluateResponse{Unit: rpc.FromUnit(m.GetUnit()), Err: rpc.FromFault(m.GetFault())}
	if e.Err != nil {
		return e, nil
	}
	var err error
	e.Summary, err = rpc.FromSummary(m.GetSummary())
	return e, err
}

// decodeStep converts what a full-batch method reports of an epoch. It returns nil for nil. coordinator/loss.go
// describes the fields.
func decodeStep(m *parleyv1.Step) *coordinator.Step {
	if m == nil {
		return nil
	}
	return &coordinator.Step{
		Accepted:   m.GetAccepted(),
		Fold:       int(m.GetFold()),
		Weight:     m.GetWeight(),
		Excess:     m.GetExcess(),
		Done:       m.GetDone(),
		Validation: m.GetValidation(),
		Outcome:    param.Outcome{Cut: param.Round(m.GetCut()), NotConverged: m.GetNotConverged()},
	}
}

// jobOf returns the job that a node's response is about, or "" if the message names none. Every response has a field
// job, so it looks at whichever body is set.
func jobOf(m *parleyv1.AgentMessage) param.JobID {
	message := m.ProtoReflect()
	body := message.WhichOneof(message.Descriptor().Oneofs().ByName("body"))
	if body == nil {
		return ""
	}
	if response, ok := message.Get(body).Message().Interface().(interface{ GetJob() string }); ok {
		return param.JobID(response.GetJob())
	}
	return ""
}

// decodeInventory converts what a registering node still has of a job. A new coordinator takes the job over from these
// reports. Any is false only in the zero value, which stands for a node that has nothing of the job.
func decodeInventory(m *parleyv1.Holding) coordinator.NodeInventory {
	return coordinator.NodeInventory{
		Any:      true,
		Era:      int(m.GetEra()),
		Prepared: m.GetPrepared(),
		Ranges:   rpc.Numbers[param.RangeID](m.GetRanges()),
		Workers:  buffer.Map(m.GetWorkers(), decodeWorker),
	}
}

// decodeCheckpointName converts the name of a checkpoint.
func decodeCheckpointName(m *parleyv1.CheckpointName) coordinator.Checkpoint {
	return coordinator.Checkpoint{Dir: m.GetDir(), Version: param.Version(m.GetVersion())}
}
