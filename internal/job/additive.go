package job

import (
	"slices"
	"strings"

	"parley/internal/numeric/basis"
	"parley/internal/numeric/objective"
	"parley/internal/param"
)

// AdditiveOptions holds the keys that make a linear kind an additive model.
type AdditiveOptions struct {
	GAM bool `json:"gam,omitempty" jsonschema_description:"Whether a linear kind is a generalized additive model: a curve for each numeric feature, and pairwise interactions; false by default."`
	// Interactions is nil for auto.
	Interactions *int `json:"interactions,omitempty" jsonschema:"minimum=0,maximum=1000,auto" jsonschema_description:"Maximum number of pairwise interactions of model.gam; auto (the default) adds them while the validation loss falls."`
	// Basis has the terms of the model, once the data is known.
	Basis *basis.Basis `json:"basis,omitempty" jsonschema:"-"`
}

// additiveTolerance is the default of run.tolerance of an additive model.
const additiveTolerance = 1e-3

// hasCurve reports whether the job file asks for a curve of the feature.
func (f Feature) hasCurve() bool { return f.Spline != 0 || f.Monotone != "" }

// SearchSpace returns the arguments of parley tune for a command without any. The caller may change the result.
func (m *Model) SearchSpace() []string {
	if m.GAM {
		return []string{"model.l2=1e-7..1e-1", "model.interactions=0..32"}
	}
	// The useful range of model.l2 depends on the scale of a custom loss, which only the data tells.
	return slices.DeleteFunc(slices.Clone(m.About().Space), func(dimension string) bool {
		return m.Loss.Formula() != nil && strings.HasPrefix(dimension, "model.l2=")
	})
}

// Additive reports whether the job asks for curves, by model.gam or for some of its features.
func (j *Job) Additive() bool { return j.additiveKey() != "" }

// SetsAdditiveTolerance reports whether an additive job has a run.tolerance other than its default. That tolerance
// also holds if the job ends up with a plain linear model.
func (j *Job) SetsAdditiveTolerance() bool {
	return j.Additive() && j.Run.Tolerance != additiveTolerance
}

// CheckCurves rejects a job that would lose the curves of the model that it continues.
func (j *Job) CheckCurves(earlier *Model) error {
	if earlier.Basis.HasTerms() && !j.Additive() {
		return param.Errorf(param.Invalid, "%s is an additive model, with curves: set model.gam to true, or use "+
			"another model", j.Model.Init)
	}
	return nil
}

// CurveOverrides returns the overrides with which a job passes CheckCurves for the trained model m.
func (m *Model) CurveOverrides() []string {
	if m.Basis.HasTerms() {
		return []string{"model.gam=true"}
	}
	return nil
}

// additiveKey returns a key that asks for curves, or "".
func (j *Job) additiveKey() string {
	i := slices.IndexFunc(j.Data.Features, Feature.hasCurve)
	switch {
	case j.Model.GAM:
		return "model.gam"
	case i < 0 || j.Model.About().Monotone:
		return ""
	case j.Data.Features[i].Spline != 0:
		return join(itemOf("data.features", i), "spline")
	}
	return join(itemOf("data.features", i), "monotone")
}

// withoutCurves is the advice that makes the job's model a plain linear one.
func (j *Job) withoutCurves() string {
	var steps []string
	if j.Model.GAM {
		steps = append(steps, "set gam: false in model")
	}
	if j.Model.Interactions != nil {
		steps = append(steps, "remove model.interactions")
	}
	if slices.ContainsFunc(j.Data.Features, Feature.hasCurve) {
		steps = append(steps, "remove spline and monotone from data.features")
	}
	return strings.Join(steps, " and ")
}

// additive rejects what an additive model cannot be combined with.
func (c *checker) additive(j *Job) {
	m, key := &j.Model, j.additiveKey()
	if m.Interactions != nil && !m.GAM && !c.isBad("model.gam") {
		c.idleOr(setting("model.gam", "true"), "model.interactions", "does nothing without model.gam; remove it, or set model.gam to true")
	}
	if m.Basis != nil {
		if err := m.Basis.Check(); err != nil {
			c.fault("model.basis", "%v", err)
		}
	}
	switch {
	case key == "":
		return
	case !m.About().IsConvex():
		c.idle(key, "is only for linear models, and model.kind is %s; %s", m.Kind, j.withoutCurves())
		return
	case j.IsStream():
		c.fault(key, "is not for streams, since curves are fitted in several passes; %s, and use bins and crosses", j.withoutCurves())
		return
	case j.Data.Hash != nil || j.Data.Train.Format == "vw":
		c.fault(key, "is not for hashed features (data.hash, or the format vw), whose columns mix features; %s", j.withoutCurves())
	}
	for _, other := range []struct {
		path string
		set  bool
	}{
		{"model.l1", m.L1 != 0}, {"model.loss.expression", m.Loss.Formula() != nil},
		{"model.inference", m.Inference}, {"model.penalize_bias", m.PenalizeBias && m.Basis == nil},
	} {
		if other.set {
			c.fault(other.path, "cannot be used together with %s; %s, or remove it", key, j.withoutCurves())
		}
	}
	if j.Optimizer.Kind != "lbfgs" && m.Basis == nil && !m.Inference {
		c.fault("optimizer.kind", "must be lbfgs with %s, not %s; %s, or remove it", key, printable(j.Optimizer.Kind), j.withoutCurves())
	}
	for i, f := range j.Data.Features {
		if f.Monotone != "" && m.RowLoss().Labels == objective.Classes {
			c.fault(join(itemOf("data.features", i), "monotone"), "is not for model.kind softmax, which has a curve for each class; remove it")
		}
	}
}

// curveOptions checks the options of a numeric feature that has a curve.
func (c *checker) curveOptions(path string, f *Feature) {
	if f.Bins != 0 && f.hasCurve() {
		var keys []string
		if f.Spline != 0 {
			keys = append(keys, "spline")
		}
		if f.Monotone != "" {
			keys = append(keys, "monotone")
		}
		c.fault(join(path, "bins"), "cannot be used together with %s; keep one of them", strings.Join(keys, " and "))
	}
}
