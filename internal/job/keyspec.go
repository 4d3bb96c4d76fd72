package job

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"

	"parley/internal/job/kind"
)

// keySpec describes one key of a mapping, as read from its struct tags.
type keySpec struct {
	key      string
	typ      reflect.Type
	index    []int // for reflect.Value.FieldByIndex
	optional bool
	rule     valueConstraints
}

// valueConstraints are the allowed values of a key; for a list or a map they apply to the items.
// Bounds stay strings, so that messages show them as written; "" is no bound.
type valueConstraints struct {
	required             bool
	auto                 bool // the word auto stands for the absent key
	enum                 []string
	fallback             string // the default
	min, max             string
	above, below         string // exclusive bounds
	minLength, maxLength string
	minItems, maxItems   string // of a list
	pattern              string
}

// fieldsByType caches the keys of Job and of the structs in it, since a job may have very many features.
var fieldsByType = sync.OnceValue(func() map[reflect.Type][]keySpec {
	return parseFields(parseFields(map[reflect.Type][]keySpec{}, formulaType), reflect.TypeFor[Job]())
})

func parseFields(known map[reflect.Type][]keySpec, t reflect.Type) map[reflect.Type][]keySpec {
	var fields []keySpec
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous || f.Tag.Get("jsonschema") == "-" {
			continue
		}
		key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		fields = append(fields, keySpec{
			key: key, typ: f.Type, index: f.Index,
			optional: options == "omitempty",
			rule:     parseRule(f.Tag.Get("jsonschema")),
		})
		inner := f.Type
		if inner.Kind() == reflect.Slice || inner.Kind() == reflect.Map {
			inner = inner.Elem()
		}
		if s, ok := isMapping(inner); ok {
			parseFields(known, s)
		}
	}
	known[t] = fields
	return known
}

// fieldsOf returns the keys of the struct t. Callers must not modify them.
func fieldsOf(t reflect.Type) []keySpec { return fieldsByType()[t] }

func findKey(fields []keySpec, key string) (keySpec, bool) {
	i := slices.IndexFunc(fields, func(f keySpec) bool { return f.key == key })
	if i < 0 {
		return keySpec{}, false
	}
	return fields[i], true
}

// parseRule reads a jsonschema tag.
func parseRule(tag string) valueConstraints {
	var r valueConstraints
	texts := map[string]*string{
		"default": &r.fallback, "minimum": &r.min, "maximum": &r.max,
		"exclusiveMinimum": &r.above, "exclusiveMaximum": &r.below,
		"minLength": &r.minLength, "maxLength": &r.maxLength, "pattern": &r.pattern,
		"minItems": &r.minItems, "maxItems": &r.maxItems,
	}
	for _, part := range strings.Split(tag, ",") {
		word, value, _ := strings.Cut(part, "=")
		switch {
		case word == "":
		case word == "required":
			r.required = true
		case word == "auto":
			r.auto = true
		case word == "losses":
			r.enum = kind.LossNames()
		case word == "kinds":
			r.enum = kind.Names(kind.All)
		case word == "enum":
			r.enum = append(r.enum, value)
		case texts[word] != nil:
			*texts[word] = value
		default:
			panic("job: struct tag word that nothing reads: " + word)
		}
	}
	return r
}

// setDefaults fills a struct with the defaults of its tags. It ignores other values.
func setDefaults(v reflect.Value) {
	if v.Kind() != reflect.Struct {
		return
	}
	for _, f := range fieldsOf(v.Type()) {
		f.setDefault(v.FieldByIndex(f.index))
	}
}

// setDefault sets target, which has the type of the key, to the key's default.
func (f keySpec) setDefault(target reflect.Value) {
	if f.rule.fallback != "" {
		setText(target, f.rule.fallback)
	} else {
		setDefaults(target)
	}
}

// newWithDefaults returns a new struct with the defaults of its tags.
func newWithDefaults[T any]() *T {
	p := new(T)
	setDefaults(reflect.ValueOf(p).Elem())
	return p
}

// setText parses a default into v. The items of a list are separated by spaces.
func setText(v reflect.Value, text string) {
	switch v.Kind() {
	case reflect.Slice:
		items := strings.Fields(text)
		v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
		for i, item := range items {
			setText(v.Index(i), item)
		}
	case reflect.String:
		v.SetString(text)
	default:
		if json.Unmarshal([]byte(text), v.Addr().Interface()) != nil {
			panic("job: default of the wrong type: " + text)
		}
	}
}

// isMapping reports whether values of type t are mappings, and of which struct.
func isMapping(t reflect.Type) (reflect.Type, bool) {
	if t == nil {
		return nil, false
	}
	t = derefType(t)
	return t, t.Kind() == reflect.Struct
}

// derefType returns t, or the type that it points to.
func derefType(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// isEmpty reports whether v is a zero value, an empty list or an empty map.
func isEmpty(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}

// fieldOf returns the field of a struct that a key stands for.
func fieldOf(v reflect.Value, key string) reflect.Value {
	f, ok := findKey(fieldsOf(v.Type()), key)
	if !ok {
		panic("job: no such key: " + key)
	}
	return v.FieldByIndex(f.index)
}
