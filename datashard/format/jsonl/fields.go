package jsonl

import (
	"bytes"
	"slices"

	"parley/internal/rows/table"
)

const (
	maxFields = 10_000
	maxName   = 1000 // bytes; a longer key is data and not a name
)

// Fields returns the names of up to 10,000 fields of text, in order of first occurrence. A field counts if it is a
// string, number or boolean in some line, or if it is null and never an object or array. So a field that is null in the
// first lines keeps its position. Lines that are not JSON objects, keys of more than 1,000 bytes and fields that cannot
// be named are ignored. text may begin with a byte order mark, and its last line may lack the newline.
//
// Jobs with data rules before version 4 use these fields as their columns. Later jobs use Schema.Columns.
func Fields(text []byte) (names []string) {
	var f Schema
	f.Add(append(slices.Clip(bytes.TrimPrefix(text, byteOrderMark)), '\n'))
	slices.SortFunc(f.keys, func(a, b schemaField) int { return a.place - b.place })
	for _, k := range f.keys {
		if k.isColumn() && len(names) < maxFields {
			names = append(names, k.Name)
		}
	}
	return names
}

// Twins returns those of the Fields of a text that share a line with a field whose name differs only in case.
func Twins(text []byte, fields []string) (all []string) {
	if twinsAmong(fields) == nil {
		return nil
	}
	for line := range bytes.Lines(text) {
		all = append(all, twinsAmong(Fields(line))...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func twinsAmong(names []string) (twins []string) {
	first := map[string]string{}
	for _, name := range names {
		if other, ok := first[table.Fold(name)]; ok {
			twins = append(twins, other, name)
		}
		first[table.Fold(name)] = name
	}
	return twins
}
