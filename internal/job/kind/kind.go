// Package kind is the registry of model kinds (Kind) and training methods (Method). The job file takes its
// settings and defaults from it, the coordinator the label type that a kind requires, and plans and model
// files its tensors.
//
// kinds.go has the table of kinds, and method.go that of methods. module.go lays out the tensors of a user's own model.
//
// CONTRIBUTING.md has the steps for adding a kind. The tables are read-only and safe for concurrent use.
package kind

import (
	"slices"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/objective"
)

// Kind describes one value of model.kind. Its zero value stands for an unknown kind.
type Kind struct {
	// Name is the value of model.kind.
	Name string
	// For completes "use this kind for …". Kinds with the same text are listed together.
	For string
	// Losses names the losses that model.loss chooses from, the default first. An unsupervised kind has none.
	Losses []string
	// Link is set for a linear kind that takes a custom loss. It is the model.loss.link with which the kind predicts.
	Link string
	// Keys are the kind's own keys below model, with their defaults as text. A key with the default "" is required,
	// or follows from other keys.
	Keys map[string]string

	// Optimizer is the default of optimizer.kind; "" is adagrad.
	Optimizer string
	// Rates overrides the default learning rates, by optimizer.kind.
	Rates map[string]float64
	// Batch and Workers override the defaults of run.batch and run.workers.
	Batch, Workers int
	// FewRows is the number of rows up to which run.workers is not raised automatically.
	FewRows int64
	// Adapts names the losses with which adagrad scales its steps by the frequency and magnitude of each feature.
	Adapts []string
	// Refuses explains why an optimizer.kind is rejected. The text follows the optimizer's name, and names an alternative.
	Refuses map[string]string
	// Gradients reports that workers always push gradients, and never take local steps.
	Gradients bool
	// AutoTraining reports that the optimizer and the regularization are chosen from the data, unless
	// the job sets them.
	AutoTraining bool
	// Streams reports that the model can be trained on a stream, in one pass that has no end.
	Streams bool
	// Method names the kind's own training method. With "", optimizer.kind selects one (see MethodFor).
	Method string

	// TrainingKeys lists the keys of kinds with a loss, such as model.l2, that a kind without one has too.
	TrainingKeys []string
	// Metrics names the metrics that are reported for a kind without a loss. Other kinds take them from their loss.
	Metrics []string
	// Values restricts the feature values that the kind accepts.
	Values ValueType
	// MeasuredRows, if not 0, is about how many training rows the final metrics are computed on. It is for kinds whose
	// evaluation costs far more than their training.
	MeasuredRows int64
	// ShortRuns says that samples take many short runs of rows instead of whole shards, so that they cover sorted data.
	ShortRuns bool
	// IDsOnly says that the kind learns from the ids in data.user and data.item, and has no features.
	IDsOnly bool
	// RunsCode says that the model is the user's own program, which package usermodel describes. It names the columns
	// that it reads, computes its own loss, and has named outputs.
	RunsCode bool
	// OrderOnly says that only the order of a feature's numbers matters, which selects the encoding fitting.Spec.Trees.
	OrderOnly bool

	// LearnsIDs says that the kind is meant for ids that it will meet again, such as users and items.
	LearnsIDs bool
	// SupportsGibbs reports that the model can be trained by Gibbs sampling, which needs no tuning.
	SupportsGibbs bool

	// Component is set for a kind that maps a row to a vector. It names an element of that vector, such as "topic".
	// The model's first tensor has a row for each component.
	Component string
	// EmptyVector describes the vector of a row without known features, if that is not 0.
	EmptyVector string
	// Dense says that all parameters of the model are in use, so it is never stored sparsely or mapped.
	Dense bool
	// InParts says that a Dense model may be larger than the memory, as topic models may. Rows are then evaluated and
	// transformed in parts, each with the parameters of its own columns.
	InParts bool
	// VariableSize says that the model's size is known only after training, as with trees. The kind's Assemble hook
	// then encodes the whole model in the tail, whose length is ModelSizes.Words.
	VariableSize bool
	// PartsOnWorkers says that each worker holds a part of the model, such as the vectors of its users. Only that worker
	// can evaluate its rows, and the parts are gathered when the model is saved.
	PartsOnWorkers bool
	// Tunes says that the kind's Tune hook chooses its settings, by trials that several trainers can run at once.
	// It requires IDsOnly, since the rounds of tuning sample no baseline for drift.
	Tunes bool
	// Recommends says that the model ranks items for a user, and makes no predictions for rows.
	Recommends bool
	// Monotone says that the model keeps monotone constraints itself, without becoming an additive model.
	Monotone bool
	// FlatOutside is set for a kind that cannot extrapolate: its prediction is constant outside the range of the training
	// data. It is the plural noun that warnings use for the model, as in "trees do not extrapolate".
	FlatOutside string
	// NoWarmStart says that the kind does not support model.init.
	NoWarmStart bool
	// FrozenParts is set if a warm start keeps parts of the earlier model unchanged and only adds new ones. It is their
	// name in messages, such as "trees". Such a warm start needs a loss for the same type of labels.
	FrozenParts string
	// Placeholders are job keys that get a default like any other, but have no effect on this kind. --dry-run and
	// comparisons of runs leave them out.
	Placeholders []string
	// Space is the search space that parley tune uses if the command names none.
	Space []string
	// RandomInit says that a mini-batch method starts from random parameters, so that unused ones are not 0.
	RandomInit bool
	// OwnTail says that the parameters behind the last column have a range of their own, which every
	// round of a mini-batch method pulls and pushes.
	OwnTail bool
	// OverfitsTrends says that the model would fit one-off events with the weak trend of a datetime feature.
	OverfitsTrends bool
	// EagerL2Keys is the number of parameters up to which L2 regularization is applied to all of them in every round,
	// instead of lazily. 0 selects the default of package plan.
	EagerL2Keys uint64

	// tensors lists the parameters in key order: first those of the columns, then the tail. nil is a linear model.
	tensors func(ModelSizes) []Tensor
}

// Hooks is the code with which a kind takes part in the life cycle of a job: a value with any of the methods that
// docs/adr/0036-training-methods.md lists, or nil. Each package that calls a hook declares an interface for it.
// method.HooksOf returns the hooks of a job.
type Hooks any

// ValueType is the type of feature values that a model kind requires.
type ValueType int

// The types of feature values.
const (
	AnyValues ValueType = iota
	Nonnegative
	TermCounts // not negative, and not weighted by default
)

// Optional is the default of a key that may be left out of the job file.
const Optional = "-"

// Of returns a kind by its name, and the zero value for one that does not exist.
func Of(name string) *Kind {
	for i := range kinds {
		if kinds[i].Name == name {
			return &kinds[i]
		}
	}
	return &Kind{}
}

// Names returns the names of the kinds for which a condition holds, in the order of the list.
func Names(holds func(*Kind) bool) (names []string) {
	for i := range kinds {
		if holds(&kinds[i]) {
			names = append(names, kinds[i].Name)
		}
	}
	return names
}

// All is the condition of Names that holds for every kind.
func All(*Kind) bool { return true }

// Key returns the default of one of the kind's own keys below model, and whether it has that key.
func (k *Kind) Key(key string) (fallback string, has bool) {
	if key == "loss" && len(k.Losses) > 1 {
		return k.Losses[0], true
	}
	if k.HasLoss(func(l objective.Loss) bool { return key != "" && l.Key == key }) { // the loss has the default
		return Optional, true
	}
	fallback, has = k.Keys[key]
	return fallback, has
}

// With returns the sorted names of the kinds that have a key below model, or nil if all kinds share the key.
func With(key string) []string {
	names := Names(func(k *Kind) bool {
		_, has := k.Key(key)
		return has
	})
	slices.Sort(names)
	return names
}

// Supervised reports whether the kind learns from labels.
func (k *Kind) Supervised() bool { return len(k.Losses) > 0 }

// HasFeatures reports whether the columns of the kind's rows are features, which have names and a baseline for drift.
func (k *Kind) HasFeatures() bool { return !k.IDsOnly && !k.RunsCode }

// MeasuresDrift reports whether the evaluation of a model compares its inputs with those of its training rows.
func (k *Kind) MeasuresDrift() bool { return k.Supervised() || k.RunsCode }

// HasTopics reports whether the components of the model are topics, which have terms.
func (k *Kind) HasTopics() bool { return k.Component == "topic" }

// IsConvex reports whether the loss is convex in the parameters, so that newton and lbfgs can minimize it.
func (k *Kind) IsConvex() bool { return k.Supervised() && k.Method == "" && k.Refuses["newton"] == "" }

// Guide says in one sentence what each kind is for.
func Guide() string {
	var uses []string
	names := map[string][]string{}
	for _, k := range kinds {
		if names[k.For] == nil {
			uses = append(uses, k.For)
		}
		names[k.For] = append(names[k.For], k.Name)
	}
	parts := buffer.Map(uses, func(use string) string { return strings.Join(names[use], " or ") + " for " + use })
	last := len(parts) - 1
	return strings.Join(parts[:last], ", ") + " or " + parts[last] + "."
}
