package datashard

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"strings"

	"parley/datashard/format/jsonl"
	"parley/internal/feature"
	"parley/internal/job/compat"
	"parley/internal/linalg/parallel"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// unreadKinds maps the reason why a JSON field is skipped to its kind in the manifest.
var unreadKinds = map[jsonl.SkipReason]cell.Reading{
	jsonl.OtherArray: cell.OfArrays, jsonl.UnevenArray: cell.OfUnevenArrays, jsonl.LongArray: cell.OfLongArrays,
	jsonl.Nameless: cell.OfNameless, jsonl.BeyondLimit: cell.OfTooMany,
}

// jsonFields are the columns of jsonl files, and the kinds of their other fields.
type jsonFields struct {
	Names []string
	Kinds map[string]string
	Tags  []string // the arrays of strings that a profile reads
}

// infersFields reports whether the columns of jsonl data are inferred from all lines, including the elements of arrays.
// Under older data rules they come from the beginning of each file only.
func (hr *headReader) infersFields() bool {
	return hr.stored.name == "jsonl" && hr.policy.rules().Has(compat.AllJSONFields)
}

// mergeFields sets the columns of jsonl files. If fields is nil, it first reads all lines to find them, unless the
// beginnings of the files already have all inputs of the model.
func (sc *Scanner) mergeFields(ctx context.Context, s *Schema, fields *jsonFields) (err error) {
	if fields == nil && sc.listing.heads().infersFields() && !s.hasModelInputs() {
		if fields, err = sc.readFields(ctx); err != nil {
			return err
		}
	}
	if fields != nil {
		s.names, s.kinds, s.unpacked.Tags = slices.Clip(fields.Names), fields.Kinds, fields.Tags
	}
	if sc.listing.policy.matchesNames {
		if err := s.respellFields(); err != nil {
			return err
		}
	}
	if fields != nil {
		earlier, err := feature.UnpackEarlier(sc.source.Spec.Earlier)
		if err != nil {
			return err
		}
		if earlier != nil && earlier.Transform != nil { // a warm start keeps the rare fields that no new row has
			s.names = slices.DeleteFunc(s.withRare(earlier.Transform), func(name string) bool { return !sc.listing.policy.selects(name) })
		}
	}
	if len(s.names) == 0 && sc.source.Like == nil {
		return sc.noFields(ctx)
	}
	s.names = s.withStringVectors(s.names)
	s.addNames(sc.listing.expectedNames())
	known := table.NewIndex(s.names)
	for _, name := range s.names {
		if vector, first := strings.CutSuffix(name, ".0"); first && sc.listing.policy.selects(vector) {
			s.vectors[vector] = len(known.Elements(vector))
		}
	}
	return nil
}

// withStringVectors returns the names of fields, with the elements in place of each string that is read as a vector.
func (s *Schema) withStringVectors(names []string) (all []string) {
	measured := s.headersWithVectors()
	known := table.NewIndex(names)
	for _, name := range names {
		length := s.listing.heads().vectorInCells(name, measured)
		if length == 0 || !s.listing.heads().infersFields() || known.Has(table.Element(name, 0)) {
			all = append(all, name)
			continue
		}
		for k := range length {
			all = append(all, table.Element(name, k))
		}
	}
	return all
}

// hasModelInputs reports whether the columns that are known include all inputs of the model that predicts.
func (s *Schema) hasModelInputs() bool {
	t := s.policy.model()
	if t == nil || !s.source.Unlabeled || len(t.Inputs()) == 0 {
		return false
	}
	known := table.NewIndex(s.names)
	return len(without(s.source.Keep, s.names)) == 0 &&
		!slices.ContainsFunc(t.Inputs(), func(in feature.Input) bool { return !known.Has(in.Name) })
}

// readFields reads all lines of the splits that Open has listed.
func (sc *Scanner) readFields(ctx context.Context) (*jsonFields, error) {
	all := new(jsonl.Schema)
	for some := range slices.Chunk(sc.listed, 4*runtime.GOMAXPROCS(0)) {
		schemas := make([]*jsonl.Schema, len(some))
		err := parallel.Try(ctx, len(some), func(ctx context.Context, i int) error {
			s, err := sc.splits.open(ctx, some[i].SplitID)
			if err == nil {
				schemas[i], err = sc.listing.heads().readSplitFields(ctx, s.data, some[i].SplitID)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		for _, s := range schemas {
			all.Merge(s)
		}
	}
	return sc.listing.heads().fieldsOf(all, len(sc.listing.keyNames)), nil
}

// fieldsOf returns the fields of a schema that are selected, nil without a schema. keys is the number of
// partition keys.
func (hr *headReader) fieldsOf(schema *jsonl.Schema, keys int) *jsonFields {
	if hr.policy.Like != nil {
		return hr.fieldsIn(hr.policy.Like, keys)
	}
	if schema == nil {
		return nil
	}
	found := new(jsonFields)
	schema.SetVectors(hr.policy.vectorLength)
	spell := hr.policy.speller().Of
	isTags := func(name string) bool {
		return (hr.policy.ShowTypes || hr.policy.Spec.Module.Names(spell(name))) && schema.HasTags(name)
	}
	isWhole := func(name string) bool {
		return hr.policy.ignores(spell(name)) || hr.policy.keepsArrays(spell(name)) || hr.policy.keepsLists(spell(name)) || isTags(name)
	}
	names, unread := schema.Columns(isWhole)
	found.Names = slices.DeleteFunc(names, func(name string) bool { return !hr.policy.selects(spell(name)) })
	found.Tags = slices.DeleteFunc(slices.Clone(found.Names), func(name string) bool { return !isTags(name) })
	maps.DeleteFunc(unread, func(name string, _ jsonl.SkipReason) bool { return !hr.policy.selects(name) })
	if len(unread) > 0 {
		found.Kinds = map[string]string{}
	}
	for name, why := range unread {
		found.Kinds[name] = string(unreadKinds[why])
	}
	return found
}

// keepsArrays reports whether the arrays of a field are single cells, since it is text, or data.read ignores it.
func (p *columnPolicy) keepsArrays(name string) bool {
	spec := &p.Spec
	return spec.Read[name] == cell.AsIgnored || spec.Text != nil && slices.Contains(spec.Text.Field, name) ||
		p.model() != nil && slices.Contains(p.model().CellRules().Text, name)
}

// readSplitFields finds the fields in all lines of a split.
func (hr *headReader) readSplitFields(ctx context.Context, f *textFile, id plan.SplitID) (*jsonl.Schema, error) {
	schema := new(jsonl.Schema)
	return schema, f.eachChunk(ctx, id, nil, hr.sizes, func(lines lineRange) error {
		schema.Add(lines.text) // the scan rejects a line that is too long
		return nil
	})
}

// Unread lists the skipped fields of jsonl files, with the reasons. rows is the dataset's row count.
func (s *Schema) Unread(rows int64) (all []coltype.Decision) {
	if s.format.name != "jsonl" {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.kinds)) {
		all = append(all, *coltype.UnsupportedColumn(name, cell.Reading(s.kinds[name]), rows))
	}
	return all
}

// unreadHint names the first skipped fields, for the error about a column that is not found.
func (s *Schema) unreadHint() (hint string) {
	all := s.Unread(0)
	for _, field := range all[:min(len(all), 3)] {
		hint += "; field " + field.Column + " is not read: " + field.Why
	}
	return hint
}

// withRare returns the columns, followed by the model's rare inputs, which jsonl data may lack altogether.
func (s *Schema) withRare(t *feature.Transform) []string {
	names := slices.Clip(s.names)
	if s.format.name != "jsonl" {
		return names
	}
	known := table.NewIndex(names)
	for _, in := range t.Inputs() {
		if in.Rare && !known.Has(in.Name) {
			names = append(names, in.Name)
		}
	}
	return names
}
