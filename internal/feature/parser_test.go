package feature

import (
	"testing"

	"parley/internal/rows/table"
)

func TestTimesAreWrittenAsCells(t *testing.T) {
	for _, test := range []struct {
		ns   int64
		want string
	}{
		{980924709_000000000, "2001-01-31T07:05:09Z"}, {980924709_120000000, "2001-01-31T07:05:09.12Z"}, {1, "1970-01-01T00:00:00.000000001Z"}, {-1, "1969-12-31T23:59:59.999999999Z"},
	} {
		in := Parser{Batch: &table.Batch{Rows: 1, Columns: []table.Column{{Kind: table.Time, Times: []int64{test.ns}}}}}
		if got := string(in.Cell(0, 0)); got != test.want {
			t.Errorf("%d is %q, want %q", test.ns, got, test.want)
		}
	}
}
