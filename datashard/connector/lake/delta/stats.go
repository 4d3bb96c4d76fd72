package delta

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"parley/datashard/connector/lake"
	"parley/internal/rows/table"
)

// columnStats returns the log's statistics of a data file, by column position. They remain valid bounds if rows were
// deleted later.
func (a *fileAction) columnStats(columns []lake.Column) map[int]lake.ColumnStats {
	var stats struct {
		Rows  int64                      `json:"numRecords"`
		Least map[string]json.RawMessage `json:"minValues"`
		Most  map[string]json.RawMessage `json:"maxValues"`
		Nulls map[string]json.RawMessage `json:"nullCount"`
	}
	if json.Unmarshal([]byte(a.Stats), &stats) != nil {
		return nil
	}
	all := map[int]lake.ColumnStats{}
	for i, c := range columns {
		name := c.Names[0]
		nulls := string(stats.Nulls[name])
		all[i] = lake.ColumnStats{Least: boundOf(c.Type, stats.Least[name], -shortened), Most: boundOf(c.Type, stats.Most[name], shortened),
			Full: nulls == "0", Void: stats.Rows > 0 && nulls == strconv.FormatInt(stats.Rows, 10)}
	}
	return all
}

// shortened is the margin added to timestamp bounds, since the log truncates them to milliseconds.
const shortened = time.Millisecond

// boundOf parses a minimum or maximum from the statistics, and moves a timestamp by margin. Bounds of floats and
// decimals are ignored: they do not account for NaN, which is greater than all numbers, and some writers round them.
func boundOf(t lake.Type, written json.RawMessage, margin time.Duration) (c lake.Scalar) {
	text := string(written)
	if strings.HasPrefix(text, `"`) {
		_ = json.Unmarshal(written, &text) // the enclosing JSON was already validated
	}
	ok := false
	switch t {
	case lake.Int, lake.Long, lake.Date:
		c, ok = t.Cell(text)
	case lake.Text:
		c, ok = t.Cell(text)
		// U+FFFD replaces invalid UTF-8, so a bound that contains it is unreliable.
		ok = ok && strings.HasPrefix(string(written), `"`) && !strings.ContainsRune(text, '\uFFFD')
	case lake.Time, lake.LocalTime:
		at, err := table.ParseTime(text)
		c, ok = lake.At(at.Add(margin)), err == nil
	}
	if !ok {
		return lake.Scalar{}
	}
	return c
}
