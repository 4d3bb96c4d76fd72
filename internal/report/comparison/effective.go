package comparison

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/job/kind"
)

// Effective returns the run with only those settings that a job file can have and that its training method has
// used. Addresses have no secrets, also if an earlier release has stored them.
func (r *Run) Effective() *Run {
	e := *r
	e.Settings = map[string]json.RawMessage{}
	for key, value := range r.Settings {
		if !isInternal(key) && !r.ignores(key) {
			e.Settings[key] = readable(value)
		}
	}
	return &e
}

// ignores reports whether a setting has no effect on the run. The stored job has a default for every key.
func (r *Run) ignores(key string) bool {
	k := kind.Of(r.Setting("model.kind"))
	fullBatch := k.MethodFor(r.Setting("optimizer.kind")).FullBatch()
	switch {
	case slices.Contains(k.Placeholders, key):
		return true
	case slices.Contains(k.TrainingKeys, key):
		return false
	case strings.HasPrefix(key, "optimizer."):
		return k.Method != "" || fullBatch && key != "optimizer.kind"
	case key == "run.batch":
		return fullBatch
	case key == "run.epochs":
		return fullBatch && r.chosen["optimizer.kind"] && !r.chosen[key] && r.Setting("open.keep_epochs") == ""
	}
	return false
}

// readable returns a value without secrets, and without escapes for < > and &.
func readable(value json.RawMessage) json.RawMessage {
	var x any
	d := json.NewDecoder(bytes.NewReader(value))
	d.UseNumber()
	d.Decode(&x) // flatten has written it
	if text, ok := x.(string); ok {
		x = job.Location(text).String()
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.Encode(x)
	return bytes.TrimSpace(b.Bytes())
}

// Setting returns a string as it is, any other value as JSON, and "" if the run lacks the key.
func (r *Run) Setting(key string) string {
	var text string
	if json.Unmarshal(r.Settings[key], &text) == nil {
		return text
	}
	return string(r.Settings[key])
}
