package metric

import (
	"math"
	"testing"
)

func TestNDCGOfGroups(t *testing.T) {
	rows := []GradedRow{
		{1, -2, Gain(3), 1}, {2, 5, Gain(1), 3}, {1, 0, Gain(2), 1}, {3, 1, Gain(0), 9},
		{1, -1, Gain(0), 1}, {3, 2, Gain(0), 9}, {1, 0, Gain(0), 1}, {1, 4, Gain(1), 1},
	}
	var s Summary
	for _, g := range GroupsOf(rows) {
		s.AddGroup(g)
	}
	// Group 1 has the gains 1, a tie of 3 and 0, then 0 and 7. Group 2 is perfect, and group 3 has no relevant row.
	first := (1 + 1.5/math.Log2(3) + 1.5/2 + 7/math.Log2(6)) / (7 + 3/math.Log2(3) + 1.0/2)
	for name, want := range map[string]float64{"ndcg_at_1": (1.0/7 + 3) / 4, "ndcg_at_5": (first + 3) / 4} {
		if got := s.Metrics()[name]; math.Abs(got-want) > 1e-12 || s.Groups.Groups != 2 {
			t.Errorf("%s is %v in %d groups, want %v in 2", name, got, s.Groups.Groups, want)
		}
	}
}
