package feature

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"parley/internal/param"
)

// offCenter reports whether the numbers are so far from 0 that rounding them to float32 would move a
// coefficient by a noticeable part of its standard error.
func (m *momentStats) offCenter() bool {
	least, most := m.extremes.low[0], m.extremes.high[0]
	return !m.constant() && most-least < math.Abs(least)/256
}

// setReferences gives each categorical feature its reference level. paths are for messages.
func (t *Transform) setReferences(paths []string) error {
	for i := range t.blocks {
		b, f := &t.blocks[i], &t.recipe.Features[i]
		if b.Reference = b.frequent; f.ReferenceLevel == "" {
			continue
		}
		column := (&Applier{}).lookUp(b, []byte(f.ReferenceLevel), noColumn)
		if column == noColumn {
			return param.Errorf(param.Invalid, "%s: the reference level %q is not a category of %s, or is rarer than min_count: use one of %s", paths[i], f.ReferenceLevel, f.name(), listOf(b.Values))
		}
		b.Reference = int(column-b.base) + 1
	}
	return nil
}

// Roles returns the param.ColumnRole of each of the model's columns. t may be nil. Columns that the user has
// asked for are Required. Those that Parley has added, such as missing indicators, are Optional.
func (t *Transform) Roles(columns int64) string {
	roles := bytes.Repeat([]byte{param.Required}, int(columns))
	if t == nil || t.sparse {
		return string(roles)
	}
	for i := range t.blocks {
		b, f := &t.blocks[i], &t.recipe.Features[i]
		own := roles[b.base:][:b.width(f)]
		if len(own) == 0 {
			continue
		}
		if b.Indicator || b.Other || f.Trend {
			own[len(own)-1] = param.Optional
		}
		switch {
		case f.Kind == binned:
			own[0] = param.Reference
		case f.Kind == category && len(f.Parts) > 1:
			t.cellRoles(own, i)
		case f.Kind == category:
			if at := slices.Index(b.Values, missing); at >= 0 {
				own[at] = param.Optional
			}
			own[cmp.Or(b.Reference, len(own))-1] = param.Reference
		}
	}
	if t.recipe.Offset != "" {
		roles[columns-1] = param.Reference
	}
	return string(roles)
}

// cellRoles sets those of a crossed feature. Beside the main effects, its cells without a reference level
// are left, as in treatment coding. Without them, only the cell of all reference levels is left out.
func (t *Transform) cellRoles(roles []byte, i int) {
	b, parts := &t.blocks[i], t.recipe.Features[i].Parts
	if b.Reference == 0 {
		return
	}
	levels := slices.Clone(b.Values[(b.Reference-1)*len(parts):][:len(parts)])
	for k := range t.blocks {
		main, f := &t.blocks[k], &t.recipe.Features[k]
		for j, p := range parts {
			if p.Bins != nil && *p.Bins == k {
				levels[j] = "0"
			} else if len(f.Parts) == 1 && f.Parts[0].Name == p.Name && p.Bins == nil && main.Reference > 0 {
				levels[j] = main.Values[main.Reference-1]
			}
		}
	}
	for cell := range len(b.Values) / len(parts) {
		roles[cell] = param.Optional
		values := b.Values[cell*len(parts):][:len(parts)]
		for j, value := range values {
			if value == levels[j] {
				roles[cell] = param.Baseline
			}
		}
		if slices.Equal(values, levels) {
			roles[cell] = param.Reference
		}
	}
}

// ColumnUnit says how a column follows from a number x of the data: it is (f(x) - Center) / Scale.
type ColumnUnit struct {
	Center, Scale float64
	Steps         []string // of f, in order: log or log1p
	Factor        float64  // of x, before the steps
}

// Unit returns that of a column. t may be nil.
func (t *Transform) Unit(column uint32) ColumnUnit {
	u := ColumnUnit{Scale: 1, Factor: 1}
	if t == nil {
		return u
	}
	if t.sparse {
		u.Scale /= t.recipe.Scale
	}
	for i := range t.blocks {
		if b, f := &t.blocks[i], &t.recipe.Features[i]; f.Kind == numeric && b.base == column {
			if u.Steps, u.Factor = f.Logs, f.Scale; f.Standardize {
				u.Center, u.Scale = b.Mean, b.Deviation
			}
		}
	}
	if len(u.Steps) == 0 {
		u.Center, u.Scale, u.Factor = u.Center/u.Factor, u.Scale/u.Factor, 1
	}
	return u
}
