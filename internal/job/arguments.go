package job

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/invopop/jsonschema"

	"parley/internal/process/panics"
)

// Argument is a value of model.args, as compact JSON. It keeps what matters to Python: 1.0 is no integer, and the keys
// of a mapping have an order.
type Argument string

var argumentType = reflect.TypeFor[Argument]()

// MarshalJSON implements json.Marshaler. The zero value is null.
func (a Argument) MarshalJSON() ([]byte, error) { return []byte(cmp.Or(a, "null")), nil }

// UnmarshalJSON implements json.Unmarshaler.
func (a *Argument) UnmarshalJSON(text []byte) error {
	var compact bytes.Buffer
	err := json.Compact(&compact, text)
	*a = Argument(compact.String())
	return err
}

// JSONSchema allows any value.
func (Argument) JSONSchema() *jsonschema.Schema {
	return &jsonschema.Schema{Description: "A number, text, boolean, null, list or mapping."}
}

// argument returns n, the value at path, as JSON.
func (d *decoder) argument(path string, n *yamlNode) string {
	quote := func(text string) string { return string(panics.Must(json.Marshal(text))) }
	var parts []string
	switch {
	case n.shape == list:
		for i, item := range n.items {
			parts = append(parts, d.argument(itemOf(path, i), item))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case n.shape == mapping:
		for _, e := range n.entries {
			parts = append(parts, quote(e.key)+":"+d.argument(join(path, printable(e.key)), e.value))
		}
		return "{" + strings.Join(parts, ",") + "}"
	case n.isNull():
		return "null"
	case n.tag == "!!bool":
		return strings.ToLower(n.text)
	case n.tag == "!!int" || n.tag == "!!float":
		return d.numericArgument(path, n)
	}
	return quote(n.text)
}

func (d *decoder) numericArgument(path string, n *yamlNode) string {
	if integer.MatchString(n.text) {
		return strings.TrimPrefix(n.text, "+")
	}
	var x float64
	fault := decodeFloat(n, reflect.ValueOf(&x).Elem())
	if n.tag == "!!int" {
		fault = "must be an integer in plain decimal digits, not " + n.String()
	}
	if fault != "" {
		d.reject(n.at, path, "%s", fault)
	}
	text := strconv.FormatFloat(x, 'g', -1, 64)
	if integer.MatchString(text) {
		text += ".0"
	}
	return text
}

// keywordArguments returns model.args as NAME=JSON, sorted.
func (o *CustomOptions) keywordArguments() (all []string) {
	for _, name := range slices.Sorted(maps.Keys(o.Args)) {
		all = append(all, name+"="+string(o.Args[name]))
	}
	return all
}

// checkArguments checks model.args.
func (o *CustomOptions) checkArguments(c *checker) {
	if len(o.Args) > 0 && len(o.Command) > 0 {
		c.fault("model.args", "is only for model.torch; write the program's arguments into model.command")
	}
	for _, name := range slices.Sorted(maps.Keys(o.Args)) {
		path := join("model.args", printable(name))
		if !pythonName.MatchString(name) {
			c.fault(path, "is no name of a Python argument; to change a part of a mapping, give the whole mapping")
		} else if !json.Valid([]byte(o.Args[name])) {
			c.fault(path, "must be JSON")
		}
	}
}
