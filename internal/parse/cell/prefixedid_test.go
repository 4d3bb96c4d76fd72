package cell

import (
	"slices"
	"testing"
)

// The quick test must not rule out any text that the parsers accept.
func TestPrefixedIDsAreNoNumbersOrTimes(t *testing.T) {
	for _, word := range slices.Concat(Symbols[:], months, weekdays, []string{"Sept", "Mon", "Jan", "site"}) {
		for _, mark := range []string{"", " ", ",", ", ", "-", "_", ".", ". ", "/", "\u00a0", "$"} {
			for _, rest := range []string{"5", "1,234.5", "5 2024", "5, 2024", "5-2024", "5 Jan 2024", "2024-01-05"} {
				text := []byte(word + mark + rest)
				_, _, isAmount := ParseAmount(text, false, false)
				if _, isTime := ParseTime(text, MonthFirst); (isAmount || isTime) && isPrefixedID(text) {
					t.Errorf("%q is taken for an id", text)
				}
			}
		}
	}
	if MayBeNumberOrTime([]byte("site-17")) || MayBeNumberOrTime([]byte("u_42")) {
		t.Error("ids pass the quick test")
	}
}
