package predict

// This file has the two sides of a user's model with model.retrieval.

import (
	"bytes"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
	"parley/internal/usermodel"
)

// Towers returns a Scorer for each method of model.retrieval. Each has one output, which is a vector of Dim elements.
// They share the processes of s, whose AllowExec must have been called before. The error is param.Invalid.
func (s *Scorer) Towers() (query, item *Scorer, err error) {
	if s.program == nil || s.Job.Model.Module.Retrieval == nil {
		return nil, nil, param.Errorf(param.Invalid, "%s has no vectors of queries and items: train it with "+
			"model.retrieval, such as {query: user_vector, item: item_vector}", s.Stored.Dir())
	}
	r := s.Job.Model.Module.Retrieval
	query = s.withMethod(&r.Query)
	query.Dim = r.Dim()
	query.isQuery = true
	item = s.withMethod(&r.Item)
	item.Dim = r.Dim()
	return query, item, nil
}

// IDColumn returns the column that identifies the rows of a Scorer with a Method: of its arguments that index a table,
// the one with the most ids. It returns "" if there is none.
func (s *Scorer) IDColumn() (name string) {
	e, most := s.Job.Model.Module.Encoding, int64(-1)
	for _, in := range e.Inputs {
		isID := in.Type == usermodel.ID && in.Length == 0 && s.Method.Reads(in.Name)
		if isID && e.Dictionaries[in.Dictionary].IDs > most {
			name = in.Name
			most = e.Dictionaries[in.Dictionary].IDs
		}
	}
	return name
}

// addExclude lets the rows of queries have the field ExcludeField, unless their method reads a column of that name.
// It is the last input, and the transform does not read it.
func (s *Schema) addExclude() {
	name := ExcludeField.String()
	if !slices.ContainsFunc(s.Inputs, func(in feature.Input) bool { return in.Name == name }) {
		s.Inputs = append(s.Inputs, feature.Input{Name: name, Type: listType, Optional: true})
		s.excludes = true
	}
}

// Excluded returns the cell of ExcludeField in a row of the last batch of queries. It is empty if the row has none.
func (r *RowEncoder) Excluded(row int) []byte {
	if !r.schema.excludes {
		return nil
	}
	column := &r.fields.cells[len(r.fields.cells)-1]
	if column.Missing[row] {
		return nil
	}
	return r.text[column.Start[row]:column.End[row]] // Batch has only reset the length of the text
}

// IDSet has ids in the form in which a user's model compares them, so that 7, 7.0 and "7" are one id.
type IDSet map[string]bool

// ParseIDs reads the cell of a list, such as ["a", "b"] or a|b. The result is nil for an empty one.
func ParseIDs(text []byte) (IDSet, error) {
	if bytes.ContainsAny(bytes.TrimSpace(text), cell.Separators) && !bytes.ContainsAny(text, "[{|") {
		return nil, fmt.Errorf(`%s may be one id or several: give a list, as in ["a", "b"]`, table.Quote(text))
	}
	var list cell.List
	if err := list.Parse(text); err != nil || list.Len() == 0 {
		return nil, err
	}
	ids := make(IDSet, list.Len())
	for i := range list.Len() {
		if id := list.At(i); len(id) > 0 {
			ids[string(cell.TrimZeroFraction(id))] = true
		}
	}
	return ids, nil
}

// Has reports whether the set has an id.
func (s IDSet) Has(id []byte) bool { return s[string(cell.TrimZeroFraction(id))] }
