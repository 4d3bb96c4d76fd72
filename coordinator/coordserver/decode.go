package coordserver

// This file unpacks the messages of agents that have large fields, which takes too long for a step of a
// coordinator.Machine. Server.handle calls decode before it takes the lock. A fault that a node reports becomes the Err
// of its response. An error of these functions instead means that the message is malformed, and ends the session.
//
// proto/parley/v1/control.proto explains the messages and their terms, and coordinator/response.go the unpacked forms.

import (
	"encoding/json"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/coordinator"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/scratch"
	parleyv1 "parley/proto/parley/v1"
)

// decode returns the response for the body of an agent's message, which must not be a heartbeat or another message that
// the Server handles itself. Most bodies are responses as they are.
func decode(body proto.Message) (coordinator.Response, error) {
	switch m := body.(type) {
	case *parleyv1.Scanned:
		return decodeScanned(m)
	case *parleyv1.Fitted:
		return decodeFitted(m)
	case *parleyv1.Probed:
		return decodeProbed(m), nil
	case *parleyv1.Recalled:
		return decodeRecalled(m), nil
	case *parleyv1.Evaluated:
		return decodeEvaluated(m)
	case *parleyv1.StreamReport:
		r := coordinator.StreamResponse{Err: m.GetFault().Err()}
		err := json.Unmarshal(m.GetReport(), &r.Report)
		return r, err
	case *parleyv1.Hello, nil:
		return nil, param.Errorf(param.Invalid, "unsupported message type: %T", body)
	}
	return body, nil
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

// decodeScanned converts the result of a scan, and unpacks its manifests. With Listed they only list the files, which
// are still to be scanned. Fit says that the phase fitting must follow.
func decodeScanned(m *parleyv1.Scanned) (p coordinator.ScanResponse, err error) {
	if p.Err = m.GetFault().Err(); p.Err != nil {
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
	p := coordinator.ProbeStorageResponse{Damaged: m.GetDamaged(), Err: m.GetFault().Err()}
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
		Checkpoint: coordinator.CheckpointNamed(f.GetName()),
		PlanHash:   f.GetPlanHash(),
		Scores:     x.Scores,
		FirstFit:   x.FirstFit,
		FittedFor:  x.FittedFor,
		Stream:     x.Stream,
		Head:       unpackManifest(x.Head),
		Optional:   f.GetOptional(),
		Spec:       f.GetSpec(),
		DataHash:   f.GetDataHash(),
		Keys:       f.GetKeys(),
		Rounds:     f.GetRounds(),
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

// decodeFitted converts the result of one unit of the phase fitting.
func decodeFitted(m *parleyv1.Fitted) (coordinator.FitResponse, error) {
	f := coordinator.FitResponse{
		Unit:   m.GetUnit().Value(),
		Fit:    m.GetFit(),
		Cached: m.GetCached(),
		Err:    m.GetFault().Err(),
	}
	if f.Err != nil {
		return f, nil
	}
	// Large statistics lie in a mapped file, which lasts only while its Region is reachable. For others this is nil.
	f.Memory = scratch.RegionOf(f.Fit)
	// The trainer may have merged the statistics of further units into this result. Bad has the quarantined rows of
	// all.
	f.Merged = buffer.Map(m.GetMerged(), (*parleyv1.Unit).Value)
	return f, rpc.Unpack(m.GetBad(), &f.Bad)
}

// decodeEvaluated converts the metrics of one unit of an evaluation.
func decodeEvaluated(m *parleyv1.Evaluated) (coordinator.EvaluateResponse, error) {
	e := coordinator.EvaluateResponse{Unit: m.GetUnit().Value(), Err: m.GetFault().Err()}
	if e.Err != nil {
		return e, nil
	}
	var err error
	e.Summary, err = metric.Decode(m.GetSummary())
	return e, err
}
