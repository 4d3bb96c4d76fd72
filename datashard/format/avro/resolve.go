package avro

import (
	"encoding/json"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/stream/segment"
)

// Merge returns the union of the fields of several versions of a schema, in the form of segment.Layout.Records. A
// renamed field appears once, under its new name.
func Merge(versions []*Schema) map[string][]segment.Field {
	records := map[string][]segment.Field{}
	for _, s := range versions {
		s.root.mergeInto(records, "")
	}
	return records
}

func (s *schema) mergeInto(records map[string][]segment.Field, prefix string) {
	const maxRecords = 10_000 // a short schema can use a type in exponentially many places
	if len(records) >= maxRecords {
		return
	}
	for _, branch := range s.branches {
		branch.mergeInto(records, prefix)
	}
	for _, f := range s.fields {
		i := s.match(records[prefix], f)
		if i < 0 {
			i = len(records[prefix])
			records[prefix] = append(records[prefix], segment.Field{Name: f.name})
		}
		known := &records[prefix][i]
		names := slices.Concat(known.Aliases, f.aliases, []string{f.name})
		if slices.Contains(f.aliases, known.Name) {
			known.Name = f.name
		}
		slices.Sort(names)
		known.Aliases = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == known.Name })
		if f.fallback != nil {
			known.Default, _ = json.Marshal(f.defaultValue(f.fallback)) // it was JSON before
			known.Record = s.typeName
		}
		f.mergeInto(records, prefix+f.name+".")
	}
}

// match returns the index of the reader's field that a field of the record s stands for, or -1.
func (s *schema) match(reader []segment.Field, f field) int {
	i := slices.IndexFunc(reader, func(r segment.Field) bool { return r.Name == f.name })
	if i >= 0 {
		return i
	}
	return slices.IndexFunc(reader, func(r segment.Field) bool {
		names := func(name string) bool { return name == r.Name || slices.Contains(r.Aliases, name) }
		return (names(f.name) || slices.ContainsFunc(f.aliases, names)) && !s.has(r.Name)
	})
}

func (s *schema) has(name string) bool {
	return slices.ContainsFunc(s.fields, func(f field) bool { return f.name == name })
}

// defaultValue converts the default of a field to what AppendJSON writes for that value.
func (s *schema) defaultValue(value any) any {
	for _, branch := range s.branches {
		if branch.kind != "null" {
			return branch.defaultValue(value)
		}
	}
	switch v := value.(type) {
	case float64:
		if s.logical != "" {
			return json.RawMessage(appendLong(nil, int64(v), s.logical))
		}
	case string:
		if s.kind == "bytes" || s.kind == "fixed" {
			var b []byte
			for _, c := range v {
				b = append(b, byte(c))
			}
			return json.RawMessage(appendBytes(nil, b, s))
		}
	case map[string]any:
		if s.kind == "record" {
			members := map[string]any{}
			for _, f := range s.fields {
				members[f.name] = f.defaultValue(v[f.name])
			}
			return members
		}
	}
	return value
}

// Resolve returns a schema that decodes the same messages, but with the field names and defaults of the reader schema.
// Unlike in Avro's specification, the writer's aliases count too: a stream job's reader schema is fixed at its start,
// so it is older than the schemas of later messages.
func (s *Schema) Resolve(reader map[string][]segment.Field) *Schema {
	return &Schema{s.root.resolve(reader, "")}
}

func (s *schema) resolve(reader map[string][]segment.Field, prefix string) *schema {
	fields := reader[prefix]
	if fields == nil {
		return s
	}
	resolved := *s
	resolved.branches = buffer.Map(s.branches, func(branch *schema) *schema { return branch.resolve(reader, prefix) })
	resolved.fields = slices.Clone(s.fields)
	for i, f := range s.fields {
		known := resolved.match(fields, f)
		if known >= 0 {
			resolved.fields[i].name = fields[known].Name
			resolved.fields[i].schema = f.resolve(reader, prefix+fields[known].Name+".")
		}
	}
	for _, f := range fields {
		if f.Default != nil && s.kind == "record" && f.Record == s.typeName && !resolved.has(f.Name) {
			resolved.fields = append(resolved.fields, field{name: f.Name, schema: &schema{kind: "constant", constant: f.Default}})
		}
	}
	return &resolved
}
