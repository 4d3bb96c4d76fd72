package job

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"

	yaml "go.yaml.in/yaml/v4"
)

// IsWhole reports whether the key at a path takes an integer.
func IsWhole(path string) bool {
	t := typeAt(path)
	// A key is a pointer if 0 must differ from unset.
	return t != nil && slices.Contains([]reflect.Kind{reflect.Int, reflect.Uint64, reflect.Int64}, derefType(t).Kind())
}

// Rewrite applies overrides, each key.path=value, to the text of a job file, and keeps its comments. The value null
// removes a key. Load must accept the job with these overrides.
func Rewrite(text []byte, overrides []string) ([]byte, error) {
	doc, err := rewritten(text, overrides)
	if err != nil {
		return nil, err
	}
	text, err = yaml.Dump(doc, yaml.WithV4Defaults(), yaml.WithLineWidth(-1))
	for line := range bytes.Lines(text) {
		if len(line) >= maxLine { // Load would refuse it
			return yaml.Dump(doc, yaml.WithV4Defaults(), yaml.WithLineWidth(120))
		}
	}
	return text, err
}

// rewritten returns the YAML document of a job file with overrides.
func rewritten(text []byte, overrides []string) (*yaml.Node, error) {
	r := newFaultCollector(textSource{overrides: normalizeOverrides(overrides)})
	var doc yaml.Node // the document's own node has the comments at the top and bottom of the file
	if isJSON(text) {
		root := r.document(text, textPosition{})
		if root == nil {
			return nil, r.err()
		}
		doc = yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{root}}
	} else if err := yaml.Load(text, &doc); err != nil {
		return nil, err
	}
	for i, text := range r.overrides {
		path, value, _ := cutOverride(text)
		at := textPosition{override: i + 1, line: 1}
		literal := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value}
		if !isLiteral(path, value) {
			if literal = r.document([]byte(value), at); literal == nil {
				return nil, r.err()
			}
		}
		if literal.Tag == "!!null" {
			removeIn(doc.Content[0], split(path))
		} else if err := setIn(doc.Content[0], split(path), literal); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return &doc, nil
}

// setIn sets the value at a path below n, and creates missing mappings.
func setIn(n *yaml.Node, steps []pathStep, value *yaml.Node) error {
	for i, s := range steps {
		if s.item {
			if n.Kind == yaml.SequenceNode && s.index == len(n.Content) {
				n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"})
			}
			if n.Kind != yaml.SequenceNode || s.index < 0 || s.index >= len(n.Content) {
				return errors.New("the list has no such item")
			}
			n = n.Content[s.index]
		} else {
			n = entryOf(n, s.key)
		}
		if i == len(steps)-1 {
			value.HeadComment, value.LineComment, value.FootComment = n.HeadComment, n.LineComment, n.FootComment
			*n = *value
			return nil
		}
		expandShortFormIn(n, s.typ)
	}
	return nil
}

// removeIn removes the key or item at a path below n, if it exists.
func removeIn(n *yaml.Node, steps []pathStep) {
	for i, s := range steps {
		at, nodes := keyIn(n, s.key), 2
		if s.item {
			at, nodes = s.index, 1
		}
		if at < 0 || at >= len(n.Content) {
			return
		}
		if i == len(steps)-1 {
			n.Content = slices.Delete(n.Content, at, at+nodes)
			return
		}
		n = n.Content[at+nodes-1]
	}
}

// keyIn returns the place of a key in a mapping, or -1.
func keyIn(n *yaml.Node, key string) int {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// entryOf returns the value node of a key in the mapping n. If the key is absent, it is appended with a null value.
func entryOf(n *yaml.Node, key string) *yaml.Node {
	if i := keyIn(n, key); i >= 0 {
		return n.Content[i+1]
	}
	value := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, value)
	return value
}

// expandShortFormIn turns a null or a short form into a mapping, or a null into a list.
func expandShortFormIn(n *yaml.Node, t reflect.Type) {
	if n.Kind == yaml.MappingNode || n.Kind == yaml.SequenceNode {
		return
	}
	out := yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Style: yaml.FlowStyle, HeadComment: n.HeadComment,
		LineComment: n.LineComment, FootComment: n.FootComment}
	if t != nil && t.Kind() == reflect.Slice {
		out.Kind, out.Tag = yaml.SequenceNode, "!!seq"
	} else if key, ok := shortForms[derefType(t)]; ok && n.Tag != "!!null" {
		value := yaml.Node{Kind: yaml.ScalarNode, Tag: n.Tag, Value: n.Value, Style: n.Style}
		out.Content = append(out.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, &value)
	}
	*n = out
}
