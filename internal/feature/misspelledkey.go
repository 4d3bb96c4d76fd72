package feature

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// With "*" in data.label.map, the rows of a class whose key is misspelled get the label of all others. So a key that
// matches no row is refused, unless "*" has only one class, or the rows are a part of the data and may lack a rare one.
// It is always refused if a label is nearly that key.

// MapUse says how the labels of a dataset match data.label.map.
type MapUse struct {
	Map       map[string]float64
	Unmatched []string // the keys that no row has, without "*"
	Others    []string // some of the labels that "*" matches
}

// UseOfMap returns the use of a map by some distinct labels. keyOf returns the key that matches one, or "*".
func UseOfMap(m map[string]float64, labels []string, keyOf func(label string) string) MapUse {
	u, matched := MapUse{Map: m}, map[string]bool{"*": true}
	for _, label := range slices.Sorted(slices.Values(labels)) {
		key := keyOf(label)
		matched[key] = true
		if key == "*" {
			u.Others = append(u.Others, label)
		}
	}
	u.Unmatched = slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(key string) bool { return matched[key] })
	return u
}

// Check returns an Invalid error if "*" may have taken the rows of a key in the data at path. isPart says that the
// model learns from other rows too.
func (u MapUse) Check(path string, isPart bool) error {
	rest, hasRest := u.Map["*"]
	isSecond := func(label string) bool { return coltype.Fold(label) != coltype.Fold(u.Others[0]) }
	for _, key := range u.Unmatched {
		i := slices.IndexFunc(u.Others, func(label string) bool { return misspells(u.Map, key, label) })
		if i >= 0 {
			return param.Errorf(param.Invalid, `%s: no row has the label %s of data.label.map, but some have %s, `+
				`which "*" maps to %v: correct the key, or if these are two classes, add that one to the map`,
				path, table.Quote(key), table.Quote(u.Others[i]), rest)
		}
		second := slices.IndexFunc(u.Others, isSecond)
		if hasRest && u.Map[key] != rest && second >= 0 && !isPart {
			return param.Errorf(param.Invalid, `%s: no row has the label %s of data.label.map, and "*" maps labels `+
				`such as %s and %s to %v: correct the key, remove it, or list the other labels in place of "*"`,
				path, table.Quote(key), table.Quote(u.Others[0]), table.Quote(u.Others[second]), rest)
		}
	}
	return nil
}

// ResemblesKey reports whether a label that "*" matches is nearly a key. It skips the keys that are seen.
func ResemblesKey(m map[string]float64, seen map[string]bool, label []byte) bool {
	for key := range m {
		if key != "*" && !seen[key] && misspells(m, key, string(label)) {
			return true
		}
	}
	return false
}

// misspells reports whether a key is likely meant for a label that "*" matches, and would give it another value. They
// must differ only in the separators of their words, or by a typo in one word. Classes that are told apart by a digit,
// a sign, a letter or a prefix are no such pair: class1 and class2, BBB+ and BBB-, type A and type B, paid and unpaid.
func misspells(m map[string]float64, key, label string) bool {
	const mostExtraBytes = 4
	rest, hasRest := m["*"]
	if !hasRest || m[key] == rest || max(len(key)-len(label), len(label)-len(key)) > mostExtraBytes {
		return false
	}
	if strings.EqualFold(key, label) { // MapKey has kept them apart on purpose
		return false
	}
	first, _ := utf8.DecodeRuneInString(key)
	other, _ := utf8.DecodeRuneInString(label)
	if unicode.ToLower(first) != unicode.ToLower(other) {
		return false
	}
	a, b := wordsOf(key), wordsOf(label)
	if strings.EqualFold(strings.Join(a, ""), strings.Join(b, "")) {
		return true
	}
	for len(a) > 0 && len(b) > 0 && strings.EqualFold(a[0], b[0]) {
		a, b = a[1:], b[1:]
	}
	return len(a) > 0 && len(b) > 0 && isTypo(a[0], b[0]) && slices.EqualFunc(a[1:], b[1:], strings.EqualFold)
}

// labelWord matches a word, a number with its decimals, or any other character. A capital after a small letter begins a
// new word.
var labelWord = regexp.MustCompile(`\p{Lu}+[\p{Ll}\p{M}]*|[\p{Ll}\p{Lo}\p{M}]+|\d+(?:[-.,/_ ]\d+)*|.`)

// wordsOf splits a label into its words and signs, without the separators between them and without a final period.
func wordsOf(label string) (words []string) {
	all := labelWord.FindAllString(strings.TrimSuffix(label, "."), -1)
	for i, word := range all {
		if i == 0 || i == len(all)-1 || !strings.Contains(" _-./", word) {
			words = append(words, word)
		}
	}
	return words
}

// isTypo reports whether two words are long enough, and alike enough, to be the same.
func isTypo(a, b string) bool {
	const short, long, longest = 4, 8, 64 // in letters; the edit distance takes quadratic time
	letters := max(utf8.RuneCountInString(a), utf8.RuneCountInString(b))
	if letters < short || letters > longest || strings.ContainsFunc(a+b, unicode.IsDigit) {
		return false
	}
	if isRoman := strings.Trim(strings.ToLower(a+b), "ivx") == ""; isRoman || !strings.EqualFold(a[:1], b[:1]) {
		return false
	}
	return job.Distance(a, b) <= 1+int(bit(letters >= long))
}
