package jsonl

import "unicode/utf8"

// The Append functions append to dst and return the extended slice. The first member of an
// object opens it; the caller closes it and ends the line with "}\n".

// AppendString appends a member that is a text. Invalid UTF-8 becomes U+FFFD, as JSON has no
// way to write it.
func AppendString(dst []byte, name string, first bool, value []byte) []byte {
	return AppendQuoted(AppendName(dst, name, first), value)
}

// AppendName appends the name of a member; its value is to follow.
func AppendName(dst []byte, name string, first bool) []byte {
	separator := byte(',')
	if first {
		separator = '{'
	}
	return append(AppendQuoted(append(dst, separator), []byte(name)), ':')
}

// AppendQuoted appends any bytes as a JSON string that stays within its line. Invalid UTF-8 becomes U+FFFD. Beyond what
// JSON requires, it escapes the line separators of Unicode, at which functions such as Python's splitlines would split.
func AppendQuoted(dst, text []byte) []byte {
	const digits = "0123456789abcdef"
	dst = append(dst, '"')
	copied := 0
	for i := 0; i < len(text); {
		if isPlain[text[i]] {
			i++
			continue
		}
		r, size := utf8.DecodeRune(text[i:])
		if r >= utf8.RuneSelf && r != utf8.RuneError && r != '\u0085' && r != '\u2028' && r != '\u2029' {
			i += size
			continue
		}
		dst = append(dst, text[copied:i]...)
		switch r {
		case '"', '\\':
			dst = append(dst, '\\', byte(r))
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\r':
			dst = append(dst, '\\', 'r')
		case '\t':
			dst = append(dst, '\\', 't')
		case utf8.RuneError:
			dst = utf8.AppendRune(dst, r)
		default:
			dst = append(dst, '\\', 'u', digits[r>>12], digits[r>>8&15], digits[r>>4&15], digits[r&15])
		}
		i += size
		copied = i
	}
	return append(append(dst, text[copied:]...), '"')
}

// isPlain says which bytes are ASCII characters that need no escape.
var isPlain = func() (plain [256]bool) {
	for c := ' '; c < utf8.RuneSelf; c++ {
		plain[c] = c != '"' && c != '\\'
	}
	return plain
}()
