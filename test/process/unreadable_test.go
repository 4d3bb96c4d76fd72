package process

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestDraftScoresUnreadableCells(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	for name, every := range map[string][2]int{"t.csv": {30, 1000}, "new.csv": {30, 50}, "other.csv": {30, 2}} {
		p.writeGenerated(name, "rain,wind,y", 120, func(i int, r *rand.Rand) string {
			cells := []any{r.Float64(), r.Float64(), r.Float64()}
			for column, n := range every {
				if i%n == n-1 {
					cells[column] = "T"
				}
			}
			return fmt.Sprintf("%v,%v,%v", cells...)
		})
	}
	o := p.says(t, exitDone, "", "train t.csv --label y --model linear --test new.csv output=out")
	if strings.Count(o.stdout+o.stderr, "count as missing values: 4 of rain") < 2 {
		t.Errorf("the training and the test data need a warning each:\n%s%s", o.stdout, o.stderr)
	}
	p.says(t, exitDone, "4 of rain, 2 of wind", "predict out new.csv")
	p.says(t, exitUsage, "column wind is not a number", "predict out other.csv")
	p.says(t, exitUsage, "column wind is not a number", "train t.csv --label y --model linear --test other.csv")
}
