package iceberg

import (
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/lake"
	"parley/internal/storage/partition"
)

// partitionKey returns lake.Table.PartitionedBy and Unordered: the first field of the current partition spec counts.
func (m *metadata) partitionKey(columns []lake.Column) (name, unordered string) {
	fields := m.partitionsOf(m.SpecID)
	if len(fields) == 0 {
		return "", ""
	}
	first := fields[0]
	column := slices.IndexFunc(columns, func(c lake.Column) bool { return c.ID == first.Source })
	switch {
	case first.Transform == "identity" && column >= 0:
		return columns[column].Name, "" // the field keeps its name if the column is renamed
	case strings.HasPrefix(first.Transform, "truncate"),
		slices.Contains([]string{"year", "month", "day", "hour"}, first.Transform):
		return first.Name, ""
	}
	return "", "is partitioned by " + first.Name + " (" + first.Transform + "), whose values have no order"
}

// isOutermost reports whether a field of some spec has the values of the first field of the current one.
func (m *metadata) isOutermost(f partitionField) bool {
	fields := m.partitionsOf(m.SpecID)
	return len(fields) > 0 && fields[0].Source == f.Source && fields[0].Transform == f.Transform
}

// partitionValue returns lake.DataFile.Partition for the result of a transform of a column of type t. Those of times
// count years, months, days or hours from 1970, and are written as in the names of Iceberg's directories.
func partitionValue(transform string, t lake.Type, value any) string {
	if value == nil {
		return partition.Null
	}
	n, _ := value.(int64)
	epoch := time.Unix(0, 0).UTC()
	switch transform {
	case "year":
		return epoch.AddDate(int(n), 0, 0).Format("2006")
	case "month":
		return epoch.AddDate(0, int(n), 0).Format("2006-01")
	case "day":
		return epoch.AddDate(0, 0, int(n)).Format(time.DateOnly)
	case "hour":
		return time.Unix(n*3600, 0).UTC().Format("2006-01-02-15")
	}
	return cellOf(t, value).Partition(t)
}
