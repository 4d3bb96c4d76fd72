package job

import (
	"reflect"
	"strings"
)

// shortForms names the key that a scalar in place of a mapping sets: label: y is short for label: {column: y}.
var shortForms = map[reflect.Type]string{
	reflect.TypeFor[Data]():      "train",
	reflect.TypeFor[Source]():    "path",
	reflect.TypeFor[Label]():     "column",
	reflect.TypeFor[Column]():    "column",
	reflect.TypeFor[Weight]():    "column",
	reflect.TypeFor[Text]():      "field",
	reflect.TypeFor[StopWords](): "language",
	reflect.TypeFor[Hash]():      "bits",
	reflect.TypeFor[Model]():     "kind",
	reflect.TypeFor[Optimizer](): "kind",
}

// expandShortForm turns n into a mapping if it is the short form of type t. t is nil for an unknown key.
func (n *yamlNode) expandShortForm(t reflect.Type) {
	if t == nil || n.shape == mapping || n.isNull() {
		return
	}
	if t == lossType || t == splitType { // an override of a key below them replaces the name of a loss, or random
		*n = yamlNode{at: n.at, shape: mapping}
		return
	}
	if t == reflect.TypeFor[StopWords]() && n.shape == list { // a list is short for {language: none, words: list}
		words, none := *n, yamlNode{at: n.at, tag: "!!str", text: "none"}
		*n = yamlNode{at: n.at, shape: mapping, entries: []mappingEntry{{"language", n.at, &none}, {"words", n.at, &words}}}
		return
	}
	key, ok := shortForms[derefType(t)]
	if derefType(t) == reflect.TypeFor[Threshold]() {
		key, ok = thresholdKey(n), true
	}
	if ok && (n.shape == scalar || typeOfKey(t, key) == namesType) {
		value := *n
		*n = yamlNode{at: n.at, shape: mapping, entries: []mappingEntry{{key, n.at, &value}}}
	}
}

// wantsText reports whether the value of an override is taken as a literal string, and not parsed as YAML.
func wantsText(path, value string) bool {
	if v := strings.TrimSpace(value); takesColumnList(path) && strings.HasPrefix(v, "[") && strings.HasSuffix(v, "]") {
		return false
	}
	t := typeAt(path)
	isMap := strings.HasPrefix(strings.TrimSpace(value), "{") || strings.Contains(value+" ", ": ") || strings.Contains(value, ":\n")
	for t != nil && derefType(t).Kind() == reflect.Struct && !isMap {
		key, ok := shortForms[derefType(t)]
		if !ok || t == reflect.TypeFor[StopWords]() {
			return false
		}
		t = typeOfKey(t, key)
	}
	if t == reflect.TypeFor[Start]() || t == reflect.TypeFor[ClassWeight]() || t == argumentType ||
		t == lossType && isMap {
		return false
	}
	return t != nil && t.Kind() == reflect.String || t == namesType && !strings.HasPrefix(strings.TrimSpace(value), "[")
}

// normalizeOverrides removes spaces around the = of overrides, also where a shell has split the arguments there. It
// also spells data.split=null as a job file does.
func normalizeOverrides(overrides []string) []string {
	var all []string
	for _, text := range overrides {
		if n := len(all); n > 0 && continuesOverride(all[n-1], text) {
			all[n-1] += text
		} else {
			all = append(all, text)
		}
	}
	for i, text := range all {
		path, value, found := cutOverride(text)
		// Leave a path that is valid as it stands: a name in a mapping such as data.label.map may end with a space.
		if short := strings.TrimSpace(path); found && short != path && short != "" && typeAt(path) == nil {
			all[i] = short + "=" + strings.TrimSpace(value)
		}
		// Removing this key would leave the split to be chosen again.
		if all[i] == "data.split=null" || all[i] == "data.split=~" {
			all[i] = "data.split=" + randomSplit
		}
	}
	return all
}

// continuesOverride reports whether two arguments are the parts of one override.
func continuesOverride(before, text string) bool {
	if !strings.Contains(before, "=") {
		return strings.HasPrefix(text, "=")
	}
	return strings.HasSuffix(before, "=") && strings.Count(before, "=") == 1 && !strings.Contains(text, "=")
}
