package httpapi

import (
	"encoding/json"
	"time"

	"parley/coordinator"
	"parley/internal/job/kind"
	"parley/internal/plan"
)

// Status is what the coordinator knows of the cluster.
type Status struct {
	Coordinator string   `json:"coordinator"` // node
	Members     []Member `json:"members"`
	Jobs        []Job    `json:"jobs"`
	// The coordinators that the Raft group should have, and its voters that the leader hears from. Both
	// are 0 without a group.
	CoordinatorsExpected int           `json:"coordinators_expected,omitempty"`
	CoordinatorsActive   int           `json:"coordinators_active,omitempty"`
	Coordinators         []Coordinator `json:"coordinators,omitempty"`
	// Lost are the nodes whose sessions have ended within the last hour, the latest first.
	Lost []Member `json:"lost,omitempty"`
}

// Coordinator is a voter of the Raft group.
type Coordinator struct {
	ID      string `json:"id"`
	Address string `json:"address"` // "" if it is unknown
	Leader  bool   `json:"leader"`
	Alive   bool   `json:"alive"`
}

// Member is a node that has a lease.
type Member struct {
	Node    string   `json:"node"`
	Bind    string   `json:"bind"`
	Roles   []string `json:"roles"`
	Silent  float64  `json:"silent"`  // seconds since its last heartbeat
	Workers []string `json:"workers"` // job/number, of jobs that run
	Ranges  []string `json:"ranges"`
	Copies  []string `json:"copies,omitempty"` // replicas of ranges
	// In a cluster with TLS, when the node's certificate ends, in seconds since 1970, and whether it should
	// have been renewed by now.
	CertificateEnds int64  `json:"certificate_ends,omitempty"`
	CertificateLate bool   `json:"certificate_late,omitempty"`
	Version         string `json:"version,omitempty"` // of Parley
	// What a node cannot measure is nil.
	Memory  *Usage   `json:"memory,omitempty"` // bytes of the process, and those that it could get
	CPU     *Usage   `json:"cpu,omitempty"`    // cores of the process
	GPUs    *Usage   `json:"gpus,omitempty"`   // those with a model process, and all; nil without any
	Disk    *Usage   `json:"disk,omitempty"`   // bytes of the data directory's file system
	Network *Traffic `json:"network,omitempty"`
	// JobMemory has the estimated bytes of each job that the node works on. JobDisk has those of the models, checkpoints
	// and uploads that it keeps, for the jobs with the largest ones.
	JobMemory map[string]int64 `json:"job_memory,omitempty"`
	JobDisk   map[string]int64 `json:"job_disk,omitempty"`
	// Unreachable says why the node gets no work. It is empty for a usable node.
	Unreachable []BrokenLink `json:"unreachable,omitempty"`
	// Of a lost node: why its session has ended, and whether it has left on request.
	Cause   string `json:"cause,omitempty"`
	Drained bool   `json:"drained,omitempty"`
}

// BrokenLink says that a node cannot reach an address.
type BrokenLink struct {
	From    string `json:"from"` // the node's name
	Address string `json:"address"`
	Error   string `json:"error"`
}

// Usage is how much of a resource is used.
type Usage struct {
	Used  float64 `json:"used"`
	Limit float64 `json:"limit"` // above 0
}

// Traffic is that of a node's network interface, in bytes per second.
type Traffic struct {
	Sent     float64 `json:"sent"`
	Received float64 `json:"received"`
}

// Score is the main metric of a job.
type Score struct {
	Set    string  `json:"set"` // test, holdout, validation or train
	Metric string  `json:"metric"`
	Value  float64 `json:"value"`
}

// Job is the status of a job.
type Job struct {
	ID       string   `json:"job"`
	Name     string   `json:"name"`
	Phase    string   `json:"phase"`
	Place    int      `json:"place"` // in the queue, from 1; 0: not there
	Owner    string   `json:"owner"` // the nodes or resource that it waits for
	Why      string   `json:"why"`   // the reason of the wait
	Since    float64  `json:"since"` // seconds of the wait
	Round    uint64   `json:"round"`
	Rounds   uint64   `json:"rounds"` // 0 while they are not known
	Epoch    int      `json:"epoch"`  // running, from 1
	Epochs   int      `json:"epochs"`
	Rows     int64    `json:"rows"`    // learned from so far
	Loss     *float64 `json:"loss"`    // as in coordinator.Status; nil while there is none, or not finite
	Seconds  float64  `json:"seconds"` // since it began, to its end; while it is queued, since it was submitted
	Pushed   int64    `json:"pushed"`  // bytes of values so far
	Pulled   int64    `json:"pulled"`
	Restarts int      `json:"restarts"`
	Cause    string   `json:"cause"` // of its failure
	Warning  string   `json:"warning"`
	// Undelivered says why the results of a job that is done are not in its output.
	Undelivered string `json:"undelivered,omitempty"`
	// Published says whether the model of a job that is done has become a version of its output, or is rejected.
	// It is nil without run.publish, and for a model that has passed but is not in the output.
	Published *bool  `json:"published,omitempty"`
	Refusal   string `json:"refusal,omitempty"` // the requirements that a rejected model has failed
	// Window has the partitions of the training data. It is nil if there are none, or until they have been listed.
	Window *plan.Window `json:"window,omitempty"`
	// Unsaved is the seconds of training since the last checkpoint. It is 0 outside training, or if checkpoints are disabled.
	Unsaved     float64         `json:"unsaved"`
	Interval    float64         `json:"interval"`         // seconds between checkpoints; 0 if disabled
	Quarantined int64           `json:"quarantined"`      // invalid rows that were skipped
	Task        string          `json:"task,omitempty"`   // the command of a job that applies a model instead of training one
	User        string          `json:"user"`             // the submitter, or ""
	Stream      json.RawMessage `json:"stream,omitempty"` // artifact.Stream, of a stream job; only with its last window in a list of jobs
	// These are as in coordinator.Outlook, with times in seconds.
	Left       float64  `json:"left,omitempty"`
	LeftAtMost float64  `json:"left_at_most,omitempty"`
	Progress   *float64 `json:"progress,omitempty"`
	Converges  bool     `json:"converges,omitempty"`
	Stage      string   `json:"stage,omitempty"`

	Kind   string `json:"kind,omitempty"`   // of the model
	Method string `json:"method,omitempty"` // the optimizer or training method, once it is chosen
	Data   string `json:"data,omitempty"`   // where its rows are
	Score  *Score `json:"score,omitempty"`  // of a job that is done
	// Validation is the main metric of the last epoch that was validated.
	Validation *Score `json:"validation,omitempty"`
	// File is the job as the user gave it, where one job is asked for and the coordinator has it.
	File string `json:"-"`
	// Utilization is artifact.Utilization as JSON. In a list, only the jobs that run and the latest others have it.
	Utilization json.RawMessage `json:"-"`
	// History is report.History as JSON, where one job is asked for.
	History   json.RawMessage `json:"-"`
	Submitted time.Time       `json:"submitted"`
	Ended     time.Time       `json:"-"` // zero if the job is not over, or the coordinator does not say
	// KeptUntil is when the cluster deletes a finished job and its copy of the model.
	KeptUntil time.Time `json:"kept_until,omitzero"`
	// These are set only if a single job is requested: the last lines of events.jsonl without epoch events, the job
	// file as JSON, and the report.json of a job that is done.
	Events []json.RawMessage `json:"events,omitempty"`
	Spec   json.RawMessage   `json:"spec,omitempty"`
	Report json.RawMessage   `json:"report,omitempty"`
}

// phases lists the phases of a job, in order.
var phases = []coordinator.Phase{coordinator.Queued, coordinator.Waiting, coordinator.Scanning, coordinator.Fitting, coordinator.Preparing, coordinator.Training,
	coordinator.Recovering, coordinator.Evaluating, coordinator.Scoring, coordinator.Saving, coordinator.Done, coordinator.Failed, coordinator.Stopped}

// EpochName is what pages call an epoch of the job.
func (j *Job) EpochName() string { return kind.EpochName(j.Kind) }

// Over reports whether the job has ended.
func (j *Job) Over() bool { return coordinator.Phase(j.Phase).IsEnd() }

// JobOutcome is how a job has ended.
type JobOutcome struct {
	Phase       string          `json:"phase"`                 // done, failed or stopped
	Cause       string          `json:"cause,omitempty"`       // of a job that is not done
	Undelivered string          `json:"undelivered,omitempty"` // as in Job
	Published   *bool           `json:"published,omitempty"`   // as in Job
	Refusal     string          `json:"refusal,omitempty"`     // as in Job
	Report      json.RawMessage `json:"report,omitempty"`
}

// JobUpdate is one batch of news about a job.
type JobUpdate struct {
	Events  []json.RawMessage // the lines of events.jsonl since the previous update
	Status  *Job
	Outcome *JobOutcome // nil before the last Update
}
