package feature

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
)

// setReferences gives each categorical feature its reference level. paths are for messages.
func (t *Transform) setReferences(paths []string) error {
	for i := range t.fitted {
		b, f := &t.fitted[i], &t.config.Features[i]
		b.Reference = b.mostFrequent()
		if f.ReferenceLevel == "" {
			continue
		}
		column := (&Applier{}).lookUp(b.index(), b.base, []byte(f.ReferenceLevel), noColumn)
		if column == noColumn {
			return param.Errorf(param.Invalid, "%s: the reference level %q is not a category of %s, or is rarer than min_count: use one of %s",
				paths[i], f.ReferenceLevel, f.name(), listOf(b.Values.strings()))
		}
		b.Reference = int(column-b.base) + 1
	}
	for i := range t.fitted { // slopes have the reference level of their main effect
		b := &t.fitted[i]
		t.eachMainEffect(i, func(main *fittedFeature, category, slope int) {
			if t.config.Rules.Has(compat.CenteredSlopes) && category == main.Reference-1 && slope < b.categories(&t.config.Features[i]) {
				b.Reference = slope + 1
			}
		})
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
	for i := range t.fitted {
		b, f := &t.fitted[i], &t.config.Features[i]
		own := roles[b.base:][:b.width(f)]
		if len(own) == 0 {
			continue
		}
		if b.Indicator || b.Other || f.Trend {
			own[len(own)-1] = param.Optional
		}
		switch {
		case f.isProduct(): // it has no reference level
		case f.Kind == binned:
			own[0] = param.Reference
		case f.Kind == category && len(f.Parts) > 1:
			t.cellRoles(own, i)
		case f.Kind == category:
			if at := slices.Index(b.Values.strings(), missing); at >= 0 {
				own[at] = param.Optional
			}
			own[cmp.Or(b.Reference, len(own))-1] = param.Reference
		}
	}
	if t.config.Offset != "" {
		roles[columns-1] = param.Reference
	}
	return string(roles)
}

// cellRoles sets the roles of a cross's combinations. With main effects, only combinations without a reference level
// are estimated, as in treatment coding. Without them, only the combination of all reference levels is left out.
func (t *Transform) cellRoles(roles []byte, i int) {
	b, parts := &t.fitted[i], t.config.Features[i].Parts
	if b.Reference == 0 {
		return
	}
	levels := b.Values.combination(b.Reference-1, len(parts))
	for k := range t.fitted {
		main, f := &t.fitted[k], &t.config.Features[k]
		for j, p := range parts {
			if p.Bins != nil && *p.Bins == k {
				levels[j] = "0"
			} else if len(f.Parts) == 1 && f.Parts[0].Name == p.Name && p.Bins == nil && main.Reference > 0 {
				levels[j] = main.Values.at(main.Reference - 1)
				if t.config.Rules.Has(compat.CenteredSlopes) {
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
func (t *Transform) eachMainEffect(i int, visit func(main *fittedFeature, category, slope int)) {
	b, f := &t.fitted[i], &t.config.Features[i]
	if f.Slope == "" || len(f.Factors) > 0 || t.config.categoryOf(f.Parts) < 0 {
		return
	}
	at, parts := t.config.categoryOf(f.Parts), len(f.Parts)
	main, spec := &t.fitted[at], &t.config.Features[at]
	for category := range main.categories(spec) {
		key := f.keyFrom(spec, main.Values.combination(category, parts))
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

// Units returns the unit of each model column, given the names of all. t may be nil.
func (t *Transform) Units(names []string) []ColumnUnit {
	if t == nil {
		return slices.Repeat([]ColumnUnit{{Scale: 1}}, len(names))
	}
	units := slices.Repeat([]ColumnUnit{{Scale: 1 / t.config.Scale}}, len(names))
	for i := range t.fitted {
		if b, f := &t.fitted[i], &t.config.Features[i]; f.Kind == numeric {
			units[b.base] = t.numberUnit(i)
		} else if f.Slope != "" {
			t.slopeUnits(units[b.base:][:b.width(f)], names[b.base:], i)
		}
	}
	return units
}

func (t *Transform) numberUnit(i int) ColumnUnit {
	b, f := &t.fitted[i], &t.config.Features[i]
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

// slopeUnits sets the ColumnUnits of feature i, which has slopes. A centered slope column is (x - center) * indicator,
// so it includes a multiple of the category's main effect, which goes into Terms. If there is no main effect, the
// center cannot be separated out, and appears in ColumnUnit.Of instead.
func (t *Transform) slopeUnits(units []ColumnUnit, names []string, i int) {
	b, f := &t.fitted[i], &t.config.Features[i]
	var of []string
	var shifts []ColumnTerm // the column of each number, and its centered value where the data has 0
	scale := 1.0
	for k, column := range f.Numbers() {
		at := t.config.numberOf(column)
		u := t.numberUnit(at)
		shift := ColumnTerm{t.fitted[at].base, -u.Center / u.Scale}
		if b.Centers != nil {
			shift.Factor -= b.Centers[k]
		}
		of, shifts = append(of, u.Of), append(shifts, shift)
		scale *= u.Scale
	}
	t.eachMainEffect(i, func(main *fittedFeature, category, slope int) {
		units[slope].Terms = append(units[slope].Terms, ColumnTerm{main.base + uint32(category), shifts[0].Factor})
	})
	if f.isProduct() && len(shifts) == 2 {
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
