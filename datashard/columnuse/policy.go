package columnuse

import (
	"slices"
	"sync"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/migrate"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// Policy decides for a request which columns are read, under which names, and in which form. It is immutable.
type Policy struct {
	*Request // never nil
	// Rules returns data.rules of the job or the model. It caches the result, which may take parsing a large transform.
	Rules func() compat.DataRules
	// Transform returns the decoded transform of Fitted or Like, or nil. It caches the result.
	Transform func() *feature.Transform
	// Speller returns the spelling of each needed column. It caches the result.
	Speller func() *table.Speller
	// MatchesNames says that columns are matched by name and in any case (compat.ColumnsByName). Models of all versions
	// do that, but an interrupted job must find the rows that it has begun with.
	MatchesNames bool
}

// NewPolicy returns the policy of a request, which must not change afterwards.
func NewPolicy(r *Request, matchesNames bool) *Policy {
	p := &Policy{Request: r, MatchesNames: matchesNames}
	p.Rules = sync.OnceValue(r.readRules)
	p.Transform = sync.OnceValue(r.decodeTransform)
	p.Speller = sync.OnceValue(func() *table.Speller { return p.NewSpeller(nil) })
	return p
}

// Options returns how the job or the model reads cells.
func (p *Policy) Options() *cell.Options { return migrate.Options(p.Rules()) }

// PartitionKeys are the columns that a dataset has in the key=value directories of its paths.
type PartitionKeys struct {
	Names []string // the selected keys below the dataset's path
	Outer []string // the keys within and above that path, which are columns only if they are needed
}

// ChooseColumns returns the names of a table's columns in the dataset, and the positions of the fields to decode.
// Ignored columns come last, and are not decoded. Both results are nil if no column can be read.
func (p *Policy) ChooseColumns(fields []columnar.Field, keys PartitionKeys) (chosen []string, want []int) {
	var all []int
	var names, ignored []string
	unused := table.NewIndex(p.ignoredOf(fields, keys))
	for i, f := range fields {
		if !p.Selects(f.Name) {
			continue
		}
		if unused.Has(f.Name) || f.Unsupported && p.Spec.Read[f.Name] == cell.AsIgnored {
			ignored = append(ignored, f.Name)
		} else if (!f.Unsupported || p.ShowTypes) && !p.IsOptIn(f) {
			all = append(all, i)
			names = append(names, f.Name)
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	for _, n := range p.needed(names, ignored, keys) {
		want = append(want, all[n])
		chosen = append(chosen, names[n])
	}
	for _, name := range Without(names, chosen) {
		if p.Spec.Read[name] != cell.Undecided { // the job's check of data.read must find the column
			ignored = append(ignored, name)
		}
	}
	return append(chosen, ignored...), want
}

// needed returns the positions of the columns that the features use. It returns all if the job does not compile.
func (p *Policy) needed(names, ignored []string, keys PartitionKeys) []int {
	known := slices.Concat(names, ignored, keys.Names)
	known = append(known, p.NeededOuterKeys(keys.Outer, known)...)
	var want []int
	if p.Fitted == nil {
		if compiled, err := datastats.Compile(p.SpecFor(known), known, false, false); err == nil {
			want = compiled.Want()
		}
		if i := slices.Index(known, p.formerLabel(known)); i >= 0 && known[i] != "" && want != nil {
			want = slices.Sorted(slices.Values(append(slices.Clip(want), i)))
		}
	} else if t := p.Transform(); t != nil {
		if a, err := p.Bind(t, known); err == nil {
			want = a.Want()
		}
	}
	var positions []int
	kept := table.NewSpeller(p.Keep, nil)
	for i, name := range names {
		_, wanted := slices.BinarySearch(want, i)
		if wanted || len(want) == 0 || len(kept.Spellings(name)) > 0 || name != "" && name == p.Spec.Group {
			positions = append(positions, i)
		}
	}
	return positions
}

// formerLabel returns the column that an interrupted job of an earlier release reads without using it, or "". Up to 0.6.0
// it was the label of a decomposition, so it is in the data hashes and transforms of such jobs.
func (p *Policy) formerLabel(columns []string) string {
	if !p.Spec.Rules.IsFrozen() {
		return ""
	}
	return datastats.UnusedLabel(p.Spec, columns)
}

// ignoredOf returns the columns that the job ignores, by name or by a pattern, and has no other use for.
func (p *Policy) ignoredOf(fields []columnar.Field, keys PartitionKeys) []string {
	if p.Fitted != nil || !slices.ContainsFunc(p.Spec.Features, func(f job.Feature) bool { return f.Ignore != "" }) {
		return nil
	}
	names := slices.Clone(keys.Names)
	for _, f := range fields {
		names = append(names, f.Name)
	}
	if compiled, err := datastats.Compile(p.SpecFor(names), names, false, false); err == nil {
		label := p.formerLabel(names)
		return slices.DeleteFunc(slices.Clone(compiled.Ignored()), func(name string) bool { return name == label })
	}
	return slices.DeleteFunc(names, func(name string) bool { return !p.Ignores(name) })
}

// IsOptIn reports whether a column is a feature only if the job names it: binary columns, and
// pandas index columns. Jobs under older rules include index columns, and exclude vectors and times of day.
func (r *Request) IsOptIn(f columnar.Field) bool {
	spec := &r.Spec
	special := f.Bytes || f.Index && spec.Rules.Has(compat.SkipsIndexColumns) || f.Vector &&
		!spec.Rules.Has(compat.VectorColumns) ||
		f.IsTimeOfDay() && !spec.Rules.Has(compat.TimesOfDay)
	if !special || r.Fitted != nil || len(r.Select) > 0 {
		return false
	}
	if spec.Rules.Has(compat.ColumnSelection) { // patterns do not match them either
		return !spec.Mentions(f.Name)
	}
	hasRole := spec.Label != nil && spec.Label.Column == f.Name || spec.Weight != nil && spec.Weight.Column == f.Name ||
		spec.Exposure != nil && spec.Exposure.Column == f.Name
	return !hasRole && spec.Text == nil && !slices.ContainsFunc(spec.Features, func(f job.Feature) bool {
		return f.Ignore == ""
	})
}

// NeededOuterKeys returns the outer keys that are not among some columns, and that the model or the job uses. A job
// that infers its features never trains on one. Its test data gets them all, since the training data may have any of
// them.
func (p *Policy) NeededOuterKeys(outer, columns []string) (needed []string) {
	s := p.Request
	candidates := Without(outer, columns)
	if len(candidates) == 0 {
		return nil
	}
	var used []int
	if t := p.Transform(); t != nil {
		if a, err := s.Bind(t, slices.Concat(columns, candidates)); err == nil {
			used = a.Want()
		} else {
			return candidates // so that the error names only what is really missing
		}
	}
	for i, key := range candidates {
		isTested := s.Test && s.Fitted == nil && !s.Ignores(key)
		if isTested || slices.Contains(used, len(columns)+i) || slices.Contains(s.Keep, key) || s.Spec.Mentions(key) {
			needed = append(needed, key)
		}
	}
	return needed
}
