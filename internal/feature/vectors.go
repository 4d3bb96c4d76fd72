package feature

import (
	"slices"

	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// vectorRule describes an input that is a vector. Each of its elements is a column, and a feature of its own.
type vectorRule struct {
	Length int `json:"length"`
	// Whole says that the job names the vector itself, so that reports and exports show it as one feature.
	Whole bool `json:"whole,omitempty"`
}

// VectorLength returns the length that a vector must have, or 0 if the model has none of that name. t may be nil.
func (t *Transform) VectorLength(name string) int {
	if t == nil {
		return 0
	}
	return t.config.Vectors[name].Length
}

// WholeVector returns the vector as which reports show an input column, or "". t may be nil.
func (t *Transform) WholeVector(column string) string {
	if vector := table.VectorOf(column); t != nil && t.config.Vectors[vector].Whole {
		return vector
	}
	return ""
}

// addVector returns the columns of a vector, and records its length. It returns nil if the data has no such vector.
func (c *planCompiler) addVector(name string, whole bool) []string {
	elements := c.index.Elements(name)
	if elements != nil {
		c.plan.config.Vectors = with(c.plan.config.Vectors, name, vectorRule{len(elements), whole})
	}
	return elements
}

// columnsOf returns the names and patterns of an item of data.features, with the elements in place of each vector.
func (c *planCompiler) columnsOf(f job.Feature) (columns []string) {
	for _, name := range f.Columns() {
		switch elements := c.index.Elements(name); {
		case elements != nil && f.Numeric != "":
			columns = append(columns, c.addVector(name, true)...)
		case elements != nil && f.Ignore != "":
			columns = append(columns, elements...)
		default:
			columns = append(columns, name)
		}
	}
	return columns
}

// readsVector compiles an entry of data.read for a vector, and reports whether it is one. The type number makes the
// vector a feature beside the inferred ones.
func (c *planCompiler) readsVector(name string, reading cell.Reading) bool {
	r, elements := &c.plan.config, c.index.Elements(name)
	if elements == nil || reading != cell.AsNumber && reading != cell.AsIgnored {
		return false
	}
	for _, column := range r.Auto {
		if table.VectorOf(column) == name {
			r.Read = with(r.Read, column, reading)
		}
	}
	if reading == cell.AsNumber && r.Auto != nil {
		c.addVector(name, true)
	}
	return true
}

// shareIndicators leaves only the first missing indicator of a vector whose elements are all missing equally often, as
// when it is missing as a whole. With n equal indicators, their joint effect would have only 1/n of the penalty, and
// would fit the labels of a few rows.
func (f *Fit) shareIndicators(t *Transform) {
	elements := map[string][]int{}
	for i := range t.fitted {
		if spec := &t.config.Features[i]; spec.Kind == numeric && !f.plan.warm.continues(i) {
			vector := t.WholeVector(spec.Column)
			elements[vector] = append(elements[vector], i)
		}
	}
	missing := func(i int) int64 { return f.missing(f.plan.index.Of(t.config.Features[i].Column)) }
	for vector, all := range elements {
		if vector != "" && !slices.ContainsFunc(all, func(i int) bool { return missing(i) != missing(all[0]) }) {
			for _, i := range all[1:] {
				t.fitted[i].Indicator = false
			}
		}
	}
}

// checkVectors returns an error if the data lacks one of a model's whole vectors, or has it with another length.
// It may lack the elements that are no features.
func (c *planCompiler) checkVectors(r *featureConfig) error {
	for _, name := range sortedKeys(r.Vectors) {
		switch v, length := r.Vectors[name], len(c.index.Elements(name)); {
		case !v.Whole, length <= v.Length && !slices.Contains(r.needs(), table.Element(name, length)):
		case length > 0:
			c.fault("feature "+name, "%s", table.WhyBadLength(name, length, v.Length))
		default:
			c.fault("feature "+name, "no vector %q of %d numbers; the columns are %s", name, v.Length, listOf(c.columns))
		}
	}
	return c.err()
}

// WouldUse reports whether a column of a type that is not read would otherwise be a feature. p may be nil.
func (p *Plan) WouldUse(column string) bool {
	return p != nil && p.spec.Automatic() && !slices.Contains(p.ignored, column) && p.spec.Read[column] != cell.AsIgnored
}

// VectorColumns returns the name of the whole vector to which each of some columns of the model belongs. t may be nil.
func (t *Transform) VectorColumns() map[uint32]string {
	vectors := map[uint32]string{}
	for _, s := range t.Spans() {
		for column, vector := s.First, t.WholeVector(s.Column); vector != "" && column < s.End; column++ {
			vectors[column] = vector
		}
	}
	return vectors
}

// FoldDecisions leaves one decision for each vector, which counts its missing values. Remarks on single elements, such
// as a pixel that is constant, are dropped.
func FoldDecisions(all []coltype.Decision, vectorOf func(column string) string) []coltype.Decision {
	return table.FoldVectors(all, func(d coltype.Decision) string { return vectorOf(d.Column) },
		func(sum *coltype.Decision, d coltype.Decision, vector string) {
			missing := max(sum.Missing, d.Missing)
			*sum = coltype.Decision{Column: vector, As: cell.AsNumber, Rows: d.Rows, Missing: missing, Why: coltype.WhyPlain}
		})
}
