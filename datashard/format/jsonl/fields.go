package jsonl

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

const (
	maxFields = 10_000
	maxName   = 1000 // bytes; a longer key is data and not a name
)

// Fields returns the names of up to 10,000 fields of text, in order of first occurrence. A field counts if it is a
// string, number or boolean in some line, or if it is null and never an object or array. So a field that is null in the
// first lines keeps its position. Lines that are not JSON objects, keys of more than 1,000 bytes and fields that cannot
// be named are ignored. text may begin with a byte order mark, and its last line may lack the newline.
//
// Jobs with data rules before version 4 use these fields as their columns. Later jobs use Schema.Columns.
func Fields(text []byte) []string {
	f := &fieldList{seen: make(map[string]fieldKind)}
	text = bytes.TrimPrefix(text, byteOrderMark)
	whole := bytes.LastIndexByte(text, '\n') + 1
	f.lines(text[:whole])
	if whole < len(text) {
		f.lines(append(bytes.Clone(text[whole:]), '\n'))
	}
	return slices.DeleteFunc(f.names, func(name string) bool { return f.seen[name] == container })
}

// fieldKind is the most informative kind of value that a field has had so far.
type fieldKind uint8

const (
	never fieldKind = iota
	null
	container // an object or array
	scalar
)

// fieldList collects field names.
type fieldList struct {
	names   []string // the fields that are scalars, or were null when first seen
	seen    map[string]fieldKind
	changes []fieldChange // what the current line has changed in seen
	prefix  []byte        // the path of the current object, which begins the names of its members
	key     []byte
}

// fieldChange records the previous kind of a field, so that a malformed line can be undone.
type fieldChange struct {
	name   string
	before fieldKind
}

func (f *fieldList) lines(text []byte) {
	for i := 0; i < len(text) && len(f.names) < maxFields; {
		end := i + bytes.IndexByte(text[i:], '\n') + 1
		s, known := scanner{text: text, i: skipBlanks(text, i)}, len(f.names)
		f.prefix, f.changes = f.prefix[:0], f.changes[:0]
		if !utf8.Valid(text[i:end]) || !s.line(f) {
			for _, c := range slices.Backward(f.changes) {
				f.seen[c.name] = c.before
			}
			f.names = f.names[:known]
		}
		i = end
	}
}

// member adds the name of a value, or those of its members.
func (f *fieldList) member(s *scanner, start, end int, escaped bool, depth int) bool {
	key := s.text[start:end]
	if escaped {
		f.key = append(f.key[:0], key...)
		key = f.key[:unescape(f.key, key)]
	}
	first := s.text[s.i]
	dotted := bytes.IndexByte(key, '.') >= 0
	if len(key) == 0 || len(f.prefix)+len(key) > maxName || dotted && (depth > 1 || first == '{') {
		return s.value(depth, nil)
	}
	before := len(f.prefix)
	f.prefix = append(f.prefix, key...)
	defer func() { f.prefix = f.prefix[:before] }()
	switch first {
	case '{':
		f.add(container)
		f.prefix = append(f.prefix, '.')
		return s.value(depth, f)
	case '[':
		f.add(container)
	case 'n', 'N':
		f.add(null)
	default:
		f.add(scalar)
	}
	return s.value(depth, nil)
}

// add records the kind of the field whose name is in f.prefix.
func (f *fieldList) add(now fieldKind) {
	before := f.seen[string(f.prefix)]
	if now <= before {
		return
	}
	name := string(f.prefix)
	placed := before == null || before == container && slices.Contains(f.names, name)
	if now != container && !placed && len(f.names) < maxFields {
		f.names = append(f.names, name)
	}
	f.seen[name] = now
	f.changes = append(f.changes, fieldChange{name, before})
}
