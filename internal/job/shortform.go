package job

import (
	"reflect"
	"strings"
)

// shortForms are the mappings that may be written as one value, with the key that it is
// for: label: bought is short for label: {column: bought}.
var shortForms = map[reflect.Type]string{
	reflect.TypeFor[Data]():      "train",
	reflect.TypeFor[Source]():    "path",
	reflect.TypeFor[Label]():     "column",
	reflect.TypeFor[Column]():    "column",
	reflect.TypeFor[Weight]():    "column",
	reflect.TypeFor[Text]():      "field",
	reflect.TypeFor[Hash]():      "bits",
	reflect.TypeFor[Model]():     "kind",
	reflect.TypeFor[Optimizer](): "kind",
}

// expandShortForm makes a mapping of n if it is the short form of one. The value of n is to be of
// type t, which is nil for none that a job has.
func (n *yamlNode) expandShortForm(t reflect.Type) {
	if t == nil || n.shape == mapping || n.isNull() {
		return
	}
	key, ok := shortForms[derefType(t)]
	if derefType(t) == reflect.TypeFor[Threshold]() {
		key, ok = thresholdKey(n), true
	}
	if ok && (n.shape == scalar || kindOfKey(t, key) == namesType) {
		value := *n
		*n = yamlNode{at: n.at, shape: mapping, entries: []mappingEntry{{key, n.at, &value}}}
	}
}

// wantsText reports whether the key at path takes a text, or a mapping whose short form is
// one.
func wantsText(path, value string) bool {
	if v := strings.TrimSpace(value); takesColumnList(path) && strings.HasPrefix(v, "[") && strings.HasSuffix(v, "]") {
		return false
	}
	t, inYAML := typeAt(path), strings.HasPrefix(strings.TrimSpace(value), "{") || strings.Contains(value+" ", ": ") || strings.Contains(value, ":\n")
	for t != nil && derefType(t).Kind() == reflect.Struct && !inYAML {
		key, ok := shortForms[derefType(t)]
		if !ok {
			return false
		}
		t = kindOfKey(t, key)
	}
	if t == reflect.TypeFor[Start]() || t == reflect.TypeFor[ClassWeight]() {
		return false
	}
	return t != nil && t.Kind() == reflect.String || t == namesType && !strings.HasPrefix(strings.TrimSpace(value), "[")
}

// normalizeOverrides returns overrides as key=value, without the spaces that people put around the =. A
// shell makes several arguments of them.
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
		path, value, found := strings.Cut(text, "=")
		if short := strings.TrimSpace(path); found && short != path && short != "" && typeAt(path) == nil { // a name of a mapping may end with a space
			all[i] = short + "=" + strings.TrimSpace(value)
		}
	}
	return all
}

// continuesOverride reports whether two arguments are one override with a space in it: neither is one
// by itself.
func continuesOverride(before, text string) bool {
	if !strings.Contains(before, "=") {
		return strings.HasPrefix(text, "=")
	}
	return strings.HasSuffix(before, "=") && strings.Count(before, "=") == 1 && !strings.Contains(text, "=")
}
