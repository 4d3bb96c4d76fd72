package job

// LinearOptions holds the keys of the linear kinds. Other kinds take Power and Quantile if their loss does.
type LinearOptions struct {
	Power     float64 `json:"power,omitempty" jsonschema:"exclusiveMinimum=1,exclusiveMaximum=2" jsonschema_description:"Variance power of tweedie, between 1 (poisson) and 2 (gamma); 1.5 by default."`
	Quantile  float64 `json:"quantile,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Quantile to predict, for the kind or loss quantile; 0.5 (the median) by default."`
	Inference bool    `json:"inference,omitempty" jsonschema_description:"Whether standard errors are computed, for parley model summary; the model is then not regularized unless model.l2 is set."`
}

// optimizer returns the optimizer that other keys select, or "".
func (o *LinearOptions) optimizer(d *decoder, j *Job) string {
	var fullBatch string
	switch {
	case j.Additive():
		fullBatch = "lbfgs"
	case o.Inference:
		fullBatch = "newton"
	case j.Model.L1 != 0 && d.needsMiniBatches(j):
		return "ftrl"
	case j.Model.L1 != 0:
		fullBatch = "lbfgs"
	case d.given("run.tolerance"):
		fullBatch = "newton"
	}
	if j.IsStream() { // select no optimizer, so that the error names the key that a stream rejects
		return ""
	}
	return fullBatch
}

// EpochsSelectOptimizer reports whether run.epochs without optimizer.kind may select adagrad, so that advice to raise
// run.epochs has to name the optimizer too.
func (j *Job) EpochsSelectOptimizer() bool { return !j.Additive() }

// fullBatchKey returns the key that has selected a full-batch optimizer, for a message, or "".
func (c *checker) fullBatchKey(j *Job) string {
	switch {
	case j.Additive():
		return j.additiveKey()
	case j.Model.Inference:
		return "model.inference"
	case c.given("run.tolerance"):
		return "run.tolerance"
	}
	return ""
}

// needsMiniBatches reports whether the job has settings that a full-batch optimizer rejects, and no run.tolerance.
func (d *decoder) needsMiniBatches(j *Job) bool {
	return !d.given("run.tolerance") && (j.IsStream() || j.Run.Consistency != "bsp" || j.Run.Wire != "f32" ||
		d.givenAny("optimizer.rate", "optimizer.beta", "run.batch", "run.stop"))
}

func (*LinearOptions) applyDefaults(d *decoder, j *Job) {
	d.defaultChosenFTRL(j)
	if j.Model.About().AutoTraining {
		j.Auto = d.autoSettings(j)
	}
	if j.Additive() && j.Method().Optimizer && !d.given("run.tolerance") {
		j.Run.Tolerance = additiveTolerance
	}
}

// defaultChosenFTRL sets the values that ftrl starts from when model.l1 has selected it. The strength of its penalty
// depends on the number of rounds, so the batches of such a job stay small on large data too. Package choice adapts all
// three to the data, except in a stream or a warm start. The latter keeps the usual beta, whose smaller steps do not
// overwrite the initial weights.
func (d *decoder) defaultChosenFTRL(j *Job) {
	if j.Optimizer.Kind != "ftrl" || d.given("optimizer.kind") {
		return
	}
	if !d.given("run.batch") {
		j.Run.Batch = 32
	}
	if !d.given("optimizer.rate") {
		j.Optimizer.Rate = 0.3
	}
	if !d.given("optimizer.beta") && j.Model.Init == "" {
		j.Optimizer.Beta = 0.02
	}
}

// autoSettings returns the settings of a linear model that are chosen from the data, or nil.
func (d *decoder) autoSettings(j *Job) *AutoSettings {
	open := &AutoSettings{Rules: AutoRules, Given: true}
	switch key := d.methodKey(j); {
	case j.IsStream() && j.Optimizer.Kind == "adagrad":
		open.Rate = !d.given("optimizer.rate")
	case j.IsStream() && !j.TakesLocalSteps() && d.given("optimizer.kind"):
		open.Batch, open.Beta = !d.given("run.batch"), d.leavesBeta(j)
	case j.IsStream():
		return nil
	case key == "" || j.Additive():
		return &AutoSettings{Rules: AutoRules, L2: !d.given("model.l2"), KeepEpochs: d.given("run.epochs")}
	case j.Optimizer.NamesPath(): // naming quasi_newton gives the same defaults as when it is chosen automatically
		lasso := j.Model.L1 != 0
		return &AutoSettings{Rules: AutoRules, L2: !lasso && !d.given("model.l2"), KeepEpochs: lasso || d.given("run.epochs")}
	case key == "model.l1" && j.Optimizer.Kind == "lbfgs":
		open.SelectedBy = key
	case j.Optimizer.Kind == "newton":
		if !d.givenAny("optimizer.kind", "model.l2") {
			open.SelectedBy = "run.tolerance"
		}
		open.L2 = d.leavesObjective(j)
	case j.Optimizer.Kind == "lbfgs" && d.leavesObjective(j):
		open.L2 = true
	case j.Method().FullBatch():
		return nil
	default:
		return d.miniBatchSettings(j, key)
	}
	return open
}

// miniBatchSettings returns the open settings of a linear model with a mini-batch optimizer, or nil. key is the one that
// has turned off the automatic choice of the optimizer.
func (d *decoder) miniBatchSettings(j *Job, key string) *AutoSettings {
	open, named := d.autoSteps(j), d.given("optimizer.kind")
	if named && !open.Rate && !open.Batch {
		return nil
	}
	if !named {
		open.SelectedBy = key
	}
	// A job that has both its optimizer and its rate was tuned without a penalty. That of ftrl has other units.
	open.L2 = !d.given("model.l2") && (open.Rate || !named) && j.Optimizer.Kind != "ftrl"
	return open
}

// leavesObjective reports whether a job with a full-batch optimizer may get an automatic penalty. One that has a
// penalty, a tolerance or inference asks for the optimum of the objective that it states. A limit on the epochs
// may leave no passes for a search.
func (d *decoder) leavesObjective(j *Job) bool {
	m := &j.Model
	return !d.givenAny("model.l2", "run.tolerance", "run.epochs") && m.L1 == 0 && !m.Inference && m.Init == ""
}

// autoSteps returns the settings of a mini-batch optimizer that a job leaves to its data, apart from the penalty.
func (d *decoder) autoSteps(j *Job) *AutoSettings {
	return &AutoSettings{Rules: AutoRules, Given: true, Batch: !d.given("run.batch"), Rate: !d.given("optimizer.rate"),
		Workers: !d.given("run.workers"), Beta: d.leavesBeta(j)}
}

// leavesBeta reports whether optimizer.beta of ftrl may follow the batch size. A job that sets both the rate and the
// batch size has fixed the size of its steps, which another beta would change.
func (d *decoder) leavesBeta(j *Job) bool {
	return j.Optimizer.Kind == "ftrl" && !d.given("optimizer.beta") && !(d.given("optimizer.rate") && d.given("run.batch"))
}

// OneAgainstRest reports whether each class has a loss of its own.
func (m *Model) OneAgainstRest() bool { return m.MultiClass == "ovr" }

// FollowsPath reports whether the quasi-Newton method trains the job.
func (r *Run) FollowsPath() bool { return r.Solver != nil && r.Solver.Path != nil }

// NamesPath reports whether optimizer.kind is quasi_newton.
func (o *Optimizer) NamesPath() bool { return o.Kind == "quasi_newton" }

// NeedsPath reports whether the job has the optimizer lbfgs, and still lacks the settings of the quasi-Newton method
// that implements it.
func (j *Job) NeedsPath() bool { return j.Method().Name == "lbfgs" }

// WithoutPath returns the job without the settings of that method, which a saved model does not need.
func (j *Job) WithoutPath() *Job {
	if !j.Run.FollowsPath() {
		return j
	}
	saved, solver := *j, *j.Run.Solver
	solver.Path = nil
	saved.Run.Solver = &solver
	return &saved
}

// linearMethod returns the training method that replaces the optimizer of a linear kind, or "".
func (j *Job) linearMethod() string {
	switch {
	case j.Model.Inference && j.Optimizer.Kind == "newton":
		return "irls"
	case j.Model.Basis.HasPenalties():
		return "additive"
	case j.Run.FollowsPath():
		return "quasi_newton"
	}
	return ""
}

// ExpectsFullBatch reports whether the job has a full-batch method, or will probably get one. A linear model gets its
// optimizer only after the data has been sampled, but nearly always such a one.
func (j *Job) ExpectsFullBatch() bool {
	return j.Method().FullBatch() || j.Model.About().AutoTraining && j.Auto != nil && !j.Auto.Given
}
