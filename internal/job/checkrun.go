package job

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
)

// train checks the constraints of model, optimizer and run that tags cannot express.
func (c *checker) train(j *Job) {
	c.init(j)
	c.startFrom(j)
	if !c.isBad("model.kind") {
		c.modelKeys(j)
		c.classWeight(&j.Model)
		c.weightCounts(j)
		c.minCount(j)
		c.threshold(j)
		c.inference(j)
		c.negativeRate(j)
		c.additive(j)
		c.ownMethod(j)
		c.loss(j)
		c.lossParameters(&j.Model)
		if options, ok := j.Model.options().(validator); ok {
			options.check(c, j)
		}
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
	c.timeLimit(j)
	c.fullBatch(j)
	if j.Run.Checkpoint != nil {
		c.checkpoint(j.Run.Checkpoint)
	}
	if j.Run.Stop != nil {
		c.stop(j)
	}
	if j.Run.Curve != "" && !c.isBad("model.kind") && !j.Method().Validates && !j.PausesForCurve() {
		c.idle("run.curve", "does nothing for this job, which validates each epoch with run.stop, and otherwise none")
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
		c.idle("model.l1", "is only for linear models and nmf, and model.kind is %s; use model.l2 instead", m.Kind)
	case rule != "ftrl" && rule != "lbfgs" && rule != "quasi_newton":
		c.fault("model.l1", "is not supported by the optimizer %s; remove optimizer.kind, so that lbfgs or ftrl is chosen", printable(rule))
	}
}

var hexSHA256 = regexp.MustCompile(`^[0-9a-f]{64}$`)

// init checks the warm start.
func (c *checker) init(j *Job) {
	m := &j.Model
	c.outputPath("model.init", m.Init.Full())
	if m.InitSHA256 != "" && (m.Init == "" || !hexSHA256.MatchString(m.InitSHA256)) {
		c.fault("model.init_sha256", "must be the SHA-256 of model.init, not %q", shorten(m.InitSHA256))
	}
}

// ownersOfModelKeys has the result of kind.With for each key below model. A job is validated for every order of every
// trial, so this is computed only once.
var ownersOfModelKeys = sync.OnceValue(func() map[string][]string {
	owners := map[string][]string{}
	for _, f := range fieldsOf(reflect.TypeFor[Model]()) {
		owners[f.key] = kind.With(f.key)
	}
	return owners
})

// modelKeys reports the keys of other model kinds, and missing keys in a job that was not parsed.
func (c *checker) modelKeys(j *Job) {
	m := &j.Model
	v := reflect.ValueOf(m).Elem()
	for _, f := range fieldsOf(v.Type()) {
		kinds := ownersOfModelKeys()[f.key]
		if kinds == nil || j.IsStream() && m.About().Method == "" && (f.key == "min_count" || f.key == "ttl") {
			continue
		}
		path := join("model", f.key)
		switch fallback, has := m.About().Key(f.key); {
		case f.typ == lossType && m.Loss.Formula() != nil: // more kinds take a formula than a name
		case !has && c.uses("model", v, f.key) && f.key == "min_count":
			c.idle(path, "does nothing for model.kind %s, only for %s; to merge rare categories, set data.min_count instead", m.Kind, orList(kinds))
		case !has && c.uses("model", v, f.key):
			c.idleOr(setting("model.kind", kinds...), path, "does nothing for model.kind %s, only for %s; remove it, or set the kind", m.Kind, orList(kinds))
		case has && fallback != kind.Optional && isEmpty(v.FieldByIndex(f.index)):
			c.fault(path, "is required for model.kind %s; add it", m.Kind)
		}
	}
}

// classWeight rejects balanced classes where the loss is of numbers.
func (c *checker) classWeight(m *Model) {
	if m.ClassWeight != "" && m.OpenLoss == nil && (m.RowLoss().Labels == objective.Numbers || m.RowLoss().Labels == objective.Counts) {
		c.idleOr(setting("model.loss", "logistic"), "model.class_weight", "does nothing for model.loss %s, which has no classes; remove it, or set the loss", m.Loss)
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
		if c.given(path) && lacks(path) {
			c.idle(path, "does nothing for model.kind %s; remove it", m.Kind)
		}
	}
	_, hasPasses := m.About().Key("passes")
	if c.given("run.epochs") && hasPasses && j.Run.Epochs != m.Passes {
		c.idle("run.epochs", "does nothing for model.kind %s; set model.passes", m.Kind)
	}
	for _, path := range []string{"model.l1", "model.l2"} {
		if fieldOf(reflect.ValueOf(m).Elem(), lastOf(path)).Float() != 0 && lacks(path) {
			c.idle(path, "does nothing for model.kind %s; remove it", m.Kind)
		}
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
	if f := m.Loss.Formula(); f != nil {
		c.formula(j, f)
	} else if len(k.Losses) > 1 && m.Loss != "" && !slices.Contains(k.Losses, string(m.Loss)) {
		c.fault("model.loss", "%q is not a loss of model.kind %s; use %s", m.Loss, m.Kind, orList(k.Losses))
	}
}

// admission checks model.min_count and model.ttl, which admit and evict features.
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

// outputPath checks a value that must be a directory or an s3:// URL.
func (c *checker) outputPath(path, text string) {
	if scheme.MatchString(text) && !strings.HasPrefix(text, outputScheme) {
		c.fault(path, "must be a directory or an s3:// URL, not %q", shorten(shown(text)))
	} else if path == outputKey && Location(text).HasSecrets() {
		c.fault(path, "must have no user, password or signature: remove them, and set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
}

func (c *checker) staleness(r *Run) {
	switch {
	case c.isBad("run.consistency"):
	case r.Consistency == "ssp" && r.Staleness == 0:
		c.fault("run.staleness", "must be at least 1 for run.consistency ssp, not 0; a staleness of 0 is bsp")
	case r.Consistency != "ssp" && r.Staleness != 0:
		c.idleOr(setting("run.consistency", "ssp"), "run.staleness",
			"does nothing for run.consistency %s, only for ssp; remove it, or set the consistency", r.Consistency)
	}
}

func (c *checker) checkpoint(p *Checkpoint) {
	c.outputPath("run.checkpoint.to", p.To)
	if fault := intervalFault(p.Every); fault != "" {
		c.fault("run.checkpoint.every", "%s", fault)
	}
	if p.To == "" && c.at == nil { // a parsed job gets the default later
		c.fault("run.checkpoint.to", "must not be empty")
	}
	for _, path := range []string{"run.checkpoint.keep", "run.checkpoint.to"} {
		if c.given(path) && p.Every == off {
			c.idle(path, "does nothing when run.checkpoint.every is off; remove it, or set an interval")
		}
	}
}

// intervalFault returns what is wrong with a checkpoint or publication interval, or "".
func intervalFault(text string) string {
	if text == off {
		return ""
	}
	every, err := time.ParseDuration(text)
	switch {
	case err != nil:
		return fmt.Sprintf("must be a duration with a unit, such as 30s, 5m or 1h30m, or off, not %q", shorten(text))
	case every < minInterval:
		return fmt.Sprintf("must be at least %s, not %s", formatDuration(minInterval), printable(text))
	case every > maxInterval:
		return fmt.Sprintf("must be at most %s, not %s", formatDuration(maxInterval), printable(text))
	}
	return ""
}

func (c *checker) stop(j *Job) {
	if c.isBad("run.stop") {
		return
	}
	if j.Data.Test == nil && !j.HoldsOut() && !c.isBad("data.test") && !c.isBad("data.holdout") {
		c.fault("run.stop", "early stopping needs validation data; add data.test or data.holdout")
	}
	metrics := j.Model.Metrics()
	if metrics != nil && !slices.Contains(metrics, j.Run.Stop.Metric) {
		advice := orList(metrics)
		if j.Model.About().RunsCode && len(j.Model.Targets) == 0 {
			advice += ", or say in model.targets what its outputs predict"
		}
		c.fault("run.stop.metric", "the model %s has no metric %s; use %s", j.Model.Kind, printable(j.Run.Stop.Metric), advice)
	}
}
