package cell

import (
	"bytes"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// constructor matches how NumPy and PyTorch print an array, as in array([1, 2], dtype=float32).
var constructor = regexp.MustCompile(`(?s)^\w+\((\[.*\]).*\)$`)

// AppendVector appends the elements of a vector that is written as text, with NaN for missing ones. It appends nothing
// for a missing vector. ok is false if the text is no list of numbers.
//
// The list may be in brackets, braces or parentheses. Its numbers are separated by white space, and by either commas,
// or semicolons and bars. So decimal commas between semicolons are not taken for further elements.
func AppendVector(dst []float64, text []byte) (vector []float64, ok bool) {
	if SpellsMissing(text) {
		return dst, true
	}
	list, separator := strings.TrimSpace(string(text)), func(r rune) bool { return r == ',' || r <= ' ' }
	if strings.HasSuffix(list, ")") {
		list = constructor.ReplaceAllString(list, "$1")
	}
	for len(list) > 1 && slices.Contains([]string{"[]", "{}", "()"}, list[:1]+list[len(list)-1:]) {
		list = list[1 : len(list)-1]
	}
	if strings.ContainsAny(list, ";|") {
		separator = func(r rune) bool { return r == ';' || r == '|' || r <= ' ' }
	}
	for word := range strings.FieldsFuncSeq(list, separator) {
		if strings.HasPrefix(word, "np.") { // NumPy 2 prints the elements of a list as np.float32(0.5)
			_, word, _ = strings.Cut(strings.TrimSuffix(word, ")"), "(")
		}
		x, err := strconv.ParseFloat(word, 64)
		if err != nil && (len(word) < 2 || !SpellsMissing([]byte(word))) { // the dash of a range is no missing value
			return dst, false
		} else if err != nil {
			x = math.NaN()
		}
		dst = append(dst, x)
	}
	return dst, true
}

// VectorLength returns how many elements a text has that is clearly a vector, 0 for a missing one, and 1 for any other
// text. A few integers need brackets, since 1,234 and (1,234) are amounts, and 555 123 4567 is a name.
func VectorLength(text []byte) int {
	const many = 8
	vector, ok := AppendVector(nil, text)
	isTuple := bytes.HasPrefix(text, []byte("(")) && bytes.Contains(text, []byte(", "))
	marked := isTuple || bytes.ContainsAny(text, "[{") || bytes.Count(text, []byte(".")) > 1
	if ok && (marked || len(vector) == 0 || len(vector) >= many) {
		return len(vector)
	}
	return 1
}
