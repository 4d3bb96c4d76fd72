package cell

import (
	"fmt"
	"strings"
	"testing"
)

func TestSpellingsOfVectors(t *testing.T) {
	for want, texts := range map[string][]string{
		"[0.5 -2 0.001] <nil>": {"[0.5, -2, 1e-3]", "[ 0.5 -2.\n  0.001]", "{0.5,-2,0.001}", "(0.5, -2.0, 0.001)", "0.5 -2 0.001",
			"0.5;-2;0.001", "[[0.5, -2, 0.001]]", "array([0.5, -2,\n 0.001], dtype=float32)", "tensor([0.5, -2, 0.001])",
			"[np.float32(0.5), np.int64(-2), np.float64(0.001)]", "(np.float32(0.5), np.int64(-2), np.float64(0.001))"},
		"[0 0.5 0 -20] <nil>": {"(4,[1,3],[0.5,-2.0E1])", " (4, [1, 3], [0.5, -20]) ", "(4,[3,1,0],[-20,0.5,0.0])",
			"SparseVector(4, {1: 0.5, 3: -20.0})", "SparseVector(4, [1, 3], [0.5, -20])", "DenseVector([0, 0.5, 0, -20])"},
		"[0 0] <nil>":   {"(2,[],[])", "SparseVector(2, {})"},
		"[1 NaN] <nil>": {"[1, None]", "{1,NULL}", "[1. nan]"},
		"[] <nil>":      {"", "NA", "[]", "{}"},
	} {
		for _, text := range texts {
			if got := fmt.Sprint(AppendVector(nil, []byte(text))); got != want {
				t.Errorf("%q is %s, want %s", text, got, want)
			}
		}
	}
	for _, text := range []string{"[0.1 0.2 ... 0.3]", "(0.5, 10.5]", "[0,1;0,2]", "[[1, 2], [3, 4]]",
		"1.5 - 2.5", "(1,234)", "(1,234.50)", "555 123 4567", "1,234,567", "['a', 'b']", "3.5"} {
		if n := VectorLength([]byte(text)); n != 1 {
			t.Errorf("%q is taken for a vector of %d numbers", text, n)
		}
	}
}

func TestMalformedSparseVectors(t *testing.T) {
	for text, want := range map[string]string{
		"(3,[3],[1.0])":          "index 3 is out of range for the size 3",
		"(3,[-1],[1.0])":         "index -1 is out of range",
		"(3,[0.5],[1.0])":        "index 0.5 is out of range",
		"(3,[0,1],[1.0])":        "2 indices and 1 values",
		"SparseVector(3, {1})":   "1 indices and 0 values",
		"(3,[1,1],[1.0,2.0])":    "index 1 is repeated",
		"(3,[1],[1.0]":           "(size,[indices],[values])",
		"(3,[1])":                "(size,[indices],[values])",
		"(3,[1],[x])":            "(size,[indices],[values])",
		"(2000000000,[1],[1.0])": "its size 2000000000",
	} {
		if _, err := AppendVector(nil, []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// FuzzVector checks that the sparse and the dense reading of a text agree.
func FuzzVector(f *testing.F) {
	for _, text := range []string{"(4,[1,3],[0.5,2])", "SparseVector(4, {1: 0.5})", "[0, 1, None]", "(4,[)", "(4,{)"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var v SparseVector
		sparseErr := v.Parse([]byte(text))
		dense, err := AppendVector(nil, []byte(text))
		if v.Size > MaxElements || err != nil && sparseErr != nil {
			return
		}
		if err != nil || sparseErr != nil || len(dense) != v.Size {
			t.Fatalf("%q: %d elements, %v; size %d, %v", text, len(dense), err, v.Size, sparseErr)
		}
		for _, e := range v.Elements {
			if fmt.Sprint(dense[e.Index]) != fmt.Sprint(e.Value) {
				t.Fatalf("%q: %v, but %v", text, e, dense)
			}
		}
	})
}
