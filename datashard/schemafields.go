package datashard

import (
	"cmp"
	"context"
	"maps"
	"runtime"
	"slices"
	"strings"

	"parley/datashard/columnuse"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/jsonl"
	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// This file finds the columns of a jsonl dataset, for Scanner.readSchema. Such files have no header: any line may bring
// a new field, and the elements of an array are columns too. Package fileheader finds the fields of each file. Here
// they are merged, spelled as the job spells them, and completed with those that a model expects.
//
// The model is the trained one that reads the data, if any, and its inputs are the fields that it makes features of.
// InfersFields says that the columns come from all lines; jobs with older data rules take only those in the beginning
// of each file.

// mergeFields sets the columns of jsonl files. If fields is nil, it first reads all lines to find them, unless the
// beginnings of the files already have all inputs of the model.
func (sc *Scanner) mergeFields(ctx context.Context, s *Schema, fields *fileheader.JSONFields) (err error) {
	if fields == nil && sc.listing.headerReader().InfersFields() && !s.hasModelInputs() {
		if fields, err = sc.readFields(ctx); err != nil {
			return err
		}
	}
	if fields != nil {
		// For jsonl, kinds has only the fields that are not read. Tags are the fields with arrays of strings.
		s.names = slices.Clip(fields.Names)
		s.kinds = fields.Kinds
		s.unpacked.Tags = fields.Tags
	}
	// The policy decides which columns are read (Selects). MatchesNames says that names match in any case, which is so
	// except in an interrupted job that has begun under older rules.
	if sc.listing.policy.MatchesNames {
		if err := s.respellFields(); err != nil {
			return err
		}
	}
	if fields != nil {
		// Earlier has the columns and labels of the model in model.init, and is empty without a warm start.
		earlier, err := feature.UnpackEarlier(sc.source.Spec.Earlier)
		if err != nil {
			return err
		}
		if earlier != nil && earlier.Transform != nil { // a warm start keeps the rare fields that no new row has
			s.names = slices.DeleteFunc(s.withRareInputs(earlier.Transform), func(name string) bool {
				return !sc.listing.policy.Selects(name)
			})
		}
	}
	// Like is set for the later segments of a stream. These may have no fields, since they get the columns of its first
	// rows.
	if len(s.names) == 0 && sc.source.Like == nil {
		return sc.noFieldsError(ctx)
	}
	s.names = s.withStringVectors(s.names)
	// Only a stream has expected names: the columns that its rows must have even if their files lack them.
	s.addNames(sc.listing.expectedNames())
	// The elements of a vector v are the columns v.0, v.1 and so on.
	known := table.NewIndex(s.names)
	for _, name := range s.names {
		if vector, first := strings.CutSuffix(name, ".0"); first && sc.listing.policy.Selects(vector) {
			s.vectors[vector] = len(known.Elements(vector))
		}
	}
	return nil
}

// withStringVectors returns the names of fields, with the elements in place of each string that is read as a vector.
// Such a string is like "[0.1, 0.2]". Its length is that of the model's vector, or else that in the first file that has
// one.
func (s *Schema) withStringVectors(names []string) (all []string) {
	measured := s.headersWithVectors()
	known := table.NewIndex(names)
	for _, name := range names {
		length := s.listing.headerReader().VectorInCells(name, measured)
		if length == 0 || !s.listing.headerReader().InfersFields() || known.Has(table.Element(name, 0)) {
			all = append(all, name)
			continue
		}
		for k := range length {
			all = append(all, table.Element(name, k))
		}
	}
	return all
}

// hasModelInputs reports whether the columns that are known include all inputs of the model that predicts. They must
// also include those in Source.Keep, which are passed through to the predictions. It is false for labeled data, and
// while there is no trained model, whose preprocessing t is.
func (s *Schema) hasModelInputs() bool {
	t := s.policy.Transform()
	if t == nil || !s.source.Unlabeled || len(t.Inputs()) == 0 {
		return false
	}
	known := table.NewIndex(s.names)
	return len(columnuse.Without(s.source.Keep, s.names)) == 0 &&
		!slices.ContainsFunc(t.Inputs(), func(in feature.Input) bool { return !known.Has(in.Name) })
}

// readFields finds the fields in all lines of the splits that openAll has opened.
func (sc *Scanner) readFields(ctx context.Context) (*fileheader.JSONFields, error) {
	all := new(jsonl.Schema)
	// A few splits for each core at a time keep the cores busy, and bound the schemas that wait to be merged in order.
	for some := range slices.Chunk(sc.openedSplits, 4*runtime.GOMAXPROCS(0)) {
		schemas := make([]*jsonl.Schema, len(some))
		err := parallel.Try(ctx, len(some), func(ctx context.Context, i int) error {
			s, err := sc.splits.open(ctx, some[i].SplitID)
			if err == nil {
				schemas[i], err = sc.listing.headerReader().ReadSplitFields(ctx, s.Data, some[i].SplitID)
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
	// keyNames are the keys of key=value directories, which become further columns.
	return sc.listing.headerReader().FieldsOf(all, len(sc.listing.keyNames)), nil
}

// checkFieldsOfFiles is checkInputs for jsonl, given the manifest with the rows of each file. The beginning of a file
// nearly always shows that it has all inputs. Only the other files are read again.
func (sc *Scanner) checkFieldsOfFiles(ctx context.Context, m *plan.Manifest) error {
	s := sc.schema
	if s.format.Name != "jsonl" || !s.source.Unlabeled || len(m.Files) < 2 || s.policy.Transform() == nil {
		return nil
	}
	// An input that all files lack is reported when the model is bound to the columns.
	known, keys := table.NewIndex(s.names), s.names[len(s.names)-s.keyColumns:]
	inputs := slices.DeleteFunc(s.policy.Transform().Inputs(), func(in feature.Input) bool {
		return in.Optional || in.Rare || !known.Has(in.Name) || slices.Contains(keys, in.Name)
	})
	return parallel.Try(ctx, len(m.Files), func(ctx context.Context, i int) error {
		if m.Files[i].Rows == 0 || firstLacking(inputs, s.layouts[i].Fields) == "" {
			return nil
		}
		fields, err := sc.fieldsOfFile(ctx, m, i, inputs)
		if name := firstLacking(inputs, fields); err == nil && name != "" {
			return param.Errorf(param.Invalid, "%s: no line has the field %s, which the model needs and other files "+
				"have: if it was renamed, restore its name, and otherwise add it, even as null", m.Files[i].Path,
				table.Quote(name))
		}
		return err
	})
}

// fieldsOfFile returns the fields of one file of a manifest. It stops once it has found some inputs.
func (sc *Scanner) fieldsOfFile(ctx context.Context, m *plan.Manifest, file int,
	inputs []feature.Input) ([]string, error) {
	var fields []string
	for _, split := range m.Splits {
		if split.File != file || firstLacking(inputs, fields) == "" {
			continue
		}
		s, err := sc.splits.open(ctx, split.SplitID)
		if err != nil {
			return nil, err
		}
		schema, err := sc.listing.headerReader().ReadSplitFields(ctx, s.Data, split.SplitID)
		if err != nil {
			return nil, err
		}
		names, unread := schema.Columns(func(string) bool { return true })
		fields = slices.AppendSeq(append(fields, names...), maps.Keys(unread))
	}
	return fields, nil
}

// firstLacking returns the first input that some fields lack in any case, or "". A field without others within it
// may be an array or null, and so stands for all that are nested in it.
func firstLacking(inputs []feature.Input, fields []string) string {
	isLeaf := map[string]bool{}
	for _, name := range fields {
		isLeaf[table.Fold(name)] = true
	}
	for _, name := range fields {
		if at := strings.LastIndexByte(name, '.'); at > 0 && isLeaf[table.Fold(name[:at])] {
			isLeaf[table.Fold(name[:at])] = false
		}
	}
	for _, in := range inputs {
		name := table.Fold(in.Name)
		_, has := isLeaf[name]
		for at := len(name); !has && at > 0; has = at > 0 && isLeaf[name[:at]] {
			at = strings.LastIndexByte(name[:at], '.')
		}
		if !has {
			return in.Name
		}
	}
	return ""
}

// Unread lists the skipped fields of jsonl files, with the reasons. rows is the dataset's row count.
func (s *Schema) Unread(rows int64) (all []coltype.Decision) {
	if s.format.Name != "jsonl" {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.kinds)) {
		all = append(all, *coltype.UnsupportedColumn(name, cell.Reading(s.kinds[name]), rows))
	}
	return all
}

// unreadHint names the first skipped fields, for the error about a column that is not found.
func (s *Schema) unreadHint() (hint string) {
	const named = 3 // more would bury the error itself
	all := s.Unread(0)
	for _, field := range all[:min(len(all), named)] {
		hint += "; field " + field.Column + " is not read: " + field.Why
	}
	return hint
}

// withRareInputs returns the columns, followed by those inputs of the model that few training rows had. jsonl data may
// lack these altogether.
func (s *Schema) withRareInputs(t *feature.Transform) []string {
	names := slices.Clip(s.names)
	if s.format.Name != "jsonl" {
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

// respellFields gives the fields of jsonl their needed names. Other fields of several files are spelled as in the
// first. Fields that differ only in case stay distinct if a line has both. It also sets s.exactFields, the folded names
// that match only as they are spelled. A name is folded by putting it in lower case and trimming its spaces. The needed
// names are those that the job or the model uses, and s.speller knows them.
func (s *Schema) respellFields() error {
	twins := map[string]bool{}   // the folded names that some line has in two spellings
	first := map[string]string{} // the first spelling of each other folded name
	// A layout says where a file has the columns, and distinct has each layout once. Its Twins are the fields that
	// share a line with one that differs only in case. Match fails if it is ambiguous which of them a needed name
	// means.
	for _, l := range s.distinct {
		if _, err := s.speller.Match(l.Twins); err != nil {
			return param.Errorf(param.Invalid, "%s: %w", l.path, err)
		}
		for _, name := range l.Twins {
			twins[table.Fold(name)] = true
		}
	}
	rename := func(name string) string {
		fold := table.Fold(name)
		if twins[fold] {
			return name
		}
		// Spellings has the needed names that fold like this one. Of returns the needed name if there is exactly one,
		// and otherwise the name itself. With a single layout there is only one file, and so no other to agree with.
		if len(s.speller.Spellings(name)) > 0 || len(s.layouts) == 1 {
			return s.speller.Of(name)
		}
		first[fold] = cmp.Or(first[fold], s.speller.Of(name))
		return first[fold]
	}
	names := buffer.Map(s.names, rename)
	s.names = nil
	s.unpacked.Tags = buffer.Map(s.unpacked.Tags, rename)
	s.addNames(names)
	s.exactFields = twins
	// A field must be matched exactly wherever its folded name still stands for more than one column.
	spelled := map[string]string{}
	for _, name := range slices.AppendSeq(names, maps.Keys(s.kinds)) {
		fold := table.Fold(name)
		spelled[fold] = cmp.Or(spelled[fold], name)
		s.exactFields[fold] = twins[fold] || spelled[fold] != name || len(s.speller.Spellings(name)) > 1
	}
	return nil
}

// noFieldsError returns the error for jsonl files without fields: invalid JSON, an overlong line, or no rows.
func (sc *Scanner) noFieldsError(ctx context.Context) error {
	for i := range sc.listing.files {
		s, err := sc.splits.open(ctx, plan.SplitID{File: i, Parts: 1})
		if err != nil {
			return err
		}
		if err := sc.listing.headerReader().ExplainNoFields(s.Data); err != nil {
			return err
		}
	}
	return noRowsError(sc.source.Path.String())
}
