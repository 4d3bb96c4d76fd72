package feature

import (
	"slices"
	"strconv"

	"parley/internal/parse/cell"
	"parley/internal/rows/batch"
	"parley/internal/rows/dictionary"
)

// TakesSparse reports whether the input rows are sparse, as in libsvm, rather than a table.
func (t *Transform) TakesSparse() bool { return t.sparse }

// KeepsColumns reports whether rows are sparse and keep their columns.
func (t *Transform) KeepsColumns() bool { return t.sparse && t.config.HashBits == 0 }

// Fields returns the fields of the features and of the terms, in ascending order. A numeric feature and its missing
// indicator are separate fields. The result is nil for hashed or sparse input, whose fields are unknown.
func (t *Transform) Fields() (fields []batch.Field) {
	if t.sparse || t.config.HashBits > 0 {
		return nil
	}
	for i := range t.fitted {
		b, f := &t.fitted[i], &t.config.Features[i]
		switch n := uint32(b.width(f)); {
		case f.Kind == numeric:
			for c := range n {
				fields = append(fields, batch.Field{First: b.base + c, Number: true, Trend: f.Trend})
			}
		case n > 0:
			fields = append(fields, batch.Field{First: b.base})
		}
	}
	if int64(t.firstTerm) < t.columns {
		fields = append(fields, batch.Field{First: t.firstTerm})
	}
	return fields
}

// Names returns the names of the columns: "distance", "origin=SFO",
// "date.hour=7", "origin×date.hour=SFO×7", "distance missing",
// "distance bin 3 [1.5,2)", or terms. It is nil where columns are hashed or have
// no names.
func (t *Transform) Names() []string {
	features, terms := t.SplitNames()
	return append(features, terms.Strings()...)
}

// SplitNames returns the two parts of Names: those of the features, and the terms, which are not copied.
func (t *Transform) SplitNames() (features []string, terms *dictionary.List) {
	terms = new(dictionary.List)
	if t.config.HashBits > 0 {
		return nil, terms
	}
	if t.terms != nil {
		terms = t.terms.Vocabulary()
	}
	features = slices.Grow(features, int(t.firstTerm))
	for i := range t.fitted {
		features = t.fitted[i].appendNames(features, t.config.Features, i, t.fitted)
	}
	if t.config.Offset != "" {
		return append(append(features, terms.Strings()...), t.config.offsetName()), new(dictionary.List)
	}
	return features, terms
}

func (b *fittedFeature) appendNames(names []string, features []featureSpec, i int, all []fittedFeature) []string {
	f := &features[i]
	name := f.name()
	switch f.Kind {
	case numeric:
		names = append(names, name)
	case binned:
		for bin := range b.bins() {
			names = append(names, name+" "+b.binName(bin))
		}
	case category:
		parts := len(f.Parts)
		for j := 0; j < len(b.Values); j += parts {
			names = append(names, name+"="+joined(f.Parts, b.Values[j:j+parts], all))
		}
	}
	switch {
	case b.Indicator:
		names = append(names, missingName(name))
	case f.isProduct():
		names = append(names, name)
	case b.Other:
		names = append(names, name+"="+other)
	}
	return names
}

func missingName(name string) string { return name + " missing" }

// binName says which numbers a bin holds: bin 3 [1.5,2).
func (b *fittedFeature) binName(bin int) string {
	name := "bin " + strconv.Itoa(bin)
	if len(b.Edges) < 2 {
		return name
	}
	end := ")"
	if bin == b.bins()-1 {
		end = "]"
	}
	return name + " [" + string(cell.AppendNumber(nil, b.Edges[bin])) + "," + string(cell.AppendNumber(nil, b.Edges[bin+1])) + end
}

// joined returns the name of a combination.
func joined(parts []categorySource, names []string, all []fittedFeature) string {
	text := ""
	for i, name := range names {
		if i > 0 {
			text += cross
		}
		if bins := parts[i].Bins; bins != nil && name != missing {
			if bin, err := strconv.Atoi(name); err == nil && bin >= 0 && bin < all[*bins].bins() {
				name = all[*bins].binName(bin)
			}
		}
		text += name
	}
	return text
}
