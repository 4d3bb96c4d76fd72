package feature

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
)

// setReferences gives each categorical feature its reference level. paths are for messages.
func (l *Layout) setReferences(paths []string) error {
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		b.Reference = 0
		if b.MostFrequent != nil {
			b.Reference = 1 + b.index().names.Find([]byte(b.MostFrequent()))
		}
		if f.ReferenceLevel == "" {
			continue
		}
		column := (&Applier{}).lookUp(b.index(), b.base, []byte(f.ReferenceLevel), noColumn)
		if column == noColumn {
			return param.Errorf(param.Invalid, "%s: the reference level %q is not a category of %s, or is rarer than min_count: use one of %s",
				paths[i], f.ReferenceLevel, f.Name(), ListOf(b.Values.Strings()))
		}
		b.Reference = int(column-b.base) + 1
	}
	for i := range l.def.States { // slopes have the reference level of their main effect
		b := &l.def.States[i]
		l.eachMainEffect(i, func(main *State, category, slope int) {
			if !l.def.Config.ParseOptions().OwnReferences && category == main.Reference-1 &&
				slope < b.categories(&l.def.Config.Features[i]) {
				b.Reference = slope + 1
			}
		})
	}
	return nil
}

// Roles returns the param.ColumnRole of each of the model's columns. l may be nil. Columns that the user has
// asked for are Required. Those that Parley has added, such as missing indicators, are Optional.
func (l *Layout) Roles(columns int64) string {
	roles := bytes.Repeat([]byte{param.Required}, int(columns))
	if l == nil || l.def.Sparse {
		return string(roles)
	}
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		own := roles[b.base:][:b.width(f)]
		if len(own) == 0 {
			continue
		}
		if b.Indicator || b.Other || f.Trend {
			own[len(own)-1] = param.Optional
		}
		switch {
		case f.IsProduct(): // it has no reference level
		case f.Kind == BinnedKind:
			own[0] = param.Reference
		case f.Kind == CategoryKind && len(f.Parts) > 1:
			l.cellRoles(own, i)
		case f.Kind == CategoryKind:
			if at := slices.Index(b.Values.Strings(), MissingCategory); at >= 0 {
				own[at] = param.Optional
			}
			own[cmp.Or(b.Reference, len(own))-1] = param.Reference
		}
	}
	if l.def.Config.Offset != "" {
		roles[columns-1] = param.Reference
	}
	return string(roles)
}

// cellRoles sets the roles of a cross's combinations. With main effects, only combinations without a reference level
// are estimated, as in treatment coding. Without them, only the combination of all reference levels is left out.
func (l *Layout) cellRoles(roles []byte, i int) {
	b, parts := &l.def.States[i], l.def.Config.Features[i].Parts
	if b.Reference == 0 {
		return
	}
	levels := b.Values.combination(b.Reference-1, len(parts))
	for k := range l.def.States {
		main, f := &l.def.States[k], &l.def.Config.Features[k]
		for j, p := range parts {
			if p.Bins != nil && *p.Bins == k {
				levels[j] = "0"
			} else if len(f.Parts) == 1 && f.Parts[0].Name == p.Name && p.Bins == nil && main.Reference > 0 {
				levels[j] = main.Values.at(main.Reference - 1)
				if !l.def.Config.ParseOptions().OwnReferences {
					levels[j] = string(cell.Normalize([]byte(levels[j])))
				}
			}
		}
	}
	for text := range b.Values.len() / len(parts) {
		roles[text] = param.Optional
		values := b.Values.combination(text, len(parts))
		for j, value := range values {
			if value == levels[j] {
				roles[text] = param.Baseline
			}
		}
		if slices.Equal(values, levels) {
			roles[text] = param.Reference
		}
	}
}

// eachMainEffect visits the categories of the main effect of feature i, which is the feature with the same parts but no
// slope. category and slope are the positions of matching columns within the two features.
func (l *Layout) eachMainEffect(i int, visit func(main *State, category, slope int)) {
	b, f := &l.def.States[i], &l.def.Config.Features[i]
	if f.Slope == "" || len(f.Factors) > 0 || l.def.Config.CategoryOf(f.Parts) < 0 {
		return
	}
	at, parts := l.def.Config.CategoryOf(f.Parts), len(f.Parts)
	main, spec := &l.def.States[at], &l.def.Config.Features[at]
	for category := range main.categories(spec) {
		key := f.KeyFrom(spec, main.Values.combination(category, parts))
		if parts == 1 {
			key = string(cell.Normalize([]byte(key)))
		}
		if column := b.column(key, parts); column != noColumn {
			visit(main, category, int(column-b.base))
		}
	}
	if main.Other && b.Other && spec.MinCount <= f.MinCount {
		visit(main, main.categories(spec), b.categories(f))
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

// Units returns the unit of each model column, given the names of all. l may be nil.
func (l *Layout) Units(names []string) []ColumnUnit {
	if l == nil {
		return slices.Repeat([]ColumnUnit{{Scale: 1}}, len(names))
	}
	units := slices.Repeat([]ColumnUnit{{Scale: 1 / l.def.Config.Scale}}, len(names))
	for i := range l.def.States {
		if b, f := &l.def.States[i], &l.def.Config.Features[i]; f.Kind == NumericKind {
			units[b.base] = l.numberUnit(i)
		} else if f.Slope != "" {
			l.slopeUnits(units[b.base:][:b.width(f)], names[b.base:], i)
		}
	}
	return units
}

func (l *Layout) numberUnit(i int) ColumnUnit {
	b, f := &l.def.States[i], &l.def.Config.Features[i]
	u := ColumnUnit{Scale: 1, Of: f.Name()}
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

// slopeUnits sets the ColumnUnits of feature i, which has slopes. A centered slope column is (x - center) * indicator,
// so it includes a multiple of the category's main effect, which goes into Terms. If there is no main effect, the
// center cannot be separated out, and appears in ColumnUnit.Of instead.
func (l *Layout) slopeUnits(units []ColumnUnit, names []string, i int) {
	b, f := &l.def.States[i], &l.def.Config.Features[i]
	var of []string
	var shifts []ColumnTerm // the column of each number, and its centered value where the data has 0
	scale := 1.0
	for k, column := range f.Numbers() {
		at := l.def.Config.NumberOf(column)
		u := l.numberUnit(at)
		shift := ColumnTerm{l.def.States[at].base, -u.Center / u.Scale}
		if b.Centers != nil {
			shift.Factor -= b.Centers[k]
		}
		of, shifts = append(of, u.Of), append(shifts, shift)
		scale *= u.Scale
	}
	l.eachMainEffect(i, func(main *State, category, slope int) {
		units[slope].Terms = append(units[slope].Terms, ColumnTerm{main.base + uint32(category), shifts[0].Factor})
	})
	if f.IsProduct() && len(shifts) == 2 {
		x, y := shifts[0], shifts[1]
		units[0].Terms = []ColumnTerm{{x.Column, y.Factor}, {y.Column, x.Factor}}
		units[0].Center = scale * (float64(x.Factor*y.Factor) + float64(y.Factor*b.Centers[0]) + float64(x.Factor*b.Centers[1]))
	}
	for k := range units {
		product := strings.Join(of, cross)
		if len(shifts) == 1 && units[k].Terms == nil && shifts[0].Factor != 0 {
			product = fmt.Sprintf("(%s%+.7g)", product, shifts[0].Factor*scale)
		}
		units[k].Scale = scale
		units[k].Of = product + strings.TrimPrefix(names[k], strings.Join(f.Numbers(), cross))
	}
}
