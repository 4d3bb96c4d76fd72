package selfcheck

import (
	"math/rand/v2"
	"testing"

	"parley/internal/diagnostics/related"
	"parley/internal/plan"
)

func TestFindLearned(t *testing.T) {
	const rows = 6000
	for name, c := range map[string]struct {
		isOld     func(row int64) bool
		leastKept float64 // the share of the new held-out rows that is measured; 0 for a refusal
	}{
		"appended":    {func(row int64) bool { return row < 5000 }, 0.8},
		"prepended":   {func(row int64) bool { return row >= 1000 }, 0.8},
		"three files": {func(row int64) bool { return row%2000 < 1200 }, 0.6},
		"shuffled":    {func(row int64) bool { return row%3 == 0 }, 0},
		"no new rows": {func(int64) bool { return true }, 0},
	} {
		r := rand.New(rand.NewPCG(1, 2))
		var old []uint32
		var trained, heldOut []placedRow
		for position := range int64(rows) {
			row := placedRow{r.Uint32(), position}
			if c.isOld(position) {
				old = append(old, row.hash)
			}
			if plan.HeldOut(position, 0.2, 0) {
				heldOut = append(heldOut, row)
			} else {
				trained = append(trained, row)
			}
		}
		learned := findLearned(related.NewSketch(old), trained, heldOut)
		if (learned == nil) != (c.leastKept == 0) {
			t.Errorf("%s: got %+v", name, learned)
		}
		if learned == nil {
			continue
		}
		var newRows, measured float64
		for _, row := range heldOut {
			if !c.isOld(row.position) {
				newRows++
			}
			if learned.Has(row.position) {
				continue
			}
			measured++
			if c.isOld(row.position) {
				t.Errorf("%s: the old row %d is measured", name, row.position)
			}
		}
		if measured < c.leastKept*newRows || learned.NewShare != measured/float64(len(heldOut)) {
			t.Errorf("%s: %v of %v new rows are measured, and their share is %v", name, measured, newRows, learned.NewShare)
		}
	}
}
