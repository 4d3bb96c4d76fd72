package explain

import "testing"

// The same residual is only rounding if a small topic shares its columns with a large one, and otherwise a failure.
func TestUnconverged(t *testing.T) {
	shared, separate := [][]float32{{0.6, 0.8}, {0.8, -0.6}}, [][]float32{{1, 0}, {0, 1}}
	for _, c := range []struct {
		vectors   [][]float32
		residual  float32
		tolerance float64
		want      int
	}{{shared, 4e-4, 1e-6, 0}, {separate, 4e-4, 1e-6, 1}, {shared, 1e-2, 1e-6, 1}, {separate, 4e-4, 1e-3, 0}, {separate, 1e-7, 1e-12, 0}} {
		topics := []Topic{{Triplet: &Triplet{SingularValue: 1e4}}, {Triplet: &Triplet{SingularValue: 1, Residual: c.residual}}}
		above, err := unconverged(topics, c.tolerance, 2, func(v []float32, k int) error {
			copy(v, c.vectors[k])
			return nil
		})
		if err != nil || len(above) != c.want {
			t.Errorf("%+v: %d topics, %v", c, len(above), err)
		}
	}
}
