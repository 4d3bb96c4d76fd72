package profile

import (
	"strconv"
	"strings"
	"testing"
)

func TestHashesDiffer(t *testing.T) {
	cells := 300_000
	if testing.Short() {
		cells = 20_000
	}
	seen := make(map[uint64]string, 3*cells)
	for i := range cells {
		cell := strconv.Itoa(i)
		for _, c := range []string{cell, cell + "\x00", strings.Repeat("x", i%70) + cell} {
			hash := HashText([]byte(c))
			if was, ok := seen[hash]; ok && was != c {
				t.Fatalf("%q and %q have one hash", was, c)
			}
			seen[hash] = c
		}
	}
}
