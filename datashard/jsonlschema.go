package datashard

import (
	"context"
	"encoding/json"
	"maps"
	"runtime"
	"slices"

	"parley/datashard/format/jsonl"
	"parley/internal/compat"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/plan"
	"parley/internal/table"
)

// rules returns the version of the rules by which columns are read: that of the job or the model,
// and 0 where there is neither.
func (s Source) rules() compat.DataRules {
	if s.Fitted == nil {
		return s.Spec.Rules
	}
	saved := struct{ Version compat.DataRules }{job.Rules}
	_ = json.Unmarshal(s.Fitted.Transform, &saved) // Use rejects what is no transform
	return saved.Version
}

// unreadKinds are the kinds of fields that are no columns.
var unreadKinds = map[jsonl.SkipReason]feature.Reading{
	jsonl.OtherArray: feature.OfArrays, jsonl.UnevenArray: feature.OfUnevenArrays, jsonl.LongArray: feature.OfLongArrays,
	jsonl.Nameless: feature.OfNameless, jsonl.BeyondLimit: feature.OfTooMany,
}

// jsonFields are the columns of jsonl files, and the kinds of their other fields.
type jsonFields struct {
	Names []string
	Kinds map[string]string
}

// infersFields reports whether the columns are the fields of all lines of jsonl files, with the
// elements of arrays. Under older rules they are the fields in the beginnings of the files.
func (d *Dataset) infersFields() bool {
	return d.source.Format == "jsonl" && d.rules().Has(compat.AllJSONFields)
}

// mergeFields sets the columns of jsonl files. fields is nil if their lines have not been read yet. That
// is left out if a model finds all that it reads in the beginnings of the files.
func (d *Dataset) mergeFields(ctx context.Context, layouts []*fileLayout, fields *jsonFields) (err error) {
	for _, l := range layouts {
		d.addNames(l.Fields)
	}
	if fields == nil && d.infersFields() && !d.hasModelInputs() {
		if fields, err = d.readFields(ctx); err != nil {
			return err
		}
	}
	if fields != nil {
		d.names, d.kinds = slices.Clip(fields.Names), fields.Kinds
		earlier, err := feature.UnpackEarlier(d.source.Spec.Earlier)
		if err != nil {
			return err
		}
		if earlier != nil && earlier.Transform != nil { // a warm start keeps the rare fields that no new row has
			d.names = slices.DeleteFunc(d.withRare(earlier.Transform), func(name string) bool { return !d.selects(name) })
		}
	}
	if len(d.names) == 0 && d.source.Like == nil {
		return d.noFields(ctx)
	}
	return nil
}

// hasModelInputs reports whether the columns that are known include all inputs of the model that predicts.
func (d *Dataset) hasModelInputs() bool {
	inputs, known := d.modelInputs(), table.NewIndex(d.names)
	return d.source.Unlabeled && len(inputs) > 0 && len(d.names) > 0 && !slices.ContainsFunc(d.source.Keep, func(name string) bool { return !known.Has(name) }) &&
		!slices.ContainsFunc(inputs, func(in feature.Input) bool { return !known.Has(in.Name) })
}

// readFields reads all lines of the splits that Open has listed.
func (d *Dataset) readFields(ctx context.Context) (*jsonFields, error) {
	all := new(jsonl.Schema)
	for some := range slices.Chunk(d.listed, 4*runtime.GOMAXPROCS(0)) {
		schemas := make([]*jsonl.Schema, len(some))
		err := inParallel(ctx, len(some), func(ctx context.Context, i int) error {
			s, err := d.open(ctx, some[i].SplitID)
			if err == nil {
				schemas[i], err = d.readSchema(ctx, s.data, some[i].SplitID)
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
	return d.fieldsOf(all), nil
}

// modelInputs returns what the model reads, nil if there is none.
func (d *Dataset) modelInputs() []feature.Input {
	t := new(feature.Transform)
	if d.source.Fitted == nil || json.Unmarshal(d.source.Fitted.Transform, t) != nil {
		return nil
	}
	return t.Inputs()
}

// fieldsOf returns the fields of a schema that are selected, nil without a schema.
func (d *Dataset) fieldsOf(schema *jsonl.Schema) *jsonFields {
	if d.source.Like != nil {
		return d.likeFields()
	}
	if schema == nil {
		return nil
	}
	found := new(jsonFields)
	names, unread := schema.Columns(d.ignores)
	found.Names = slices.DeleteFunc(names, func(name string) bool { return !d.selects(name) })
	maps.DeleteFunc(unread, func(name string, _ jsonl.SkipReason) bool { return !d.selects(name) })
	if len(unread) > 0 {
		found.Kinds = map[string]string{}
	}
	for name, why := range unread {
		found.Kinds[name] = string(unreadKinds[why])
	}
	return found
}

// readSchema finds the fields in all lines of a split.
func (d *Dataset) readSchema(ctx context.Context, f *textFile, id plan.SplitID) (*jsonl.Schema, error) {
	schema := new(jsonl.Schema)
	var buffer []byte
	for lo, end := f.byteRange(id); lo < end; lo += d.sizes.chunk {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		var l lineRange // the scan rejects a line that is too long
		if err := l.read(f, &buffer, lo, min(lo+d.sizes.chunk, end), d.sizes.line); err != nil {
			return nil, err
		}
		schema.Add(l.text)
	}
	return schema, nil
}

// Unread lists the fields of jsonl files that are not columns, with the reasons. rows is the
// dataset's row count.
func (d *Dataset) Unread(rows int64) (all []feature.Decision) {
	if d.format.name != "jsonl" {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(d.kinds)) {
		all = append(all, *feature.UnsupportedColumn(name, feature.Reading(d.kinds[name]), rows))
	}
	return all
}

// unreadHint names the first of these, for the message of a column that is not found.
func (d *Dataset) unreadHint() (hint string) {
	all := d.Unread(0)
	for _, field := range all[:min(len(all), 3)] {
		hint += "; field " + field.Column + " is not read: " + field.Why
	}
	return hint
}

// withRare returns the columns of the dataset, and after them the inputs of a model that JSON
// lines may lack altogether, since most rows of the training data did.
func (d *Dataset) withRare(t *feature.Transform) []string {
	names := slices.Clip(d.names)
	if d.format.name != "jsonl" {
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
