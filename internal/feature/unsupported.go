package feature

import (
	"fmt"

	"parley/internal/param"
)

// Kinds of columns in typed files that are not features unless a job names them.
const (
	OfBytes Reading = "bytes"
	OfIndex Reading = "index"
	OfLists Reading = "lists" // and other types that are not read
)

// Kinds of JSON fields that cannot be columns.
const (
	OfArrays       Reading = "arrays"
	OfUnevenArrays Reading = "uneven arrays"
	OfLongArrays   Reading = "long arrays"
	OfNameless     Reading = "nameless"
	OfTooMany      Reading = "too many" // the first field for which there is no room
)

// whyUnsupported says why a column of such a kind is not a feature, or "" for other kinds.
func (r Reading) whyUnsupported() string {
	switch r {
	case OfBytes:
		return "its values are binary, not text, so it is ignored"
	case OfIndex:
		return "it is a pandas index, so it is ignored"
	case OfLists:
		return "its type is unsupported, so it is ignored"
	case OfArrays:
		return "its values are non-numeric arrays: write the elements as separate fields, or as one text"
	case OfUnevenArrays:
		return "its arrays differ in length: pad them to the same length, with null for missing values"
	case OfLongArrays:
		return "its arrays have more than 4096 numbers, or more than fit into 10000 columns: write the rows as libsvm"
	case OfNameless:
		return "its key is empty, longer than 1000 bytes, or has a dot where a nested key may be meant: rename it"
	case OfTooMany:
		return "the limit is 10000 fields, so it and all later fields are ignored: write the rows as libsvm or vw"
	}
	return ""
}

// UnsupportedColumn returns the decision to ignore a column of an unsupported kind, or nil for other kinds.
func UnsupportedColumn(column string, kind Reading, rows int64) *Decision {
	if kind.whyUnsupported() == "" {
		return nil
	}
	return &Decision{Column: column, As: AsIgnored, Rows: rows, Why: kind.whyUnsupported()}
}

// Unread warns of the first field of each kind that would be a feature if it were not beyond a
// limit. kinds are those of the dataset at a path, as in plan.Manifest.
func Unread(path string, kinds map[string]string) (all []param.Warning) {
	told := map[Reading]bool{}
	for _, name := range sortedKeys(kinds) {
		if kind := Reading(kinds[name]); !told[kind] && (kind == OfLongArrays || kind == OfNameless || kind == OfTooMany) {
			told[kind] = true
			all = append(all, param.Warning{Code: "field_not_read", Message: fmt.Sprintf("%s: field %s is not read: %s", path, name, kind.whyUnsupported())})
		}
	}
	return all
}

// WithoutFields returns the decision about rows of libffm.
func WithoutFields(rows int64) Decision {
	return Decision{Column: "field", As: AsIgnored, Rows: rows, Why: "the rows are in libffm format, field:id:value: ids and values are read as in libsvm"}
}
