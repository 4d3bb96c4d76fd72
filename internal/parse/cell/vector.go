package cell

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// constructor matches how NumPy and PyTorch print an array, as in array([1, 2], dtype=float32).
var constructor = regexp.MustCompile(`(?s)^\w+\((\[.*\]).*\)$`)

// MaxElements is the length of the longest vector whose elements are all stored.
const MaxElements = 1 << 16

// ErrNoVector says that a text is no list of numbers.
var ErrNoVector = errors.New("give a list of numbers, or null")

// AppendVector appends the elements of a vector that is written as text, with NaN for missing ones. It appends nothing
// for a missing vector. An error says what is wrong with the text, and how to correct it.
//
// The list may be in brackets, braces or parentheses. Its numbers are separated by white space, and by either commas,
// or semicolons and bars. So decimal commas between semicolons are not taken for further elements. A vector may also
// be sparse, as Spark writes it.
func AppendVector(dst []float64, text []byte) ([]float64, error) {
	if SpellsMissing(text) {
		return dst, nil
	}
	if IsSparseVector(text) {
		return appendSparse(dst, text)
	}
	list := strings.TrimSpace(string(text))
	if strings.HasSuffix(list, ")") {
		list = constructor.ReplaceAllString(list, "$1")
	}
	for len(list) > 1 && slices.Contains([]string{"[]", "{}", "()"}, list[:1]+list[len(list)-1:]) {
		list = list[1 : len(list)-1]
	}
	dst, ok := appendNumbers(dst, list)
	if !ok {
		return dst, ErrNoVector
	}
	return dst, nil
}

// appendSparse appends all elements of a sparse vector.
func appendSparse(dst []float64, text []byte) ([]float64, error) {
	var v SparseVector
	if err := v.Parse(text); err != nil {
		return dst, err
	}
	if v.Size > MaxElements {
		return dst, fmt.Errorf("its size %d is not that of the others: correct it", v.Size)
	}
	first := len(dst)
	dst = append(dst, make([]float64, v.Size)...)
	for _, e := range v.Elements {
		dst[first+e.Index] = e.Value
	}
	return dst, nil
}

// appendNumbers appends the numbers of a list without its brackets, and reports whether it has nothing else.
func appendNumbers(dst []float64, list string) ([]float64, bool) {
	separator := func(r rune) bool { return r == ',' || r <= ' ' }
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
	if size, _ := cutSparse(text); size > 0 {
		return size
	}
	vector, err := AppendVector(nil, text)
	isTuple := bytes.HasPrefix(text, []byte("(")) && bytes.Contains(text, []byte(", "))
	marked := isTuple || bytes.ContainsAny(text, "[{") || bytes.Count(text, []byte(".")) > 1
	if err == nil && (marked || len(vector) == 0 || len(vector) >= many) {
		return len(vector)
	}
	return 1
}
