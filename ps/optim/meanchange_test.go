package optim

import (
	"math"
	"slices"
	"testing"
)

// Two workers with 3 rows and 1 row have set a value of 10 to 14 and to 2, whose weighted mean is 11.
func TestMeanChange(t *testing.T) {
	infinity := float32(math.Inf(-1))
	got := make([]float32, 3)
	MeanChange{}.Combine(got, []float32{10, 0.1, infinity}, []float32{3*4 - 8, 0, 0}, nil, RoundInfo{Rows: 4}, 1)
	if want := []float32{11, 0.1, infinity}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
