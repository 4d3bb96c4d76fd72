package feature

import (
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
	if t.sparse || t.config.HashBits > 0 || t.config.hasModule() {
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
	var names dictionary.List
	t.EachName(names.Append)
	return names.Strings()
}

// NamesAllColumns reports whether Names has one for each column, as it does for a table without hashing. t may be nil.
func (t *Transform) NamesAllColumns() bool {
	return t != nil && !t.sparse && t.events == nil && t.config.HashBits == 0 && !t.config.hasModule()
}

// EachName calls visit with each of Names, without making millions of strings. A name is valid during the call.
func (t *Transform) EachName(visit func(name []byte)) {
	if t.config.HashBits > 0 || t.config.hasModule() {
		return
	}
	for i := range t.fitted {
		t.fitted[i].eachName(&t.config.Features[i], t.fitted, visit)
	}
	if t.terms != nil {
		terms := t.terms.Vocabulary()
		for i := range terms.Len() {
			visit(terms.Key(i))
		}
	}
	if t.config.Offset != "" {
		visit([]byte(t.config.offsetName()))
	}
}

func (b *fittedFeature) eachName(f *featureSpec, all []fittedFeature, visit func(name []byte)) {
	name := f.name()
	switch f.Kind {
	case numeric:
		visit([]byte(name))
	case binned:
		for bin := range b.bins() {
			visit([]byte(name + " " + b.binName(bin)))
		}
	case category:
		text, part := []byte(name+"="), 0
		for value := range b.Values.all {
			text = appendPartName(text, &f.Parts[part], value, all)
			part++
			if part < len(f.Parts) {
				text = append(text, cross...)
				continue
			}
			visit(text)
			text, part = text[:len(name)+1], 0
		}
	}
	switch {
	case b.Indicator:
		visit([]byte(missingName(name)))
	case f.isProduct():
		visit([]byte(name))
	case b.Other:
		visit([]byte(name + "=" + other))
	}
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

// appendPartName appends the name of a value in one part of a feature.
func appendPartName(text []byte, p *categorySource, value []byte, all []fittedFeature) []byte {
	if p.Bins != nil {
		if bin, err := strconv.Atoi(string(value)); err == nil && bin >= 0 && bin < all[*p.Bins].bins() {
			return append(text, all[*p.Bins].binName(bin)...)
		}
	}
	return append(text, value...)
}
