package job

import (
	"bytes"
	"encoding/json"

	"parley/internal/param"
)

// Task is what a job does instead of training: it applies trained models to the rows of data.train. Commands such as
// parley predict --cluster make such jobs; no job file does.
type Task struct {
	Kind string `json:"kind"` // the name of the command
	// Models has one or two entries. The second one reads the same source, as data.test.
	Models  []TaskModel     `json:"models"`
	Options json.RawMessage `json:"options"` // of the kind
	// NoRows says that the task needs only its model. The source of the job is empty.
	NoRows bool `json:"no_rows,omitempty"`
	// AllowExec is the user's consent to running the code that the models contain. Each agent must allow that too.
	AllowExec bool `json:"allow_exec,omitempty"`
	// Device is where a PyTorch module computes: CPU, which "" stands for too, or CUDA.
	Device string `json:"device,omitempty"`
}

// TaskModel is a model that every trainer of a task reads.
type TaskModel struct {
	Path   Location        `json:"path"`   // an absolute path, or an s3:// URL
	Digest string          `json:"digest"` // of its model.json, so that all trainers have the same model
	Input  json.RawMessage `json:"input"`  // how it reads the rows, besides what the job's source says
}

// NewTask returns the job of a task. Databases and commands are staged in the directory stage. The output may be empty.
func NewTask(t Task, source Source, stage, output string) *Job {
	j := &Job{Name: t.Kind, Resolved: Resolved{Task: &t}, Output: output,
		Data: Data{Train: source, Stage: stage, ResolvedData: ResolvedData{Rules: Rules}, Cache: off},
		Run:  Run{ResolvedRun: ResolvedRun{Rules: RunRules}, Checkpoint: &Checkpoint{Every: off}}}
	if len(t.Models) > 1 {
		j.Data.Test = &source
	}
	return j
}

// validateTask checks that the job has only what NewTask gives it.
func (j *Job) validateTask() error {
	t := j.Task
	want := NewTask(*t, j.Data.Train, j.Data.Stage, j.Output).WithUploads(j.Uploads)
	// An earlier release may have submitted the task.
	want.Data.Rules, want.Run.Rules = min(j.Data.Rules, Rules), min(j.Run.Rules, RunRules)
	if want.Data.Test != nil && j.Data.Test != nil { // its table may be pinned to another version
		want.Data.Test = j.Data.Test
	}
	if t.Kind == "" || t.Kind != cleanName(t.Kind) || len(t.Models) < 1 || len(t.Models) > 2 || !bytes.Equal(want.Canonical(), j.Canonical()) {
		return param.Errorf(param.Invalid, "the job is a malformed task: submit it with the same version of Parley that the cluster runs")
	}
	return nil
}

// CheckTrains returns an Invalid error for the job of a task, which has no model and no checkpoints.
func (j *Job) CheckTrains() error {
	if j.Task == nil {
		return nil
	}
	return param.Errorf(param.Invalid, "the job is one of parley %s, so it has no model and no checkpoints: run that command again to repeat it", j.Task.Kind)
}
