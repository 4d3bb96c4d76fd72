package delta

import (
	"strings"
	"testing"

	"parley/datashard/connector/lake"
)

// TestPartitionTimesWithoutZone: such times are in the zone of the writer, which nobody knows.
func TestPartitionTimesWithoutZone(t *testing.T) {
	for _, c := range []struct {
		kind, value string
		warnings    int
	}{
		{"timestamp", "2024-01-31 07:05:00", 1}, {"timestamp", "2024-01-31T07:05:00.000000Z", 0}, {"timestamp_ntz", "2024-01-31 07:05:00", 0},
	} {
		log := strings.Replace(begin, `\"date\"`, `\"`+c.kind+`\"`, 1) + add("a", `"`+c.value+`"`) + add("b", `"`+c.value+`"`)
		_, table, err := read(memory{commit(0): log}, lake.VersionSelector{})
		if err != nil {
			t.Fatal(err)
		}
		if len(table.Warnings) != c.warnings {
			t.Errorf("%s %s: %v", c.kind, c.value, table.Warnings)
		}
	}
}
