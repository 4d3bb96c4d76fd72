package cell

import (
	"bytes"

	"parley/internal/parse/decimal"
)

// ParseDuration returns the seconds of a duration such as 59:10, 1:02:03 or 1:23.456. Its last field is the seconds.
func ParseDuration(text []byte) (seconds float64, ok bool) {
	s := timeScanner{rest: bytes.TrimSpace(text)}
	whole, _, ok := s.number(1, 4)
	fields := 1
	for ; ok && s.accept(":"); fields++ {
		var n int
		n, _, ok = s.number(2, 2)
		whole, ok = 60*whole+n, ok && n < 60
	}
	seconds = float64(whole)
	if ok && (s.accept(".") || s.accept(",")) {
		var fraction float64
		fraction, ok = decimal.Float64(append([]byte("0."), s.rest...))
		seconds, s.rest = seconds+fraction, s.rest[leadingDigits(s.rest):]
	}
	return seconds, ok && len(s.rest) == 0 && (fields == 2 || fields == 3)
}
