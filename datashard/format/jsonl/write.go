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

// AppendQuoted appends a string in quotes.
func AppendQuoted(dst, text []byte) []byte {
	const digits = "0123456789abcdef"
	dst = append(dst, '"')
	for i := 0; i < len(text); {
		switch c := text[i]; {
		case c >= utf8.RuneSelf:
			r, size := utf8.DecodeRune(text[i:])
			dst = utf8.AppendRune(dst, r)
			i += size
			continue
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c >= ' ':
			dst = append(dst, c)
		case c == '\n':
			dst = append(dst, '\\', 'n')
		case c == '\r':
			dst = append(dst, '\\', 'r')
		case c == '\t':
			dst = append(dst, '\\', 't')
		default:
			dst = append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		}
		i++
	}
	return append(dst, '"')
}
