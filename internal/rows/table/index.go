package table

import "slices"

// Index finds columns by name in constant time. Tables may have hundreds of thousands of columns,
// so code that looks up each of them must not search a list.
type Index map[string]int

// NewIndex indexes names. A name that is repeated has its first position.
func NewIndex(names []string) Index {
	x := make(Index, len(names))
	for i, name := range slices.Backward(names) {
		x[name] = i
	}
	return x
}

// Of returns the position of a name, or -1.
func (x Index) Of(name string) int {
	if i, ok := x[name]; ok {
		return i
	}
	return -1
}

// Has reports whether a name is there.
func (x Index) Has(name string) bool { return x.Of(name) >= 0 }
