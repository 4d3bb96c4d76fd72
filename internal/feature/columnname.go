package feature

import (
	"strconv"

	"parley/internal/parse/cell"
	"parley/internal/rows/batch"
	"parley/internal/rows/dictionary"
)

// TakesSparse reports whether the input rows are sparse, as in libsvm, rather than a table.
func (t *Transform) TakesSparse() bool { return t.def.Sparse }

// KeepsColumns reports whether rows are sparse and keep their columns.
func (t *Transform) KeepsColumns() bool { return t.def.Sparse && t.def.Config.HashBits == 0 }

// Fields returns the fields of the features and of the terms, in ascending order. A numeric feature and its missing
// indicator are separate fields. The result is nil for hashed or sparse input, whose fields are unknown.
func (l *Layout) Fields() (fields []batch.Field) {
	if l.def.Sparse || l.def.Config.HashBits > 0 || l.def.Config.HasModule() {
		return nil
	}
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		switch n := uint32(b.width(f)); {
		case f.Kind == NumericKind:
			for c := range n {
				fields = append(fields, batch.Field{First: b.base + c, Number: true, Trend: f.Trend})
			}
		case n > 0:
			fields = append(fields, batch.Field{First: b.base})
		}
	}
	if int64(l.firstTerm) < l.columns {
		fields = append(fields, batch.Field{First: l.firstTerm})
	}
	return fields
}

// Names returns the names of the columns: "distance", "origin=SFO",
// "date.hour=7", "origin×date.hour=SFO×7", "distance missing",
// "distance bin 3 [1.5,2)", or terms. It is nil where columns are hashed or have
// no names.
func (l *Layout) Names() []string {
	var names dictionary.List
	l.EachName(names.Append)
	return names.Strings()
}

// NamesAllColumns reports whether Names has one for each column, as it does for a table without hashing. l may be nil.
func (l *Layout) NamesAllColumns() bool {
	return l != nil && !l.def.Sparse && l.def.events == nil && l.def.Config.HashBits == 0 && !l.def.Config.HasModule()
}

// EachName calls visit with each of Names, without making millions of strings. A name is valid during the call.
func (l *Layout) EachName(visit func(name []byte)) {
	if l.def.Config.HashBits > 0 || l.def.Config.HasModule() {
		return
	}
	for i := range l.def.States {
		l.def.States[i].eachName(&l.def.Config.Features[i], l.def.States, visit)
	}
	if l.def.Terms != nil {
		terms := l.def.Terms.Vocabulary()
		for i := range terms.Len() {
			visit(terms.Key(i))
		}
	}
	if l.def.Config.Offset != "" {
		visit([]byte(l.def.Config.offsetName()))
	}
}

func (b *State) eachName(f *Feature, all []State, visit func(name []byte)) {
	name := f.Name()
	switch f.Kind {
	case NumericKind:
		visit([]byte(name))
	case BinnedKind:
		for bin := range b.bins() {
			visit([]byte(name + " " + b.binName(bin)))
		}
	case CategoryKind:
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
	case f.IsProduct():
		visit([]byte(name))
	case b.Other:
		visit([]byte(name + "=" + other))
	}
}

func missingName(name string) string { return name + " missing" }

// binName says which numbers a bin holds: bin 3 [1.5,2).
func (b *State) binName(bin int) string {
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
func appendPartName(text []byte, p *Part, value []byte, all []State) []byte {
	if p.Bins != nil {
		if bin, err := strconv.Atoi(string(value)); err == nil && bin >= 0 && bin < all[*p.Bins].bins() {
			return append(text, all[*p.Bins].binName(bin)...)
		}
	}
	return append(text, value...)
}
