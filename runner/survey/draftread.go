package survey

import (
	"slices"
	"strings"
	"sync"

	"parley/internal/parse/coltype"
)

// sampledValues returns up to a few thousand distinct values from all over the sampled rows, sorted. The caller must
// not change them.
func (c *Column) sampledValues() []string {
	if c.sample.distinct == nil { // it has no sample
		return nil
	}
	return c.sample.distinct()
}

// distinctValues returns a function that finds the sampledValues of some cells once.
func distinctValues(cells []string) func() []string {
	return sync.OnceValue(func() (values []string) {
		const most = 4000
		for row := 0; row < len(cells); row += 1 + len(cells)/most {
			text := cells[row]
			if end := strings.LastIndexAny(text, "|,;"); len(text) == shownBytes && end > 0 {
				text = text[:end] // the sample has cut its last item
			}
			if text != "" {
				values = append(values, text)
			}
		}
		slices.Sort(values)
		return slices.Compact(values)
	})
}

// isList reports whether the values of a column are lists such as wifi|pool.
func (c *Column) isList() bool { return c.hasTags || coltype.ListExample(c.sampledValues()) != "" }
