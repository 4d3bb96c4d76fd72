package cell

import (
	"bytes"
	"encoding/binary"

	"parley/internal/parse/decimal"
)

var booleans = [][]byte{[]byte("true"), []byte("false")}

// Normalize normalizes a category: booleans become lower case, and integers lose a fraction of zeros.
func Normalize(text []byte) []byte {
	for _, word := range booleans {
		if len(text) == len(word) && bytes.EqualFold(text, word) {
			return word
		}
	}
	return TrimZeroFraction(text)
}

// TrimZeroFraction strips a fraction of zeros, such as ".0" or ".00", from an integer.
func TrimZeroFraction(text []byte) []byte {
	end := len(text)
	for end > 1 && text[end-1] == '0' && text[end-2] == '0' {
		end--
	}
	if whole := TrimPointZero(text[:end]); len(whole) < end {
		return whole
	}
	return text
}

// TrimPointZero strips ".0" from an integer, since programs write 3 in one file and 3.0 in the next. Hashed and crossed
// categories need it, because they cannot be looked up under several spellings.
func TrimPointZero(text []byte) []byte {
	if n := len(text) - 2; n > 0 && text[n] == '.' && text[n+1] == '0' {
		for i, c := range text[:n] {
			if c-'0' > 9 && (i > 0 || c != '-') {
				return text
			}
		}
		return text[:n]
	}
	return text
}

var digitOne, digitZero = []byte("1"), []byte("0")

// BooleanDigit returns 1 for true, 0 for false, and other names as they are.
func BooleanDigit(name []byte) []byte {
	switch string(name) {
	case "true":
		return digitOne
	case "false":
		return digitZero
	}
	return name
}

// AppendCanonical appends the canonical spelling of a boolean or a number, or returns nil for other categories.
// Programs write true or True, and 3 or 3.0. A leading zero makes a number a code, so 03 differs from 3.
func AppendCanonical(dst, name []byte) []byte {
	for _, word := range booleans {
		if len(name) == len(word) && bytes.EqualFold(name, word) {
			return append(dst, word...)
		}
	}
	if IsPadded(name) {
		return nil
	}
	x, ok := decimal.Float64(name)
	if !ok {
		return nil
	}
	return AppendNumber(dst, x+0) // -0 is 0
}

// IsASCII reports whether all bytes are below 0x80.
func IsASCII(text []byte) bool {
	var all uint64
	for ; len(text) >= 8; text = text[8:] {
		all |= binary.LittleEndian.Uint64(text)
	}
	for _, c := range text {
		all |= uint64(c)
	}
	return all&0x8080808080808080 == 0
}
