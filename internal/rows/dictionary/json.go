package dictionary

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"unicode/utf8"
)

// unescaped says which bytes package json always writes as they are. U+2028 and U+2029 begin with 0xE2.
var unescaped = func() (is [256]bool) {
	for c := int(' '); c < len(is); c++ {
		is[c] = !slices.Contains([]byte("\"\\<>&\xe2"), byte(c))
	}
	return is
}()

// plainPrefix returns how many bytes at the front of s are the same in a JSON string.
func plainPrefix(s []byte) int {
	n, all := 0, byte(0)
	for ; n < len(s) && unescaped[s[n]]; n++ {
		all |= s[n]
	}
	if all >= utf8.RuneSelf && !utf8.Valid(s[:n]) {
		return 0
	}
	return n
}

// IsPlain reports whether the JSON of s is just s in quotes.
func IsPlain(s []byte) bool { return plainPrefix(s) == len(s) }

// AppendJSON appends s as package json writes a string, and leaves room for one more byte.
func AppendJSON(b, s []byte) []byte {
	if IsPlain(s) {
		return append(append(append(Grow(b, len(s)+3), '"'), s...), '"')
	}
	text, _ := json.Marshal(string(s)) // every string has a JSON form
	return append(Grow(b, len(text)+1), text...)
}

// appendName appends the JSON of a name: a string, or an object with its bytes in base64 if they are not valid UTF-8.
func appendName(b, name []byte) []byte {
	if !utf8.Valid(name) {
		return append(base64.StdEncoding.AppendEncode(append(b, `{"base64":"`...), name), `"}`...)
	}
	return AppendJSON(b, name)
}

// ParseJSON parses about n JSON strings with commas between them. It returns none for anything else.
func ParseJSON(list []byte, n int) List {
	all := NewList(n, max(0, len(list)+1-3*n))
	valid := EachJSON(list, func(s []byte) bool {
		all.Append(s)
		return true
	})
	if !valid {
		return List{}
	}
	return all
}

// EachJSON yields JSON strings that have commas between them, and reports whether it has reached their end. It stops at
// anything else. A string without escapes is a part of list.
func EachJSON(list []byte, yield func(s []byte) bool) bool {
	for {
		s, size := parseString(list)
		if size == 0 || size < len(list) && list[size] != ',' || !yield(s) {
			return false
		}
		if size == len(list) {
			return true
		}
		list = list[size+1:]
	}
}

// parseString returns the JSON string at the front of text, and the size of its JSON; 0 if there is none.
func parseString(text []byte) (s []byte, size int) {
	if len(text) == 0 || text[0] != '"' {
		return nil, 0
	}
	end := 1 + plainPrefix(text[1:])
	if end < len(text) && text[end] == '"' {
		return text[1:end], end + 1
	}
	for ; end < len(text) && text[end] != '"'; end++ {
		if text[end] == '\\' {
			end++
		}
	}
	var escaped string
	if end >= len(text) || json.Unmarshal(text[:end+1], &escaped) != nil {
		return nil, 0
	}
	return []byte(escaped), end + 1
}
