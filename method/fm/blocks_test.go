package fm

import (
	"math"
	"slices"
	"testing"

	"parley/internal/param"
)

// TestAccumulateBlocks: what is pushed of a column is the gradient and the curvature of the loss
// by finite differences, if no other column moves.
func TestAccumulateBlocks(t *testing.T) {
	const step = 1e-3
	data, p := drawn(60, columns), drawnParameters()
	total := func(loss string, p []float64) (sum float64) {
		for i, label := range data.Labels {
			sum += float64(data.Weights[i]) * naiveLoss(loss, naiveMargin(data, i, p), float64(label))
		}
		return sum
	}
	every := func(int) bool { return true }
	for _, loss := range []string{"squared", "logistic"} {
		m := newModel(t, loss, nil)
		for column := range columns + 1 {
			places := slices.Repeat([]uint32{param.NoPlace}, columns+1)
			places[column] = 0
			sums := make([]float64, width*param.Blocks(width).Pushed(0))
			n, at := m.AccumulateBlocks(data, every, p, places, sums)
			if want := total(loss, wide(p)); n != 60 || math.Abs(at-want) > 1e-4*want {
				t.Fatalf("%s: %d rows have the loss %v, want %v", loss, n, at, want)
			}
			for f := range width {
				if column == columns && f > 0 {
					continue // the bias has no factors
				}
				near := func(by float64) float64 {
					x := wide(p)
					x[column*width+f] += by
					return total(loss, x)
				}
				up, down := near(step), near(-step)
				if want := (down - up) / (2 * step); math.Abs(sums[f]-want) > 1e-3*(1+math.Abs(want)) {
					t.Errorf("%s, column %d: derivative %d is %v, want %v", loss, column, f, sums[f], want)
				}
				curve := sums[2*width+f]
				if f == 0 {
					curve = sums[width]
				}
				want := (up + down - 2*near(0)) / (step * step)
				if loss == "squared" && math.Abs(curve-want) > 1e-2*(1+want) || curve < want-1e-2 { // that of the other loss is a bound
					t.Errorf("%s, column %d: curvature %d is %v, want %v", loss, column, f, curve, want)
				}
			}
		}
	}
}

// TestAccumulateBlocksTogether: columns that move at the same time do not raise the loss, however
// many they are.
func TestAccumulateBlocksTogether(t *testing.T) {
	data, p := drawn(200, columns), drawnParameters()
	m := newModel(t, "squared", nil)
	places := make([]uint32, columns+1)
	for i := range places {
		places[i] = uint32(i)
	}
	places[columns] = param.NoPlace
	last := math.Inf(1)
	for range 30 {
		stride := columns * width
		sums := make([]float64, stride*param.Blocks(width).Pushed(0))
		_, loss := m.AccumulateBlocks(data, func(int) bool { return true }, p, places, sums)
		if loss > last {
			t.Fatalf("the loss rises from %v to %v", last, loss)
		}
		last = loss
		for key := range stride { // a step for each key by itself, half as long as its curvature allows
			curve := sums[2*stride+key]
			if key%width == 0 {
				curve = sums[stride+key]
			}
			p[key] += float32(sums[key] / curve / width)
		}
	}
}
