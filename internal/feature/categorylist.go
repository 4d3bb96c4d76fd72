package feature

import (
	"bytes"
	"iter"
	"runtime"
	"sync"

	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
	"parley/internal/storage/scratch"
)

// CategoryList has the categories of a fitted feature. At first it only refers to where they already are: the sorted
// runs of a fit, or the JSON of a Transform. It copies them when one is first needed by its position. So a process that
// only passes millions of categories on, as the coordinator does, has no further copy of them.
//
// A nil list is empty. A list is safe for concurrent use.
type CategoryList struct {
	n, bytes  int  // the number of names, and their total length
	ascending bool // the names are known to be distinct and sorted
	load      panics.Once
	loaded    dictionary.List
	mu        struct {
		sync.Mutex
		source iter.Seq[[]byte] // nil once the names are loaded, so that it can be freed
	}
	totals    *dictionary.Totals // the sizes of the names, or nil if they must be measured
	merged    *dictionary.Merged // the runs of a list that has just been fitted, for MarshalParts; else nil
	reference string             // if not empty, the list has no names, and this dictionary.Reference stands for it in JSON
}

// CategoriesOf returns a list of copies of the names.
func CategoriesOf(names []string) *CategoryList { return categoriesIn(dictionary.ListOf(names)) }

// categoriesIn returns a list that shares the memory of the names.
func categoriesIn(names dictionary.List) *CategoryList {
	return &CategoryList{n: names.Len(), bytes: names.Bytes(), loaded: names}
}

// parseCategories returns a list that refers to JSON strings with commas between them, or nil for any other text.
// memory is the owner of text.
func parseCategories(text []byte, memory *scratch.Region) *CategoryList {
	l := &CategoryList{ascending: true}
	var previous []byte
	valid := dictionary.EachJSON(text, func(name []byte) bool {
		l.ascending = l.ascending && (l.n == 0 || string(previous) < string(name))
		l.n++
		l.bytes += len(name)
		previous = name
		return true
	})
	if !valid {
		return nil
	}
	l.mu.source = func(yield func([]byte) bool) {
		dictionary.EachJSON(text, yield)
		runtime.KeepAlive(memory)
	}
	return l
}

// MergedCategories returns a list that refers to the sorted runs of a fit.
func MergedCategories(list *dictionary.Merged) *CategoryList {
	l := categoriesFromRuns(list)
	l.merged = list
	return l
}

// categoriesFromRuns returns a list that refers to sorted runs only until its names are loaded. The parts with the runs
// can then be freed.
func categoriesFromRuns(list *dictionary.Merged) *CategoryList {
	l := &CategoryList{n: list.Names, bytes: list.Bytes, ascending: true, totals: new(list.Totals)}
	l.mu.source = list.All
	return l
}

func (l *CategoryList) len() int {
	if l == nil {
		return 0
	}
	return l.n
}

// all yields the names in order, without loading them. A name is valid until the next one.
func (l *CategoryList) all(yield func(name []byte) bool) {
	if l == nil {
		return
	}
	if source := l.source(); source != nil {
		source(yield)
		return
	}
	for i := 0; i < l.n && yield(l.loaded.Key(i)); i++ {
	}
}

func (l *CategoryList) source() iter.Seq[[]byte] {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.source
}

// first returns up to n names, without loading the others.
func (l *CategoryList) first(n int) (names []string) {
	for name := range l.all {
		if len(names) == n {
			break
		}
		names = append(names, string(name))
	}
	return names
}

// list loads the names, and returns them. The caller must not change them.
func (l *CategoryList) list() *dictionary.List {
	if l == nil {
		return new(dictionary.List)
	}
	l.load.Do(func() {
		source := l.source()
		if source == nil {
			return
		}
		l.loaded = dictionary.NewScratchList(l.n, l.bytes, func(loaded *dictionary.List) {
			for name := range source {
				loaded.Append(name)
			}
		})
		l.mu.Lock()
		defer l.mu.Unlock()
		l.mu.source = nil
	})
	return &l.loaded
}

func (l *CategoryList) at(i int) string { return string(l.list().Key(i)) }

// Strings loads the names, and returns a copy of them.
func (l *CategoryList) Strings() []string { return l.list().Strings() }

// combination returns the names of category i of a feature with so many parts.
func (l *CategoryList) combination(i, parts int) []string {
	names := make([]string, parts)
	for j := range names {
		names[j] = l.at(i*parts + j)
	}
	return names
}

// ascends reports whether the categories of a feature with so many parts are distinct and sorted.
func (l *CategoryList) ascends(parts int) bool {
	if l == nil || l.ascending {
		return true
	}
	names := l.list()
	for first := parts; first < l.n; first += parts {
		i := first // the first part that differs from the previous category, or the last one
		for i < first+parts-1 && string(names.Key(i-parts)) == string(names.Key(i)) {
			i++
		}
		if string(names.Key(i-parts)) >= string(names.Key(i)) {
			return false
		}
	}
	return true
}

// IsZero makes package json leave out an empty list.
func (l *CategoryList) IsZero() bool { return l == nil || l.n == 0 && l.reference == "" }

// MarshalJSON writes the names as binarySafeStrings does.
func (l *CategoryList) MarshalJSON() ([]byte, error) {
	if l.reference != "" {
		return []byte(l.reference), nil
	}
	names := l.measured()
	return names.AppendJSON(make([]byte, 0, names.JSONSize())), nil
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (l *CategoryList) UnmarshalJSON(data []byte) (err error) {
	if bytes.HasPrefix(data, []byte(dictionary.ReferencePrefix)) {
		l.reference = string(data)
		return nil
	}
	var list dictionary.List
	if len(data) > 2 && data[0] == '[' { // this spares an allocation for each name
		list = dictionary.ParseJSON(data[1:len(data)-1], bytes.Count(data, []byte(`","`))+1)
	}
	if list.Len() == 0 {
		var names binarySafeStrings
		err = names.UnmarshalJSON(data)
		list = dictionary.ListOf(names)
	}
	l.n = list.Len()
	l.bytes = list.Bytes()
	l.loaded = list
	return err
}

// measured returns the names with their sizes.
func (l *CategoryList) measured() dictionary.Names {
	names := dictionary.Names{All: l.all}
	if l.totals != nil {
		names.Totals = *l.totals
		return names
	}
	for name := range l.all {
		names.Add(name)
	}
	return names
}
