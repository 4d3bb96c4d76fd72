package feature

import "github.com/twmb/murmur3"

// RawNumbers returns the columns of numeric features that are not standardized.
func (t *Transform) RawNumbers() (columns []uint32) {
	for i := range t.blocks {
		switch f := &t.recipe.Features[i]; {
		case f.Kind != numeric || f.Standardize:
		case t.recipe.HashBits > 0:
			columns = append(columns, murmur3.StringSum32(f.name())&(1<<t.recipe.HashBits-1))
		default:
			columns = append(columns, t.blocks[i].base)
		}
	}
	return columns
}

// OneHot calls visit with the columns of each categorical feature that gives every training row
// exactly one of them, and an unseen category none.
func (t *Transform) OneHot(visit func(first, end uint32)) {
	for i := range t.blocks {
		b, f := &t.blocks[i], &t.recipe.Features[i]
		if n := uint32(b.width(f)); t.recipe.HashBits == 0 && f.Kind != numeric && !b.Other && n > 0 {
			visit(b.base, b.base+n)
		}
	}
}
