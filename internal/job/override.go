package job

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// quotedName matches a key path whose last name has an equals sign, and so is quoted: data.read."a=b"=ignore.
var quotedName = regexp.MustCompile(`^([^="]+\.)("(?:[^"\\]|\\.)*=(?:[^"\\]|\\.)*")=`)

// cutOverride returns the key path and the value of an override.
func cutOverride(text string) (path, value string, found bool) {
	if m := quotedName.FindStringSubmatch(text); m != nil {
		if name, err := strconv.Unquote(m[2]); err == nil {
			return m[1] + name, text[len(m[0]):], true
		}
	}
	return strings.Cut(text, "=")
}

// ReadOverride returns the override that sets data.read for one column, whatever its name.
func ReadOverride(column, reading string) string {
	if strings.Contains(column, "=") {
		column = strconv.Quote(column)
	}
	return "data.read." + column + "=" + reading
}

// override applies the overrides to the tree.
func (r *faultCollector) override(tree *yamlNode) {
	for i, text := range r.overrides {
		path, value, ok := cutOverride(text)
		at := textPosition{override: i + 1, line: 1}
		switch {
		case !utf8Text(text):
			r.add(at, "", "must be UTF-8 text on one line")
		case len(text) > maxLine:
			r.add(at, "", "is longer than 64 KiB")
		case !ok || path == "" || scheme.MatchString(text):
			r.add(at, "", "must be key.path=value, such as run.epochs=3")
		case path == "data.features.min_count" || path == "data.features[].min_count":
			r.add(at, path, "needs an item, such as data.features[0].min_count; for all categories, set data.min_count")
		case strings.TrimSpace(value) == "":
			r.add(at, path, "has no value; write %s=VALUE, or %s=null for the default", printable(path), printable(path))
		default:
			if v := r.overrideValue(path, value, at); v != nil {
				r.put(tree, path, v)
			}
		}
	}
}

// overrideValue parses the value of an override. For a string key it is taken literally, such as *.svm or 2024.
func (r *faultCollector) overrideValue(path, value string, at textPosition) *yamlNode {
	literal := &yamlNode{at: at, tag: "!!str", text: value}
	if isLiteral(path, value) {
		return literal
	}
	doc := r.document([]byte(value), at)
	if doc == nil {
		return nil
	}
	if doc.Kind == 0 { // a comment
		return literal
	}
	return r.convert(doc, path, at.override)
}

// isLiteral reports whether the value of an override is a string as it stands: it is neither null nor quoted.
func isLiteral(path, value string) bool {
	return value != "null" && value != "~" && strings.IndexAny(value, `"'`) != 0 && wantsText(path, value)
}

// put sets the value at path to v, or removes it if v is null. It creates missing mappings, and can append to a list.
func (r *faultCollector) put(tree *yamlNode, path string, v *yamlNode) {
	steps := split(path)
	for i, s := range steps {
		last := i == len(steps)-1
		if i > 0 {
			tree.expandShortForm(steps[i-1].typ)
		}
		if fault := tree.prepareFor(s); fault != "" {
			r.add(v.at, path, "%s %s", printable(joinSteps(steps[:i])), fault)
			return
		}
		missing := tree.child(s) == nil
		switch {
		case v.isNull() && (last || missing):
			tree.remove(s)
			return
		case last:
			tree.set(s, v)
		case missing:
			tree.set(s, &yamlNode{at: v.at, tag: "!!null"})
		}
		tree = tree.child(s)
	}
}

// prepareFor turns a null n into the mapping or list that step s needs. It returns why s does not apply to n, or "".
func (n *yamlNode) prepareFor(s pathStep) string {
	want, noun := mapping, "a mapping of keys"
	if s.item {
		want, noun = list, "a list"
	}
	if n.isNull() {
		*n = yamlNode{at: n.at, shape: want}
	}
	switch {
	case n.shape != want:
		return fmt.Sprintf("is %s, not %s", n, noun)
	case s.item && s.index < 0:
		return "is a list: say which item, such as [0]"
	case s.item && s.index > len(n.items):
		return fmt.Sprintf("has %d items, so the next is [%d]", len(n.items), len(n.items))
	}
	return ""
}

// child returns the value at step s of n, or nil.
func (n *yamlNode) child(s pathStep) *yamlNode {
	if s.item && s.index < len(n.items) {
		return n.items[s.index]
	}
	if e := n.find(s.key); e != nil {
		return e.value
	}
	return nil
}

// set replaces or adds the value at step s of n.
func (n *yamlNode) set(s pathStep, v *yamlNode) {
	switch e := n.find(s.key); {
	case s.item && s.index < len(n.items):
		n.items[s.index] = v
	case s.item:
		n.items = append(n.items, v)
	case e != nil:
		*e = mappingEntry{s.key, v.at, v}
	default:
		n.entries = append(n.entries, mappingEntry{s.key, v.at, v})
	}
}

func (n *yamlNode) remove(s pathStep) {
	if s.item {
		if s.index < len(n.items) {
			n.items = slices.Delete(n.items, s.index, s.index+1)
		}
		return
	}
	n.entries = slices.DeleteFunc(n.entries, func(e mappingEntry) bool { return e.key == s.key })
}
