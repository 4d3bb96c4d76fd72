package survey

import (
	"strings"

	"parley/internal/datastats"
)

// frequencyWords are in the names that people give to COUNT(*).
var frequencyWords = strings.Fields(`n nb num number count counts cnt freq frequency rows records obs observations total size
	w weight weights cases events users customers people impressions sessions visits`)

// countsRows reports whether a column counts the rows of a GROUP BY over a label and all other columns.
func (s *Survey) countsRows(c, label *Column) bool {
	if !c.isNumeric() || !c.isFactor() || !c.hasWord(frequencyWords) || len(s.Columns) < 3 {
		return false
	}
	g := datastats.NewGrouping()
	for row, weight := range c.sample.cells {
		cells := datastats.GroupedRow{Label: []byte(label.sample.cells[row]), Weight: []byte(weight)}
		for i := range s.Columns {
			if other := &s.Columns[i]; other != c && other != label && !other.isID() && other.Name != "" {
				cells.Features = append(append(cells.Features, other.sample.cells[row]...), 0)
			}
		}
		g.Add(cells)
	}
	return g.Aggregated() && g.Unique()
}
