package feature

import "slices"

// RawNumbers returns the columns of numeric features that are not standardized.
func (t *Transform) RawNumbers() (columns []uint32) {
	for i := range t.fitted {
		switch f := &t.config.Features[i]; {
		case f.Slope != "" && t.config.HashBits == 0 && (len(f.Factors) > 0 || !t.config.Features[t.config.numberOf(f.Slope)].Standardize):
			for c := range uint32(t.fitted[i].width(f)) {
				columns = append(columns, t.fitted[i].base+c)
			}
		case f.Kind == numeric && !f.Standardize:
			columns = append(columns, t.numberColumn(i))
		}
	}
	return columns
}

// OneHot calls visit with the columns of each categorical feature that gives every training row
// exactly one of them, and an unseen category none.
func (t *Transform) OneHot(visit func(first, end uint32)) {
	for i := range t.fitted {
		b, f := &t.fitted[i], &t.config.Features[i]
		if n := uint32(b.width(f)); t.config.HashBits == 0 && f.Kind != numeric && f.Slope == "" && !b.Other && n > 0 {
			visit(b.base, b.base+n)
		}
	}
}

// numberColumn returns the model column of numeric feature i.
func (t *Transform) numberColumn(i int) uint32 {
	if t.config.HashBits > 0 {
		return t.hashesOf(i).number
	}
	return t.fitted[i].base
}

// FeatureAt returns the name of the feature that a column belongs to, or "" if that is not known,
// and whether it is a part of a time.
func (t *Transform) FeatureAt(column uint32) (name string, time bool) {
	for i := range t.fitted {
		b, f := &t.fitted[i], &t.config.Features[i]
		if hashed := t.config.HashBits > 0; hashed && f.Kind == numeric && t.numberColumn(i) == column ||
			!hashed && b.base <= column && int64(column-b.base) < b.width(f) {
			return f.name(), f.Trend || len(f.Parts) == 1 && f.Parts[0].Time != ""
		}
	}
	if t.terms != nil && column >= t.firstTerm && int(column-t.firstTerm) < t.terms.Vocabulary().Len() {
		return string(t.terms.Vocabulary().Key(int(column - t.firstTerm))), false
	}
	return "", false
}

// TextColumns returns the columns of data.text, and a function that gives the index of the one whose term a model column
// is, or -1. It returns no columns if terms are hashed.
func (t *Transform) TextColumns() (names []string, of func(column uint32) int) {
	if t == nil || t.terms == nil || t.config.HashBits > 0 {
		return nil, nil
	}
	names, terms := t.config.Text, t.terms.Vocabulary()
	return names, func(column uint32) int {
		if column < t.firstTerm || int(column-t.firstTerm) >= terms.Len() {
			return -1
		}
		term := terms.Key(int(column - t.firstTerm))
		return slices.IndexFunc(names, func(name string) bool { // see bindDocuments
			return len(names) == 1 || len(term) > len(name) && term[len(name)] == ':' && string(term[:len(name)]) == name
		})
	}
}

// Numbers calls visit for each numeric feature and the offset, with its column in the data and in the model, and with
// the value that the number 0 becomes.
func (t *Transform) Numbers(visit func(name string, column uint32, zero float32)) {
	for i := range t.fitted {
		b, f := &t.fitted[i], &t.config.Features[i]
		if f.Kind == numeric {
			visit(f.Column, t.numberColumn(i), float32(b.value(f, 0)))
		}
	}
	if t.config.Offset != "" {
		visit(t.config.Offset, uint32(t.columns-1), 0)
	}
}

// Rescaled returns the names of the numeric features whose model columns are not in the units of the data.
func (t *Transform) Rescaled() (names []string) {
	if t.sparse && t.config.Scale != 1 {
		return []string{"all features"}
	}
	for _, f := range t.config.Features {
		if f.Kind == numeric && (f.Standardize || f.Scale != 1 || len(f.Logs) > 0) {
			names = append(names, f.name())
		}
	}
	return names
}
