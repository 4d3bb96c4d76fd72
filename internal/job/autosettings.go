package job

import (
	"slices"

	"parley/internal/compat"
)

// AutoSettings says which settings are chosen from the data: at least the optimizer and run.epochs. It
// is not a key of the job file, and is nil if the job sets them itself. Package choice fills them in
// once the data is known.
type AutoSettings struct {
	// Rules is the version of the rules by which it is chosen: a job keeps those under which
	// it was begun.
	Rules int `json:"rules"`
	// L2 says that model.l2 is open too.
	L2 bool `json:"l2,omitempty"`
	// Given says that the job names its method, or has a key that selects one. Only details are
	// left to the data then: newton's solver, and what L2, Batch, Rate and Workers say of adagrad.
	Given   bool `json:"given,omitempty"`
	Batch   bool `json:"batch,omitempty"`
	Rate    bool `json:"rate,omitempty"`
	Workers bool `json:"workers,omitempty"`
	// SelectedBy is the key that has selected adagrad, or newton without regularization, where the job names no method.
	SelectedBy string `json:"selected_by,omitempty"`
}

// OpenRules is the version of the rules by which new jobs are completed.
const OpenRules = 1

// FitsPilot reports whether the job leaves the penalty of adagrad to a pilot fit on a sample (choice.Precision).
func (j *Job) FitsPilot() bool {
	return j.Has(compat.PilotFit) && j.Open != nil && j.Open.Given && j.Open.L2
}

// methodKeys are the keys with which a job says how it is trained.
var methodKeys = []string{"optimizer", "run.epochs", "run.tolerance", "run.batch", "run.stop"}

// autoSettings returns the settings that are chosen from the data, or nil. Asynchronous rounds select
// a stochastic optimizer.
func (d *decoder) autoSettings(j *Job) *AutoSettings {
	if j.Stagewise() || j.Model.About().SupportsGibbs && !d.setsOptimizerKeys() {
		return &AutoSettings{Rules: OpenRules}
	}
	if j.Model.About().SupportsGibbs && !d.givesOptimizer() && !slices.ContainsFunc(regularizationKeys, d.given) && j.Run.Consistency == "bsp" {
		return &AutoSettings{Rules: OpenRules, Given: true, L2: true}
	}
	if !j.Model.About().AutoTraining {
		return nil
	}
	switch key := d.methodKey(j); {
	case key == "" || j.Additive():
		return &AutoSettings{Rules: OpenRules, L2: !d.given("model.l2")}
	case j.Optimizer.Kind == "newton":
		open := &AutoSettings{Rules: OpenRules, Given: true}
		if !d.given("optimizer.kind") && !d.given("model.l2") {
			open.SelectedBy = "run.tolerance"
		}
		return open
	case j.Optimizer.Kind == "adagrad":
		open := &AutoSettings{Rules: OpenRules, Given: true, Batch: !d.given("run.batch"), Rate: !d.given("optimizer.rate")}
		if !d.given("optimizer.kind") {
			open.SelectedBy, open.L2, open.Workers = key, !d.given("model.l2"), !d.given("run.workers")
		}
		return open
	}
	return nil
}

// methodKey returns a key with which a job says how it is trained, or "".
func (d *decoder) methodKey(j *Job) string {
	switch i := slices.IndexFunc(methodKeys, d.given); {
	case i >= 0:
		return methodKeys[i]
	case j.Model.L1 != 0:
		return "model.l1"
	case j.Run.Consistency != "bsp":
		return "run.consistency"
	case j.Run.Wire != "f32":
		return "run.wire"
	}
	return ""
}
