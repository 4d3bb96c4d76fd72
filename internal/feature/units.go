package feature

import "slices"

// RawNumbers returns the columns of numeric features that are not standardized.
func (l *Layout) RawNumbers() (columns []uint32) {
	for i := range l.def.States {
		switch f := &l.def.Config.Features[i]; {
		case f.Slope != "" && l.def.Config.HashBits == 0 && (len(f.Factors) > 0 || !l.def.Config.Features[l.def.Config.NumberOf(f.Slope)].Standardize):
			for c := range uint32(l.def.States[i].width(f)) {
				columns = append(columns, l.def.States[i].base+c)
			}
		case f.Kind == NumericKind && !f.Standardize:
			columns = append(columns, l.numberColumn(i))
		}
	}
	return columns
}

// OneHot calls visit with the columns of each categorical feature that gives every training row
// exactly one of them, and an unseen category none.
func (l *Layout) OneHot(visit func(first, end uint32)) {
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		if n := uint32(b.width(f)); l.def.Config.HashBits == 0 && f.Kind != NumericKind && f.Slope == "" && !b.Other && n > 0 {
			visit(b.base, b.base+n)
		}
	}
}

// numberColumn returns the model column of numeric feature i.
func (l *Layout) numberColumn(i int) uint32 {
	if l.def.Config.HashBits > 0 {
		return l.def.hashesOf(i).number
	}
	return l.def.States[i].base
}

// FeatureAt returns the name of the feature that a column belongs to, or "" if that is not known,
// and whether it is a part of a time.
func (l *Layout) FeatureAt(column uint32) (name string, time bool) {
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		if hashed := l.def.Config.HashBits > 0; hashed && f.Kind == NumericKind && l.numberColumn(i) == column ||
			!hashed && b.base <= column && int64(column-b.base) < b.width(f) {
			return f.Name(), f.Trend || len(f.Parts) == 1 && f.Parts[0].Time != ""
		}
	}
	if l.def.Terms != nil && column >= l.firstTerm && int(column-l.firstTerm) < l.def.Terms.Vocabulary().Len() {
		return string(l.def.Terms.Vocabulary().Key(int(column - l.firstTerm))), false
	}
	return "", false
}

// TextColumns returns the columns of data.text, and a function that gives the index of the one whose term a model
// column is, or -1. It returns no columns if terms are hashed.
func (l *Layout) TextColumns() (names []string, of func(column uint32) int) {
	if l == nil || l.def.Terms == nil || l.def.Config.HashBits > 0 {
		return nil, nil
	}
	names, terms := l.def.Config.Text, l.def.Terms.Vocabulary()
	return names, func(column uint32) int {
		if column < l.firstTerm || int(column-l.firstTerm) >= terms.Len() {
			return -1
		}
		term := terms.Key(int(column - l.firstTerm))
		return slices.IndexFunc(names, func(name string) bool { // see bindDocuments
			return len(names) == 1 || len(term) > len(name) && term[len(name)] == ':' && string(term[:len(name)]) == name
		})
	}
}

// Numbers calls visit for each numeric feature and the offset, with its column in the data and in the model, and with
// the value that the number 0 becomes.
func (l *Layout) Numbers(visit func(name string, column uint32, zero float32)) {
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		if f.Kind == NumericKind {
			visit(f.Column, l.numberColumn(i), float32(b.value(f, 0)))
		}
	}
	if l.def.Config.Offset != "" {
		visit(l.def.Config.Offset, uint32(l.columns-1), 0)
	}
}

// Rescaled returns the names of the numeric features whose model columns are not in the units of the data.
func (t *Transform) Rescaled() (names []string) {
	if t.def.Sparse && t.def.Config.Scale != 1 {
		return []string{"all features"}
	}
	for _, f := range t.def.Config.Features {
		if f.Kind == NumericKind && (f.Standardize || f.Scale != 1 || len(f.Logs) > 0) {
			names = append(names, f.Name())
		}
	}
	return names
}
