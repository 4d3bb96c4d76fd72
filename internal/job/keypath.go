package job

import (
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// The path of a value is the keys above it with dots between, and [i] for item i
// of a list: data.features[2].min_count. All that follows a mapping of names,
// such as data.label.map, is one key.

// pathStep is one element of a key path: a mapping key or a list index.
type pathStep struct {
	key   string
	item  bool         // a list's item rather than a mapping's key
	index int          // of an item; -1 when the path does not say which
	typ   reflect.Type // of the value there; nil where Job has none
}

var indexed = regexp.MustCompile(`^([^][]+)((?:\[[0-9]{0,6}\])+)$`)

// split returns the steps of a path.
func split(path string) []pathStep {
	var steps []pathStep
	t := reflect.TypeFor[Job]()
	for more := true; more; {
		isMap := t != nil && t.Kind() == reflect.Map
		if isMap && t.Elem().Kind() != reflect.Struct { // its names may have dots
			return append(steps, pathStep{key: path, typ: t.Elem()})
		}
		var word, indexes string
		word, path, more = strings.Cut(path, ".")
		if isMap {
			t = t.Elem()
			steps = append(steps, pathStep{key: word, typ: t})
			continue
		}
		if m := indexed.FindStringSubmatch(word); m != nil {
			word, indexes = m[1], m[2]
		}
		t = typeOfKey(t, word)
		steps = append(steps, pathStep{key: word, typ: t})
		for indexes != "" {
			var digits string
			digits, indexes, _ = strings.Cut(indexes[1:], "]")
			index, err := strconv.Atoi(digits)
			if err != nil { // "[]" has no index
				index = -1
			}
			t = typeOfItem(t)
			steps = append(steps, pathStep{item: true, index: index, typ: t})
		}
	}
	return steps
}

// joinSteps returns the path of steps.
func joinSteps(steps []pathStep) string {
	path := ""
	for _, s := range steps {
		if s.item {
			path = itemOf(path, s.index)
		} else {
			path = join(path, s.key)
		}
	}
	return path
}

func typeOfKey(t reflect.Type, key string) reflect.Type {
	if t == lossType {
		t = formulaType
	}
	s, ok := isMapping(t)
	if !ok {
		return nil
	}
	f, _ := findKey(fieldsOf(s), key) // an unknown key has no type
	return f.typ
}

func typeOfItem(t reflect.Type) reflect.Type {
	if t == nil || t.Kind() != reflect.Slice {
		return nil
	}
	return t.Elem()
}

// typeAt returns the type of the value at a path, or nil when there is none.
func typeAt(path string) reflect.Type {
	steps := split(path)
	return steps[len(steps)-1].typ
}

// keyPaths returns the paths of all keys below the mapping at path. [] stands for any list index.
func keyPaths(path string, t reflect.Type) []string {
	var paths []string
	for _, f := range fieldsOf(t) {
		p := join(path, f.key)
		paths = append(paths, p)
		if s, ok := isMapping(f.typ); ok {
			paths = append(paths, keyPaths(p, s)...)
		} else if s, ok := isMapping(typeOfItem(f.typ)); ok {
			paths = append(paths, keyPaths(p+"[]", s)...)
		}
	}
	return paths
}

var anyIndex = regexp.MustCompile(`\[[0-9]+\]`)

// withoutIndexes replaces the list indexes of a path by [], as in keyPaths.
func withoutIndexes(path string) string { return anyIndex.ReplaceAllString(path, "[]") }

// join returns the path of a key within the mapping at path.
func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

// itemOf returns the path of an item of the list at path.
func itemOf(path string, index int) string { return path + "[" + strconv.Itoa(index) + "]" }

// parentOf returns the path of the mapping or list that holds the value at path.
func parentOf(path string) string {
	if i := strings.LastIndexByte(path, '['); i >= 0 && strings.HasSuffix(path, "]") {
		return path[:i]
	}
	return path[:max(0, strings.LastIndexByte(path, '.'))]
}

func lastOf(path string) string { return path[strings.LastIndexByte(path, '.')+1:] }
