package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rpc"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
	"parley/predict/scoring"
	parleyv1 "parley/proto/parley/v1"
)

// taskState is what a trainer has of a job that applies models to a dataset (job.Task).
type taskState struct {
	models [2]taskModel // for the training and the test data, each set when that is opened
	mu     sync.Mutex   // held while the task is made
	task   offline.Task
}

type taskModel struct {
	*artifact.Model
	input offline.Input
	end   func() // removes its local copy
}

// close removes the copies of the models.
func (t *taskState) close() {
	for _, m := range t.models {
		if m.end != nil {
			m.end()
		}
	}
}

// taskSource opens the model that reads one of a task's datasets, and returns how it does.
func (w *jobRunner) taskSource(j *job.Job, test bool, from job.Source) (s datashard.Source, err error) {
	m, want := &w.task.models[0], j.Task.Models[0]
	if test {
		m, want = &w.task.models[1], j.Task.Models[1]
	}
	if m.Model == nil {
		dir, end, err := w.agent.model(w, want.Path)
		if err != nil {
			return s, fmt.Errorf("model: %w", err)
		}
		if m.Model, err = artifact.Open(dir); err != nil {
			end()
			return s, fmt.Errorf("model: %w", err)
		}
		m.end = end
	}
	m.input, s, err = offline.TaskInput(m.Model, want, from)
	return s, err
}

// runTask runs units of a task, and sends their results.
func (w *jobRunner) runTask(j *job.Job, m *parleyv1.Fit) error {
	task, err := w.openTask(j, m)
	if err != nil {
		return err
	}
	return w.eachUnit(m.GetUnits(), func(ctx context.Context, u *parleyv1.Unit) (err error) {
		var result []byte
		if plan.Set(u.GetSet()) == plan.SetPass {
			result, err = task.Run(ctx, m.GetState(), int(u.GetNumber()))
		} else {
			result, err = nextPass(ctx, task, m)
		}
		if err == nil {
			w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fitted{Fitted: &parleyv1.Fitted{Job: string(w.id), Unit: u, Fit: result, Bad: rpc.Pack(nil)}}})
		}
		return err
	})
}

func nextPass(ctx context.Context, task offline.Task, m *parleyv1.Fit) ([]byte, error) {
	pass, err := task.Next(ctx, m.GetState(), m.GetResults())
	if err != nil {
		return nil, err
	}
	return json.Marshal(pass)
}

// openTask returns the job's task. The first call gives the datasets their manifests.
func (w *jobRunner) openTask(j *job.Job, m *parleyv1.Fit) (offline.Task, error) {
	t := &w.task
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.task != nil {
		return t.task, nil
	}
	var data []*offline.Dataset
	for i, manifest := range [][]byte{m.GetTrain(), m.GetTest()}[:len(j.Task.Models)] {
		set := w.dataset(i == 1)
		if _, err := w.applyManifest(set, manifest); err != nil {
			return nil, err
		}
		d, err := offline.Adopt(t.models[i].Model, t.models[i].input, set)
		if err != nil {
			return nil, err
		}
		data = append(data, d)
	}
	task, err := w.newTask(j, data)
	if err == nil {
		t.task = task
	}
	return task, err
}

// newTask returns the task of a job's kind. data has a dataset for each of its models, which the runner closes.
func (w *jobRunner) newTask(j *job.Job, data []*offline.Dataset) (offline.Task, error) {
	switch j.Task.Kind {
	case "predict", "transform":
		return w.scoringTask(j, data[0])
	case "evaluate":
		return evaluationTask(j, data)
	}
	return nil, param.Errorf(param.Invalid, "this node cannot run parley %s as a job: upgrade it", j.Task.Kind)
}

func evaluationTask(j *job.Job, data []*offline.Dataset) (offline.Task, error) {
	var o evaluate.Options
	if err := json.Unmarshal(j.Task.Options, &o); err != nil {
		return nil, param.Errorf(param.Invalid, "the options of the task are malformed: %w", err)
	}
	model, err := predict.NewScorer(data[0].Model)
	if err == nil && len(data) > 1 {
		o.Against, err = predict.NewScorer(data[1].Model)
	}
	if err != nil {
		return nil, err
	}
	return evaluate.New(model, data, o)
}

func (w *jobRunner) scoringTask(j *job.Job, data *offline.Dataset) (offline.Task, error) {
	var o scoring.Options
	if err := json.Unmarshal(j.Task.Options, &o); err != nil || j.Output == "" {
		return nil, param.Errorf(param.Invalid, "the options of the task are malformed: submit it with the same version of Parley that the cluster runs")
	}
	out, err := scoring.NewOutput(j.Output, o.Directory, w.agent.config.Checkpoints)
	if err != nil {
		return nil, err
	}
	for _, place := range out.Places() {
		if err := w.agent.config.Permit.Write(place); err != nil {
			return nil, fmt.Errorf("--out: %w", err)
		}
	}
	model, err := predict.NewScorer(data.Model)
	if err != nil {
		return nil, err
	}
	return scoring.NewTask(data, model, o, out)
}
