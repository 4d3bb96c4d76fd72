package libsvm

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"parley/internal/rows/table"
)

// libffm and xLearn write features as field:id:value. All fields share one range of ids, so removing the fields gives a
// valid libsvm row.

// ffmFeature is a libffm feature, field:id:value.
type ffmFeature struct {
	field, id uint64
	value     []byte
}

// ffmFeatures appends the features of a libffm line to dst, and returns the line's label, which may be empty. ok is
// false if the line is not in that format.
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

// IsFFM reports whether a text is in libffm's format: its first lines have at least two features, all with fields. One
// feature is not enough, since it may be two libsvm features that have lost the blank between them.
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

// SharesIDs reports whether each field of a libffm text seems to number its features separately, in that most features
// have an id that also occurs in another field. Hashed ids collide too, but rarely.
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

// AppendWithoutFields converts a libffm line to libsvm, and appends it without a newline. The values of a repeated id
// are summed. A malformed line is appended unchanged, so that Parse reports it.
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
