package libsvm

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"parley/internal/rows/table"
)

// libffm and xLearn write features as field:id:value. Ids are those of all fields together, so
// without the fields a row is one of libsvm.

// ffmFeature is a libffm feature, field:id:value.
type ffmFeature struct {
	field, id uint64
	value     []byte
}

// ffmFeatures appends the features of a line of libffm, and returns its label, which may be empty. It
// is false for other lines.
func ffmFeatures(dst []ffmFeature, line []byte) (label []byte, all []ffmFeature, ok bool) {
	line, _, _ = bytes.Cut(line, []byte{'#'})
	first := true
	for token := range bytes.FieldsSeq(line) {
		field, rest, colon := bytes.Cut(token, []byte{':'})
		id, value, twice := bytes.Cut(rest, []byte{':'})
		if first && !colon {
			label, first = token, false
			continue
		}
		if !twice {
			return nil, dst, false
		}
		f, wrongField := strconv.ParseUint(string(field), 10, 63)
		n, wrongID := strconv.ParseUint(string(id), 10, 63)
		if wrongField != nil || wrongID != nil || bytes.IndexByte(value, ':') >= 0 {
			return nil, dst, false
		}
		dst, first = append(dst, ffmFeature{f, n, value}), false
	}
	return label, dst, true
}

// IsFFM reports whether a text begins with lines of libffm: its first lines have two features or
// more, and all of them have fields. A single one may be libsvm that has lost a blank.
func IsFFM(head []byte) bool {
	const enough = 20
	var all []ffmFeature
	for line := range bytes.Lines(head) {
		var ok bool
		if _, all, ok = ffmFeatures(all, line); !ok {
			return false
		}
		if len(all) >= enough {
			break
		}
	}
	return len(all) > 1
}

// SharesIDs reports whether the fields of libffm lines seem to count their features each for
// itself: most features have an id that is also in another field. Hashed ids collide too, but
// rarely.
func SharesIDs(head []byte) bool {
	var all []ffmFeature
	for line := range bytes.Lines(head[:bytes.LastIndexByte(head, '\n')+1]) {
		_, all, _ = ffmFeatures(all, line)
	}
	fields, shared := map[uint64]uint64{}, map[uint64]bool{}
	for _, t := range all {
		if field, seen := fields[t.id]; seen && field != t.field {
			shared[t.id] = true
		}
		fields[t.id] = t.field
	}
	n := 0
	for _, t := range all {
		if shared[t.id] {
			n++
		}
	}
	return 2*n > len(all)
}

// AppendWithoutFields appends a line of libffm as one of libsvm, without its newline. The values
// of an id that is there several times are added up. A malformed line is appended as it is, for
// Parse to refuse.
func AppendWithoutFields(dst, line []byte) []byte {
	var room [64]ffmFeature
	label, all, ok := ffmFeatures(room[:0], line)
	if !ok {
		return append(dst, bytes.TrimRight(line, "\r\n")...)
	}
	slices.SortStableFunc(all, func(a, b ffmFeature) int { return cmp.Compare(a.id, b.id) })
	dst = append(dst, label...)
	for i, t := range all {
		if i+1 < len(all) && all[i+1].id == t.id && table.DecimalSyntax.Match(t.value) && table.DecimalSyntax.Match(all[i+1].value) {
			x, _ := strconv.ParseFloat(string(t.value), 64) // Parse rejects a sum that is not finite
			y, _ := strconv.ParseFloat(string(all[i+1].value), 64)
			all[i+1].value = strconv.AppendFloat(nil, x+y, 'g', -1, 64)
			continue
		}
		dst = strconv.AppendUint(append(dst, ' '), t.id, 10)
		dst = append(append(dst, ':'), t.value...)
	}
	return dst
}
