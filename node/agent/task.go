package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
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
	input    offline.Input
	scorer   *predict.Scorer // set when the task is made
	cleanups []func()        // remove its local copy and its pin
}

// close releases the models.
func (t *taskState) close() {
	for _, m := range t.models {
		m.scorer.Close()
		for _, cleanup := range m.cleanups {
			cleanup()
		}
	}
}

// taskSource opens the model that reads one of a task's datasets, and returns how it does.
func (w *jobData) taskSource(j *job.Job, test bool, from job.Source) (s datashard.Source, err error) {
	m, want, key := &w.task.models[0], j.Task.Models[0], "data.train.model"
	if test {
		m, want, key = &w.task.models[1], j.Task.Models[1], "data.test.model"
	}
	if m.Model == nil {
		if err := w.openModel(m, want.Path.Full(), j.Uploads.Inputs[key]); err != nil {
			return s, fmt.Errorf("model: %w", err)
		}
	}
	m.input, s, err = offline.TaskInput(m.Model, want, from)
	return s, err
}

// openModel opens and verifies a model of a task. If it is a published version, the node pins it so that a
// later publication does not delete it meanwhile. The client may lack the permission to do that itself.
func (w *jobData) openModel(m *taskModel, name string, u job.Upload) error {
	dir, end, err := w.agent.model(w.ctx, name, u)
	if err == nil {
		m.cleanups = append(m.cleanups, end)
		m.Model, err = artifact.VerifyPresent(dir, func(string) {}) // the client has warned of missing files
	}
	switch isVersion := u.Name == "" && path.Base(path.Dir(name)) == versions.Dir; {
	case isVersion && errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w. If a later publication has deleted this version, run the command again, or raise run.publish.keep", err)
	case isVersion && err == nil && w.agent.config.Permit.Write(strings.TrimSuffix(name, versions.Dir+"/"+path.Base(name))+versions.PinDir) == nil:
		_, release := versions.Pin(w.ctx, name, w.agent.config.Checkpoints)
		m.cleanups = append(m.cleanups, release)
	}
	return err
}

// runTask runs units of a task, and sends their results.
func (w *jobData) runTask(j *job.Job, m *parleyv1.Fit) error {
	task, err := w.openTask(j, m)
	if err != nil {
		return err
	}
	return w.eachUnit(m.GetUnits(), func(ctx context.Context, u plan.Unit) (result []byte, _ any, err error) {
		if u.Set == plan.SetPass {
			result, err = task.Run(ctx, m.GetState(), u.Number)
			return result, nil, err
		}
		pass, err := task.Next(ctx, m.GetState(), m.GetResults())
		if err == nil {
			result, err = json.Marshal(pass)
		}
		return result, nil, err
	})
}

// openTask returns the job's task. The first call gives the datasets their manifests.
func (w *jobData) openTask(j *job.Job, m *parleyv1.Fit) (offline.Task, error) {
	t := &w.task
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.task != nil {
		return t.task, nil
	}
	data, err := w.taskData(j, m)
	if err != nil {
		return nil, err
	}
	task, err := w.newTask(j, data)
	if err == nil {
		t.task = task
	}
	return task, err
}

// taskData returns a dataset for each model of a task. Without rows it opens the model, and the dataset is nil.
func (w *jobData) taskData(j *job.Job, m *parleyv1.Fit) (data []*offline.Dataset, err error) {
	if j.Task.NoRows {
		_, err = w.taskSource(j, false, j.Data.Train)
		return []*offline.Dataset{nil}, err
	}
	for i, manifest := range [][]byte{m.GetTrain(), m.GetTest()}[:len(j.Task.Models)] {
		set, _, err := w.loader(w.dataset(i == 1), manifest)
		if err != nil {
			return nil, err
		}
		d, err := offline.Adopt(w.task.models[i].Model, w.task.models[i].input, set)
		if err != nil {
			return nil, err
		}
		data = append(data, d)
	}
	return data, nil
}

// newTask returns the task of a job's kind. data has a dataset for each of its models, which the runner closes.
func (w *jobData) newTask(j *job.Job, data []*offline.Dataset) (offline.Task, error) {
	if j.Task.NoRows && j.Task.Kind != "recommend" {
		return nil, param.Errorf(param.Invalid, "the task is malformed: parley %s needs rows", j.Task.Kind)
	}
	switch j.Task.Kind {
	case "predict", "transform", "recommend":
		return w.scoringTask(j, data[0])
	case "evaluate":
		return w.evaluationTask(j, data)
	}
	return nil, param.Errorf(param.Invalid, "the task is malformed: parley %s cannot run as a job", j.Task.Kind)
}

// taskScorer returns the scorer of one of a task's models. Its code may run only with the consent of both the user and
// this node's operator, since anyone who can submit a job can claim the first.
func (w *jobData) taskScorer(j *job.Job, i int) (_ *predict.Scorer, err error) {
	m := &w.task.models[i]
	m.scorer.Close() // of an attempt that has failed
	if m.scorer, err = predict.NewScorer(m.Model); err != nil {
		return nil, err
	}
	if m.scorer.Output == predict.Named && !w.agent.config.Exec {
		return nil, param.Errorf(param.Invalid, "the model contains code, and this node does not allow jobs to run any: "+
			"start its agent with --allow-exec, or run parley %s without --cluster", j.Task.Kind)
	}
	if err := m.scorer.UseDevice(j.Task.Device); err != nil {
		return nil, err
	}
	if j.Task.AllowExec {
		m.scorer.AllowExec()
	}
	m.scorer.OnPrint = func(line string) { w.agent.config.Logger.Info("the model printed", "line", line) }
	return m.scorer, m.scorer.CheckExec()
}

func (w *jobData) evaluationTask(j *job.Job, data []*offline.Dataset) (offline.Task, error) {
	var o evaluate.Options
	if err := json.Unmarshal(j.Task.Options, &o); err != nil {
		return nil, param.Errorf(param.Invalid, "the options of the task are malformed: %w", err)
	}
	model, err := w.taskScorer(j, 0)
	if err == nil && len(data) > 1 {
		o.Against, err = w.taskScorer(j, 1)
	}
	if err != nil {
		return nil, err
	}
	return evaluate.NewTask(w.ctx, model, data, o)
}

func (w *jobData) scoringTask(j *job.Job, data *offline.Dataset) (offline.Task, error) {
	o, out, err := w.scoringOutput(j)
	if err != nil {
		return nil, err
	}
	model, err := w.taskScorer(j, 0)
	if err != nil {
		return nil, err
	}
	if model, err = model.ForMethod(w.ctx, o.Method); err != nil {
		return nil, err
	}
	return scoring.NewTask(w.ctx, data, model, o, out)
}

// scoringOutput returns the options and the output of a scoring job, if this node may write there and the client gets it.
func (w *jobData) scoringOutput(j *job.Job) (o scoring.Options, _ scoring.Destination, err error) {
	if err := json.Unmarshal(j.Task.Options, &o); err != nil || j.Output == "" {
		return o, nil, param.Errorf(param.Invalid, "the options of the task are malformed")
	}
	if name := j.Uploads.Results; name != "" {
		return o, scoring.ToSpool(w.agent.config.Uploads.Results(name)), nil
	}
	out, err := scoring.NewOutput(j.Output, o.Directory, w.agent.config.Checkpoints)
	if err != nil {
		return o, nil, err
	}
	if o.Private {
		out.MakePrivate()
	}
	for _, place := range out.Places() {
		if err := w.agent.config.Permit.Write(place); err != nil {
			return o, nil, fmt.Errorf("--out: %w", err)
		}
	}
	return o, out, out.CheckClaim(o.Claim, o.Run)
}
