// Package custom trains and applies a model that its user has written (docs/adr/0068-own-models.md). The user's program
// runs in model processes, and computes the loss and the gradients of one batch at a time. Everything else is done as for
// other kinds: the servers hold the parameters, and apply the optimizer. Only the single worker of a PyTorch module takes
// the optimizer's steps in its process (steps.go).
//
// A Runner has the processes of one job on one node. In the order of a job's life, it describes the model (runner.go),
// checks it on a probe batch (probe.go), and makes the Learner with which workers train and evaluate (learner.go). Saved
// applies a saved model (saved.go). All three turn rows into the arrays of a request in the same way (batch.go), and
// keys.go says where the servers keep each tensor. They start with drawn rows, or with those of an earlier model
// (warmstart.go). methods.go calls forward and the other methods of a module, and ranking.go measures those of
// model.retrieval.
//
// node/agent and package predict call this package. Runner, Learner and Saved are safe for concurrent use.
package custom

import (
	"sort"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/method/neural"
)

// Hooks are the kind.Hooks of the kind custom.
type Hooks struct{}

// Shape gives the job the description of its model, which the manifest has collected.
func (Hooks) Shape(j *job.Job, train *plan.Manifest) (*job.Job, []choice.Decision) {
	if train.Program == nil {
		return j, nil
	}
	module := train.Module()
	return j.WithModule(module, train.Program.CodeSHA256), append(describeTables(module), describeAbsentColumns(module)...)
}

// Defaults chooses the rounds as for Parley's own networks.
func (Hooks) Defaults(j *job.Job, p *plan.Plan) (*job.Job, []choice.Decision) {
	return j, append(neural.GrowBatch(j, p), describeInit(j)...)
}

// Search implements choice.Searcher.
func (Hooks) Search(p *plan.Plan, t *choice.Trials) (*job.Job, []choice.Decision) {
	return neural.SearchEpochs(p, t)
}

// SavedAs implements choice.Searcher. It is never called, since no linear model can stand in for the user's.
func (Hooks) SavedAs(_ *plan.Plan, j *job.Job) *job.Job { return j }

// Init draws the rows of the tables. Dense tensors start from plan.Probe.Start instead.
func (Hooks) Init(j *job.Job, _ plan.Layers, _ param.Key) func(values []float32, lo param.Key) {
	if j.Model.Module == nil {
		return nil
	}
	keys, random := newKeyMap(j.Model.Module), plan.NewFactorInitializer(j.Run.Seed)
	return func(values []float32, lo param.Key) {
		clear(values)
		first := sort.Search(len(keys.tables), func(i int) bool { return keys.tables[i].Hi > lo })
		for _, t := range keys.tables[first:] {
			for key := max(lo, t.Lo); key < min(t.Hi, lo+param.Key(len(values))); key++ {
				values[key-lo] = t.initialValue(key, random)
			}
		}
	}
}

// Describe says in model.json which code the model runs.
func (Hooks) Describe(m *artifact.Model, p *plan.Plan) { m.EntryPoint = p.Job.Model.EntryPoint() }
