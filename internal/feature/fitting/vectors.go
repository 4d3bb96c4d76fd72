package fitting

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// addVector returns the columns of a vector, and records its length. It returns nil if the data has no such vector.
func (c *planCompiler) addVector(name string, whole bool) []string {
	elements := c.Index.Elements(name)
	if elements != nil {
		c.plan.config.Vectors = with(c.plan.config.Vectors, name, feature.VectorRule{Length: len(elements), Whole: whole})
	}
	return elements
}

// columnsOf returns the names and patterns of an item of data.features, with the elements in place of each vector.
func (c *planCompiler) columnsOf(f job.Feature) (columns []string) {
	for _, name := range f.Columns() {
		switch elements := c.Index.Elements(name); {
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
	r, elements := &c.plan.config, c.Index.Elements(name)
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
func (t *transformBuilder) shareIndicators() {
	elements := map[string][]int{}
	for i := range t.States {
		if spec := &t.Config.Features[i]; spec.Kind == feature.NumericKind && !t.plan.warm.continues(i) {
			vector := t.Config.WholeVector(spec.Column)
			elements[vector] = append(elements[vector], i)
		}
	}
	missing := func(i int) int64 { return t.fit.missing(t.plan.index.Of(t.Config.Features[i].Column)) }
	for vector, all := range elements {
		if vector != "" && !slices.ContainsFunc(all, func(i int) bool { return missing(i) != missing(all[0]) }) {
			for _, i := range all[1:] {
				t.States[i].Indicator = false
			}
		}
	}
}

// WouldUse reports whether a column of a type that is not read would otherwise be a feature. p may be nil.
func (p *Plan) WouldUse(column string) bool {
	return p != nil && p.spec.Automatic() && !slices.Contains(p.ignored, column) && p.spec.Read[column] != cell.AsIgnored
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
