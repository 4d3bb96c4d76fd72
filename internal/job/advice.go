package job

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/linalg/buffer"
)

// alternative records that the text of a fault ends with ", or " and the advice to set another key, so that pruneAdvice
// can test that advice.
type alternative struct {
	fault     int      // its position among the faults
	path      string   // of the fault's key
	overrides []string // each is one way to follow the advice
}

// setting returns an override for each value of a key.
func setting(key string, values ...string) []string {
	return buffer.Map(values, func(value string) string { return key + "=" + value })
}

// faultOr is fault for a text that ends with an alternative.
func (r *faultCollector) faultOr(overrides []string, path, format string, args ...any) {
	if overrides != nil && !r.isBad(path) && !r.full() {
		r.alternatives = append(r.alternatives, alternative{len(r.faults), path, overrides})
	}
	r.fault(path, format, args...)
}

// idle is fault for a key that has no effect in the job, which is valid without it: see Idle.
func (r *faultCollector) idle(path, format string, args ...any) { r.idleOr(nil, path, format, args...) }

// idleOr is idle for a text that ends with an alternative.
func (r *faultCollector) idleOr(overrides []string, path, format string, args ...any) {
	n := len(r.faults)
	r.faultOr(overrides, path, format, args...)
	if len(r.faults) > n {
		r.faults[n].fault.IdleKey = path
	}
}

// pruneAdvice cuts an alternative from its fault's text if following it would not fix the fault, or would cause a new
// one. retry checks the job with one more override.
func (r *faultCollector) pruneAdvice(retry func(override string) *checker) {
	for _, a := range r.alternatives {
		works := func(override string) bool {
			bad := slices.Collect(maps.Keys(retry(override).bad))
			return !slices.ContainsFunc(bad, func(key string) bool { return key == a.path || !r.isBad(key) })
		}
		if f := &r.faults[a.fault].fault; !slices.ContainsFunc(a.overrides, works) {
			f.Text = f.Text[:strings.LastIndex(f.Text, ", or ")]
		}
	}
}

// isDefault reports whether the user is known not to have set a key, so that error messages do not tell them to remove
// it. It is false for a job that was not parsed, where this is unknown.
func (r *faultCollector) isDefault(path string) bool {
	return r.at != nil && !r.given(path)
}

// optimizerName names the optimizer in a message, by the key that has selected it.
func (c *checker) optimizerName(j *Job) string {
	switch name := j.Optimizer.Kind; {
	case !c.isDefault("optimizer.kind"):
		return "optimizer.kind " + name
	case j.Model.About().Method != "":
		return "model.kind " + j.Model.Kind
	case j.Method().Optimizer && c.fullBatchKey(j) != "":
		return "the optimizer of " + c.fullBatchKey(j)
	}
	return "the default optimizer"
}
