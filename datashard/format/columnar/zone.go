package columnar

import (
	"encoding/json"
	"slices"
	"strings"

	"parley/internal/rows/table"
)

const zonesKey = "parley.zones"

// Zone returns the time zone of a datetime field, in the form of table.Column.Zone. It is empty for other fields.
func (f Field) Zone() string {
	switch {
	case f.Kind != table.Time:
		return ""
	case f.Location != "":
		return f.Location
	}
	return zoneOf(f.Type)
}

// zoneOf returns the zone that the name of a type has, in the words of Arrow or Parquet.
func zoneOf(name string) string {
	if _, rest, found := strings.Cut(name, ", tz="); found {
		zone, _, _ := strings.Cut(rest, "]")
		return zone
	}
	if strings.Contains(name, "date") || strings.Contains(name, "timestamp[") || strings.Contains(name, "isadjustedtoutc=false") {
		return table.WallClock
	}
	return ""
}

// markZones sets Field.Location for the datetime columns. A Parquet type only says whether times are in UTC, so writers
// keep the original zone in the metadata: Arrow-based ones (pandas, Polars) under "ARROW:schema", and fastparquet under
// "pandas". If the metadata cannot be parsed, the times stay in UTC. written returns the result of arrowFields.
func (f *File) markZones(metadata func(key string) (string, bool), written func() []Field) {
	if !slices.ContainsFunc(f.schema.Fields, func(c Field) bool { return c.Kind == table.Time }) {
		return
	}
	zones := map[string]string{}
	if text, ok := metadata("pandas"); ok {
		pandasZones(zones, text)
	}
	for _, c := range written() {
		zones[c.Name] = c.Zone()
	}
	if text, ok := metadata(zonesKey); ok && json.Unmarshal([]byte(text), &zones) != nil {
		return
	}
	for i := range f.schema.Fields {
		if c := &f.schema.Fields[i]; c.Zone() != table.WallClock {
			c.Location = zones[c.Name]
		}
	}
}

func pandasZones(zones map[string]string, text string) {
	var said struct {
		Columns []struct {
			Name     string `json:"field_name"`
			Metadata struct{ Timezone string }
		}
	}
	if json.Unmarshal([]byte(text), &said) != nil {
		return
	}
	for _, c := range said.Columns {
		zones[c.Name] = c.Metadata.Timezone
	}
}
