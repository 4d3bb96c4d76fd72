package job

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"

	"parley/internal/process/panics"
)

// Origin is a job as the user gave it. The canonical JSON cannot replace it: that has every key, whereas leaving a key
// out has Parley choose its value.
type Origin struct {
	Text      string // the job file
	Overrides []string
}

// Public returns the job file with the overrides applied, to be shown to other users, or "" if there is none. Addresses
// are redacted, and comments are dropped, since they may have secrets too.
func (o Origin) Public() string {
	if o.Text == "" || len(o.Text) > maxBytes {
		return ""
	}
	root, err := rewritten([]byte(o.Text), o.Overrides)
	if err != nil {
		return ""
	}
	return plainYAML(root, shown)
}

// plainYAML formats a tree with one key on each line, and without comments. It applies show to each scalar.
func plainYAML(root *yaml.Node, show func(string) string) string {
	var clean func(n *yaml.Node)
	clean = func(n *yaml.Node) {
		*n = yaml.Node{Kind: n.Kind, Tag: n.Tag, Value: show(n.Value), Content: n.Content}
		if n.Kind == yaml.SequenceNode && len(n.Content) > 0 && n.Content[0].Kind == yaml.ScalarNode {
			n.Style = yaml.FlowStyle
		}
		for _, child := range n.Content {
			clean(child)
		}
	}
	clean(root)
	text, _ := yaml.Dump(root, yaml.WithV4Defaults(), yaml.WithLineWidth(120)) // an empty file is no valid job
	return string(text)
}

// File returns a job file for j, without secrets. It is the job's origin, in which the keys are updated that have
// changed since loading, such as relative paths, the version of a table, or the holdout of a fold. A job without an
// origin, such as one of an earlier release, gets the keys that differ from their defaults.
//
// exact reports whether the file gives the same job. It may not, since no key sets a derived setting.
func (j *Job) File() (text string, exact bool) {
	f, public := new(fileEditor), j.Public()
	if f.load(j.Origin.Public()); f.job == nil {
		f.load("{}")
	}
	// These keys come first, since the defaults of the others follow them.
	for _, key := range []string{"name", "data.train", "model.kind", "run.until", "output", ""} {
		f.update(key, public)
	}
	if j.Origin.Text == "" && !f.job.SameSettings(j) {
		for _, key := range j.evidentKeys() {
			f.set(key, valueAt(j, key).Interface())
		}
		f.update("", public)
	}
	for _, key := range Idle(f.err) {
		f.set(key, nil)
	}
	sameRules := f.job.Run.Rules == j.Run.Rules && f.job.Data.Rules == j.Data.Rules
	return f.text, f.err == nil && sameRules && f.job.SameSettings(j)
}

// evidentKeys returns the main keys of which the derived settings show that the user has given them. Such a key matters
// even if its value is the default.
func (j *Job) evidentKeys() (keys []string) {
	open, isLinear := cmp.Or(j.Auto, &AutoSettings{Given: true}), j.Model.About().AutoTraining
	hasSteps := isLinear && open.Given && !j.Method().FullBatch() && !j.IsStream()
	for key, given := range map[string]bool{
		"optimizer.rate": hasSteps && !open.Rate,
		"run.batch":      hasSteps && !open.Batch,
		"model.loss":     j.Model.Loss != "" && j.AutoLoss == "" && j.Model.OpenLoss == nil,
		"model.l2":       isLinear && !open.L2 && open.SelectedBy == "" && !j.IsStream(),
		"optimizer.kind": isLinear && open.Given && open.SelectedBy == "",
		"run.epochs":     open.KeepEpochs || open.SelectedBy == "run.epochs",
	} {
		if given {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// fileEditor is a job file together with the job that it gives.
type fileEditor struct {
	text string
	job  *Job // it is invalid if err is set
	err  error
}

// load replaces the file, unless text is not even a mapping of keys.
func (f *fileEditor) load(text string) {
	if j, c := parseAndCheck("job.yaml", "job", []byte(text), nil, nil); j != nil {
		defaultPaths(j)
		*f = fileEditor{text, j, c.err()}
	}
}

// set gives a key a value. nil removes the key.
func (f *fileEditor) set(key string, value any) {
	override := key + "=" + string(panics.Must(json.Marshal(value))) // as in Canonical
	if root, err := rewritten([]byte(f.text), []string{override}); err == nil {
		f.load(plainYAML(root, func(s string) string { return s }))
	}
}

// update changes the keys at and below a path whose values differ from those of a job.
func (f *fileEditor) update(path string, to *Job) {
	want := valueAt(to, path)
	differs := func() bool {
		got := valueAt(f.job, path)
		return !got.IsValid() || !reflect.DeepEqual(got.Interface(), want.Interface())
	}
	// The default of a location follows the output, and so is better than an equal value if the file is edited.
	if (want.IsZero() || path == checkpointsKey || path == stageKey) && differs() {
		f.set(path, nil)
	}
	if !differs() {
		return
	}
	section, isSection := isMapping(want.Type())
	switch features, isFeatures := want.Interface().([]Feature); {
	case isFeatures:
		f.set(path, featureEntries(features))
	case !isSection || want.IsZero():
		f.set(path, want.Interface())
	default:
		if !reflect.Indirect(valueAt(f.job, path)).IsValid() {
			f.set(path, struct{}{})
		}
		for _, field := range fieldsOf(section) {
			f.update(join(path, field.key), to)
		}
	}
}

// valueAt returns the field of a key, or the zero Value if the job lacks its section. The path "" is the whole job.
func valueAt(j *Job, path string) reflect.Value {
	v := reflect.ValueOf(j)
	for _, key := range strings.FieldsFunc(path, func(c rune) bool { return c == '.' }) {
		if v = reflect.Indirect(v); v.IsValid() {
			v = fieldOf(v, key)
		}
	}
	return v
}

// featureEntries returns features as a job file has them, with lists of columns in place of Feature.More.
func featureEntries(features []Feature) (entries []map[string]any) {
	for _, f := range features {
		entry, v := map[string]any{}, reflect.ValueOf(f)
		for _, field := range fieldsOf(v.Type()) {
			switch value := v.FieldByIndex(field.index); {
			case value.IsZero() || fmt.Sprint(value) == field.rule.fallback:
			case f.More != nil && slices.Contains(listKinds, field.key):
				entry[field.key] = f.Columns()
			default:
				entry[field.key] = value.Interface()
			}
		}
		entries = append(entries, entry)
	}
	return entries
}

// WithOutput returns a copy of the job with another output, which also takes its checkpoints and staged data.
func (j *Job) WithOutput(output string) *Job {
	moved := *j
	moved.Output, moved.Data.Stage = output, ""
	moved.Run.Checkpoint = new(*j.Run.Checkpoint)
	moved.Run.Checkpoint.To = ""
	defaultPaths(&moved)
	return &moved
}
