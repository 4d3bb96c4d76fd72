package record

import "unicode/utf8"

// AppendString appends any bytes as a JSON string that stays within its line. Invalid UTF-8 becomes U+FFFD. Beyond what
// JSON requires, it escapes the line separators of Unicode, at which functions such as Python's splitlines would split.
func AppendString(dst, text []byte) []byte {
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
