package feature

import (
	"sync"

	"parley/internal/param"
	"parley/internal/parse/cell"
)

// MaxColumns bounds the number of columns: column ids stay below it, with room
// for a bias, as in internal/plan.
const MaxColumns = 1 << 28

// Layout says which of the model's columns each feature has, and what they mean. Training methods and reports ask it
// for their names (columnname.go), their ranges (spans.go), their units (units.go) and their roles (reference.go).
//
// Without hashing, the features have consecutive columns in their order, and the terms of text follow. With hashing,
// all share the hashed columns. data.offset is the last column in both cases.
//
// A Layout is immutable once its Transform is built. Where a method allows a nil Layout, that stands for rows without a
// Transform.
type Layout struct {
	def       *Definition // whose features are laid out; each has its first column in State.base
	columns   int64       // of the model; 0 if unknown (see Transform.Columns)
	firstTerm uint32      // the column of the first term, which is also the number of columns before it; 0 with hashing
	averaged  []int       // the positions of the features that have Averages
}

// layOut assigns columns to the features, and prepares their lookups. paths are for messages, and may be nil.
func (l *Layout) layOut(paths []string) error {
	if l.def.Sparse {
		switch {
		case l.def.Config.HashBits > 0:
			l.columns = param.HashedColumns(l.def.Config.HashBits)
		case l.def.Terms != nil:
			l.columns = l.def.Terms.Columns()
		}
		return nil
	}
	if l.def.events != nil {
		l.columns = int64(l.def.events.itemIDs.len())
		return nil
	}
	if l.def.Config.HasModule() {
		return l.layOutModule()
	}
	total, categorical := int64(0), []int(nil)
	for i := range l.def.States {
		b, f := &l.def.States[i], &l.def.Config.Features[i]
		if l.def.Config.HashBits > 0 {
			continue
		}
		b.base = uint32(total)
		total += b.width(f)
		if total > MaxColumns {
			where := f.Name()
			if paths != nil {
				where = paths[i]
			}
			return param.Errorf(param.Invalid, "%s: more than %d columns so far: raise min_count, or set data.hash", where, MaxColumns)
		}
		if len(f.Parts) > 0 {
			categorical = append(categorical, i)
		}
	}
	options := l.def.Config.ParseOptions()
	for _, i := range categorical {
		l.prepareLookups(i, options)
		if !options.ZeroForUnseen {
			l.prepareAverages(i)
		}
	}
	l.firstTerm = uint32(total)
	if l.def.Terms != nil && l.def.Config.HashBits == 0 {
		total += l.def.Terms.Columns()
	}
	switch {
	case l.def.Config.HashBits > 0:
		total = param.HashedColumns(l.def.Config.HashBits)
	case total == 0:
		return param.Errorf(param.Invalid, "data.features: no columns are left: the features have no values")
	case total > MaxColumns:
		return param.Errorf(param.Invalid, "data.text: %d columns are more than %d: set max_terms or min_df, or data.hash", total, MaxColumns)
	}
	l.columns = min(total+int64(bit(l.def.Config.Offset != "")), param.MaxColumns) // see appendOffset
	return nil
}

// layOutModule is layOut for a user's model.
func (l *Layout) layOutModule() error {
	l.columns = int64(l.def.Config.words())
	if l.columns > maxWords {
		return param.Errorf(param.Invalid, "the inputs of the model take %d bytes in each row, but the limit is %d: "+
			"lower model.lengths, or use shorter vectors", 4*l.columns, 4*maxWords)
	}
	for i := range l.def.Dictionaries {
		l.def.Dictionaries[i].prepare()
	}
	return nil
}

// prepareLookups sets up how the categories of feature i are found.
func (l *Layout) prepareLookups(i int, options *cell.Options) {
	b := &l.def.States[i]
	f := &l.def.Config.Features[i]
	spec := *f
	values := b.Values
	parts := len(f.Parts)
	plain := f.IsPlain()
	b.buildIndex = sync.OnceValue(func() categoryIndex {
		index := categoryIndex{names: dictionaryOf(values, parts)}
		if options.Spelling != cell.Verbatim && plain {
			index.respelled = respellingsOf(index.names)
		}
		if options.Spelling == cell.BooleanDigits {
			index.aliasBooleans()
		}
		if !options.ExactCodes && plain {
			index.aliasCodes(values)
		}
		if options.Spelling == cell.BooleanDigits && spec.IsCross() {
			index.aliases = aliasesOfCross(values, &spec, options)
		}
		if !options.ExactCase {
			index.anyCase = caseIndexes(values, &spec, index.names)
		}
		index.names.ExpectLookups()
		return index
	})
	b.byTimePart = b.columnsOf(f)
}

// CategoryWork estimates the nanoseconds that it takes to hash or sort all categories, for parallel.Do.
func (l *Layout) CategoryWork() int {
	categories := int(l.firstTerm)
	for _, d := range l.def.Dictionaries {
		categories += d.Values.len()
	}
	return 100 * categories
}
