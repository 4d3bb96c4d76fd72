package job

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// listKinds are the kinds of features of which one entry may name several columns.
var listKinds = []string{"numeric", "category", "time", "ignore"}

// Columns returns the column names and patterns of an entry. A cross has none.
func (f Feature) Columns() []string {
	first := cmp.Or(f.Numeric, f.Category, f.Time, f.Ignore)
	if first == "" {
		return nil
	}
	return append([]string{first}, f.More...)
}

// Of returns an entry with the kind and options of f for a single column.
func (f Feature) Of(column string) Feature {
	for _, key := range []*string{&f.Numeric, &f.Category, &f.Time, &f.Ignore} {
		if *key != "" {
			*key = column
		}
	}
	f.More = nil
	return f
}

// takesColumnList reports whether the key at a path takes a column or a list of them.
func takesColumnList(path string) bool {
	key, ok := strings.CutPrefix(withoutIndexes(path), "data.features[].")
	return ok && slices.Contains(listKinds, key)
}

// columnList decodes a list of columns into the field first, which takes one, and into f.More.
func (d *decoder) columnList(path string, n *yamlNode, first reflect.Value, f *Feature) {
	var names []string
	d.list(path, n, reflect.ValueOf(&names).Elem(), valueConstraints{})
	if len(names) == 0 {
		d.reject(n.at, path, "is an empty list; name a column, or remove the feature")
		return
	}
	for i, name := range names {
		switch p := itemOf(path, i); {
		case d.bad[p]:
			d.bad[path] = true
		case name == "":
			d.reject(n.items[i].at, p, "must not be empty")
			d.bad[path] = true
		}
	}
	first.SetString(names[0])
	if len(names) > 1 {
		f.More = names[1:]
	}
}
