package job

import (
	"encoding/json"
	"reflect"

	"github.com/invopop/jsonschema"

	"parley/internal/job/kind"
	"parley/internal/process/panics"
)

// Schema returns the JSON Schema (2020-12) of the job file. Constraints between keys are left to Validate.
func Schema() []byte {
	r := jsonschema.Reflector{
		Anonymous:                  true,
		DoNotReference:             true,
		RequiredFromJSONSchemaTags: true,
	}
	s := r.Reflect(&Job{})
	s.Title = "Parley job"
	refine(s, reflect.TypeFor[Job]())
	model := property(property(s, "model"), "kind")
	model.Description = kind.Guide()
	for _, name := range kind.Names(kind.All) {
		model.Enum = append(model.Enum, name)
	}
	loss := property(property(s, "model"), "loss")
	for _, name := range kind.LossNames() {
		loss.Enum = append(loss.Enum, name)
	}
	formula := r.ReflectFromType(formulaType)
	anyOf(loss, []*jsonschema.Schema{{Enum: loss.Enum}, formula})
	loss.Enum, formula.Version = nil, ""
	data := property(s, "data")
	data.Not = &jsonschema.Schema{Required: []string{"test", "holdout"}}
	for _, set := range []string{"train", "test"} {
		property(data, set).OneOf = []*jsonschema.Schema{{Required: []string{"path"}}, {Type: "object", Required: []string{"catalog", "table"}}}
		version := property(property(data, set), "version")
		anyOf(version, []*jsonschema.Schema{{Type: "integer"}, {Type: "string", MinLength: version.MinLength}})
		start := property(property(data, set), "start")
		anyOf(start, []*jsonschema.Schema{{Type: "object"}, {Type: "string", MinLength: start.MinLength}})
	}
	anyOf(property(data, "split"), []*jsonschema.Schema{{Type: "object"}, {Const: randomSplit}})
	feature := property(data, "features").Items
	for _, kind := range featureKinds {
		feature.OneOf = append(feature.OneOf, &jsonschema.Schema{Required: []string{kind}})
	}
	for _, kind := range listKinds {
		p := property(feature, kind)
		one := &jsonschema.Schema{Type: p.Type, MinLength: p.MinLength}
		anyOf(p, []*jsonschema.Schema{one, {Type: "array", Items: one, MinItems: length("1")}})
		p.MinLength = nil
	}
	stop := property(property(data, "text"), "stop")
	stop.AnyOf = append(stop.AnyOf, property(stop, "words"))
	threshold := property(property(s, "model"), "threshold")
	anyOf(threshold, []*jsonschema.Schema{{Type: threshold.Type}, {Type: "number"}, {Const: "f1"}})
	classWeight := property(property(s, "model"), "class_weight")
	weight := &jsonschema.Schema{Type: "number", Minimum: json.Number(classWeightBounds.min), Maximum: json.Number(classWeightBounds.max)}
	anyOf(classWeight, []*jsonschema.Schema{{Const: Balanced}, {Type: "object", AdditionalProperties: weight}})
	classWeight.Enum = nil
	checkpoint := property(property(s, "run"), "checkpoint")
	anyOf(checkpoint, []*jsonschema.Schema{{Type: checkpoint.Type}, {Const: off}})
	property(checkpoint, "every").Pattern = everyPattern
	text := panics.Must(json.MarshalIndent(s, "", "  ")) // it is made of strings and numbers
	return append(text, '\n')
}

// everyPattern is what time.ParseDuration reads, and off.
const everyPattern = `^(off|[+]?(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$`

// anyOf replaces the type of a schema by alternatives.
func anyOf(s *jsonschema.Schema, alternatives []*jsonschema.Schema) {
	s.AnyOf, s.Type = alternatives, ""
}

func property(s *jsonschema.Schema, key string) *jsonschema.Schema {
	p, ok := s.Properties.Get(key)
	if !ok {
		panic("job: schema without " + key)
	}
	return p
}

// refine adds what the library does not read from the tags of t: short forms, list defaults and bounds of map values.
func refine(s *jsonschema.Schema, t reflect.Type) {
	for _, f := range fieldsOf(t) {
		p, kind := property(s, f.key), derefType(f.typ)
		if f.rule.auto {
			anyOf(p, []*jsonschema.Schema{{Type: p.Type}, {Const: auto}})
		}
		switch kind.Kind() {
		case reflect.Struct:
			refine(p, kind)
			if key, ok := shortForms[kind]; ok {
				anyOf(p, []*jsonschema.Schema{{Type: p.Type}, short(property(p, key))})
			}
		case reflect.Map:
			in := p.AdditionalProperties
			in.Minimum, in.Maximum = json.Number(f.rule.min), json.Number(f.rule.max)
			in.MinItems, in.MaxItems = length(f.rule.minItems), length(f.rule.maxItems)
			if kind.Elem().Kind() == reflect.Struct {
				refine(in, kind.Elem())
			}
		case reflect.Slice:
			if f.rule.fallback != "" {
				list := reflect.New(kind).Elem()
				setText(list, f.rule.fallback)
				p.Default = list.Interface()
			}
			if kind.Elem().Kind() == reflect.Struct {
				refine(p.Items, kind.Elem())
			}
			if kind == namesType {
				anyOf(p, []*jsonschema.Schema{{Type: p.Type}, p.Items})
			}
		}
	}
}

// short returns the schema of a short form's value.
func short(p *jsonschema.Schema) *jsonschema.Schema {
	if len(p.AnyOf) > 0 && p.Items == nil { // it has a short form itself
		return p.AnyOf[1]
	}
	return p
}

// length returns a bound as the library keeps it, nil for none.
func length(bound string) *uint64 {
	if bound == "" {
		return nil
	}
	n := uint64(parseNumber(bound))
	return &n
}
