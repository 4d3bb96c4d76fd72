package fileheader

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"parley/datashard/format/compression"
	"parley/datashard/format/jsonl"
	"parley/datashard/rawfile"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// JSONFields are the columns of jsonl files, and the kinds of their other fields.
type JSONFields struct {
	Names []string          // of the columns that are read
	Kinds map[string]string // of the fields that are not, as in plan.Manifest
	Tags  []string          // the arrays of strings that a profile reads
}

// unreadKinds maps the reason why a JSON field is skipped to its kind in the manifest.
var unreadKinds = map[jsonl.SkipReason]cell.Reading{
	jsonl.OtherArray: cell.OfArrays, jsonl.UnevenArray: cell.OfUnevenArrays, jsonl.LongArray: cell.OfLongArrays,
	jsonl.Nameless: cell.OfNameless, jsonl.BeyondLimit: cell.OfTooMany,
}

// InfersFields reports whether the columns of jsonl data are inferred from all lines, including the elements of arrays.
// Otherwise they come from the beginning of each file only.
func (hr *Reader) InfersFields() bool {
	return hr.Stored.Name == "jsonl" && !hr.Policy.Options().FirstJSONFields
}

// readFirstFields finds the fields in the beginning of a jsonl file.
func (hr *Reader) readFirstFields(f *rawfile.File, h *Header, head []byte) error {
	if int64(len(head)) < f.Size { // the last line may be cut
		head = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	names := jsonl.Fields(rawfile.EndLine(head))
	if jsonl.ByColumns(head, names) {
		return param.Errorf(param.Invalid, "has a single object keyed by column, as pandas writes by default: write "+
			"one object per row, with orient=\"records\" and lines=True")
	}
	if hr.Policy.MatchesNames {
		h.Twins = jsonl.Twins(rawfile.EndLine(head), names)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !hr.Policy.Selects(name) })
	hr.measureJSON(h, names, rawfile.EndLine(head))
	if !hr.InfersFields() || hr.Policy.Unlabeled || hr.Policy.Spec.Stream && hr.Policy.Like != nil {
		h.Fields = names
	}
	return nil
}

// ReadSplitFields finds the fields in all lines of a split.
func (hr *Reader) ReadSplitFields(ctx context.Context, f *rawfile.File, id plan.SplitID) (*jsonl.Schema, error) {
	schema := new(jsonl.Schema)
	return schema, f.EachChunk(ctx, id, nil, hr.Sizes, func(lines rawfile.Lines) error {
		schema.Add(lines.Text) // the scan rejects a line that is too long
		return nil
	})
}

// FieldsOf returns the fields of a schema that are selected, nil without a schema. keys is the number of
// partition keys.
func (hr *Reader) FieldsOf(schema *jsonl.Schema, keys int) *JSONFields {
	if hr.Policy.Like != nil {
		return hr.FieldsIn(hr.Policy.Like, keys)
	}
	if schema == nil {
		return nil
	}
	found := new(JSONFields)
	schema.SetVectors(hr.Policy.VectorLength)
	spell := hr.Policy.Speller().Of
	isTags := func(name string) bool {
		return (hr.Policy.ShowTypes || hr.Policy.Spec.Module.Names(spell(name))) && schema.HasTags(name)
	}
	isWhole := func(name string) bool {
		return hr.Policy.Ignores(spell(name)) || hr.Policy.KeepsArrays(spell(name)) ||
			hr.Policy.KeepsLists(spell(name)) || isTags(name)
	}
	names, unread := schema.Columns(isWhole)
	found.Names = slices.DeleteFunc(names, func(name string) bool { return !hr.Policy.Selects(spell(name)) })
	found.Tags = slices.DeleteFunc(slices.Clone(found.Names), func(name string) bool { return !isTags(name) })
	maps.DeleteFunc(unread, func(name string, _ jsonl.SkipReason) bool { return !hr.Policy.Selects(name) })
	if len(unread) > 0 {
		found.Kinds = map[string]string{}
	}
	for name, why := range unread {
		found.Kinds[name] = string(unreadKinds[why])
	}
	return found
}

// FieldsIn returns the jsonl fields of a manifest, which replace those that the rows have. keys is the
// number of partition keys, which are the last columns.
func (hr *Reader) FieldsIn(like *plan.Manifest, keys int) *JSONFields {
	if !hr.InfersFields() {
		return nil
	}
	return &JSONFields{Names: like.Names[:max(0, len(like.Names)-keys)], Kinds: like.Kinds}
}

// ExplainNoFields returns why a jsonl file has no fields, or nil if it has no rows either.
func (hr *Reader) ExplainNoFields(f *rawfile.File) error {
	head, err := hr.Head(f, new([]byte))
	if err != nil {
		return err
	}
	whole := head[min(f.Begin, int64(len(head))):]
	if int64(len(head)) < f.Size {
		whole = whole[:bytes.LastIndexByte(whole, '\n')+1]
	}
	var rows table.Batch
	var at table.RowOffsets
	new(jsonl.Parser).Parse(&rows, &at, rawfile.EndLine(whole))
	switch {
	case len(rows.Bad) > 0:
		bad := rows.Bad[0]
		return param.Errorf(param.Invalid, "%s:%d: %s%s", f.Path, at.Lines[bad.Row], bad.Reason, compression.Hint(head))
	case len(whole) == 0 && int64(len(head)) < f.Size:
		return param.Errorf(param.Invalid, "%s:1: the line is longer than %d bytes: write one JSON object per line",
			f.Path, hr.Sizes.Line)
	case rows.Rows > 0:
		return param.Errorf(param.Invalid, "%s:%d: the lines have no string or numeric fields: add at least one",
			f.Path, at.Lines[0])
	}
	return nil
}
