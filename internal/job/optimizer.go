package job

import (
	"cmp"
	"reflect"
	"slices"

	"parley/internal/job/kind"
)

// Optimizer says how the parameters are updated. The keys of other optimizers than Kind are 0 (see optimizerKeys).
type Optimizer struct {
	Kind string  `json:"kind" jsonschema:"enum=adagrad,enum=sgd,enum=momentum,enum=adam,enum=ftrl,enum=lbfgs,enum=newton,enum=quasi_newton,enum=gibbs,enum=stagewise,default=adagrad" jsonschema_description:"Optimization algorithm."`
	Rate float64 `json:"rate" jsonschema:"exclusiveMinimum=0,maximum=1e9" jsonschema_description:"Learning rate; the default, which linear models and fm adapt to the data, is 0.7 for adagrad (0.5 for softmax, 0.1 for fm regression), 0.5 for ftrl, 0.05 for sgd, 0.1 for momentum and 0.03 for adam; for mlp and wide_deep 0.001 for adam, 0.01 for momentum and adagrad, 0.1 for sgd; for gbdt 0.1 with model.trees, and otherwise chosen from the data."`
	// TableRate is 0 if the tables have the same rate as all other parameters.
	TableRate float64 `json:"table_rate,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1e9" jsonschema_description:"Learning rate of model.tables, for a custom model; optimizer.rate by default."`
	// Damping is added to the denominator of adagrad for softmax, whose rate then decays to 0. Package choice sets it.
	Damping float64 `json:"damping,omitempty" jsonschema:"-"`
	// Cooled says that the local steps of sgd count less and less in the last rounds. Package choice sets it.
	Cooled     bool    `json:"cooled,omitempty" jsonschema:"-"`
	ClipNorm   float64 `json:"clip_norm,omitempty" jsonschema:"minimum=0,maximum=1e9" jsonschema_description:"Gradient clipping: maximum norm of a round's mean gradient, or of each worker's gradient where no server has all of it; none by default."`
	Schedule   string  `json:"schedule,omitempty" jsonschema:"enum=constant,enum=cooldown,enum=cosine,enum=step" jsonschema_description:"Learning rate schedule: constant (the usual default), cooldown (decays to 0 in the last third), cosine (decays to 0 at the last round) or step."`
	Warmup     float64 `json:"warmup,omitempty" jsonschema:"minimum=0,maximum=1000000" jsonschema_description:"Epochs of linear learning rate warmup, which may be fractional; 0 by default."`
	StepEvery  int     `json:"step_every,omitempty" jsonschema:"minimum=1,maximum=1000000" jsonschema_description:"Epochs between learning rate drops, for schedule step; 10 by default."`
	StepFactor float64 `json:"step_factor,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Factor of each learning rate drop, for schedule step; 0.1 by default."`
	Momentum   float64 `json:"momentum,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Momentum coefficient, for momentum; 0.9 by default."`
	Nesterov   bool    `json:"nesterov,omitempty" jsonschema_description:"Whether Nesterov momentum is used; false by default."`
	Beta1      float64 `json:"beta1,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Decay rate of the first moment estimate, for adam; 0.9 by default."`
	Beta2      float64 `json:"beta2,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Decay rate of the second moment estimate, for adam; 0.999 by default."`
	Epsilon    float64 `json:"epsilon,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Constant added to the denominator for numerical stability, for adam; 1e-8 by default."`
	// With Beta, a parameter's first step is rate/(beta + |g|).
	Beta float64 `json:"beta,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1e9" jsonschema_description:"Smoothing term of the per-parameter learning rates, for ftrl; by default it follows the batch size."`
}

// defaultRates are the learning rates of the optimizers if neither the job nor its model kind sets
// one. Adaptive optimizers start with larger steps. Those of momentum, adam and ftrl work well on a9a
// for both large and small batches, and pilot fits adapt them to other data. Full-batch methods choose their own step size.
var defaultRates = map[string]float64{"adagrad": 0.5, "sgd": 0.05, "momentum": 0.1, "adam": 0.03,
	"ftrl": 0.5, "lbfgs": 1, "newton": 1, "quasi_newton": 1, "gibbs": 1, "stagewise": 1}

// optimizerKeys are the keys that belong to one optimizer each, with their defaults. positive marks
// those that must not be 0: in a job that was not parsed, 0 cannot be told from an absent key.
var optimizerKeys = []struct {
	key, kind string
	fallback  float64
	positive  bool
}{
	{key: "momentum", kind: "momentum", fallback: 0.9}, {key: "nesterov", kind: "momentum"},
	{key: "beta1", kind: "adam", fallback: 0.9}, {key: "beta2", kind: "adam", fallback: 0.999},
	{key: "epsilon", kind: "adam", fallback: 1e-8, positive: true}, {key: "beta", kind: "ftrl", fallback: 1, positive: true},
}

// AdaptiveRate is the default rate of adagrad where its steps adapt to the rows.
const AdaptiveRate = 0.7

// TakesGradients reports whether servers take plain gradient steps, so that schedules and clipping apply.
func (j *Job) TakesGradients() bool {
	switch j.Optimizer.Kind {
	case "momentum", "adam":
		return true
	case "sgd", "adagrad":
		return j.Model.About().Gradients
	}
	return false
}

// TakesLocalSteps reports whether workers take a step for each row, and servers average their changes.
func (j *Job) TakesLocalSteps() bool {
	return !j.Model.About().Gradients && (j.Optimizer.Kind == "sgd" || j.Optimizer.Kind == "adagrad")
}

// Method returns the job's training method.
func (j *Job) Method() *kind.Method {
	return j.Model.About().MethodFor(cmp.Or(j.linearMethod(), j.Optimizer.Kind))
}

// methodKeys are the keys that turn off the automatic choice of the training method.
var methodKeys = []string{"optimizer", "run.epochs", "run.tolerance", "run.batch", "run.stop"}

// methodKey returns a key of the job that turns off the automatic choice of the training method, or "".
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

// defaultOptimizer applies the default optimizer, learning rate and optimizer parameters.
func (d *decoder) defaultOptimizer(j *Job) {
	o, k := &j.Optimizer, j.Model.About()
	if !d.given("optimizer.kind") {
		o.Kind = cmp.Or(k.Optimizer, o.Kind)
		if options, ok := j.Model.options().(optimizerChooser); ok {
			o.Kind = cmp.Or(options.optimizer(d, j), o.Kind)
		}
	}
	if !d.given("optimizer.rate") {
		o.Rate = cmp.Or(k.Rates[o.Kind], defaultRates[o.Kind], 1) // an unknown optimizer gets no second fault for its rate
		if o.Kind == "adagrad" && j.Model.Adapts() {
			o.Rate = AdaptiveRate
		}
	}
	if d.needsCooldown(j) {
		o.Schedule = "cooldown"
	}
	if o.Schedule == "step" && !d.given("optimizer.step_every") {
		o.StepEvery = 10
	}
	if o.Schedule == "step" && !d.given("optimizer.step_factor") {
		o.StepFactor = 0.1
	}
	for _, k := range optimizerKeys {
		if k.kind == o.Kind && k.fallback != 0 && !d.given(join("optimizer", k.key)) {
			fieldOf(reflect.ValueOf(o).Elem(), k.key).SetFloat(k.fallback)
		}
	}
}

// needsCooldown reports whether a non-convex model is trained by an adaptive optimizer other than its usual one, at
// the default learning rate. The parameters then oscillate, so that the last step would bias the predictions.
func (d *decoder) needsCooldown(j *Job) bool {
	optimizer, k := j.Optimizer.Kind, j.Model.About()
	if d.given("optimizer.rate") || d.given("optimizer.schedule") || j.IsStream() || !j.TakesGradients() {
		return false
	}
	adaptive := optimizer == "adagrad" || optimizer == "adam"
	return adaptive && optimizer != k.Optimizer && !k.IsConvex()
}

// optimizerKeys reports keys that belong to another optimizer, and zeros that the optimizer does not
// allow.
func (c *checker) optimizerKeys(j *Job) {
	o := &j.Optimizer
	v := reflect.ValueOf(o).Elem()
	if _, hasTables := j.Model.About().Key("tables"); o.TableRate != 0 && !hasTables && !c.isBad("model.kind") {
		c.idle("optimizer.table_rate", "does nothing for model.kind %s, only for custom; remove it", j.Model.Kind)
	}
	for _, k := range optimizerKeys {
		path := join("optimizer", k.key)
		switch used := c.uses("optimizer", v, k.key); {
		case used && k.kind != o.Kind:
			c.idleOr(setting("optimizer.kind", k.kind), path, "does nothing for %s, only for %s; remove it, or set the kind", c.optimizerName(j), k.kind)
		case k.positive && k.kind == o.Kind && fieldOf(v, k.key).IsZero():
			c.fault(path, "must be more than 0, not 0")
		}
	}
}

// schedule checks the learning rate schedule, the warmup and gradient clipping.
func (c *checker) schedule(j *Job) {
	o := &j.Optimizer
	changes := o.Schedule != "" && o.Schedule != "constant"
	for _, k := range []struct {
		key  string
		used bool
		why  string
	}{{"schedule", changes, "whose learning rate is constant"}, {"warmup", o.Warmup != 0, "whose learning rate is constant"},
		{"clip_norm", o.ClipNorm != 0, "whose updates are not plain gradient steps"}} {
		if k.used && !j.TakesGradients() {
			c.idleOr(setting("optimizer.kind", "adam"), join("optimizer", k.key),
				"does nothing for %s, %s; remove it, or use momentum or adam", c.optimizerName(j), k.why)
		}
	}
	v := reflect.ValueOf(o).Elem()
	for _, key := range []string{"step_every", "step_factor"} {
		switch path := join("optimizer", key); {
		case o.Schedule != "step" && c.uses("optimizer", v, key):
			c.idleOr(setting("optimizer.schedule", "step"), path, "does nothing without optimizer.schedule step; remove it, or set the schedule")
		case o.Schedule == "step" && fieldOf(v, key).IsZero():
			c.fault(path, "is required for optimizer.schedule step; add it")
		}
	}
}

// fullBatch checks the keys that full-batch optimizers require or reject.
func (c *checker) fullBatch(j *Job) {
	if c.isBad("optimizer.kind") {
		return
	}
	about := j.Method()
	if !about.Optimizer {
		if j.Run.Tolerance != 0 {
			c.idleOr(setting("optimizer.kind", "lbfgs"), "run.tolerance",
				"does nothing for %s, only for newton, quasi_newton and lbfgs; remove it, or set the kind", c.optimizerName(j))
		}
		return
	}
	method := c.optimizerName(j)
	if about.SelfTuning {
		c.selfTuningMethod(j)
	}
	if j.Optimizer.Rate != 1 {
		c.idle("optimizer.rate", "does nothing for %s, which chooses its own step size; remove it", method)
	}
	if c.given("run.batch") {
		c.idle("run.batch", "does nothing for %s, which is a full-batch method; remove it", method)
	}
	if j.Run.Tolerance == 0 && about.Tolerance > 0 {
		c.fault("run.tolerance", "must be more than 0, not 0")
	}
	c.requireExactSums(&j.Run, method)
	if j.Run.Stop != nil && !about.SelfTuning {
		c.faultOr(setting("optimizer.kind", "adagrad"), "run.stop", "is not for %s, which stops at run.tolerance; remove it, or set another kind", method)
	}
}
