package columnuse

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/vectorcell"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// VectorLength decides the same for a field of jsonl whose arrays have some lengths. 0 leaves the field as it is.
func (p *Policy) VectorLength(name string, lengths table.ListLengths) int {
	name = p.Speller().Of(name)
	length, even := lengths.Usual()
	if length > 0 && !(even && p.Explores(name)) && !p.AsksFor(name) {
		length = 0
	}
	return cmp.Or(p.Transform().VectorLength(name), length)
}

// Explores reports whether a list is read although nothing names it, as by a profile, and by a job that infers its
// features. One that is ignored must not make rows bad.
func (r *Request) Explores(list string) bool {
	if r.ShowTypes {
		return r.GivenRead[list] != string(cell.AsIgnored)
	}
	spec := &r.Spec
	return r.Fitted == nil && r.Like == nil && !spec.Rules.IsFrozen() && spec.Automatic() && !r.Ignores(list) &&
		spec.Read[list] != cell.AsIgnored
}

// AsksFor reports whether the job or the model names a list, or some of its elements.
func (p *Policy) AsksFor(list string) bool {
	if p.KeepsLists(list) {
		return false
	}
	s := p.Request
	is := namesList(list)
	lists := func(f job.Feature) bool { return f.Ignore == "" && slices.ContainsFunc(f.Columns(), is) }
	if t := p.Transform(); t != nil && slices.ContainsFunc(t.Inputs(),
		func(in feature.Input) bool { return is(in.Name) }) {
		return true
	}
	return s.Spec.Mentions(list) && s.Spec.Read[list] != cell.AsIgnored || slices.ContainsFunc(s.Spec.Features,
		lists) ||
		slices.ContainsFunc(s.Select, is)
}

// asksForNumbers is AsksFor for a column of text, which is a vector only if it is named as a number or by its elements.
func (p *Policy) asksForNumbers(list string) bool {
	s := p.Request
	t := p.Transform()
	if p.KeepsLists(list) || s.Spec.Module.Names(list) {
		return !p.KeepsLists(list)
	}
	lists := func(f job.Feature) bool { return f.Numeric != "" && slices.ContainsFunc(f.Columns(), namesList(list)) }
	isElement := func(in feature.Input) bool { return table.VectorOf(in.Name) == list }
	return s.Spec.Read[list] == cell.AsNumber || s.GivenRead[list] == string(cell.AsNumber) ||
		slices.ContainsFunc(s.Spec.Features, lists) || t != nil && slices.ContainsFunc(t.Inputs(), isElement)
}

// namesList returns a function that reports whether a name or a pattern is that of a list or of its elements.
func namesList(list string) func(name string) bool {
	return func(name string) bool { return name == list || name == list+".*" || table.VectorOf(name) == list }
}

// KeepsLists reports whether each list of a column is read as one cell, with a JSON array.
func (p *Policy) KeepsLists(column string) bool {
	return p.Spec.Module.KeepsLists(column) || p.Transform().KeepsLists(column)
}

// KeepsArrays reports whether the arrays of a field are single cells, since it is text, or data.read ignores it.
func (p *Policy) KeepsArrays(name string) bool {
	spec := &p.Spec
	return spec.Read[name] == cell.AsIgnored || spec.Text != nil && slices.Contains(spec.Text.Field, name) ||
		p.Transform() != nil && slices.Contains(p.Transform().CellRules().Text, name)
}

// WantsVector reports whether a column of text is read as a vector if it seems to hold one.
func (p *Policy) WantsVector(name string) bool {
	s := p.Request
	explores := s.Explores(name) && s.GivenRead[name] == "" && !s.Spec.Mentions(name)
	return explores || p.asksForNumbers(name)
}

// MayBeVector reports whether a column of a typed file has strings that would be read as vectors if they held some.
func (p *Policy) MayBeVector(f columnar.Field) bool {
	return p.IsString(f) && (p.WantsVector(f.Name) || p.ScoresSparseRows())
}

// IsString reports whether a column of a typed file is selected, and may have any text.
func (p *Policy) IsString(f columnar.Field) bool {
	return f.Kind == table.Text && !f.Unsupported && !f.Bytes && !f.Categorical && !f.IsNumber() &&
		p.Selects(f.Name)
}

// MeasureCells finds the vectors among the columns of a batch, which have text.
func (p *Policy) MeasureCells(names []string, b *table.Batch) vectorcell.TextVectors {
	const enoughScalars = 20
	found := vectorcell.TextVectors{Lengths: map[string]int{}, Widths: map[string]int{}}
	for i, name := range names {
		lengths := table.ListLengths{}
		sparse := false
		for row := 0; row < b.Rows && (len(lengths) > 1 || lengths[1] < enoughScalars); row++ {
			if !b.Columns[i].IsMissing(row) {
				text := b.Columns[i].Cell(row)
				lengths[cell.VectorLength(text)]++
				sparse = sparse || cell.IsSparseVector(text)
			}
			delete(lengths, 0)
		}
		switch length, even := lengths.Usual(); {
		case length <= 1 || !even && !p.asksForNumbers(name):
		case length > columnar.MaxVectorElements && (sparse || p.ScoresSparseRows()):
			found.Widths[name] = length
		case length <= cell.MaxElements:
			found.Lengths[name] = length
		}
	}
	return found
}

// MeasureKey returns all that the result of MeasureTyped depends on beside the file, given the chosen columns.
func (p *Policy) MeasureKey(chosen []columnar.Field) any {
	asked := map[string]bool{}
	for _, f := range chosen {
		asked[f.Name] = p.asksForNumbers(f.Name)
	}
	return []any{asked, p.ScoresSparseRows()}
}

// MeasureTyped finds the vectors in the first batch of the chosen columns of a typed file. Its result is the zero value
// if there are no such cells.
func (p *Policy) MeasureTyped(ctx context.Context, c columnar.Source,
	chosen func(columnar.Field) bool) (found vectorcell.TextVectors, err error) {
	var names []string
	for _, f := range c.Schema().Fields {
		if chosen(f) {
			names = append(names, f.Name)
		}
	}
	if names == nil {
		return found, nil
	}
	err = columnar.ScanCells(ctx, c)(names, func(b *table.Batch, _ []int64) error {
		found = p.MeasureCells(names, b)
		return io.EOF // the first batch is enough
	})
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return found, err
}
