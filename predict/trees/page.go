package trees

import (
	"fmt"
	"strconv"
	"strings"

	"parley/internal/report/chart"
)

// maxRanked is the number of features that a page shows.
const maxRanked = 100

// Parts returns the content of a page: the size of the forest, and the ranking of its features.
func (s *Summary) Parts() []chart.HTML {
	var gains, splits chart.Bars
	for _, f := range s.Importances[:min(len(s.Importances), maxRanked)] {
		gains.Rows = append(gains.Rows, bar(f.Feature, "%.1f%%", 100*f.Share))
		splits.Rows = append(splits.Rows, bar(f.Feature, "%.0f", float64(f.Splits)))
	}
	about := "The gain of a split is how much it lowers the training loss. It favors features with many values: " +
		"parley evaluate --importance measures the features on new rows."
	if hidden := len(s.Importances) - maxRanked; hidden > 0 {
		about += fmt.Sprintf(" The %d least important features are not shown.", hidden)
	}
	if note := s.StatisticsNote(); note != "" {
		about += " " + note
	}
	return []chart.HTML{
		chart.Section("Size", chart.Tiles([]chart.Tile{
			{Name: "trees", Value: strconv.Itoa(s.Trees)},
			{Name: "leaves", Value: strconv.Itoa(s.Leaves)},
			{Name: "greatest depth", Value: strconv.Itoa(s.Depth)},
		})),
		chart.Section("Importance", chart.Text(about),
			chart.Grid(chart.Card("Share of the gain", gains.HTML()), chart.Card("Splits", splits.HTML()))),
	}
}

// StatisticsNote returns a sentence about s.UnusedStatistics, or "" if there are none.
func (s *Summary) StatisticsNote() string {
	if len(s.UnusedStatistics) == 0 {
		return ""
	}
	return "The statistics of these categorical features say too little about the label, so no tree splits them, " +
		"and only frequent categories are told apart: " + strings.Join(s.UnusedStatistics, ", ") + "."
}

func bar(label, format string, x float64) chart.Bar {
	return chart.Bar{Label: label, Values: []float64{x}, Texts: []string{fmt.Sprintf(format, x)}}
}
