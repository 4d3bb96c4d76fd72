package job

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	yaml "go.yaml.in/yaml/v4"
)

// yamlNode is a value in the job file, with its position.
type yamlNode struct {
	at      textPosition
	shape   nodeShape
	tag     string         // of a scalar: !!int, !!str, ...
	text    string         // of a scalar, without quotes
	entries []mappingEntry // of a mapping
	items   []*yamlNode    // of a list
}

// mappingEntry is a key and its value in a YAML mapping.
type mappingEntry struct {
	key   string
	at    textPosition
	value *yamlNode
}

// nodeShape says whether a yamlNode is a scalar, a mapping or a list.
type nodeShape int

const (
	scalar nodeShape = iota
	mapping
	list
)

// String describes the value for "must be X, not VALUE".
func (n *yamlNode) String() string {
	switch {
	case n.shape == mapping:
		return "a mapping"
	case n.shape == list:
		return "a list"
	case n.tag == "!!str":
		return fmt.Sprintf("%q", shorten(n.text))
	}
	return printable(n.text)
}

// isNull reports whether the value was left out or is null.
func (n *yamlNode) isNull() bool { return n.shape == scalar && n.tag == "!!null" }

// find returns the entry of a mapping with the key.
func (n *yamlNode) find(key string) *mappingEntry {
	i := slices.IndexFunc(n.entries, func(e mappingEntry) bool { return e.key == key })
	if i < 0 {
		return nil
	}
	return &n.entries[i]
}

// parse parses the job file. It returns nil after a fatal fault.
func (r *faultCollector) parse(text []byte) *yamlNode {
	doc := r.fileDocument(text)
	if doc == nil {
		return nil
	}
	at := textPosition{line: max(1, doc.Line), column: doc.Column}
	switch {
	case doc.Kind == 0 || doc.Kind == yaml.ScalarNode && doc.Value == "" && doc.ShortTag() == "!!null":
		r.add(textPosition{}, "", "the file is empty; a job needs at least data.train.path, model.kind and output")
	case doc.Kind == yaml.AliasNode || doc.Kind == yaml.MappingNode:
		return r.convert(doc, "", 0)
	default:
		r.add(at, "", "the file is not a mapping of keys; write lines such as \"output: runs/a9a\"")
	}
	return nil
}

// fileDocument is document for a whole job file.
func (r *faultCollector) fileDocument(text []byte) *yaml.Node {
	if isJSON(text) {
		return r.document(text, textPosition{})
	}
	if jsonStart.Match(text) && utf8.Valid(text) {
		// YAML forgives some mistakes in JSON, such as a final comma. If it fails too, JSON's error is the useful one.
		doc := newFaultCollector(r.textSource).yamlFileDocument(text)
		if doc == nil {
			r.reportJSONSyntaxError(text)
		}
		return doc
	}
	return r.yamlFileDocument(text)
}

func (r *faultCollector) yamlFileDocument(text []byte) *yaml.Node {
	if !r.readable(text) {
		return nil
	}
	return r.document(text, textPosition{})
}

// convert converts the document of the job file, or of an override at path. It returns nil after a fatal fault.
func (r *faultCollector) convert(doc *yaml.Node, path string, override int) *yamlNode {
	c := yamlConverter{faultCollector: r, override: override}
	tree := c.node(doc, path)
	if c.refused {
		return nil
	}
	return tree
}

// maxLine bounds a line of a job file in YAML, in bytes: the YAML library's time for a
// line grows with the square of its length (5 s for one of 1 MiB).
const maxLine = 64 << 10

// readable checks that text is UTF-8 without control characters and overlong lines.
func (r *faultCollector) readable(text []byte) bool {
	line := 1
	for i, start := 0, 0; i < len(text); {
		c, size := utf8.DecodeRune(text[i:])
		switch {
		case c == utf8.RuneError && size == 1:
			r.add(textPosition{line: line}, "", "byte 0x%02x is not UTF-8; save the job file as UTF-8 text", text[i])
			return false
		case c == '\n':
			line++
			start = i + 1
		case c == '\uFFFE' || c == '\uFFFF' || unicode.IsControl(c) && c != '\t' && c != '\r' && c != '\u0085':
			r.add(textPosition{line: line}, "", "control character %U: this is not a text file; a job file is YAML", c)
			return false
		case i-start >= maxLine:
			r.add(textPosition{line: line}, "", "this line is longer than 64 KiB; break it after a comma, or write the job as JSON")
			return false
		}
		i += size
	}
	return true
}

// document parses one YAML or JSON document. The node has Kind 0 if text is empty, and is nil after a fault.
func (r *faultCollector) document(text []byte, at textPosition) *yaml.Node {
	if isJSON(text) {
		return newJSONReader(r, text, at).value(0)
	}
	loader, err := yaml.NewLoader(bytes.NewReader(text))
	if err != nil {
		r.add(at, "", "cannot be read as YAML: %v", err)
		return nil
	}
	var first, second yaml.Node
	if err = loader.Load(&first); errors.Is(err, io.EOF) {
		return &yaml.Node{}
	}
	if err == nil {
		err = loader.Load(&second)
	}
	switch {
	case err == nil:
		at.line = second.Line
		r.add(at, "", "a second document begins here; a job file holds one job, so remove it and what follows")
	case !errors.Is(err, io.EOF):
		r.reportSyntaxError(text, at, err)
	default:
		return first.Content[0]
	}
	return nil
}

// reportSyntaxError reports what the YAML parser did not understand.
func (r *faultCollector) reportSyntaxError(text []byte, at textPosition, err error) {
	var e *yaml.LoadError
	if !errors.As(err, &e) {
		r.add(at, "", "invalid YAML: %s", printable(err.Error()))
		return
	}
	at.line, at.column = e.Mark.Line, e.Mark.Column
	switch c := byteAt(text, e.Mark.Line, e.Mark.Column); {
	case strings.HasPrefix(e.Message, "unknown anchor"):
		r.add(at, "", "%s", aliasFault)
	case c == '\t' && strings.HasPrefix(e.Message, "found character"):
		r.add(at, "", "a tab in the indentation; YAML allows only spaces there")
	case strings.HasPrefix(e.Message, "found character") && c != 0:
		r.add(at, "", "invalid YAML: a value cannot start with %c; put it in quotes", c)
	case e.ContextMsg != "" && e.ContextMark.Line > 0 && at.override == 0:
		r.add(at, "", "invalid YAML: %s %s that starts on line %d", printable(e.Message), e.ContextMsg, e.ContextMark.Line)
	default:
		r.add(at, "", "invalid YAML: %s", printable(e.Message))
	}
}

// byteAt returns a byte of text by its line and column, or 0.
func byteAt(text []byte, line, column int) byte {
	for ; line > 1; line-- {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	if column < 1 || column > len(text) {
		return 0
	}
	return text[column-1]
}
