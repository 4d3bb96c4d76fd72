// Package method joins the two halves of each training method: how a parameter range applies a round's contributions
// (ps.Method), and how workers compute them. Packages ps and trainer do not import each other, so a method with its own
// code on both sides lives in a package below this one, as the model kinds do.
//
// A new method needs such a package, an entry in the table of internal/job/kind, and a line in constructors.
// docs/adr/0036-training-methods.md has the steps.
//
// node/agent calls New for the ranges and the trainer of a job. Nodes pass the result of HooksOf to the packages that
// call hooks. Methods and hooks are immutable.
//
// The table of each kind's hooks is in method.go (docs/adr/0036-training-methods.md#hooks). Their code is in hooks.go
// of the package of the kind or of its method, and package topic has what the topic models share. Package models lists
// the models.
package method

import (
	"parley/internal/job"
	"parley/internal/job/kind"
	_ "parley/internal/numeric/expression/symbolic" // derives custom losses
	"parley/internal/param"
	"parley/internal/plan"
	"parley/method/als/alstrain"
	"parley/method/custom"
	"parley/method/fm"
	"parley/method/gam"
	"parley/method/gbdt/boost"
	"parley/method/irls"
	"parley/method/lda/onlineem"
	"parley/method/lsi/lanczos"
	"parley/method/neural/mlp"
	"parley/method/nmf/hals"
	"parley/ps"
	"parley/trainer"
)

// Method is a training method with the settings of one job.
type Method interface {
	// Pulled returns the number of floats that workers pull for each parameter.
	Pulled() int
	// Server returns the part of the method that runs on a parameter server, for the range with the given keys.
	Server(param.Span) ps.Method
	// Worker returns the part of the method that runs on a trainer. It returns nil for a mini-batch method, whose
	// contributions come from the model (trainer.Learner).
	Worker(*trainer.Host) trainer.FullBatch
}

// Settings are the inputs of New. They are all that parameter servers know of a job's plan.
type Settings struct {
	Job      *job.Job
	Layers   plan.Layers // nil unless the model is a network
	PerEpoch param.Round
	// Penalized is the end of the regularized parameters. The keys from there on are the biases.
	Penalized param.Key
}

// constructors maps the name of each kind.Method to its constructor.
var constructors = map[string]func(Settings) (Method, error){
	"minibatch": newMinibatch,
	"lbfgs":     newQuasiNewton,
	"newton":    newNewton,
	"gibbs":     newGibbs,
	"stagewise": newStagewise,
	"irls":      func(s Settings) (Method, error) { return irls.New(s.Job, int(s.Penalized)) },
	"additive":  func(s Settings) (Method, error) { return gam.New(s.Job), nil },
	"lanczos":   func(s Settings) (Method, error) { return lanczos.ForJob(s.Job, s.Penalized) },
	"online_em": func(s Settings) (Method, error) {
		return onlineem.Method{Job: s.Job, PerEpoch: int64(s.PerEpoch), Tail: s.Penalized}, nil
	},
	"quasi_newton": newQuasiNewton,
	"boosting":     func(s Settings) (Method, error) { return boost.Method{Job: s.Job}, nil },
	"als":          func(s Settings) (Method, error) { return alstrain.Method{Job: s.Job}, nil },
	"hals": func(s Settings) (Method, error) {
		return hals.Method{Job: s.Job, Tail: s.Penalized, ChunkCount: int(s.PerEpoch)}, nil
	},
}

// New returns the training method of a job. The error is param.Invalid.
func New(s Settings) (Method, error) { return constructors[s.Job.Method().Name](s) }

// hooks maps the name of a model kind to its hooks, if it has any.
var hooks = map[string]kind.Hooks{
	"fm":        fm.Hooks{},
	"mlp":       mlp.Hooks{},
	"wide_deep": mlp.Hooks{},
	"gbdt":      boost.Hooks{},
	"als":       alstrain.Hooks{},
	"lsi":       lanczos.Hooks{},
	"lda":       onlineem.Hooks{},
	"nmf":       hals.Hooks{},
	"custom":    custom.Hooks{},
}

// HooksOf returns the hooks of a job's model, or nil.
func HooksOf(j *job.Job) kind.Hooks {
	switch {
	case j.Model.Inference:
		return irls.Hooks{}
	case j.Additive():
		return gam.Hooks{}
	}
	return hooks[j.Model.Kind]
}
