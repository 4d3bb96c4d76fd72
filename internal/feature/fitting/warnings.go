package fitting

import (
	"cmp"
	"fmt"
	"strings"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// CategoryWarnings warns of doubtful categorical features in t, the result of Finish.
func (f *Fit) CategoryWarnings(t *feature.Transform) (all []param.Warning) {
	def := t.Definition()
	var similar, unique, unmerged, many []string
	counts := f.features.dictionaries()
	for i := range def.States {
		spec := &def.Config.Features[i]
		if spec.IsPlain() {
			if pair := counts[spec.Name()].similar(); pair != nil {
				similar = append(similar, spec.Name()+" has "+strings.Join(pair, " and "))
			}
		}
		if f.plan.spec.Trees && spec.IsPlain() &&
			counts[spec.Name()].exceedsTrees(f.plan.maxTreeCategories(), spec.MinCount) {
			many = append(many, spec.Name())
		}
		if i >= len(f.features.listed) || f.plan.paths[i] == initPath {
			continue
		}
		d := f.features.countsOf(def, i)
		// Trees tell rare combinations by their counts, and learn from the others.
		if len(spec.Parts) > 1 && !f.plan.spec.Trees && d.manyUnique(spec.MinCount) {
			unique = append(unique, spec.Name())
		}
		if f.plan.spec.Trees && len(spec.Parts) > 1 && d.exceedsTrees(f.plan.maxTreeCategories(), spec.MinCount) {
			many = append(many, spec.Name())
		}
		if spec.MinCount > 1 && (def.Config.HashBits > 0 || spec.IsProduct()) {
			unmerged = append(unmerged, spec.Name())
		}
	}
	warn := func(names []string, code, format string) {
		if names != nil {
			all = append(all, param.Warningf(code, format, feature.ListOf(names)))
		}
	}
	warn(similar, "similar_categories", "some categories differ only in case or spelling, and are learned separately: %s: if they mean the same, spell them alike")
	warn(unique, "sparse_cross", "many rows have a combination of their own in the cross %s, which does not generalize: cross fewer columns; if it has numeric ones, you can instead list them as numeric features, and set slope: true for their product or give them bins")
	warn(many, "many_categories", fmt.Sprintf("trees tell only the %d most frequent categories of %%s apart, and treat the others as one: if these matter, add features that describe them, or use fm", f.plan.maxTreeCategories()))
	warn(unmerged, "min_count_unused", "min_count of %s has no effect, since hashed features (data.hash, the default of streams) and products have no dictionary of categories: remove it")
	return all
}

// similar returns the first two categories that differ only in case, in surrounding blanks, or in the spelling
// of a boolean or an integer, quoted. It is nil for a large dictionary, where ids do so by chance.
func (d *categoryCounts) similar() []string {
	if d == nil || d.distinct() > 10_000 {
		return nil
	}
	seen := map[string]string{}
	for m := d.sorted(); m.Valid(); m.Next() {
		name := string(m.Key())
		key := string(cell.Normalize([]byte(strings.ToLower(strings.TrimSpace(name)))))
		if first, ok := seen[key]; ok {
			return []string{table.Quote(first), table.Quote(name)}
		}
		seen[key] = name
		seen[cmp.Or(feature.BooleanAliases[key], key)] = name
	}
	return nil
}

// manyUnique reports whether over a quarter of the rows have a category that occurs only once. If min_count merges such
// categories into (other), the threshold is three quarters.
func (d *categoryCounts) manyUnique(minCount int64) bool {
	tally := d.tally()
	once, rows := tally.Once, tally.Rows
	return once > coltype.MinValues && (4*once > 3*rows || minCount < 2 && 4*once > rows)
}

// AmbiguousNumbers warns of the columns whose decimal mark is a guess. given is the job's data.read.
func (f *Fit) AmbiguousNumbers(given map[string]cell.Reading) []param.Warning {
	var names []string
	for i, name := range f.plan.names {
		if f.columns.modes[i] == profileNumbers && given[name] == "" && f.columns.Columns[i].MayBeMisread(f.reading(name)) {
			names = append(names, name)
		}
	}
	if names == nil {
		return nil
	}
	return []param.Warning{param.Warningf("ambiguous_numbers",
		"nothing in the file shows the decimal mark of %s, so it is taken for a point (1.042 is about one, and 1,042 about a thousand): set data.read.%s=%s for the opposite, or %s to confirm it",
		feature.ListOf(names), names[0], cell.CommaNumber, cell.PointNumber)}
}
