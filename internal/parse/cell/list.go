package cell

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"unicode/utf8"
)

// List has the elements of a list that is written as text. Parse reuses its memory.
type List struct {
	text []byte
	ends []int
}

// Len returns the number of elements.
func (l *List) Len() int { return max(0, len(l.ends)-1) }

// At returns an element without its quotes. A null is empty.
func (l *List) At(i int) []byte { return l.text[l.ends[i]:l.ends[i+1]] }

// The errors of List.Parse say how to correct the text.
var (
	errListSyntax = errors.New(`write it as [1, 2], ["a", "b"] or a|b`)
	errNestedList = errors.New("its elements must be numbers or strings, and not lists or objects")
	errShortened  = errors.New("NumPy has replaced some of its elements by three dots, so write it with tolist()")
)

// IsBracketed reports whether a text is in square brackets.
func IsBracketed(text []byte) bool {
	return len(text) > 1 && text[0] == '[' && text[len(text)-1] == ']'
}

// LooksLikeList reports whether a text has brackets or bars, which a single value rarely has.
func LooksLikeList(text []byte) bool {
	_, enclosed := cutBrackets(text)
	return enclosed || bytes.IndexByte(text, '|') >= 0
}

// cutBrackets returns what is between the brackets of a list, or between the braces that PostgreSQL writes.
func cutBrackets(text []byte) (inner []byte, found bool) {
	text = bytes.TrimSpace(text)
	if n := len(text); IsBracketed(text) || n > 1 && text[0] == '{' && text[n-1] == '}' {
		return text[1 : n-1], true
	}
	return text, false
}

// Parse reads a list as JSON, Python or NumPy write it, such as [1,2], ['a', 'b'] or [1 2]. A text without brackets has
// bars between its elements. After an error the list is empty.
func (l *List) Parse(text []byte) (err error) {
	l.text, l.ends = l.text[:0], append(l.ends[:0], 0)
	inner, enclosed := cutBrackets(text)
	switch {
	case enclosed:
		err = l.parseElements(inner)
	case len(inner) == 0:
	case inner[0] == '[':
		err = errListSyntax
	default:
		for element := range bytes.SplitSeq(inner, []byte("|")) {
			l.add(bytes.TrimSpace(element))
		}
	}
	if err != nil {
		l.ends = l.ends[:1]
	}
	return err
}

func (l *List) add(element []byte) {
	l.text = append(l.text, element...)
	l.ends = append(l.ends, len(l.text))
}

// parseElements reads the text between the brackets. Spaces separate elements only in a list without commas.
func (l *List) parseElements(text []byte) (err error) {
	commas := bytes.IndexByte(text, ',') >= 0
	for text = skipSpace(text); len(text) > 0; {
		switch text[0] {
		case '"', '\'':
			text, err = l.addQuoted(text)
		case '[', '{':
			err = errNestedList
		default:
			text, err = l.addBare(text, commas)
		}
		if err != nil {
			return err
		}
		if text = skipSpace(text); len(text) > 0 && text[0] == ',' {
			text = skipSpace(text[1:])
		}
	}
	return nil
}

func skipSpace(text []byte) []byte {
	for len(text) > 0 && text[0] <= ' ' {
		text = text[1:]
	}
	return text
}

// addBare adds the element without quotes with which a text begins, and returns the rest.
func (l *List) addBare(text []byte, commas bool) (rest []byte, err error) {
	end := 0
	for end < len(text) && text[end] != ',' && (commas || text[end] > ' ') {
		end++
	}
	word := text[:end]
	if end > 0 && word[0]-'1' < 9 && word[end-1]-'0' <= 9 { // the usual case
		l.add(word)
		return text[end:], nil
	}
	word = bytes.TrimSpace(word)
	if bytes.HasPrefix(word, []byte("np.")) && bytes.HasSuffix(word, []byte(")")) { // NumPy 2 prints np.int64(5)
		_, word, _ = bytes.Cut(word[:len(word)-1], []byte("("))
		word = bytes.Trim(word, `'"`)
	}
	switch string(word) {
	case "null", "NULL", "None", "nan", "NaN", "<NA>":
		word = nil
	case "...":
		return nil, errShortened
	}
	if bytes.Contains(word, []byte(`":`)) {
		return nil, errNestedList
	}
	l.add(word)
	return text[end:], nil
}

// addQuoted adds the string with which a text begins, and returns the rest.
func (l *List) addQuoted(text []byte) (rest []byte, err error) {
	end, escaped := 1, false
	for ; end < len(text) && text[end] != text[0]; end++ {
		if text[end] == '\\' {
			escaped = true
			end++
		}
	}
	if end >= len(text) {
		return nil, errListSyntax
	}
	if rest = text[end+1:]; len(rest) > 0 && rest[0] != ',' && rest[0] > ' ' {
		return nil, errListSyntax
	}
	if !escaped {
		l.add(text[1:end])
		return rest, nil
	}
	l.text, err = appendUnescaped(l.text, text[:end+1])
	l.ends = append(l.ends, len(l.text))
	return rest, err
}

// appendUnescaped appends the content of a quoted string that has the escapes of JSON or of Python.
func appendUnescaped(dst, quoted []byte) ([]byte, error) {
	var decoded string
	if utf8.Valid(quoted) && json.Unmarshal(quoted, &decoded) == nil {
		return append(dst, decoded...), nil
	}
	for rest := string(quoted[1 : len(quoted)-1]); rest != ""; {
		if rest[0] != '\\' {
			dst, rest = append(dst, rest[0]), rest[1:]
			continue
		}
		r, _, tail, err := strconv.UnquoteChar(rest, quoted[0])
		if err != nil {
			return dst, errListSyntax
		}
		dst, rest = utf8.AppendRune(dst, r), tail
	}
	return dst, nil
}

// AppendListString appends a string as an element of a JSON array. Bytes that are not UTF-8 stay as they are, so that
// List.Parse gives them back.
func AppendListString(dst, text []byte) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for _, c := range text {
		switch {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c < ' ':
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		default:
			dst = append(dst, c)
		}
	}
	return append(dst, '"')
}

// Integer parses a text of digits with an optional sign. written reports whether it is such a text, and fits whether its
// value is an int64 too.
func Integer(text []byte) (x int64, written, fits bool) {
	digits := text
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		digits = text[1:]
	}
	if len(digits) == 0 {
		return 0, false, false
	}
	var n uint64
	fits = true
	for _, c := range digits {
		if c-'0' > 9 {
			return 0, false, false
		}
		fits = fits && n <= math.MaxInt64/10
		n = 10*n + uint64(c-'0')
	}
	if text[0] == '-' {
		return -int64(n), true, fits && n <= 1<<63
	}
	return int64(n), true, fits && n < 1<<63
}
