package plan

import "testing"

func TestHoldsOutAfter(t *testing.T) {
	for _, c := range []struct {
		value, holdoutFrom string
		isLater, ok        bool
	}{
		{"9", "10", true, true},
		{"10", "9", false, true},
		{"10", "10", false, true},
		{"2026-03-01T00:00:00Z", "2026-03-01T00:00:00.5Z", true, true},
		{"2026-03-02T00:00:00Z", "2026-03-01T23:59:00Z", false, true},
		{"", "10", false, false},
		{"1", "2026-03-01T00:00:00Z", false, false},
	} {
		s := SplitSummary{HoldoutFrom: c.holdoutFrom}
		if isLater, ok := s.HoldsOutAfter(c.value); isLater != c.isLater || ok != c.ok {
			t.Errorf("%+v: got %t, %t", c, isLater, ok)
		}
	}
}
