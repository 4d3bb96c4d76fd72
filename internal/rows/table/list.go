package table

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// A table has no nested cells. A vector, which is a list of numbers of one length, has a column for each element:
// NAME.0, NAME.1 and so on. A list of strings is one text, with bars between its tags.

// Element returns the name of the column with element i of a vector.
func Element(vector string, i int) string { return vector + "." + strconv.Itoa(i) }

// VectorOf returns the name of the vector if a column is named like one of its elements, and otherwise "".
func VectorOf(column string) string {
	dot := strings.LastIndexByte(column, '.')
	if dot > 0 && dot+1 < len(column) && strings.Trim(column[dot+1:], "0123456789") == "" {
		return column[:dot]
	}
	return ""
}

// Elements returns the columns of a vector, or nil if there are none. A column of that very name takes precedence.
func (x Index) Elements(vector string) (columns []string) {
	for !x.Has(vector) && x.Has(Element(vector, len(columns))) {
		columns = append(columns, Element(vector, len(columns)))
	}
	return columns
}

// BadLength is the code of a bad row whose vector has the wrong length.
const BadLength = "length"

// WhyBadLength is the reason of such a row.
func WhyBadLength(vector string, length, want int) string {
	return fmt.Sprintf("vector %s has length %d instead of %d: give %[3]d numbers, or null if it is missing",
		Quote(vector), length, want)
}

// WhyNoVector is the reason of a row that has something else in place of a vector. fault says what to do.
func WhyNoVector(vector string, fault error) string {
	return fmt.Sprintf("field %s is a vector: %v", Quote(vector), fault)
}

// ListLengths counts the lists of a column by their length. Empty lists are missing values, and do not count.
type ListLengths map[int]int64

// Usual returns the most frequent length, the greatest of several, or 0 if there are no lists. even says that they
// look like vectors, and not like sequences or baskets. Most baskets have the same few items, so the share of lists
// that may have another length grows with the usual one, from none to 5%. Two frequent lengths that are not small or
// adjacent are vectors too, as when the embeddings of two models are mixed.
func (l ListLengths) Usual() (usual int, even bool) {
	var all int64
	least, most := math.MaxInt, 0
	for length, lists := range l {
		all, least, most = all+lists, min(least, length), max(most, length)
		if lists > l[usual] || lists == l[usual] && length > usual {
			usual = length
		}
	}
	others := all - l[usual]
	mixed := len(l) == 2 && others >= 10 && least > 2 && most > least+1
	return usual, others == 0 || 500*others <= all*int64(min(usual-1, 25)) || mixed
}

// FoldVectors returns the entries of a report, with a single one in place of those of each vector's elements. vectorOf
// returns "" for other entries. add adds an element to the entry of its vector, which begins as the zero value.
func FoldVectors[T any](entries []T, vectorOf func(T) string, add func(sum *T, element T, vector string)) []T {
	folded, at := entries[:0:0], Index{}
	for _, e := range entries {
		vector := vectorOf(e)
		if vector == "" {
			folded = append(folded, e)
			continue
		}
		if !at.Has(vector) {
			at[vector] = len(folded)
			folded = append(folded, *new(T))
		}
		add(&folded[at[vector]], e, vector)
	}
	return folded
}
