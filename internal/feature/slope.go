package feature

import (
	"math"
	"slices"
)

// NumberOf returns the position of the numeric feature of a column, or -1.
func (r *Config) NumberOf(column string) int {
	return slices.IndexFunc(r.Features, func(f Feature) bool { return f.Kind == NumericKind && !f.Trend && f.Column == column })
}

// IsCross reports whether the feature has combinations or slopes.
func (f *Feature) IsCross() bool { return len(f.Parts) > 1 || f.Slope != "" }

// IsProduct reports whether the feature is a product of numeric features without a categorical part. Its single model
// column is laid out like the category (other).
func (f *Feature) IsProduct() bool { return f.Slope != "" && len(f.Parts) == 0 }

// Numbers returns the numeric columns of a feature with slopes, or nil for other features. Their product is the value
// of the row's category, instead of 1.
func (f *Feature) Numbers() []string {
	if f.Slope == "" {
		return nil
	}
	return append([]string{f.Slope}, f.Factors...)
}

// MayMultiply reports whether a part of a cross may be used as a numeric factor instead of as categories: its column is
// a numeric feature without a monotone constraint, and is neither binned here nor a categorical feature too.
func (r *Config) MayMultiply(p Part) bool {
	at := r.NumberOf(p.Name)
	return at >= 0 && p.Bins == nil && r.Features[at].Monotone == "" && r.CategoryOf([]Part{p}) < 0
}

// CategoryOf returns the position of the feature without slopes that has these parts in any order, or -1.
func (r *Config) CategoryOf(parts []Part) int {
	return slices.IndexFunc(r.Features, func(f Feature) bool {
		lacks := func(p Part) bool { return f.partAt(p.Name) < 0 }
		return f.Kind == CategoryKind && f.Slope == "" && len(f.Parts) == len(parts) && !slices.ContainsFunc(parts, lacks)
	})
}

func (f *Feature) partAt(name string) int {
	return slices.IndexFunc(f.Parts, func(p Part) bool { return p.Name == name })
}

// KeyFrom returns the key of f's category for a combination of another feature, which has all the parts of f.
func (f *Feature) KeyFrom(other *Feature, combination []string) string {
	if len(f.Parts) == 1 {
		return combination[other.partAt(f.Parts[0].Name)]
	}
	var key []byte
	for _, p := range f.Parts {
		key = AppendPart(key, []byte(combination[other.partAt(p.Name)]))
	}
	return string(key)
}

// fillSlopes gives the categories of features with slopes the product of their numbers.
func (a *Applier) fillSlopes() {
	for i := range a.t.def.States {
		b := &a.t.def.States[i]
		columns, values := a.slots.slot(a.slots.first[i])
		for k, column := range a.t.def.Config.Features[i].Numbers() {
			_, numbers := a.slots.slot(a.slots.first[a.t.def.Config.NumberOf(column)])
			for row, number := range numbers {
				x := float64(number)
				if k > 0 {
					x = float64((x - b.Centers[k]) * float64(values[row]))
				} else if b.Centers != nil {
					x = (x - b.Centers[0]) / b.Deviation
				}
				values[row] = float32(min(max(x, -math.MaxFloat32), math.MaxFloat32))
				columns[row] = columnIf(values[row] != 0, columns[row])
			}
		}
	}
}
