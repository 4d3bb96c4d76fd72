package feature

import (
	"cmp"
	"strings"

	"parley/internal/param"
	"parley/internal/table"
)

// CategoryWarnings warns of doubtful categorical features in t, the result of Finish.
func (f *Fit) CategoryWarnings(t *Transform) (all []param.Warning) {
	var similar, unique, unmerged []string
	counts := f.dictionaries()
	for i := range t.blocks {
		spec := &t.recipe.Features[i]
		if spec.isPlain() {
			if pair := counts[spec.name()].similar(); pair != nil {
				similar = append(similar, spec.name()+" has "+strings.Join(pair, " and "))
			}
		}
		if i >= len(f.features) || f.plan.paths[i] == initPath {
			continue
		}
		d := f.countsOf(t, i)
		if len(spec.Parts) > 1 && d.manyUnique(spec.MinCount) {
			unique = append(unique, spec.name())
		}
		if spec.MinCount > 1 && (t.recipe.HashBits > 0 || spec.isProduct()) {
			unmerged = append(unmerged, spec.name())
		}
	}
	warn := func(names []string, code, format string) {
		if names != nil {
			all = append(all, param.Warningf(code, format, listOf(names)))
		}
	}
	warn(similar, "similar_categories", "some categories differ only in case or spelling, and are learned separately: %s: if they mean the same, spell them alike")
	warn(unique, "sparse_cross", "many rows have a combination of their own in the cross %s, which does not generalize: list its numeric columns as numeric features, and set slope: true for their product or give them bins; otherwise cross fewer columns")
	warn(unmerged, "min_count_unused", "min_count of %s has no effect, since hashed features (data.hash, the default of streams) and products have no dictionary of categories: remove it")
	return all
}

// similar returns the first two categories that differ only in case, in surrounding blanks, or in the spelling
// of a boolean or an integer, quoted. It is nil for a large dictionary, where ids do so by chance.
func (d *categoryCounts) similar() []string {
	if d == nil || len(d.counts) > 10_000 {
		return nil
	}
	seen := map[string]string{}
	for _, id := range d.names.Sorted() {
		name := string(d.names.Key(int(id)))
		key := string(usualName([]byte(strings.ToLower(strings.TrimSpace(name)))))
		if first, ok := seen[key]; ok {
			return []string{table.Quote(first), table.Quote(name)}
		}
		seen[key] = name
		seen[cmp.Or(booleanAliases[key], key)] = name
	}
	return nil
}

// manyUnique reports whether over a quarter of the rows have a category of their own, or three quarters
// where min_count merges those.
func (d *categoryCounts) manyUnique(minCount int64) bool {
	var once, rows int64
	for _, n := range d.counts {
		once += int64(bit(n == 1))
		rows += n
	}
	return once > fewNames && (4*once > 3*rows || minCount < 2 && 4*once > rows)
}
