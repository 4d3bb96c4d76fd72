package conformal

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// draw returns rows whose predictions ascend from 1 to 11.
func draw(r *rand.Rand, n int, label func(*rand.Rand, float64) float64) (rows []Row) {
	for i := range n {
		p := 1 + 10*float64(i)/float64(n)
		rows = append(rows, Row{float32(p), float32(label(r, p)), 1})
	}
	return rows
}

func exponential(r *rand.Rand, mean float64) float64 { return mean * r.ExpFloat64() }

// TestCoverage: on average over calibrations, each fifth of the predictions has the coverage that was asked for.
func TestCoverage(t *testing.T) {
	for name, label := range map[string]func(*rand.Rand, float64) float64{
		"normal":  func(r *rand.Rand, p float64) float64 { return p + 3*r.NormFloat64() },
		"skewed":  exponential,
		"zeros":   func(r *rand.Rand, p float64) float64 { return max(0, p+5*r.NormFloat64()) },
		"shifted": func(r *rand.Rand, p float64) float64 { return p - 1 + r.NormFloat64() },
	} {
		for level, tolerance := range map[float64]float64{0.6: 0.03, 0.9: 0.015, 0.99: 0.006} {
			const runs, rows = 100, 800
			r, covered := rand.New(rand.NewPCG(1, 2)), [5]float64{}
			for range runs {
				c := Fit(draw(r, rows, label), new(0.0))
				for i, row := range draw(r, rows, label) {
					p, y := float64(row.Prediction), float64(row.Label)
					lower, upper := c.Bounds(p, 0, level)
					if lower > p || upper < p || name == "zeros" && lower < 0 {
						t.Fatalf("%s: %v has the bounds %v and %v", name, p, lower, upper)
					}
					if lower <= y && y <= upper {
						covered[5*i/rows] += 5.0 / rows / runs
					}
				}
			}
			if slices.Min(covered[:]) < level-tolerance || slices.Max(covered[:]) > level+tolerance {
				t.Errorf("%s at %v: the fifths have %.3f", name, level, covered)
			}
		}
	}
}

func TestBoundsAreThoseOfTheDistribution(t *testing.T) {
	c := Fit(draw(rand.New(rand.NewPCG(1, 2)), 2*SampleRows, exponential), new(0.0))
	for _, mean := range []float64{1, 5, 13} {
		if lower, upper := c.Bounds(mean, 0, 0.9); math.Abs(lower/mean+math.Log(0.95)) > 0.1 || math.Abs(upper/mean+math.Log(0.05)) > 0.25 {
			t.Errorf("the mean %v has the bounds %v and %v", mean, lower, upper)
		}
	}
}

func TestCountsAreLikeRepeatedRows(t *testing.T) {
	rows := draw(rand.New(rand.NewPCG(1, 2)), 500, exponential)
	repeated := slices.Concat(rows[400:], rows)
	for i := range rows[400:] {
		rows[400+i].Count = 2
	}
	if !reflect.DeepEqual(Fit(rows, nil), Fit(repeated, nil)) {
		t.Error("the calibrations differ")
	}
}

func TestPerfectConstantModel(t *testing.T) {
	c := Fit([]Row{{3, 3, 1e12}}, nil)
	if lower, upper := c.Bounds(3, 0, 0.9); c.Validate() != nil || lower != 3 || upper != 3 {
		t.Errorf("the bounds are %v and %v, of %+v", lower, upper, c)
	}
	if c.Bins[0].Quantiles = nil; c.Validate() == nil {
		t.Error("a bin without quantiles is valid")
	}
}
