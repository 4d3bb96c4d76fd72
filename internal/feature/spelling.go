package feature

import (
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// category returns a cell as the value of a categorical feature, which is valid until the next
// call. From rules 4 on it is in Unicode's normal form C: ü is the same as u and a combining mark.
func (in *input) category(column, row int) []byte {
	cell := in.cell(column, row)
	if in.binding.Rules < 4 || isASCII(cell) || norm.NFC.QuickSpan(cell) == len(cell) {
		return cell
	}
	in.normal = norm.NFC.Append(in.normal[:0], cell...)
	return in.normal
}

func isASCII(cell []byte) bool {
	all := byte(0)
	for _, c := range cell {
		all |= c
	}
	return all < utf8.RuneSelf
}

var booleans = [][]byte{[]byte("true"), []byte("false")}

// usualName is wholeName from rules 4 on: it also spells booleans in lower case, and takes any
// number of zeros off a whole number.
func usualName(cell []byte) []byte {
	for _, word := range booleans {
		if len(cell) == len(word) && bytes.EqualFold(cell, word) {
			return word
		}
	}
	end := len(cell)
	for end > 1 && cell[end-1] == '0' && cell[end-2] == '0' {
		end--
	}
	if whole := wholeName(cell[:end]); len(whole) < end {
		return whole
	}
	return cell
}
