package datashard

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

// wideTable returns four rows of numeric and categorical columns, and the label y.
func wideTable(columns int) string {
	var b strings.Builder
	for i := range columns {
		fmt.Fprintf(&b, "c%05d,", i)
	}
	b.WriteString("y\n")
	for row := range 4 {
		fmt.Fprintf(&b, "%s%d\n", strings.Repeat(fmt.Sprintf("%d,k%d,", row, row%2), columns/2), row%2)
	}
	return b.String()
}

func userTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano())
}

// TestWideTableIsNotQuadratic fits and predicts one wide table, and 16 with a sixteenth of its
// columns. Both take about the same processor time, unless columns are searched for in lists.
func TestWideTableIsNotQuadratic(t *testing.T) {
	const columns, parts = 8000, 16
	cost := func(tables int) time.Duration {
		text, begin := wideTable(columns/tables), userTime(t)
		for range tables {
			all(t, forModel(t, text, text))
		}
		return userTime(t) - begin
	}
	if narrow, wide := cost(parts), cost(1); wide > 3*narrow {
		t.Errorf("%d columns take %v in one table, and %v in %d tables", columns, wide, narrow, parts)
	}
}
