package cell

import (
	"fmt"
	"testing"
)

func TestSpellingsOfVectors(t *testing.T) {
	for want, texts := range map[string][]string{
		"[0.5 -2 0.001] true": {"[0.5, -2, 1e-3]", "[ 0.5 -2.\n  0.001]", "{0.5,-2,0.001}", "(0.5, -2.0, 0.001)", "0.5 -2 0.001",
			"0.5;-2;0.001", "[[0.5, -2, 0.001]]", "array([0.5, -2,\n 0.001], dtype=float32)", "tensor([0.5, -2, 0.001])",
			"[np.float32(0.5), np.int64(-2), np.float64(0.001)]", "(np.float32(0.5), np.int64(-2), np.float64(0.001))"},
		"[1 NaN] true": {"[1, None]", "{1,NULL}", "[1. nan]"},
		"[] true":      {"", "NA", "[]", "{}"},
	} {
		for _, text := range texts {
			if got := fmt.Sprint(AppendVector(nil, []byte(text))); got != want {
				t.Errorf("%q is %s, want %s", text, got, want)
			}
		}
	}
	for _, text := range []string{"[0.1 0.2 ... 0.3]", "(0.5, 10.5]", "[0,1;0,2]", "(8,[1,5],[1.0,2.0])", "[[1, 2], [3, 4]]",
		"1.5 - 2.5", "(1,234)", "(1,234.50)", "555 123 4567", "1,234,567", "['a', 'b']", "3.5"} {
		if n := VectorLength([]byte(text)); n != 1 {
			t.Errorf("%q is taken for a vector of %d numbers", text, n)
		}
	}
}
