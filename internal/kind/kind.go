// Package kind is the registry of model kinds (Kind) and training methods (Method). The job file takes its
// settings and defaults from it, the coordinator the label type that a kind requires, and plans and model
// files its tensors.
//
// A new kind needs an entry in kinds.go, a package below trainer that trains and predicts, and a line in
// method/models that constructs it. Package method explains how to add a training method. The tables are
// read-only and safe for concurrent use.
package kind

import (
	"slices"
	"strings"
)

// Kind is what there is to know of one value of model.kind. Its zero
// value stands for a kind that does not exist.
type Kind struct {
	// Name is the value of model.kind.
	Name string
	// For ends the sentence "use this kind for …". Kinds for the same are named together.
	For string
	// Losses are the names of the losses that it can be trained with (see Loss). With
	// several, model.loss chooses, and the first one is the default. Without any, no loss
	// is made smaller: training ends by a rule of its own.
	Losses []string
	// Keys are the keys below model in the job file that other kinds may not have, with
	// their defaults as they would be written there. A key with the default "" must be
	// given, or follows from other keys. One with the default Optional may be left out.
	Keys map[string]string

	// Optimizer is the default of optimizer.kind; "" is adagrad.
	Optimizer string
	// Rates are the defaults of optimizer.rate by optimizer.kind, where a kind has others
	// than most.
	Rates map[string]float64
	// Batch and Workers are the defaults of run.batch and run.workers; 0 leaves those that
	// all jobs have.
	Batch, Workers int
	// FewRows is the number of rows up to which run.workers is not raised automatically.
	FewRows int64
	// Adapts names the losses with which the steps of adagrad suit themselves to how
	// frequent and how large the features of the rows are.
	Adapts []string
	// Refuses says by optimizer.kind why the model cannot be trained with it. The text
	// goes on after the optimizer's name, and ends with what to use instead.
	Refuses map[string]string
	// Gradients reports that workers always contribute gradients, and never steps that they
	// took themselves.
	Gradients bool
	// AutoTraining reports that the optimizer and the regularization are chosen from the data, unless
	// the job sets them.
	AutoTraining bool
	// Streams reports that the model can be trained on a stream, in one pass that has no end.
	Streams bool
	// Method names the training method of a kind that has its own. With "", optimizer.kind
	// selects it (see MethodFor).
	Method string

	// TrainingKeys lists the keys of kinds with a loss, such as model.init, that a kind without one has too.
	TrainingKeys []string
	// Metrics are those of a kind without a loss, as in Loss.
	Metrics []string
	// Values says what the values of the rows must be.
	Values ValueType
	// MeasuredRows is about how many training rows are evaluated, of a kind for which that costs many
	// times as much as training on them. 0 leaves it to the plan.
	MeasuredRows int64

	// SupportsGibbs reports that the model can be trained by Gibbs sampling, which needs no tuning.
	SupportsGibbs bool

	// Component names the parts of a model that consists of several alike, such as "topic". Its first tensor
	// has a row for each, and its vectors have an element for each.
	Component string
	// EmptyVector describes the vector of a row without known features, if that is not 0.
	EmptyVector string
	// Dense says that the model is used as a whole, so it is never stored sparsely or mapped.
	Dense bool
	// RandomInit says that a mini-batch method starts from random parameters, so that unused ones are not 0.
	RandomInit bool
	// OwnTail says that the parameters behind the last column have a range of their own, which every
	// round of a mini-batch method pulls and pushes.
	OwnTail bool
	// OverfitsTrends says that the model would fit one-off events with the weak trend of a datetime feature.
	OverfitsTrends bool
	// EagerL2Keys is the size up to which a round touches most parameters, and LegacyMaxKeys the limit on the size
	// before compat.WideModels. 0 selects the defaults of package plan.
	EagerL2Keys, LegacyMaxKeys uint64

	// tensors returns what the parameters are, in the order of their keys: first the
	// tensors that have keys of every column, then those behind the last column. With nil
	// they are those of a linear model.
	tensors func(ModelSizes) []Tensor
}

// Hooks is the code with which a kind takes part in the life cycle of a job: a value with any of the methods that
// docs/adr/0036-training-methods.md lists, or nil. Each package that calls a hook declares an interface for it.
// method.HooksOf returns the hooks of a job.
type Hooks any

// ValueType is the type of feature values that a model kind requires.
type ValueType int

// The values that there are kinds for.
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

// Key returns the default of a key below model, and whether the kind has the key while
// others do not.
func (k *Kind) Key(key string) (fallback string, has bool) {
	if key == "loss" && len(k.Losses) > 1 {
		return k.Losses[0], true
	}
	fallback, has = k.Keys[key]
	return fallback, has
}

// With returns the names of the kinds that have a key below model which others do not
// have, sorted. It is nil for the keys of all kinds.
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

// HasTopics reports whether the components of the model are topics, which have terms.
func (k *Kind) HasTopics() bool { return k.Component == "topic" }

// IsConvex reports whether the methods that find the optimum to many digits can train the
// model: its loss is convex in the parameters. (Trainers round the corner of hinge for them.)
func (k *Kind) IsConvex() bool { return len(k.Losses) > 0 && k.Refuses["newton"] == "" }

// Guide says in one sentence what each kind is for.
func Guide() string {
	var uses, parts []string
	names := map[string][]string{}
	for _, k := range kinds {
		if names[k.For] == nil {
			uses = append(uses, k.For)
		}
		names[k.For] = append(names[k.For], k.Name)
	}
	for _, use := range uses {
		parts = append(parts, strings.Join(names[use], " or ")+" for "+use)
	}
	last := len(parts) - 1
	return strings.Join(parts[:last], ", ") + " or " + parts[last] + "."
}
