package job

import (
	"cmp"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"parley/internal/job/kind"
)

// decoder decodes a tree of yamlNodes into a Job, and applies the defaults.
type decoder struct {
	*faultCollector
	kind   *kind.Kind // of the model, for suggestions
	detect []Detector // see Load
	// derived has the values that the file gives to derived settings, by key. They are not decoded.
	derived map[string]string
}

// mapping decodes the entries of n, the mapping at path, into the struct v.
func (d *decoder) mapping(path string, n *yamlNode, v reflect.Value) {
	fields := fieldsOf(v.Type())
	for _, e := range n.entries {
		p := join(path, printable(e.key))
		f, ok := findKey(fields, e.key)
		// A key that accepts auto counts as unknown for kinds that lack it, so that it gets a suggestion: in other
		// tools alpha and eta mean the penalty and the learning rate.
		ok = ok && (!f.rule.auto || applies(d.kind, p))
		if ok {
			d.at[p] = e.at
		}
		switch {
		case isDerived(p, e.value):
			if e.value.shape == scalar {
				d.derived[p] = e.value.text
			}
			// A section with only a derived setting must not count as given, since that would select adagrad.
			if path == "optimizer" && len(n.entries) == 1 {
				delete(d.at, path)
			}
		case !ok:
			d.unknownKey(path, e, v.Type())
		case e.value.isNull():
			d.reject(e.at, p, "has no value; give it one, or remove the key")
		case f.typ == reflect.TypeFor[*Checkpoint]() && e.value.shape == scalar && e.value.text == off:
			every := mappingEntry{"every", e.at, e.value} // checkpoint: off is short for {every: off}
			d.value(p, &yamlNode{at: e.value.at, shape: mapping, entries: []mappingEntry{every}}, v.FieldByIndex(f.index), f.rule)
		case f.typ == splitType && e.value.shape == scalar && e.value.text == randomSplit:
			v.Addr().Interface().(*Data).NoSplit = true
			delete(d.at, p) // the key has its default otherwise
		case e.value.shape == list && takesColumnList(p):
			d.columnList(p, e.value, v.FieldByIndex(f.index), v.Addr().Interface().(*Feature))
		default:
			d.value(p, e.value, v.FieldByIndex(f.index), f.rule)
		}
	}
}

// value decodes n, the value at path, into v. A pointer gets a new value with defaults, unless n is rejected.
func (d *decoder) value(path string, n *yamlNode, v reflect.Value, r valueConstraints) {
	if r.auto && n.shape == scalar && n.text == auto {
		delete(d.at, path)
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		made := reflect.New(v.Type().Elem())
		setDefaults(made.Elem())
		d.value(path, n, made.Elem(), r)
		if !d.bad[path] {
			v.Set(made)
		}
	case reflect.Struct:
		n.expandShortForm(v.Type())
		if d.shaped(path, n, mapping, v.Type()) {
			d.mapping(path, n, v)
		}
	case reflect.Slice:
		if v.Type() == namesType && n.shape == scalar {
			v.Set(reflect.ValueOf(ColumnNames{""}))
			d.value(path, n, v.Index(0), r)
		} else if d.shaped(path, n, list, v.Type()) {
			d.list(path, n, v, r)
		}
	case reflect.Map:
		if d.shaped(path, n, mapping, v.Type()) {
			d.names(path, n, v, r)
		}
	default:
		if n.shape == mapping && v.Type() == reflect.TypeFor[ClassWeight]() {
			d.classWeights(path, n, v)
		} else if n.shape == mapping && v.Type() == lossType {
			d.formula(path, n, v)
		} else if fault := d.scalar(n, v, r); fault != "" {
			d.reject(n.at, path, "%s", fault)
		}
	}
}

// auto is the value that leaves a number to be learned.
const auto = "auto"

// shaped reports whether n has the shape that values of type t have.
func (d *decoder) shaped(path string, n *yamlNode, want nodeShape, t reflect.Type) bool {
	if n.shape == want {
		return true
	}
	hint := ""
	if want == list && n.shape == scalar && t.Elem().Kind() != reflect.Struct {
		hint = "; put it in brackets"
	}
	d.reject(n.at, path, "must be %s, not %s%s", d.nounOf(path, t), n, hint)
	return false
}

// nounOf describes the expected shape of the value at path, for a message.
func (d *decoder) nounOf(path string, t reflect.Type) string {
	switch t.Kind() {
	case reflect.Struct:
		return "a mapping of keys (" + keyList(d.kind, path, t) + ")"
	case reflect.Map:
		if t.Elem() == argumentType {
			return "a mapping of names to values"
		}
		return "a mapping of names to " + plural[t.Elem().Kind()]
	}
	return "a list of " + plural[t.Elem().Kind()]
}

var plural = map[reflect.Kind]string{
	reflect.String: "text", reflect.Int: "integers", reflect.Float64: "numbers",
	reflect.Struct: "mappings", reflect.Slice: "lists",
}

// list decodes a list into the slice v.
func (d *decoder) list(path string, n *yamlNode, v reflect.Value, r valueConstraints) {
	v.SetZero()
	if len(n.items) == 0 {
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.items), len(n.items)))
	for i, item := range n.items {
		p := itemOf(path, i)
		d.at[p] = item.at
		setDefaults(v.Index(i))
		if item.isNull() {
			d.reject(item.at, p, "has no value; give it one, or remove it")
			continue
		}
		d.value(p, item, v.Index(i), r)
	}
}

// names decodes a mapping of names to values into the map v.
func (d *decoder) names(path string, n *yamlNode, v reflect.Value, r valueConstraints) {
	v.SetZero()
	if len(n.entries) == 0 {
		return
	}
	v.Set(reflect.MakeMapWithSize(v.Type(), len(n.entries)))
	for _, e := range n.entries {
		p := join(path, printable(e.key))
		d.at[p] = e.at
		value := reflect.New(v.Type().Elem()).Elem()
		switch {
		case value.Type() == argumentType:
			value.SetString(d.argument(p, e.value))
		case e.value.isNull():
			d.reject(e.at, p, "has no value; give it one, or remove the key")
		default:
			d.value(p, e.value, value, r)
		}
		v.SetMapIndex(reflect.ValueOf(e.key), value)
	}
}

// scalar decodes a scalar, or returns what is wrong with it.
func (d *decoder) scalar(n *yamlNode, v reflect.Value, r valueConstraints) string {
	switch v.Kind() {
	case reflect.String:
		return decodeString(n, v)
	case reflect.Bool:
		if n.tag != "!!bool" {
			return "must be true or false, not " + n.String()
		}
		v.SetBool(n.text[0] == 't' || n.text[0] == 'T')
		return ""
	case reflect.Float64:
		if r.auto && n.tag == "!!str" {
			return "must be a number or auto, not " + n.String()
		}
		return decodeFloat(n, v)
	}
	return decodeInt(n, v, r)
}

// Only decimal notation is accepted, since 017 is 15 in YAML 1.1 and 17 in YAML 1.2.
var (
	integer = regexp.MustCompile(`^[-+]?(0|[1-9][0-9]*)$`)
	number  = regexp.MustCompile(`^[-+]?([0-9]+(\.[0-9]*)?|\.[0-9]+)([eE][-+]?[0-9]+)?$`)
)

// The bounds of integers that have no others, as messages show them.
const lowest, highest = "-9223372036854775808", "9223372036854775807"

func decodeInt(n *yamlNode, v reflect.Value, r valueConstraints) string {
	switch {
	case n.tag != "!!int" && n.tag != "!!float", n.tag == "!!float" && !integer.MatchString(n.text):
		return "must be an integer, not " + n.String()
	case !integer.MatchString(n.text):
		return "must be an integer in plain decimal digits, not " + n.String()
	}
	digits, negative := strings.CutPrefix(strings.TrimPrefix(n.text, "+"), "-")
	u, err := strconv.ParseUint(digits, 10, 64)
	unsigned := v.Kind() == reflect.Uint64
	switch {
	case negative && (err != nil || u > math.MaxInt64 || unsigned && u > 0):
		return "must be at least " + cmp.Or(r.min, lowest) + ", not " + n.String()
	case err != nil || !unsigned && u > math.MaxInt64:
		return "must be at most " + cmp.Or(r.max, highest) + ", not " + n.String()
	case unsigned:
		v.SetUint(u)
	case negative:
		v.SetInt(-int64(u))
	default:
		v.SetInt(int64(u))
	}
	return ""
}

func decodeFloat(n *yamlNode, v reflect.Value) string {
	if n.tag != "!!int" && n.tag != "!!float" {
		return "must be a number, not " + n.String()
	}
	if n.tag == "!!float" && !number.MatchString(n.text) {
		return "must be a finite number, not " + n.String()
	}
	if !number.MatchString(n.text) {
		return "must be a number in plain decimal digits, not " + n.String()
	}
	f, err := strconv.ParseFloat(n.text, 64)
	if err != nil || math.IsInf(f, 0) {
		return "is too large for a 64-bit float: " + n.String()
	}
	if f == 0 {
		f = 0 // a negative zero would change the hash of the plan
	}
	v.SetFloat(f)
	return ""
}

func decodeString(n *yamlNode, v reflect.Value) string {
	switch t := v.Type(); {
	case t == reflect.TypeFor[Start]() && n.shape == mapping:
		v.SetString(string(startAtOffsets(n)))
	case n.shape != scalar:
		return "must be text, not " + n.String()
	case n.tag == "!!str", n.tag == "!!timestamp", n.tag == "!!int" && t == reflect.TypeFor[TableVersion](),
		t == reflect.TypeFor[Start](), t == reflect.TypeFor[Level]():
		v.SetString(n.text)
	default:
		return "must be text, not " + n.String() + "; put it in quotes"
	}
	return ""
}
