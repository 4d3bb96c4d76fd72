package delta

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"parley/datashard/lake"
	"parley/internal/rows/table"
)

// columnStats returns what the log says of the columns of a file. Rows that were deleted since only make
// it less exact.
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

// shortened is how far a time may be from how the log writes it, which is with milliseconds.
const shortened = time.Millisecond

// boundOf reads a bound of values. Bounds of floats and decimals are not read: they say nothing of
// NaN, which is larger than all numbers, and some writers round them.
func boundOf(t lake.Type, written json.RawMessage, margin time.Duration) (c lake.Scalar) {
	text := string(written)
	if strings.HasPrefix(text, `"`) {
		_ = json.Unmarshal(written, &text) // it was whole when the rest was read
	}
	ok := false
	switch t {
	case lake.Int, lake.Long, lake.Date:
		c, ok = t.Cell(text)
	case lake.Text:
		c, ok = t.Cell(text)
		ok = ok && strings.HasPrefix(string(written), `"`) && !strings.ContainsRune(text, '\uFFFD') // stands for what is no text
	case lake.Time, lake.LocalTime:
		at, err := table.ParseTime(text)
		c, ok = lake.At(at.Add(margin)), err == nil
	}
	if !ok {
		return lake.Scalar{}
	}
	return c
}
