package datashard

import (
	"bytes"

	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
)

// A user's own model needs two things of the readers that features do not: lists that keep their order, and the
// difference between integers and floats.

// jsonListType is the type of a field whose lists are read as JSON arrays. It tells their cached cells from tags.
const jsonListType = "list as JSON"

// keepsLists reports whether each list of a column is read as one cell, with a JSON array.
func (p *columnPolicy) keepsLists(column string) bool {
	return p.Spec.Module.KeepsLists(column) || p.model().KeepsLists(column)
}

// declaredTypes returns the types of the columns of a typed file, if the inputs of a user's model are fitted to it.
func (r *request) declaredTypes(schema columnar.Schema) map[string]table.Declared {
	if r.Spec.Module == nil {
		return nil
	}
	types, fromText := map[string]table.Declared{}, table.NewIndex(schema.Cells)
	for _, f := range schema.Fields {
		holdsLists := f.List == 0 && r.Spec.Module.Lengths[f.Name] > 0 // as a string such as 1|2 does
		if !fromText.Has(f.Name) && !holdsLists {
			types[f.Name] = f.Declared()
		}
	}
	return types
}

// withDeclaredTypes adds the declared types to the parts of a cache key, since the data hash takes 1 and 1.0 for the same.
func (s *Schema) withDeclaredTypes(parts ...any) []any {
	for _, l := range s.distinct {
		if len(l.Unpacked.Declared) > 0 {
			parts = append(parts, l.Unpacked.Declared)
		}
	}
	return parts
}

// withListAdvice completes the reason of a bad row whose vector has another length, since it may be meant as a list.
func (r *request) withListAdvice(bad table.BadRow) table.BadRow {
	if r.Spec.Module != nil && bad.Code == table.BadLength {
		bad.Reason += "; lists of different lengths need their column in model.lengths"
	}
	return bad
}

// declaredByVectors says how the numbers in a csv column of vectors are written, which their float64 no longer shows.
func declaredByVectors(c *table.Column, rows int) table.Declared {
	declared := table.Undeclared
	for row := range rows {
		switch text := c.Cell(row); {
		case c.IsMissing(row) || !bytes.ContainsAny(text, "0123456789"):
		case bytes.ContainsAny(text, ".eEfF"): // f is for inf
			return table.Floats
		default:
			declared = table.Integers
		}
	}
	return declared
}
