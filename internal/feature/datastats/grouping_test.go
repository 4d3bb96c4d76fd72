package datastats

import (
	"fmt"
	"testing"
)

func TestAggregated(t *testing.T) {
	for name, c := range map[string]struct {
		row  func(i int) (features, label int, weight any)
		want bool
	}{
		"grouped":              {func(i int) (int, int, any) { return i / 2, i % 2, 1 + i%7 }, true},
		"also grouped by day":  {func(i int) (int, int, any) { return i / 6, i % 2, 100 + i }, true},
		"fractions":            {func(i int) (int, int, any) { return i / 2, i % 2, float64(i) / 2 }, false},
		"equal weights":        {func(i int) (int, int, any) { return i / 2, i % 2, 1000 }, false},
		"class weights":        {func(i int) (int, int, any) { return i / 6, i % 2, 1 + i%2*4 }, false},
		"means of groups":      {func(i int) (int, int, any) { return i / 6, i, 1 + i%7 }, false},
		"survey with few ties": {func(i int) (int, int, any) { return i * 4 / 5, i % 3 / 2, 100 + i }, false},
	} {
		g := NewGrouping()
		for i := range 120 {
			features, label, weight := c.row(i)
			g.Add(GroupedRow{fmt.Append(nil, features), fmt.Append(nil, label), fmt.Append(nil, weight)})
		}
		if g.Aggregated() != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
