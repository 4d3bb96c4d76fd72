package jsonl

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/internal/rows/table"
)

const (
	// maxElements is the length of the longest array whose elements are columns.
	maxElements = 4096
	// maxKeys limits the keys that a Schema remembers, including those of objects and arrays. Without a limit, keys
	// that are data, as in a map from words to counts, would fill the memory.
	maxKeys = 4 * maxFields
)

// SkipReason says why a field is not a column.
type SkipReason uint8

// The reasons why a field is not a column.
const (
	OtherArray  SkipReason = iota + 1 // an array that is empty, or has elements other than numbers
	UnevenArray                       // arrays of numbers whose lengths differ between lines
	LongArray                         // an array with more than maxElements numbers
	Nameless                          // its key is empty or too long, or has a dot where that is ambiguous
	BeyondLimit                       // the first field beyond the limit on the number of fields
)

// Schema infers the fields of lines. The schemas of consecutive texts can be merged. The zero value
// is an empty schema.
type Schema struct {
	keys   []schemaField // in order of first occurrence
	index  map[string]int
	beyond string // the first key that was not remembered
	placed int    // the greatest place of a key

	line   []fieldOccurrence // the fields of the current line, which count only if it is well-formed
	names  []byte            // the names of those fields, concatenated
	prefix []byte            // the path of the current object, which begins the names of its members
}

// schemaField is a field name, with the shape of its values so far. The zero shape means that all
// were null.
type schemaField struct {
	Name string
	valueShape
	Lengths table.ListLengths `json:",omitempty"` // of its arrays
	place   int               // its rank, from 1, in the order in which Add has first seen the fields as a scalar or null
}

// valueShape records which kinds of values a field has had.
type valueShape struct {
	Scalar, Object, Array bool       `json:",omitempty"`
	Strings, Nested       bool       `json:",omitempty"` // its arrays have had strings, and objects or arrays
	Length                int        `json:",omitempty"` // that of its longest array
	Unread                SkipReason `json:",omitempty"`
}

// fieldOccurrence is one occurrence of a field in the current line.
type fieldOccurrence struct {
	end int // where its name ends in Schema.names
	valueShape
}

func (s *valueShape) merge(t valueShape) {
	s.Scalar, s.Object, s.Array = s.Scalar || t.Scalar, s.Object || t.Object, s.Array || t.Array
	if s.Unread == 0 || t.Unread == OtherArray {
		s.Unread = t.Unread
	}
	s.Length, s.Strings, s.Nested = max(s.Length, t.Length), s.Strings || t.Strings, s.Nested || t.Nested
}

// Add adds the fields of text, which consists of whole lines. Lines that are not JSON objects are ignored.
func (f *Schema) Add(text []byte) {
	mustEnd(text)
	valid := utf8.Valid(text)
	for i := 0; i < len(text); {
		end := i + bytes.IndexByte(text[i:], '\n') + 1
		f.line, f.names, f.prefix = f.line[:0], f.names[:0], f.prefix[:0]
		if s := (scanner{text: text, i: skipBlanks(text, i)}); (valid || utf8.Valid(text[i:end])) && s.line(f) {
			start := 0
			for n := range f.line {
				seen := &f.line[n]
				if k := f.note(f.names[start:seen.end], &seen.valueShape, n); seen.Length > 0 {
					k.Lengths[seen.Length]++
				} else if k.place == 0 && k.isColumn() {
					f.placed++
					k.place = f.placed
				}
				start = seen.end
			}
		}
		i = end
	}
}

// Merge adds the schema of the lines that follow.
func (f *Schema) Merge(g *Schema) {
	for i, k := range g.keys {
		lengths := f.note([]byte(k.Name), &k.valueShape, i).Lengths
		for length, arrays := range k.Lengths {
			lengths[length] += arrays
		}
	}
	f.beyond = cmp.Or(f.beyond, g.beyond)
}

// encodedSchema is the JSON of a Schema.
type encodedSchema struct {
	Fields []schemaField
	Beyond string `json:",omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (f *Schema) MarshalJSON() ([]byte, error) {
	return json.Marshal(encodedSchema{f.keys, f.beyond})
}

// UnmarshalJSON implements json.Unmarshaler.
func (f *Schema) UnmarshalJSON(text []byte) error {
	var e encodedSchema
	err := json.Unmarshal(text, &e)
	*f = Schema{}
	f.Merge(&Schema{keys: e.Fields, beyond: e.Beyond})
	return err
}

// note merges the shape s into the field with the given name. It looks at index likely first, since most lines have
// their keys in the same order. It returns the field, or a scratch one if it is not remembered.
func (f *Schema) note(name []byte, s *valueShape, likely int) *schemaField {
	i, known := likely, likely < len(f.keys) && f.keys[likely].Name == string(name)
	if !known {
		i, known = f.index[string(name)]
	}
	switch {
	case known:
		if f.keys[i].valueShape != *s {
			f.keys[i].merge(*s)
		}
		return &f.keys[i]
	case len(f.keys) < maxKeys:
		if f.index == nil {
			f.index = map[string]int{}
		}
		k := schemaField{Name: string(name), valueShape: *s, Lengths: table.ListLengths{}}
		f.index[k.Name], f.keys = len(f.keys), append(f.keys, k)
		return &f.keys[len(f.keys)-1]
	case f.beyond == "":
		f.beyond = string(name)
	}
	return &schemaField{Lengths: table.ListLengths{}}
}

func (f *Schema) member(s *scanner, start, end int, escaped bool, depth int) bool {
	before := len(f.prefix)
	defer func() { f.prefix = f.prefix[:before] }()
	if f.prefix = append(f.prefix, s.text[start:end]...); escaped {
		f.prefix = f.prefix[:before+unescape(f.prefix[before:], s.text[start:end])]
	}
	own, first := f.prefix[before:], s.text[s.i]
	switch {
	case len(own) == 0 || len(f.prefix) > maxName || bytes.IndexByte(own, '.') >= 0 && (depth > 1 || first == '{' || first == '['):
		f.observe(placeholderName(f.prefix)).Unread = Nameless
	case first == '{':
		f.observe(f.prefix).Object = true
		f.prefix = append(f.prefix, '.')
		return s.value(depth, f)
	case first == '[':
		array, ok := s.shapeOfArray(depth + 1)
		*f.observe(f.prefix) = array
		return ok
	default:
		f.observe(f.prefix).Scalar = first != 'n' && first != 'N'
	}
	return s.value(depth, nil)
}

// observe adds a field to the current line, and returns its shape for the caller to set.
func (f *Schema) observe(name []byte) *valueShape {
	f.names = append(f.names, name...)
	f.line = append(f.line, fieldOccurrence{})
	last := &f.line[len(f.line)-1]
	last.end = len(f.names)
	return &last.valueShape
}

// placeholderName returns the name that messages use for a field that cannot be a column: the first 60 bytes of its key
// path. It is quoted, so that it differs from a real field of that name.
func placeholderName(name []byte) []byte {
	const most = 60
	if len(name) > most {
		return []byte(strconv.Quote(strings.ToValidUTF8(string(name[:most]), "") + "..."))
	}
	return []byte(strconv.Quote(string(name)))
}

// shapeOfArray consumes an array, and returns its shape.
func (s *scanner) shapeOfArray(depth int) (a valueShape, ok bool) {
	a.Array = true
	ok = s.elements(depth, func(int) bool {
		if c := s.text[s.i]; c != '-' && c-'0' > 9 && c != 'n' && c != 'N' && c != 'I' {
			a.Unread, a.Strings, a.Nested = OtherArray, a.Strings || c == '"', a.Nested || c == '{' || c == '['
		}
		a.Length++
		return s.value(depth, nil)
	})
	return a, ok
}

// SetVectors makes a vector of each field for which lengthOf returns a length, whatever some lines have. lengths is nil
// unless all values of the field are arrays of numbers.
func (f *Schema) SetVectors(lengthOf func(name string, lengths table.ListLengths) int) {
	for i, k := range f.keys {
		if k.Scalar || k.Object || k.Unread == OtherArray {
			k.Lengths = nil
		}
		if length := lengthOf(k.Name, k.Lengths); length > 0 {
			f.keys[i].valueShape, f.keys[i].Lengths = valueShape{Array: true, Length: length}, table.ListLengths{}
		}
	}
}

// Columns returns the names of the columns in order of first occurrence, and for each other field the reason why it is
// not a column. A field whose arrays of numbers all have one length gives the columns NAME.0, NAME.1, …, if the limit
// on columns allows. An array for which whole returns true stays a single column, which only Parser.Tags reads.
func (f *Schema) Columns(whole func(name string) bool) (names []string, unread map[string]SkipReason) {
	unread = map[string]SkipReason{}
	scalars, beyond := 0, ""
	room := maxFields
	for _, k := range f.keys {
		if k.isColumn() {
			room--
		}
	}
	for _, k := range f.keys {
		switch {
		case k.isColumn() && scalars < maxFields:
			names, scalars = append(names, k.Name), scalars+1
		case k.isColumn():
			beyond = cmp.Or(beyond, k.Name)
		case k.Array && whole(k.Name):
			names = append(names, k.Name)
		case k.Unread != 0:
			unread[k.Name] = k.Unread
		case len(k.Lengths) > 1:
			unread[k.Name] = UnevenArray
		case !k.Array:
		case k.Length == 0 || k.Object:
			unread[k.Name] = OtherArray
		case k.Length > min(maxElements, room):
			unread[k.Name] = LongArray
		default:
			names, room = f.appendElements(names, k), room-k.Length
		}
	}
	beyond = cmp.Or(beyond, f.beyond)
	if beyond != "" {
		unread[beyond] = BeyondLimit
	}
	return slices.Clip(names), unread
}

// HasTags reports whether a field has flat arrays of strings.
func (f *Schema) HasTags(name string) bool {
	i, known := f.index[name]
	return known && f.keys[i].Strings && !f.keys[i].Nested && !f.keys[i].Object
}

// isColumn reports whether a key has a string, number or boolean somewhere, or is always null.
func (s *valueShape) isColumn() bool { return s.Scalar || !s.Object && !s.Array && s.Unread == 0 }

func (f *Schema) appendElements(names []string, k schemaField) []string {
	for i := range k.Length {
		name := k.Name + "." + strconv.Itoa(i)
		if _, taken := f.index[name]; !taken {
			names = append(names, name)
		}
	}
	return names
}
