package serve

import (
	"math"
	"slices"
	"strconv"
	"time"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/parse/cell"
)

// baselineOf returns the histograms of a model's training data by column. Earlier models have none.
func baselineOf(m *artifact.Model) map[string]*drift.Column {
	columns := map[string]*drift.Column{}
	text, _ := m.Read(artifact.BaselineFile) // the page can do without
	if b, err := drift.Decode(text); err == nil {
		for i := range b.Columns {
			columns[b.Columns[i].Name] = &b.Columns[i]
		}
	}
	return columns
}

// typicalValue returns the most frequent category or about the median of a column, or "" if that is unknown.
func typicalValue(in feature.Input, c *drift.Column) string {
	switch {
	case c == nil:
		return ""
	case in.Type == "category" && len(c.Values) > 0:
		counts := c.Counts[:len(c.Values)]
		return c.Values[slices.Index(counts, slices.Max(counts))]
	case c.Median != nil && in.Written == cell.TimeOfDay:
		return time.Unix(*c.Median, 0).UTC().Format("15:04")
	case c.Median != nil:
		return time.Unix(*c.Median, 0).UTC().Format("2006-01-02 15:04")
	case in.Type != "number" || len(c.Edges) == 0:
		return ""
	}
	total, below := linalg.Sum(c.Counts), int64(0)
	bin := 0
	for ; bin < len(c.Edges)-1 && 2*(below+c.Counts[bin]) < total; bin++ {
		below += c.Counts[bin]
	}
	if in.Written != "" { // a decimal point might be read as a thousands separator
		return strconv.FormatFloat(math.Round(c.Edges[bin]), 'f', 0, 64)
	}
	return strconv.FormatFloat(c.Edges[bin], 'f', -1, 32)
}
