package survey

import (
	"slices"
	"strings"
	"sync"

	"parley/internal/feature/profile"
	"parley/internal/parse/coltype"
)

// setSample sets the sampled cells. c.sampledValues then returns up to a few thousand distinct ones from all over the
// sampled rows, sorted. It finds them once, although each variant of a draft asks for them.
func (c *Column) setSample(sample profile.Cells) {
	cells := sample.Texts
	c.sample = sample
	c.sampledValues = sync.OnceValue(func() (values []string) {
		const most = 4000
		for row := 0; row < len(cells); row += 1 + len(cells)/most {
			text := cells[row]
			if end := strings.LastIndexAny(text, "|,;"); len(text) == profile.KeptBytes && end > 0 {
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
