package offline

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// Task is work on datasets that a cluster can share. It runs in passes, each of independent units. Every trainer has
// its own Task, so all that one call tells another is in the states and results, which go through the coordinator:
// they must not hold rows. A call is repeated elsewhere if its trainer fails.
type Task interface {
	// Next plans the first pass if state is nil. Otherwise it gets the state of the last pass and the results of its
	// units, in order. The state of the pass that is Done is the task's result, and must be JSON.
	Next(ctx context.Context, state []byte, results [][]byte) (plan.Pass, error)
	// Run runs one unit of a pass, concurrently with others. Consecutive units should read consecutive rows.
	Run(ctx context.Context, state []byte, unit int) ([]byte, error)
}

// RunTask runs a task in this process, on all cores, and returns its result.
func RunTask(ctx context.Context, t Task) ([]byte, error) {
	pass, err := t.Next(ctx, nil, nil)
	for err == nil && !pass.Done {
		var results [][]byte
		err = InOrder(ctx, pass.Units, func(ctx context.Context, unit int) ([]byte, error) { return t.Run(ctx, pass.State, unit) },
			func(result []byte) error {
				results = append(results, result)
				return nil
			})
		if err == nil {
			pass, err = t.Next(ctx, pass.State, results)
		}
	}
	return pass.State, err
}

// TaskModel describes a model and how it reads the input, for a job. path is where trainers find it. The location of the
// input is left out: that is the job's source.
func TaskModel(m *artifact.Model, path string, in Input) job.TaskModel {
	in.Path, in.Vocab, in.Labels, in.Where = "", "", "", ""
	input, _ := json.Marshal(in) // plain values
	return job.TaskModel{Path: job.Location(path), Digest: digest(m), Input: input}
}

func digest(m *artifact.Model) string {
	text, _ := json.Marshal(m) // it was read from JSON
	return fmt.Sprintf("%x", sha256.Sum256(text))
}

// TaskInput is the inverse of TaskModel, on a trainer: it checks the model, and returns the input with the job's source.
func TaskInput(m *artifact.Model, t job.TaskModel, from job.Source) (in Input, s datashard.Source, err error) {
	if digest(m) != t.Digest {
		return in, s, param.Errorf(param.Corrupt, "%s: is not the model that the job was submitted with: give all nodes the same model, and do not replace it while the job runs", t.Path)
	}
	if err := json.Unmarshal(t.Input, &in); err != nil {
		return in, s, param.Errorf(param.Invalid, "the input of the task is malformed: %w", err)
	}
	in.Path, in.Format, in.Vocab, in.Labels = from.Path, from.Format, from.Vocab, from.Labels
	in.Where, in.Version, in.AsOf = from.Where, string(from.Version), from.AsOf
	in.LastPartitions, in.Pin = from.LastPartitions, from.Pin
	s, err = in.source(m)
	return in, s, err
}

// Adopt returns the Dataset of a source from TaskInput, which the trainers have scanned together.
func Adopt(m *artifact.Model, in Input, set *datashard.Loader) (*Dataset, error) {
	d := &Dataset{Model: m, input: in, set: set}
	return d, d.prepare()
}
