package coordinator

// This file has the messages from nodes that the driver passes to Machine.Step. proto/parley/v1/control.proto declares
// them, and explains their terms. The function that applies each is in the file of its subject.
//
// Most arrive as they were sent. Those with large packed fields are first unpacked by the driver, because that takes
// too long for a step. They have the types that end in Response, whose field Err is why the order has failed, or nil.

import (
	"fmt"
	"slices"

	"parley/internal/artifact"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/scratch"
	parleyv1 "parley/proto/parley/v1"
)

// Response is a message from a node to the machine: the result of an Order, or the status of the node's workers and
// ranges. It has one of the types that apply lists. The machine does not change it.
type Response any

// apply changes the machine. It is called only while the job runs, and only for members. A response changes nothing
// when the machine did not ask for it, or has asked another node since.
func apply(m *Machine, from *member, response Response) {
	switch r := response.(type) {
	case *parleyv1.Prepared:
		applyPrepared(m, from, r)
	case *parleyv1.Created:
		applyCreated(m, from, r)
	case *parleyv1.Yielded:
		applyYielded(m, from, r)
	case *parleyv1.Copied:
		applyCopied(m, from, r)
	case *parleyv1.Promoted:
		applyPromoted(m, from, r)
	case *parleyv1.Fenced:
		applyFenced(m, from, r)
	case *parleyv1.WorkerEnd:
		applyWorkerEnd(m, from, r)
	case *parleyv1.Refused:
		applyRefused(m, from, r)
	case *parleyv1.JobProgress:
		applyJobProgress(m, from, r)
	case *parleyv1.Snapped:
		applySnapped(m, from, r)
	case *parleyv1.Committed:
		applyCommitted(m, from, r)
	case *parleyv1.Saved:
		applySaved(m, from, r)
	case *parleyv1.Remark:
		applyRemark(m, from, r)
	case *parleyv1.Holding:
		applyHolding(m, from, r)
	case ScanResponse:
		applyScanned(m, from, r)
	case ProbeStorageResponse:
		applyProbed(m, from, r)
	case RecallResponse:
		applyRecalled(m, from, r)
	case FitResponse:
		applyFitted(m, from, r)
	case EvaluateResponse:
		applyEvaluated(m, from, r)
	case StreamResponse:
		m.flow.handle(from, r)
	default:
		panic(fmt.Sprintf("%T is no response", r))
	}
}

// ScanResponse is the response to the order Scan.
type ScanResponse struct {
	// Train is the manifest of the training data.
	Train *plan.Manifest
	// Test is that of the test data, or nil if the job has none.
	Test *plan.Manifest
	// Fit says that the preprocessing has to be fitted to all rows before there is a plan.
	Fit bool
	// Listed says that the manifests are only listings, whose units are still to be scanned.
	Listed bool
	Err    error
}

// ProbeStorageResponse is the response to the order Probe.
type ProbeStorageResponse struct {
	// Found has the complete checkpoints, oldest first, if the order had Find.
	Found []FoundCheckpoint
	// Damaged says what is wrong with each checkpoint that cannot be used.
	Damaged []string
	// Versions are the published versions in the output of a stream job.
	Versions []artifact.StreamVersion
	Err      error
}

// FoundCheckpoint is a complete checkpoint that a probe found in the checkpoint location.
type FoundCheckpoint struct {
	Checkpoint
	// PlanHash identifies the plan under which it was written.
	PlanHash string
	// Scores are the validation scores of the epochs or trials up to then, from which a resumed job repeats its
	// decisions.
	Scores []Score
	// Ranges is the number of ranges that it has.
	Ranges int
	// Optional says that it is of another run, or of a finished one, so a different plan is no error.
	Optional bool
	// Stream is a stream job's position and metrics, as the JSON of a streamMark. Other jobs have none.
	Stream []byte
	// Head is the manifest of the first rows of a stream, to which its features were fitted. It is nil for other jobs.
	Head *plan.Manifest
	// FirstFit has the results of the first fit of data.refit, if the checkpoint is of the second. Otherwise it is nil.
	FirstFit *FirstFit
	// FittedFor is the encoded job, as it was submitted, whose fitted data it has. It is nil if it has none.
	FittedFor []byte

	// Spec is the encoded job, with the settings that were chosen for it. Together with the following fields, it
	// identifies a checkpoint of an earlier release, whose PlanHash does not match the one that this release computes.
	Spec []byte
	// DataHash is the hash of the training rows.
	DataHash string
	// Keys is the number of parameters.
	Keys param.Key
	// Rounds is the number of rounds that its plan had in all.
	Rounds param.Round
}

// FitResponse holds the result of a work unit. Despite its name it serves scanning and scoring as well as fitting.
type FitResponse struct {
	// Unit is the one that was read, with the term under which it was assigned.
	Unit plan.Unit
	// Merged has further units of the same trainer, whose results it has merged into Fit and Bad.
	Merged []plan.Unit
	// Fit has the encoded statistics, or the result of a unit of a scan or of a scoring job.
	Fit []byte
	// Bad has the rows that are quarantined.
	Bad []plan.BadRow
	// Cached says that the trainer had some of this job's results in its cache, so its time says nothing about its
	// speed.
	Cached bool
	Err    error
	// Memory owns the bytes of Fit, if that is a part of the merged counts of categories. They are valid only while the
	// garbage collector can reach Memory.
	Memory *scratch.Region
}

// EvaluateResponse holds the metrics that a trainer computed on a work unit.
type EvaluateResponse struct {
	// Unit is the one that was evaluated, with the term under which it was assigned.
	Unit plan.Unit
	// Summary has the sums over its rows from which the metrics follow.
	Summary *metric.Summary
	Err     error
}

// applyRemark logs a line of a user's own model. Nodes send it unasked, and it changes no scheduling. Of the warnings
// with one code only the first counts, since many nodes may have the same cause.
func applyRemark(m *Machine, from *member, r *parleyv1.Remark) {
	message := r.Message
	if r.Warning != "" {
		if slices.ContainsFunc(m.nodeWarnings, func(w param.Warning) bool { return w.Code == r.Warning }) {
			return
		}
		m.nodeWarnings = append(m.nodeWarnings, param.Warning{Code: r.Warning, Message: r.Message})
		message = "warning: " + message
	}
	m.emit(Event{Kind: string(artifact.EventModel), Node: from.Node, Message: message})
}
