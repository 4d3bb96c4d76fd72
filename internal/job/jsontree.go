package job

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	yaml "go.yaml.in/yaml/v4"

	"parley/internal/process/panics"
)

// JSON is nearly a subset of YAML, but the YAML library refuses much that JSON libraries write: long lines, surrogate
// pairs, indentation by tabs, and some characters in strings. So a job in JSON has its own reader, which builds the same
// tree.

// byteOrderMark begins the UTF-8 files of some Windows programs.
const byteOrderMark = "\uFEFF"

// maxJSONDepth bounds the nesting of lists and objects. No job has more than a few levels.
const maxJSONDepth = 100

// isJSON reports whether text is one JSON value in UTF-8.
func isJSON(text []byte) bool {
	return json.Valid(bytes.TrimPrefix(text, []byte(byteOrderMark))) && utf8.Valid(text)
}

// jsonStart matches a text that is meant to be a JSON object. YAML in braces rarely quotes its keys.
var jsonStart = regexp.MustCompile(`^\x{FEFF}?\s*\{\s*"`)

// reportJSONSyntaxError reports where a text stops being JSON.
func (r *faultCollector) reportJSONSyntaxError(text []byte) {
	j := newJSONReader(r, text, textPosition{})
	err := json.Unmarshal(j.text, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		j.advanceTo(int(syntax.Offset) - 1)
	}
	r.add(j.at, "", "invalid JSON at column %d: %s", j.at.column, printable(err.Error()))
}

// jsonReader converts valid JSON into the tree of the YAML library, with the line and column of each value.
type jsonReader struct {
	*faultCollector
	text    []byte
	decoder *json.Decoder
	offset  int          // in text
	at      textPosition // of offset
}

func newJSONReader(r *faultCollector, text []byte, at textPosition) *jsonReader {
	text = bytes.TrimPrefix(text, []byte(byteOrderMark))
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	start := textPosition{override: at.override, line: 1, column: 1}
	return &jsonReader{faultCollector: r, text: text, decoder: decoder, at: start}
}

// advanceTo moves the position forward to an offset. Columns count characters.
func (j *jsonReader) advanceTo(offset int) {
	for ; j.offset < offset; j.offset++ {
		switch b := j.text[j.offset]; {
		case b == '\n':
			j.at.line++
			j.at.column = 1
		case utf8.RuneStart(b):
			j.at.column++
		}
	}
}

// next returns the next token with its source text, and moves the position to its start.
func (j *jsonReader) next() (token json.Token, source []byte) {
	from := j.decoder.InputOffset()
	token = panics.Must(j.decoder.Token()) // the text is valid
	end := int(j.decoder.InputOffset())
	source = bytes.TrimLeft(j.text[from:end], " \t\r\n,:")
	j.advanceTo(end - len(source))
	return token, source
}

// value reads the next value, which is inside depth lists and objects. It returns nil after a fault.
func (j *jsonReader) value(depth int) *yaml.Node {
	token, source := j.next()
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: tagOf(token), Line: j.at.line, Column: j.at.column}
	switch token := token.(type) {
	case json.Delim:
		n.Kind = yaml.MappingNode
		if token == '[' {
			n.Kind = yaml.SequenceNode
		}
		n.Style = yaml.FlowStyle
		if !j.readContent(n, depth+1) {
			return nil
		}
	case string:
		if strings.ContainsRune(token, utf8.RuneError) && hasLoneSurrogate(source) {
			j.add(j.at, "", "the string at column %d has half of a surrogate pair, which is no character: %s",
				j.at.column, printable(string(source)))
			return nil
		}
		n.Value = token
		n.Style = yaml.DoubleQuotedStyle
	default: // numbers, true, false and null mean the same in YAML
		n.Value = string(source)
	}
	return n
}

// tagOf returns the tag that YAML gives to the value that begins with a JSON token.
func tagOf(token json.Token) string {
	switch token := token.(type) {
	case json.Delim:
		if token == '[' {
			return "!!seq"
		}
		return "!!map"
	case string:
		return "!!str"
	case bool:
		return "!!bool"
	case json.Number:
		_, notSigned := token.Int64()
		_, notUnsigned := strconv.ParseUint(token.String(), 10, 64)
		if notSigned != nil && notUnsigned != nil {
			return "!!float"
		}
		return "!!int"
	}
	return "!!null"
}

// readContent reads the items of a list, or the keys and values of an object, and its closing bracket. It reports
// whether there was no fault.
func (j *jsonReader) readContent(n *yaml.Node, depth int) bool {
	if depth > maxJSONDepth {
		j.add(j.at, "", "lists and objects are nested more than %d deep at column %d", maxJSONDepth, j.at.column)
		return false
	}
	for j.decoder.More() {
		child := j.value(depth)
		if child == nil {
			return false
		}
		n.Content = append(n.Content, child)
	}
	j.next()
	return true
}

// jsonEscape matches one escape in a JSON string, or a surrogate pair. Its group is a surrogate outside of a pair.
var jsonEscape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|(\\ud[89a-f]..)|\\.`)

// hasLoneSurrogate reports whether a quoted JSON string has an escape that encoding/json silently replaces by U+FFFD.
func hasLoneSurrogate(quoted []byte) bool {
	for _, match := range jsonEscape.FindAllSubmatch(quoted, -1) {
		if match[1] != nil {
			return true
		}
	}
	return false
}
