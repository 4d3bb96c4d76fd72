package cell

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// SparseVector is a vector without its zeros. The zero value is a missing vector.
type SparseVector struct {
	Size     int
	Elements []Element // in ascending order of their indices
}

// Element is a number of a vector, and its index from 0. It is NaN if it is missing.
type Element struct {
	Index int
	Value float64
}

var errSparseSyntax = errors.New("write a sparse one as (size,[indices],[values])")

// cutSparse splits a sparse vector as Spark prints it, (3,[0,2],[0.5,2.0]), or as Python does,
// SparseVector(3, {0: 0.5, 2: 2.0}), into its size and the rest. The size is 0 if the text does not begin like one.
func cutSparse(text []byte) (size int, rest []byte) {
	text, opens := bytes.CutPrefix(bytes.TrimPrefix(bytes.TrimSpace(text), []byte("SparseVector")), []byte("("))
	if !opens {
		return 0, nil
	}
	digits, rest, _ := bytes.Cut(text, []byte(","))
	n, err := strconv.ParseUint(string(bytes.TrimSpace(digits)), 10, 31)
	if rest = bytes.TrimSpace(rest); err != nil || len(rest) == 0 || rest[0] != '[' && rest[0] != '{' {
		return 0, nil
	}
	return int(n), rest
}

// IsSparseVector reports whether a text begins like a sparse vector. It may still be malformed.
func IsSparseVector(text []byte) bool {
	size, _ := cutSparse(text)
	return size > 0
}

// Parse sets v to a vector in any notation of AppendVector, and reuses its memory. The memory that a sparse one takes
// does not depend on its size. The errors are those of AppendVector.
func (v *SparseVector) Parse(text []byte) error {
	size, rest := cutSparse(text)
	v.Size, v.Elements = size, v.Elements[:0]
	if size > 0 {
		return v.parseElements(string(rest))
	}
	dense, err := AppendVector(nil, text)
	v.Size = len(dense)
	for i, x := range dense {
		if x != 0 {
			v.Elements = append(v.Elements, Element{i, x})
		}
	}
	return err
}

// parseElements reads what follows the size of a sparse vector.
func (v *SparseVector) parseElements(text string) error {
	indices, values, ok := sparseLists(text)
	switch {
	case !ok:
		return errSparseSyntax
	case len(indices) != len(values):
		return fmt.Errorf("its %d indices and %d values differ in number: give one value for each index",
			len(indices), len(values))
	}
	for i, index := range indices {
		if index != math.Trunc(index) || index < 0 || index >= float64(v.Size) {
			return fmt.Errorf("its index %s is out of range for the size %d: give indices from 0 to %d",
				strconv.FormatFloat(index, 'f', -1, 64), v.Size, v.Size-1)
		}
		v.Elements = append(v.Elements, Element{int(index), values[i]})
	}
	slices.SortFunc(v.Elements, func(a, b Element) int { return cmp.Compare(a.Index, b.Index) })
	for i := 1; i < len(v.Elements); i++ {
		if index := v.Elements[i].Index; index == v.Elements[i-1].Index {
			return fmt.Errorf("its index %d is repeated: merge the two values", index)
		}
	}
	v.Elements = slices.DeleteFunc(v.Elements, func(e Element) bool { return e.Value == 0 })
	return nil
}

// sparseLists reads "[0,2],[0.5,2.0])" or "{0: 0.5, 2: 2.0})".
func sparseLists(text string) (indices, values []float64, ok bool) {
	text, closes := strings.CutSuffix(text, ")")
	text = strings.TrimSpace(text)
	var indexList, valueList []byte
	switch {
	case closes && text[0] == '{' && strings.HasSuffix(text, "}"):
		for pair := range strings.SplitSeq(text[1:len(text)-1], ",") {
			index, value, _ := strings.Cut(pair, ":")
			indexList = append(append(indexList, index...), ',')
			valueList = append(append(valueList, value...), ',')
		}
	case closes && text[0] == '[' && strings.HasSuffix(text, "]"):
		first, second, _ := strings.Cut(text[1:len(text)-1], "]")
		between, second, opens := strings.Cut(second, "[")
		if !opens || strings.TrimSpace(between) != "," {
			return nil, nil, false
		}
		indexList, valueList = []byte(first), []byte(second)
	default:
		return nil, nil, false
	}
	indices, hasIndices := appendNumbers(nil, string(indexList))
	values, hasValues := appendNumbers(nil, string(valueList))
	return indices, values, hasIndices && hasValues
}
