package custom

import (
	"math"
	"slices"
	"testing"

	"parley/internal/usermodel"
)

func TestTablesAreDrawnAtTheirTrueSize(t *testing.T) {
	const ids, width = 9998, 16
	for _, c := range []struct {
		table usermodel.Table
		want  [3]float64 // the quantiles at 1%, 50% and 84%
	}{
		{usermodel.Table{Mean: 1, Spread: 1}, [3]float64{-0.697, 1, 2.178}},
		{usermodel.Table{Mean: 1, Spread: 1, Normal: true}, [3]float64{-1.326, 1, 1.994}},
		{usermodel.Table{Spread: 1, Normal: true, Bounds: &[2]float64{0, 100}}, [3]float64{0.013, 0.674, 1.405}},
		{usermodel.Table{Spread: 100, Normal: true, Scaling: usermodel.BySqrtRows}, [3]float64{-2.326, 0, 0.994}},
		{usermodel.Table{Spread: 100, Scaling: usermodel.BySqrtRowsAndWidth}, [3]float64{-1.696, 0, 1.177}},
		{usermodel.Table{Spread: 10000, Scaling: usermodel.ByRows}, [3]float64{-1.697, 0, 1.178}},
	} {
		c.table.Name, c.table.Width = "t", width
		m := &usermodel.Module{Tables: []usermodel.Table{c.table},
			Encoding: &usermodel.Encoding{Dictionaries: []usermodel.Dictionary{{Tables: []string{"t"}, IDs: ids}}}}
		values := make([]float32, ids*width)
		Hooks{}.Init(planOf(t, m, 1).Job, nil, 0)(values, usermodel.FirstIDRow*width)
		slices.Sort(values)
		for i, share := range []float64{0.01, 0.5, 0.84} {
			if got := values[int(share*ids*width)]; math.Abs(float64(got)-c.want[i]) > 0.03 {
				t.Errorf("%+v: the quantile at %v is %v, want %v", c.table, share, got, c.want[i])
			}
		}
	}
}
