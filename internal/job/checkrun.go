package job

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/internal/kind"
)

// train checks the rules of model, optimizer and run that depend on several keys,
// or that no tag can say.
func (c *checker) train(j *Job) {
	c.init(j)
	if !c.isBad("model.kind") {
		c.modelKeys(j)
		c.classWeight(&j.Model)
		c.weightCounts(j)
		c.threshold(j)
		c.inference(j)
		c.negativeRate(j)
		c.additive(j)
		c.ownMethod(j)
		c.loss(j)
		c.layers(j)
		c.admission(j)
		if why := j.Model.About().Refuses[j.Optimizer.Kind]; why != "" {
			c.fault("optimizer.kind", "%s %s", j.Optimizer.Kind, why)
		}
	}
	if !c.isBad("optimizer.kind") {
		c.optimizerKeys(j)
		c.schedule(j)
		c.l1(j)
	}
	c.staleness(&j.Run)
	c.fullBatch(j)
	if j.Run.Checkpoint != nil {
		c.checkpoint(j.Run.Checkpoint)
	}
	if j.Run.Stop != nil {
		c.stop(j)
	}
	if v := j.Run.Validation; v != nil && (v.Fold < 0 || v.Fold >= v.Folds) {
		c.fault("run.validation", "there is no fold %d of %d", v.Fold, v.Folds)
	}
}

// l1 rejects model.l1 for the models and optimizers that lack it. ownMethod checks the topic models.
func (c *checker) l1(j *Job) {
	switch m, rule := &j.Model, j.Optimizer.Kind; {
	case m.L1 == 0 || m.About().Method != "" || c.isBad("model.kind"):
	case !m.About().IsConvex():
		c.fault("model.l1", "is only for linear models and nmf, and model.kind is %s; use model.l2 instead", m.Kind)
	case rule != "ftrl" && rule != "lbfgs":
		c.fault("model.l1", "is not supported by the optimizer %s; remove optimizer.kind, so that lbfgs or ftrl is chosen", printable(rule))
	}
}

var hexSHA256 = regexp.MustCompile(`^[0-9a-f]{64}$`)

// init checks what the parameters begin with.
func (c *checker) init(j *Job) {
	m := &j.Model
	c.outputPath("model.init", m.Init)
	if m.InitSHA256 != "" && (m.Init == "" || !hexSHA256.MatchString(m.InitSHA256)) {
		c.fault("model.init_sha256", "must be the SHA-256 of model.init, not %q", shorten(m.InitSHA256))
	}
}

// modelKeys reports the keys that do nothing for the kind of model, and those that
// it needs and a job lacks that was not parsed: there are no defaults then.
func (c *checker) modelKeys(j *Job) {
	m := &j.Model
	v := reflect.ValueOf(m).Elem()
	for _, f := range fieldsOf(v.Type()) {
		kinds := kind.With(f.key)
		if kinds == nil || j.IsStream() && m.About().Method == "" && (f.key == "min_count" || f.key == "ttl") {
			continue
		}
		path := join("model", f.key)
		switch fallback, has := m.About().Key(f.key); {
		case !has && c.uses("model", v, f.key):
			c.faultOr(setting("model.kind", kinds...), path, "does nothing for model.kind %s, only for %s; remove it, or set the kind", m.Kind, orList(kinds))
		case has && fallback != kind.Optional && isEmpty(v.Field(f.index)):
			c.fault(path, "is required for model.kind %s; add it", m.Kind)
		}
	}
}

// classWeight rejects balanced classes where the loss is of numbers.
func (c *checker) classWeight(m *Model) {
	if m.ClassWeight != "" && m.OpenLoss == nil && (m.RowLoss().Labels == kind.Numbers || m.Loss == "poisson") {
		c.faultOr(setting("model.loss", "logistic"), "model.class_weight", "does nothing for model.loss %s, which has no classes; remove it, or set the loss", m.Loss)
	}
}

// ownMethod checks a job whose model kind has its own training method.
func (c *checker) ownMethod(j *Job) {
	m := &j.Model
	if m.About().Method == "" {
		return
	}
	lacks := func(path string) bool { return !slices.Contains(m.About().TrainingKeys, path) }
	for _, path := range []string{"optimizer.kind", "optimizer.rate", "run.batch", "run.tolerance", "model.penalize_bias"} {
		if _, given := c.at[path]; given && lacks(path) {
			c.fault(path, "does nothing for model.kind %s; remove it", m.Kind)
		}
	}
	_, hasPasses := m.About().Key("passes")
	if _, given := c.at["run.epochs"]; given && hasPasses && j.Run.Epochs != m.Passes {
		c.fault("run.epochs", "does nothing for model.kind %s; set model.passes", m.Kind)
	}
	if _, has := m.About().Key("block"); has && !c.isBad("model.passes") && !c.isBad("model.topics") && !c.isBad("model.block") { // of a job that was not parsed all may be 0
		if least := m.LeastPasses(); m.Passes < least {
			c.fault("model.passes", "%d are too few for %d topics with model.block %d: set it to %d or more", m.Passes, m.Topics, m.Panel(), least)
		}
	}
	for _, path := range []string{"model.l1", "model.l2"} {
		if fieldOf(reflect.ValueOf(m).Elem(), lastOf(path)).Float() != 0 && lacks(path) {
			c.fault(path, "does nothing for model.kind %s; remove it", m.Kind)
		}
	}
	if m.Init != "" && lacks("model.init") {
		c.fault("model.init", "is not for model.kind %s; remove it", m.Kind)
	}
	if m.About().Values != kind.AnyValues && j.Data.Hash != nil && j.Data.Text != nil {
		c.fault("data.hash", "gives half of all terms negative values, which model.kind %s cannot use; remove it, and limit the vocabulary with data.text.max_terms", m.Kind)
	}
	c.requireExactSums(&j.Run, "model.kind "+m.Kind)
	switch {
	case j.Run.Stop == nil:
	case lacks("run.stop"):
		c.fault("run.stop", "is not for model.kind %s, which stops at model.tolerance; remove it", m.Kind)
	case m.Tolerance != 0:
		c.fault("model.tolerance", "cannot be used together with run.stop; keep one of them")
	}
}

// requireExactSums rejects the consistency models and wire encodings that a method with exact sums
// cannot use.
func (c *checker) requireExactSums(r *Run, of string) {
	if r.Consistency != "bsp" && !c.isBad("run.consistency") {
		c.fault("run.consistency", "must be bsp for %s, not %s", of, r.Consistency)
	}
	if r.Wire != "f32" && !c.isBad("run.wire") {
		c.fault("run.wire", "must be f32 for %s, not %s", of, r.Wire)
	}
}

// loss rejects a loss of another kind of model.
func (c *checker) loss(j *Job) {
	m, k := &j.Model, j.Model.About()
	if c.isBad("optimizer.kind") {
		return
	}
	if len(k.Losses) > 1 && m.Loss != "" && !slices.Contains(k.Losses, m.Loss) {
		c.fault("model.loss", "%q is not a loss of model.kind %s; use %s", m.Loss, m.Kind, orList(k.Losses))
	}
}

// layers checks those of a network.
func (c *checker) layers(j *Job) {
	m := &j.Model
	if _, has := m.About().Key("layers"); !has || c.isBad("optimizer.kind") {
		return
	}
	_, embeds := m.About().Key("dim")
	n := len(m.Layers)
	const mostUnits = 1_000_000 // of layers other than the columns
	for i, units := range m.Layers {
		if key := itemOf("model.layers", i); units > mostUnits && (i > 0 || embeds) && !c.isBad(key) {
			c.fault(key, "must be at most %d, not %d", mostUnits, units)
		}
	}
	if n > 0 && len(m.Hidden) > 0 {
		c.fault("model.hidden", "cannot be used together with model.layers, which has the hidden layers too; keep one of them")
	}
	if n == 1 && !embeds && !c.isBad("model.layers") {
		c.fault("model.layers", "must have at least 2 items for model.kind %s, the columns and the outputs, not 1", m.Kind)
	} else if n > 8 && embeds { // with what embeds and the output 10: the names of their tensors ascend
		c.fault("model.layers", "must have at most 8 items for model.kind %s, the hidden layers, not %d", m.Kind, n)
	} else if n > 0 && !embeds && !c.isBad("model.layers") && m.Loss != "softmax" && m.Layers[n-1] != 1 && !c.isBad(itemOf("model.layers", n-1)) {
		c.fault("model.layers", "must end with 1 for model.loss %s, which has one output, not with %d", m.Loss, m.Layers[n-1])
	}
}

// admission checks the keys that bound the features of a model.
func (c *checker) admission(j *Job) {
	m := &j.Model
	for _, k := range []struct {
		key  string
		used bool
	}{{"min_count", m.MinCount > 1}, {"ttl", m.TTL > 0}} {
		switch {
		case k.used && m.L2 != 0:
			c.fault(join("model", k.key), "cannot be used together with model.l2, which updates every feature in every round; remove one of them, or use model.weight_decay in a network")
		case k.used && j.Run.Consistency != "bsp" && !c.isBad("run.consistency"):
			c.fault(join("model", k.key), "is for run.consistency bsp, not %s; remove one of them", j.Run.Consistency)
		}
	}
}

// schedule checks the keys of a rate that changes, and what else only rules with
// gradients have.
func (c *checker) schedule(j *Job) {
	o := &j.Optimizer
	changes := o.Schedule != "" && o.Schedule != "constant"
	for _, k := range []struct {
		key  string
		used bool
		why  string
	}{{"schedule", changes, "whose learning rate is constant"}, {"warmup", o.Warmup != 0, "whose learning rate is constant"}, {"clip_norm", o.ClipNorm != 0, "whose updates are not plain gradient steps"}} {
		if k.used && !j.TakesGradients() {
			c.faultOr(setting("optimizer.kind", "adam"), join("optimizer", k.key), "does nothing for %s, %s; remove it, or use momentum or adam", c.optimizerName(j), k.why)
		}
	}
	v := reflect.ValueOf(o).Elem()
	for _, key := range []string{"step_every", "step_factor"} {
		switch path := join("optimizer", key); {
		case o.Schedule != "step" && c.uses("optimizer", v, key):
			c.faultOr(setting("optimizer.schedule", "step"), path, "does nothing without optimizer.schedule step; remove it, or set the schedule")
		case o.Schedule == "step" && fieldOf(v, key).IsZero():
			c.fault(path, "is required for optimizer.schedule step; add it")
		}
	}
}

// outputPath checks a value that must be a directory or an s3:// URL.
func (c *checker) outputPath(path, text string) {
	if scheme.MatchString(text) && !strings.HasPrefix(text, outputScheme) {
		c.fault(path, "must be a directory or an s3:// URL, not %q", shorten(text))
	}
}

// optimizerKeys reports keys that belong to another optimizer, and zeros that the optimizer does not
// allow.
func (c *checker) optimizerKeys(j *Job) {
	o := &j.Optimizer
	v := reflect.ValueOf(o).Elem()
	for _, k := range optimizerKeys {
		path := join("optimizer", k.key)
		switch used := c.uses("optimizer", v, k.key); {
		case used && k.kind != o.Kind:
			c.faultOr(setting("optimizer.kind", k.kind), path, "does nothing for %s, only for %s; remove it, or set the kind", c.optimizerName(j), k.kind)
		case k.positive && k.kind == o.Kind && fieldOf(v, k.key).IsZero():
			c.fault(path, "must be more than 0, not 0")
		}
	}
}

// fullBatch checks what goes with a method whose steps are of all rows, and what
// only such a method has.
func (c *checker) fullBatch(j *Job) {
	if c.isBad("optimizer.kind") {
		return
	}
	about := j.Method()
	if !about.Optimizer {
		if j.Run.Tolerance != 0 {
			c.faultOr(setting("optimizer.kind", "lbfgs"), "run.tolerance", "does nothing for %s, only for newton and lbfgs; remove it, or set the kind", c.optimizerName(j))
		}
		return
	}
	method := c.optimizerName(j)
	if about.SelfTuning {
		c.selfTuningMethod(j)
	}
	if j.Optimizer.Rate != 1 {
		c.fault("optimizer.rate", "does nothing for %s, which chooses its own step size; remove it", method)
	}
	if _, given := c.at["run.batch"]; given {
		c.fault("run.batch", "does nothing for %s, which is a full-batch method; remove it", method)
	}
	if j.Run.Tolerance == 0 && about.Tolerance > 0 {
		c.fault("run.tolerance", "must be more than 0, not 0")
	}
	c.requireExactSums(&j.Run, method)
	if j.Run.Stop != nil && !about.SelfTuning {
		c.faultOr(setting("optimizer.kind", "adagrad"), "run.stop", "is not for %s, which stops at run.tolerance; remove it, or set another kind", method)
	}
}

// selfTuningMethod checks the keys of gibbs and stagewise, which choose the regularization and when to
// stop.
func (c *checker) selfTuningMethod(j *Job) {
	method := j.Optimizer.Kind
	if !j.Model.About().SupportsGibbs && !c.isBad("model.kind") {
		c.faultOr(setting("model.kind", "fm"), "optimizer.kind", "%s is only for model.kind %s, and this is %s; remove it, or set the kind", method, orList(kind.Names(func(k *kind.Kind) bool { return k.SupportsGibbs })), j.Model.Kind)
		return
	}
	for _, path := range regularizationKeys {
		if _, given := c.at[path]; given {
			c.faultOr(setting("optimizer.kind", "adagrad"), path, "does nothing for optimizer.kind %s, which chooses the regularization and when to stop; remove it, or set another kind", method)
		}
	}
	if j.Stagewise() {
		if _, given := c.at["run.epochs"]; given {
			c.faultOr(setting("optimizer.kind", "adagrad"), "run.epochs", "does nothing for optimizer.kind %s, which chooses the regularization and when to stop; remove it, or set another kind", method)
		}
		return
	}
	if loss := j.Model.Loss; loss == "poisson" && c.isDefault("model.loss") {
		c.fault("optimizer.kind", "%s is not for counts; remove it, or set it to stagewise", method)
	} else if loss == "softmax" || loss == "poisson" {
		c.fault("model.loss", "%s is not for optimizer.kind %s; remove optimizer.kind, or set it to stagewise", loss, method)
	}
	if j.Model.Init != "" {
		c.faultOr(setting("optimizer.kind", "adagrad"), "model.init", "is not for optimizer.kind %s, which does not support a warm start; remove it, or set another kind", method)
	}
}

func (c *checker) staleness(r *Run) {
	switch {
	case c.isBad("run.consistency"):
	case r.Consistency == "ssp" && r.Staleness == 0:
		c.fault("run.staleness", "must be at least 1 for run.consistency ssp, not 0; a staleness of 0 is bsp")
	case r.Consistency != "ssp" && r.Staleness != 0:
		c.faultOr(setting("run.consistency", "ssp"), "run.staleness", "does nothing for run.consistency %s, only for ssp; remove it, or set the consistency", r.Consistency)
	}
}

func (c *checker) checkpoint(p *Checkpoint) {
	c.outputPath("run.checkpoint.to", p.To)
	if fault := everyFault(p.Every); fault != "" {
		c.fault("run.checkpoint.every", "%s", fault)
	}
	if p.To == "" && c.at == nil { // else its default waits for a valid output
		c.fault("run.checkpoint.to", "must not be empty")
	}
	for _, path := range []string{"run.checkpoint.keep", "run.checkpoint.to"} {
		if _, given := c.at[path]; given && p.Every == off {
			c.fault(path, "does nothing when run.checkpoint.every is off; remove it, or set an interval")
		}
	}
}

// everyFault returns what is wrong with the time between checkpoints.
func everyFault(text string) string {
	if text == off {
		return ""
	}
	every, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return fmt.Sprintf("must be a duration with a unit, such as 30s, 5m or 1h30m, or off, not %q", shorten(text))
	case every < mostOften:
		return fmt.Sprintf("must be at least %s, not %s", formatDuration(mostOften), printable(text))
	case every > leastOften:
		return fmt.Sprintf("must be at most %s, not %s", formatDuration(leastOften), printable(text))
	}
	return ""
}

func (c *checker) stop(j *Job) {
	if c.isBad("run.stop") {
		return
	}
	if j.Data.Test == nil && j.Data.Holdout == 0 && !c.isBad("data.test") && !c.isBad("data.holdout") {
		c.fault("run.stop", "early stopping needs validation data; add data.test or data.holdout")
	}
	metrics := j.Model.RowLoss().Metrics
	if metrics != nil && !slices.Contains(metrics, j.Run.Stop.Metric) {
		c.fault("run.stop.metric", "the model %s has no metric %s; use %s", j.Model.Kind, printable(j.Run.Stop.Metric), orList(metrics))
	}
}
