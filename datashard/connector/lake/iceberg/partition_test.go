package iceberg

import (
	"testing"

	"parley/datashard/connector/lake"
	"parley/internal/storage/partition"
)

func TestPartitionValue(t *testing.T) {
	for _, c := range []struct {
		transform string
		of        lake.Type
		value     any
		want      string
	}{
		{"year", lake.Time, int64(54), "2024"},
		{"month", lake.Time, int64(649), "2024-02"},
		{"day", lake.Time, int64(19782), "2024-02-29"},
		{"hour", lake.Time, int64(19782*24 + 7), "2024-02-29-07"},
		{"identity", lake.Date, int64(19782), "2024-02-29"},
		{"identity", lake.Int, int64(20240229), "20240229"},
		{"day", lake.Time, nil, partition.Null},
	} {
		if got := partitionValue(c.transform, c.of, c.value); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
