package feature

// RawNumbers returns the columns of numeric features that are not standardized.
func (t *Transform) RawNumbers() (columns []uint32) {
	for i := range t.blocks {
		switch f := &t.recipe.Features[i]; {
		case f.Slope != "" && t.recipe.HashBits == 0 && (len(f.Factors) > 0 || !t.recipe.Features[t.recipe.numberOf(f.Slope)].Standardize):
			for c := range uint32(t.blocks[i].width(f)) {
				columns = append(columns, t.blocks[i].base+c)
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
	for i := range t.blocks {
		b, f := &t.blocks[i], &t.recipe.Features[i]
		if n := uint32(b.width(f)); t.recipe.HashBits == 0 && f.Kind != numeric && f.Slope == "" && !b.Other && n > 0 {
			visit(b.base, b.base+n)
		}
	}
}

// numberColumn returns the model column of numeric feature i.
func (t *Transform) numberColumn(i int) uint32 {
	if t.recipe.HashBits > 0 {
		return t.hashesOf(i).number
	}
	return t.blocks[i].base
}

// FeatureAt returns the name of the feature that a column belongs to, or "" if that is not known,
// and whether it is a part of a time.
func (t *Transform) FeatureAt(column uint32) (name string, time bool) {
	for i := range t.blocks {
		b, f := &t.blocks[i], &t.recipe.Features[i]
		if hashed := t.recipe.HashBits > 0; hashed && f.Kind == numeric && t.numberColumn(i) == column ||
			!hashed && b.base <= column && int64(column-b.base) < b.width(f) {
			return f.name(), f.Trend || len(f.Parts) == 1 && f.Parts[0].Time != ""
		}
	}
	if t.terms != nil && column >= t.first && int(column-t.first) < t.terms.Vocabulary().Len() {
		return string(t.terms.Vocabulary().Key(int(column - t.first))), false
	}
	return "", false
}
