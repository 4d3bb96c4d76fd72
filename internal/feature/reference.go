package feature

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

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
		if at := t.recipe.mainEffect(f); at >= 0 && t.recipe.hasRules5() && t.recipe.Features[at].ReferenceLevel != "" {
			level := usualName([]byte(t.recipe.Features[at].ReferenceLevel)) // slopes share it
			b.frequent = cmp.Or(b.index.Find(level)+1, b.frequent)
		}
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

// ColumnUnit says how a column follows from a quantity x of the data: it is (x - Center) / Scale, plus its Terms.
type ColumnUnit struct {
	Center, Scale float64
	Terms         []ColumnTerm
	Of            string // x, such as log(density); empty for categories
}

// ColumnTerm is a multiple of another column.
type ColumnTerm struct {
	Column uint32
	Factor float64
}

// Units returns those of the columns that have these names. t may be nil.
func (t *Transform) Units(names []string) []ColumnUnit {
	if t == nil {
		return slices.Repeat([]ColumnUnit{{Scale: 1}}, len(names))
	}
	units := slices.Repeat([]ColumnUnit{{Scale: 1 / t.recipe.Scale}}, len(names))
	for i := range t.blocks {
		if b, f := &t.blocks[i], &t.recipe.Features[i]; f.Kind == numeric {
			units[b.base] = t.numberUnit(i)
		} else if f.Slope != "" {
			t.slopeUnits(units, names, i)
		}
	}
	return units
}

func (t *Transform) numberUnit(i int) ColumnUnit {
	b, f := &t.blocks[i], &t.recipe.Features[i]
	u := ColumnUnit{Scale: 1, Of: f.name()}
	if f.Standardize {
		u.Center, u.Scale = b.Mean, b.Deviation
	}
	if len(f.Logs) == 0 {
		return ColumnUnit{Center: u.Center / f.Scale, Scale: u.Scale / f.Scale, Of: u.Of}
	}
	if f.Scale != 1 {
		u.Of = fmt.Sprintf("%g·%s", f.Scale, u.Of)
	}
	for _, step := range f.Logs {
		u.Of = fmt.Sprintf("%s(%s)", step, u.Of)
	}
	return u
}

// slopeUnits sets those of feature i, which has slopes. Centering its number has added multiples of its main effect.
// Where it has none, the center is a part of the model, and so of x.
func (t *Transform) slopeUnits(units []ColumnUnit, names []string, i int) {
	b, f := &t.blocks[i], &t.recipe.Features[i]
	u, parts := t.numberUnit(t.recipe.numberOf(f.Slope)), len(f.Parts)
	shift := -u.Center/u.Scale - b.Mean
	if at := t.recipe.mainEffect(f); at >= 0 {
		main := &t.blocks[at]
		for k := range int(main.width(f)) {
			key := other
			if k < main.index.Len() {
				key = string(usualName(main.index.Key(k)))
			}
			if column := b.column(key, parts); column != noColumn && (key != other || t.recipe.Features[at].MinCount <= f.MinCount) {
				units[column].Terms = append(units[column].Terms, ColumnTerm{main.base + uint32(k), shift})
			}
		}
	}
	for column := b.base; column < b.base+uint32(b.width(f)); column++ {
		of := u.Of
		if units[column].Terms == nil && shift != 0 {
			of = fmt.Sprintf("(%s%+.7g)", of, shift*u.Scale)
		}
		units[column].Scale, units[column].Of = u.Scale, of+strings.TrimPrefix(names[column], f.Slope)
	}
}
