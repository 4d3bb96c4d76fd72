package screening

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat"
)

// The gain of a first grouping is the squared correlation of the labels with the means of the earlier rows.
func TestGainAgainstANaiveVersion(t *testing.T) {
	const rows = 500
	r := rand.New(rand.NewPCG(1, 2))
	cells, labels := make([]string, rows), make([]string, rows)
	for row := range cells {
		group := r.IntN(9)
		cells[row], labels[row] = fmt.Sprint(group), fmt.Sprint(r.IntN(10) < group)
	}
	y := OneHot(labels, "true")
	mean := stat.Mean(y, nil)
	var xy, xx, yy float64
	for row := range cells {
		sum, count := 0.0, 0.0
		for earlier := range row {
			if cells[earlier] == cells[row] {
				sum += y[earlier] - mean
				count++
			}
		}
		x := sum / (count + smoothing)
		xy += x * (y[row] - mean)
		xx += x * x
		yy += (y[row] - mean) * (y[row] - mean)
	}
	s := New(labels, nil, []string{"true"})
	g := s.ByValues(nil, cells)
	if want := xy * xy / (xx * yy); math.Abs(g.Gain-want) > 1e-12 || !s.IsPromising(g) {
		t.Errorf("the gain is %v, want %v", g.Gain, want)
	}
	again := s.ByValues(nil, cells)
	s.Choose(g)
	if s.Measure(again); s.IsPromising(again) {
		t.Errorf("a copy of a chosen column has the gain %v", again.Gain)
	}
}

func TestCrossesFindAnInteraction(t *testing.T) {
	const rows = 8000
	r := rand.New(rand.NewPCG(3, 4))
	columns, labels := map[string][]string{}, make([]float64, rows)
	for row := range labels {
		a, b := r.IntN(12), r.IntN(12)
		for name, value := range map[string]int{"a": a, "b": b} {
			columns[name] = append(columns[name], fmt.Sprint(value))
		}
		columns["noise"] = append(columns["noise"], fmt.Sprint(r.IntN(12)))
		labels[row] = float64((a+b)%2) + r.NormFloat64()
	}
	s := New(nil, labels, nil)
	var singles []*Grouping
	for _, name := range []string{"noise", "a", "b"} {
		singles = append(singles, s.Single(name, columns[name], nil, 12, false))
	}
	crosses := s.Crosses(s.ChooseBest(singles), rows)
	if len(crosses) != 1 || !slices.Equal(crosses[0].Columns, []string{"a", "b"}) {
		t.Errorf("there are %d crosses: %v", len(crosses), crosses)
	}
}
